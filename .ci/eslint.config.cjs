// ESLint's recommended rules, for programs that run in Node.js. .ci/lint installs the modules.
const js = require('@eslint/js');
const globals = require('globals');

module.exports = [
	{ files: ['**/!(*.*)'] }, // scripts without a suffix, too
	js.configs.recommended,
	{ languageOptions: { globals: globals.node } },
];
