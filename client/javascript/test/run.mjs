// Runs the tests for `npm test`, with the node that make built and without the caller's settings. Arguments select test files.
import {spawnSync} from "node:child_process";
import {existsSync, readdirSync} from "node:fs";
import {resolve} from "node:path";
import process from "node:process";
import {fileURLToPath} from "node:url";

const here = fileURLToPath(new URL(".", import.meta.url));
const env = Object.fromEntries(Object.entries(process.env).filter(([name]) => !name.startsWith("KATHIKON_")));
env.KATHIKON_TIMEOUT = `${30 * Number(env.KTH_TIME_FACTOR || 1)}s`;
env.KATHIKOND = resolve(here, "../../..", env.KATHIKOND || `${env.KTH_BUILD || "build/release"}/kathikond`);
if (!existsSync(env.KATHIKOND)) {
  console.error(`${env.KATHIKOND} does not exist: run make in the repository's root, or set KATHIKOND`);
  process.exit(1);
}

const args = process.argv.slice(2);
if (args.every((arg) => arg.startsWith("-"))) args.push(...readdirSync(here).filter((name) => name.endsWith(".test.mjs")).map((name) => here + name));
process.exit(spawnSync(process.execPath, ["--test", ...args], {env, stdio: "inherit"}).status ?? 1);
