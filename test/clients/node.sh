# Drivers and ORMs of Node.
node_directory js
for script in pg knex drizzle sequelize typeorm; do
	node_script js "$script"
done
[ -d "$work/js/node_modules" ] || return 0
load_search_page
GUIDE=$guide client_script "$work/js" node keywords.js
