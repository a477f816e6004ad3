// Tests a program that has two copies of the package, as a Next.js application does.
import assert from "node:assert/strict";
import {cpSync, mkdtempSync, rmSync} from "node:fs";
import {tmpdir} from "node:os";
import {join} from "node:path";
import {after, before, test} from "node:test";
import {pathToFileURL} from "node:url";
import * as producer from "kathikon";
import {node} from "kathikon/testing";
import {Worker} from "kathikon/worker";
import {hangMs} from "./fake_node.mjs";

const ours = {...producer, Worker};
const directory = mkdtempSync(join(tmpdir(), "kathikon-copy-"));
let theirs, server;

before(async () => {
  for (const name of ["lib", "package.json"]) cpSync(new URL(`../${name}`, import.meta.url), join(directory, name), {recursive: true});
  const load = (name) => import(pathToFileURL(join(directory, "lib", name)));
  theirs = {...(await load("index.js")), ...(await load("worker.js"))};
  server = await node();
});
after(async () => {
  rmSync(directory, {recursive: true});
  await server.stop();
});

const classNames = Object.keys(ours).filter((name) => /^[A-Z][a-z]/.test(name));

test("instanceof gives the same answer for the classes of both copies", () => {
  assert.notEqual(ours.Client, theirs.Client);
  for (const name of classNames) {
    const [our, their] = [ours, theirs].map((copy) => Object.create(copy[name].prototype));
    for (const kind of classNames) {
      const wanted = Object.prototype.isPrototypeOf.call(ours[kind].prototype, our);
      assert.deepEqual([our instanceof ours[kind], their instanceof ours[kind]], [wanted, wanted], `${name} instanceof ${kind}`);
    }
  }
});

test("an application's subclass accepts only its own instances, even if it has the name of a class of the package", () => {
  for (const name of classNames) {
    const Mine = {[name]: class extends ours[name] {}}[name];
    class Sibling extends ours[name] {}
    const values = [Mine, class extends Mine {}, Sibling, ours[name], theirs[name]].map(({prototype}) => Object.create(prototype));
    assert.deepEqual(values.map((value) => value instanceof Mine), [true, true, false, false, false], name);
    assert.ok(values.every((value) => value instanceof theirs[name]), name);
  }
});

test("instanceof rejects lookalikes", () => {
  const mock = new Proxy({}, {get: () => true, has: () => true});
  const values = [undefined, null, "Full", Object.create(null), mock, ours.Full.prototype, {...new ours.Full("full")}];
  for (const value of values) assert.equal(value instanceof ours.Full, false);
});

test("a task works with the other copy's client and worker", async (t) => {
  const client = new theirs.Client();
  const greet = ours.defineJob("greet", {queue: "copies", client});
  const worker = new theirs.Worker({client}).handle(greet, ({to}) => `hello ${to}`).start();
  t.after(() => worker.end());
  const job = await greet.enqueue({to: "Ada"}, {key: "one"});
  assert.equal(await job.result({timeoutMs: hangMs}), "hello Ada");
  await assert.rejects(greet.enqueue({to: "Grace"}, {key: "one"}), (error) => error instanceof ours.Conflict);
});

test("a keyed batch stores the other copy's task and built job once", async () => {
  const client = new theirs.Client();
  for (const [key, given] of [["task", () => [ours.defineJob("row"), {}]], ["built", () => [{...ours.newJob("row")}]]]) {
    const fill = async () => (await (await client.batch({key})).enqueue(...given())).outcome;
    assert.deepEqual([await fill(), await fill()], ["new", "exists"]);
  }
});
