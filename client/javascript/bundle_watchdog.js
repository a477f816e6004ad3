// Prints lib/watchdog/program.js, which has lib/watchdog/process.js and its imports as one string. `make js-watchdog` saves it.
//
// The watchdog cannot import the package's files, because a bundler does not copy them and a deploy may replace them.
import process from "node:process";
import {importer, translate} from "./lib/commonjs/loader.cjs";

const names = new Set(["./watchdog/process.js"]);
const modules = [];
for (const name of names) {
  const text = translate(name).replace(/^ *(\/\/.*\n)?/gm, ""); // without indentation and comment lines
  for (const [, imported] of text.matchAll(/importModule\("(\.[^"]+)"\)/g)) names.add(imported);
  modules.push(`"${name}": ${text},`);
}
const start = `(${importer})((name) => modules[name], process.getBuiltinModule)("./watchdog/process.js");`;
// Blank lines let git merge changes to different modules.
const lines = ["const modules = {", ...modules.sort(), "};", start].map((text) => JSON.stringify(text)).join(",\n\n");
process.stdout.write(`// Generated from process.js by \`make js-watchdog\`. Do not edit.\nexport const watchdogProgram = [\n${lines},\n].join("\\n");\n`);
