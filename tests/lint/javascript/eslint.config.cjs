// ESLint's rules: the recommended ones, and those that the project adds.
const globals = require("globals");
const {defineConfig} = require("eslint/config");

module.exports = defineConfig(
  require("@eslint/js").configs.recommended,
  {files: ["**/*.{ts,mts,cts,tsx}"], extends: [require("typescript-eslint").configs.recommended]},
  {languageOptions: {globals: globals.browser}},
  {files: ["**/*.cjs"], languageOptions: {globals: globals.node}},
  {rules: {"eqeqeq": "error", "no-implicit-coercion": "error", "no-shadow": "error", "no-var": "error", "prefer-const": "error"}},
);
