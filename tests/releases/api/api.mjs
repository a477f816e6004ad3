// Prints the public API of the JavaScript package in ./node_modules, in the format that test_package_compatibility.sh describes. The
// TypeScript declarations say what is public. Classes, functions and methods are listed only if they also exist at run time.
import {readFileSync} from "node:fs";
import {createRequire} from "node:module";

const ts = createRequire(import.meta.url)("typescript");
const text = (node) => node.getText().replace(/\s+/g, " ");

// Each alternative, parameter and property of a type gets its own line, so that a later release may add more.
function showType(name, type) {
  if (!type) return;
  if (type.types) type.types.forEach((part) => showType(name, part));
  else if (ts.isParenthesizedTypeNode(type)) showType(name, type.type);
  else if (ts.isFunctionTypeNode(type)) show(`${name}.call`, type);
  else if (ts.isTypeLiteralNode(type)) type.members.forEach((member) => showMember(name, member));
  else if (type.typeName?.text === "ApiRecord") showType(name, type.typeArguments[0]); // an internal alias
  else console.log(name, "is", text(type));
}

function show(name, node) {
  console.log(name);
  node.parameters?.forEach((parameter, place) => {
    if (!parameter.questionToken && !parameter.dotDotDotToken) console.log(name, "requires argument", place);
    console.log(`${name}(${place})`);
    showType(`${name}(${place})`, parameter.type);
  });
  showType(name, node.type);
}

function showMember(owner, member) {
  const name = member.name ? text(member.name) : "constructor";
  // Programs create options, so a new mandatory option breaks them. They only read the other types.
  if (/(Options|Settings|Declaration|\))$/.test(owner) && !member.questionToken) console.log(owner, "requires", name);
  show(`${owner}.${name}`, member);
}

async function showModule(path, declarations) {
  const exported = await import(`kathikon${path}`);
  const source = readFileSync(`node_modules/kathikon/${declarations}`, "utf8");
  for (const node of ts.createSourceFile(declarations, source, ts.ScriptTarget.Latest, true).statements) {
    if (!node.name || !(ts.getCombinedModifierFlags(node) & ts.ModifierFlags.Export)) continue;
    const name = `kathikon${path}:${node.name.text}`;
    const value = exported[node.name.text];
    show(name, node);
    if (value) console.log(name, "exists at run time");
    for (const clause of node.heritageClauses ?? []) console.log(name, text(clause));
    for (const member of node.members ?? []) {
      showMember(name, member);
      if (ts.isMethodDeclaration(member) && value?.prototype[text(member.name)]) console.log(`${name}.${text(member.name)} exists at run time`);
    }
  }
}

const {exports} = JSON.parse(readFileSync("node_modules/kathikon/package.json", "utf8"));
for (const [path, conditions] of Object.entries(exports)) {
  const name = `kathikon${path.slice(1)}`;
  showModule(path.slice(1), conditions.types);
  if (conditions.require && createRequire(import.meta.url)(name)) console.log(name, "can be required");
}
