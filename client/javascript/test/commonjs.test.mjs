// Tests the entry points for require(), and the loader that Jest needs.
import assert from "node:assert/strict";
import {createRequire} from "node:module";
import process from "node:process";
import {test} from "node:test";
import * as index from "kathikon";
import * as testing from "kathikon/testing";
import * as worker from "kathikon/worker";
import {loadAfter} from "../lib/commonjs/loader.cjs";

test("the loader understands every module, and finds the same exports as Node.js", () => {
  for (const [name, exported] of Object.entries({index, testing, worker})) {
    assert.deepEqual(Object.keys(loadAfter(new SyntaxError(), `./${name}.js`)).sort(), Object.keys(exported));
  }
});

test("require() shares its classes with import", () => {
  const {Client} = createRequire(`${process.cwd()}/`)("kathikon");
  assert.equal(Client, index.Client);
});
