// The call in docs/KEYWORDS.md, as a tenant. The variable GUIDE has the path of that file.
import { readFileSync } from 'node:fs';
import pg from 'pg';
import { assert, check } from './common.js';

const [, code] = readFileSync(process.env.GUIDE, 'utf8').match(/^```js\n(.*?)^```/ms);
const example = new Function('client', 'text', `return (async () => { ${code} return { total, page }; })()`);
const client = new pg.Client();
await client.connect();

await check('pg: keyword search', async () => {
	await client.query('BEGIN; SET ROLE pg_read_all_data; SET app.tenant = 1');
	const { total, page } = await example(client, 'floods');
	assert.equal(total, 30);
	assert.deepEqual(page.map((row) => Number(row.id)), Array.from({ length: 10 }, (_, i) => 3100 + 300 * i));
	const { rows } = await client.query(`SELECT pg_stat_get_xact_numscans('articles'::regclass) AS of_table,
		pg_stat_get_xact_numscans('articles_tenant_id_words_idx'::regclass) AS of_index`);
	assert.deepEqual(rows, [{ of_table: '0', of_index: '2' }]);
});
await client.end();
