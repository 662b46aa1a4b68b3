// CommonJS, because only `require` finds the packages in the cache through NODE_PATH.
const js = require("@eslint/js");
const globals = require("globals");

module.exports = [
  js.configs.recommended,
  { languageOptions: { globals: globals.browser } },
  { ignores: ["rust/api/src/dashboard/**"], languageOptions: { globals: globals.node } },
];
