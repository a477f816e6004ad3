// ESLint's rules for TypeScript: the recommended ones, and those that the project adds for JavaScript.
const { rules } = require("../eslint.json");

module.exports = [require("@eslint/js").configs.recommended, ...require("typescript-eslint").configs.recommended, { rules }];
