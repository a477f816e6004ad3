// Loads this package's ES modules where the runtime cannot: in Jest, and in the helpers' bundles. It supports only
// the package's own forms of `import` and `export`, and no import cycles.
"use strict";
const {readFileSync} = require("node:fs");
const {createRequire} = require("node:module");
const {join, posix} = require("node:path");

const pathOf = (name) => join(__dirname, "..", name);

// Returns a module, such as "./producer/job.js", as the text of a function that takes `importModule` and returns the exports.
// Line numbers stay the same, and imported paths become relative to lib/.
function translate(name) {
  const exported = [];
  const body = readFileSync(pathOf(name), "utf8")
    .replace(/^(import|export) (\w+|\{[^}]*\}) from "([^"]+)";/gm, (statement, keyword, names, from) => {
      if (keyword === "export") exported.push(...names.match(/\w+/g));
      const path = from.startsWith(".") ? `./${posix.join(name, "..", from)}` : from;
      return `const ${names.replaceAll(" as ", ": ")} = importModule("${path}");`;
    })
    .replace(/^export ((?:class|const|(?:async )?function\*?) (\w+))/gm, (statement, declaration, declared) => {
      exported.push(declared);
      return declaration;
    });
  return `(importModule) => {"use strict"; ${body}\nreturn {${exported.join(", ")}};}`;
}

// Returns an `importModule` that evaluates each module once. Each helper's bundle contains this function's text.
function importer(functionOf, builtin) {
  const loaded = new Map();
  return function importModule(name) {
    if (!loaded.has(name)) loaded.set(name, name.startsWith("node:") ? builtin(name) : functionOf(name)(importModule));
    return loaded.get(name);
  };
}

// Unlike node:vm, an indirect eval() stays in Jest's sandbox, so the package shares the test's classes and environment.
const importFile = importer((name) => (0, eval)(`${translate(name)}\n//# sourceURL=${pathOf(name)}`), createRequire(__filename));

// Returns a module's exports if `error` means that require() does not support ES modules. Throws any other error.
function loadAfter(error, name) {
  if (error.code !== "ERR_REQUIRE_ESM" && error.name !== "SyntaxError") throw error;
  return importFile(name);
}

module.exports = {importer, loadAfter, translate};
