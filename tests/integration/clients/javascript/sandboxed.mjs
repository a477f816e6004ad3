// A task's own client must reach an empty sandbox in each test.
import assert from "node:assert/strict";
import process from "node:process";
import {test} from "node:test";
import {Client, defineJob} from "kathikon";
import {sandboxOrNode} from "kathikon/testing";

const bill = defineJob("bill", {client: new Client({url: process.env.PRODUCTION_URL})});
test("the task stays in the sandbox", async () => {
  for (const run of ["first", "second"]) {
    const server = await sandboxOrNode();
    assert.equal((await bill.enqueue({}, {key: "same"})).outcome, "new", run);
    await server.stop();
  }
});
