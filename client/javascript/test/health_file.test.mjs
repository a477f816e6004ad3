// Tests how the health file handles unusable paths. The conformance rows cover its life cycle.
import assert from "node:assert/strict";
import fs from "node:fs";
import {tmpdir} from "node:os";
import {test} from "node:test";
import {HealthFile} from "../lib/worker/health.js";

test("an unusable path fails at startup, and later failures are logged once", (t) => {
  const directory = fs.mkdtempSync(`${tmpdir()}/kathikon-health-`);
  t.after(() => fs.rmSync(directory, {recursive: true}));
  assert.throws(() => new HealthFile(directory), /not a regular file/);
  assert.throws(() => new HealthFile(`${directory}/missing/healthy`), /cannot use the health file .*ENOENT/);
  const [path, log] = [`${directory}/healthy`, t.mock.fn()];
  fs.writeFileSync(path, "");
  const health = new HealthFile(path, log);
  assert.deepEqual(fs.readdirSync(directory), []);
  fs.mkdirSync(path);
  health.start();
  health.stop();
  assert.equal(log.mock.callCount(), 1);
});
