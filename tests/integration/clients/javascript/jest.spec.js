// An application's tests, which Jest runs in its default configuration.
/* global expect, jest, process, require, test */
const {Client, Invalid} = require("kathikon");
const {node, recorded} = require("kathikon/testing");
const {Worker} = require("kathikon/worker");

jest.setTimeout(60000 * Number(process.env.KTH_TIME_FACTOR || 1));

test("recorded jobs and errors belong to the test's sandbox", async () => {
  await recorded(async (jobs) => {
    await new Client().enqueue("add", {terms: [1, 2]});
    expect(jobs[0].args).toStrictEqual({terms: [1, 2]});
  });
  expect(() => new Client({url: "ftp://127.0.0.1"})).toThrow(Invalid);
  expect(new Invalid("x")).toBeInstanceOf(Error);
});

test("a worker runs a job from a temporary node", async () => {
  const server = await node();
  try {
    const client = new Client();
    new Worker({client}).handle("add", ({a, b}) => ({sum: a + b})).start();
    const {id} = await client.enqueue("add", {a: 1, b: 2});
    expect(await client.result(id)).toStrictEqual({sum: 3});
  } finally {
    await server.stop();
  }
});
