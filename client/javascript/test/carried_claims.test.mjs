// Tests completions that carry the next claim. The test responds to each request itself, and the worker's clock stands still.
import assert from "node:assert/strict";
import process from "node:process";
import {test} from "node:test";
import {setImmediate} from "node:timers/promises";
import {Invalid} from "kathikon";
import {Pool} from "../lib/worker/pool.js";

const ignore = () => undefined;
const jobsOf = (ids) => ({jobs: [...ids].map((id) => ({id, token: id, worker: "w", lease_ms: 3600000, attempt: 1}))});
const settled = async () => {
  for (let i = 0; i < 4; i++) await setImmediate();
};

// Returns a request as text, such as "complete ab, claim 2 of 4" or "claim 2 of 4, waits".
function describe({path, body, waitMs}) {
  const claimOf = ({number, count}) => `claim ${number} of ${count}`;
  if (path === "/v1/jobs/claim") return claimOf(body) + (waitMs ? ", waits" : "");
  const ids = body.jobs ? body.jobs.map(({id}) => id).join("") : body.token;
  return `${path.split("/").pop()} ${ids}${body.claim ? `, ${claimOf(body.claim)}` : ""}`;
}

// Starts a pool with four slots, whose first claim gets the jobs `first` after `claimMs`. Each job runs until run.finish() names it.
async function begin(t, first = "abcd", claimMs = 0) {
  const time = process.hrtime();
  t.mock.method(process, "hrtime", () => time);
  const timers = t.mock.method(globalThis, "setTimeout", () => ({unref: ignore}));
  const [requests, handlers] = [[], new Map()];
  let seen = 0;
  const call = (method, path, given, {inspect = ignore, waitMs} = {}) => new Promise((resolve, reject) => {
    const bodyOf = () => (typeof given === "function" ? JSON.parse(given()) : given);
    const respond = (content, tookMs = 0) => resolve(inspect(content, 1, tookMs) || content);
    const request = {path, body: bodyOf(), waitMs, respond, reject, retry: () => requests.push({...request, body: bodyOf()})};
    requests.push(request);
  });
  const does = () => ({run: (args, {id}) => new Promise((resolve) => run.started.push(id) && handlers.set(id, resolve)), timeLimitMs: Infinity});
  const client = {transport: {call, settings: {nodes: [{}]}}};
  const pool = Object.assign(new Pool({client, queues: ["q"], concurrency: 4, does, ended: ignore, log: ignore, tell: ignore}), {session: "s"});
  const run = {
    pool,
    requests,
    started: [],
    finish: (ids, fields = {}) => [...ids].forEach((id) => handlers.get(id)({outcome: ["complete", fields]})),
    expire: (ms) => timers.mock.calls.findLast(({arguments: given}) => given[1] === ms).arguments[0](),
    // Asserts the requests since the previous call, and returns the last one.
    async sends(...wanted) {
      await settled();
      assert.deepEqual(requests.slice(seen).map(describe), wanted);
      seen = requests.length;
      return requests.at(-1);
    },
  };
  pool.run();
  (await run.sends("claim 1 of 4, waits")).respond(jobsOf(first), claimMs);
  await settled();
  return run;
}

const confirm = ({body, respond}, claim) => respond({jobs: body.jobs.map(({id}) => ({id, state: "completed"})), claim});

test("a round takes one request, and a short answer is followed by a long poll", async (t) => {
  const run = await begin(t);
  run.finish("abcd");
  confirm(await run.sends("complete abcd, claim 2 of 4"), jobsOf("efgh"));
  await run.sends();
  run.finish("e");
  confirm(await run.sends("complete e, claim 3 of 1"), jobsOf(""));
  await run.sends("claim 4 of 1, waits");
  run.finish("f");
  await run.sends("complete f");
});

test("the confirmed jobs end before the carried jobs start", async (t) => {
  const run = await begin(t);
  run.pool.slots.ended = ({id}) => run.started.push(id.toUpperCase());
  run.finish("ab");
  confirm(await run.sends("complete ab, claim 2 of 2"), jobsOf("ef"));
  await run.sends();
  assert.equal(run.started.join(""), "abcdABef");
});

test("a short answer, a slow cluster, a large result or a stopping worker carries no claim", async (t) => {
  const short = await begin(t, "abc");
  await short.sends("claim 2 of 1, waits");
  short.finish("abc");
  await short.sends("complete abc", "claim 3 of 3, waits");
  const slow = await begin(t, "abcd", 101);
  slow.finish("abcd");
  await slow.sends("complete abcd", "claim 2 of 4, waits");
  const large = await begin(t);
  large.finish("abcd", {result: "\u20ac".repeat(1400)});
  await large.sends("complete abcd", "claim 2 of 4, waits");
  const stopping = await begin(t);
  stopping.pool.claimer.stop();
  stopping.finish("abcd");
  await stopping.sends("complete abcd");
});

test("while a carried claim is stalled, later completions leave without a claim", async (t) => {
  const run = await begin(t);
  run.finish("a");
  await run.sends("complete a, claim 2 of 1");
  run.finish("bc");
  await run.sends("complete bc", "claim 3 of 2, waits");
  confirm(run.requests.at(-2));
  run.finish("d");
  await run.sends("complete d");
});

for (const [name, disturb] of Object.entries({"300 ms": (run) => run.expire(300), "an interruption": (run) => run.pool.claimer.interrupt()})) {
  test(`after ${name}, the claim is repeated without a wait, and the late response confirms its rows but starts no jobs`, async (t) => {
    const run = await begin(t);
    run.finish("abcd");
    const carrier = await run.sends("complete abcd, claim 2 of 4");
    disturb(run);
    const repeat = await run.sends("claim 2 of 4");
    confirm(carrier, jobsOf("efgh"));
    await run.sends();
    assert.deepEqual([run.started.join(""), run.pool.leases.held.size], ["abcd", 0]);
    repeat.respond(jobsOf("efgh"));
    await run.sends();
    assert.equal(run.started.join(""), "abcdefgh");
  });
}

test("only the first try carries the claim", async (t) => {
  const run = await begin(t);
  run.finish("abcd");
  (await run.sends("complete abcd, claim 2 of 4")).retry();
  await run.sends("complete abcd", "claim 2 of 4");
});

test("a claim with a problem is repeated alone, and its completions are not", async (t) => {
  const run = await begin(t);
  run.finish("abcd");
  confirm(await run.sends("complete abcd, claim 2 of 4"), {status: 403});
  await run.sends("claim 2 of 4");
});

test("after a rejected or unreadable response, each part is sent alone", async (t) => {
  for (const error of [new Invalid("unknown key"), new SyntaxError("Unexpected token")]) {
    const run = await begin(t);
    run.finish("ab");
    (await run.sends("complete ab, claim 2 of 2")).reject(error);
    await run.sends("complete a", "complete b", "claim 2 of 2");
  }
});
