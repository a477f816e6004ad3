// Tests batched outcomes and prefetching, with a fake node that has an endless backlog.
import assert from "node:assert/strict";
import process from "node:process";
import {test} from "node:test";
import {Worker} from "kathikon/worker";
import {clientOf, fakeNode, never, until} from "./fake_node.mjs";
import {Claims} from "../lib/worker/claims.js";
import {Prefetch} from "../lib/worker/prefetch.js";

// Starts a worker, whose clock stands still until `run.passMs()` moves it. `respond(request)` can replace the node's
// response. `run.outcomes` lists the outcomes that the node has accepted, as [id, verb].
async function begin(t, options, handler, respond = () => undefined) {
  const time = process.hrtime();
  t.mock.method(process, "hrtime", () => time);
  const run = {claimed: 0, claims: [], outcomes: [], started: [], warnings: [], passMs: (ms) => (time[1] += ms * 1e6)};
  run.gate = new Promise((resolve) => (run.go = resolve));
  const newJob = () => ({id: String((run.claimed += 1)), token: String(run.claimed), worker: "w", lease_ms: 3600000, attempt: 1});
  const leased = new Map(); // by claim number, so that a repeat gets the same jobs
  const serve = (claim) => {
    run.claims.push(claim);
    if (!leased.has(claim.number)) leased.set(claim.number, Array.from({length: claim.count + (claim.prefetch || 0)}, newJob));
    return {jobs: leased.get(claim.number)};
  };
  t.after(() => {
    run.go();
    return run.worker.end();
  }); // registered first, so that it runs before the node stops
  run.node = await fakeNode(t, async (request) => {
    const {path, body} = request;
    const replaced = await respond(request);
    if (replaced) return replaced;
    if (path === "/v1/jobs/claim") return [200, serve(body)];
    if (!path.startsWith("/v1/jobs/")) return [200, {number: 1}];
    const rows = body.jobs || [{id: path.split("/")[3]}];
    run.outcomes.push(...rows.map(({id}) => [id, path.split("/").pop()]));
    return [200, {jobs: rows.map(({id}) => ({id})), claim: body.claim && serve(body.claim)}];
  });
  const log = (text, level) => level === "info" || run.warnings.push(text);
  run.worker = new Worker({client: clientOf(t, [run.node]), graceMs: Infinity, log, ...options});
  run.worker.handle("w", (args, job) => run.started.push(job.id) && handler(job, run)).start();
  return run;
}

const idsWith = ({outcomes}, wanted) => outcomes.filter(([, verb]) => verb === wanted).map(([id]) => id);

// Starts a prefetching worker whose handlers hang after 200 jobs until `run.go()`, and waits until it has unstarted jobs.
async function beginStuck(t) {
  const run = await begin(t, {concurrency: 2, prefetch: 20}, (job, {started, gate}) => (started.length > 200 ? gate : undefined));
  const [pool] = run.worker.engine.pools;
  await until(() => run.started.length === 202 && pool.claimer.prefetch.leases.length >= 10 && pool.claimer.claims.open.length === 0);
  return Object.assign(run, {unstarted: pool.claimer.prefetch.leases.map(({id}) => id)});
}

test("completions share a request, and a rejected row goes through the single route", async (t) => {
  const rejectSecond = ({path, body}) => path === "/v1/jobs/complete" && [207, {jobs: body.jobs.map(({id}) => (id === "2" ? {status: 400} : {id}))}];
  const completed = [];
  const run = await begin(t, {concurrency: 300}, (job, {worker}) => worker.stop(), rejectSecond);
  run.worker.on("completed", ({id}) => completed.push(id));
  await run.worker.running;
  const sent = run.node.requests.filter(({path}) => path.endsWith("/complete")).map(({path, body}) => (body.jobs ? body.jobs.length : path));
  assert.deepEqual(sent.sort(), ["/v1/jobs/2/complete", 256, 44]);
  assert.equal(completed.length, 300);
  assert.ok(run.claims.every((claim) => !("prefetch" in claim)));
});

test("prefetching respects its limit and the concurrency, and a shutdown releases the unstarted jobs", async (t) => {
  const run = await beginStuck(t);
  assert.equal(Math.max(...run.claims.map(({prefetch = 0}) => prefetch)), 20);
  assert.ok(run.unstarted.length <= 20);
  const ended = run.worker.end();
  await until(() => idsWith(run, "release").length === run.unstarted.length);
  run.go();
  await ended;
  assert.deepEqual([idsWith(run, "release"), idsWith(run, "complete").length, run.started.length], [run.unstarted, 202, 202]);
});

test("a shutdown fetches and releases the jobs of a prefetching claim that it interrupts", async (t) => {
  const isInterrupted = ({body: {claim, ...own}}) => (claim || own).prefetch && (claim || own).number === 9;
  let [sent, claimed] = [0, Infinity];
  const run = await begin(t, {concurrency: 1, prefetch: 20}, () => undefined, (request) => {
    if (!isInterrupted(request) || (sent += 1) > 1) return undefined;
    claimed = run.claimed;
    pool.claimer.stop();
    return request.body.claim ? [200, {jobs: request.body.jobs}] : never;
  });
  const [pool] = run.worker.engine.pools;
  await until(() => run.claimed > claimed && pool.leases.held.size === 0 && pool.claimer.claims.open.length === 0);
  const fetched = Array.from({length: run.claimed - claimed}, (nothing, i) => String(claimed + i + 1));
  assert.deepEqual([idsWith(run, "release").filter((id) => id > claimed), run.claims.at(-1).number, sent], [fetched, 9, 2]);
});

test("jobs that have waited too long are released, by the timer or instead of starting", async (t) => {
  for (const isSlotFreed of [false, true]) {
    await t.test(`a slot is freed: ${isSlotFreed}`, async (inner) => {
      const run = await beginStuck(inner);
      run.passMs(101);
      if (isSlotFreed) run.go();
      await until(() => run.unstarted.every((id) => idsWith(run, "release").includes(id) || run.started.includes(id)));
      assert.deepEqual(run.unstarted.filter((id) => run.started.includes(id)), []);
    });
  }
});

test("a prefetched job that was cancelled or lost does not start", async (t) => {
  const run = await beginStuck(t);
  const [pool] = run.worker.engine.pools;
  const [cancelled, lost, next] = run.unstarted;
  const listed = [...pool.leases.held.keys()].filter((token) => token !== lost).map((token) => ({token, cancel_requested: token === cancelled}));
  pool.onWatchdogMessage({id: pool.session, jobs: listed, sent: Number.MAX_SAFE_INTEGER});
  run.go();
  await until(() => run.started.includes(next) && idsWith(run, "fail").length > 0);
  assert.ok(!run.started.includes(cancelled) && !run.started.includes(lost));
  assert.deepEqual(run.outcomes.filter(([id]) => id === cancelled || id === lost), [[cancelled, "fail"]]);
});

test("one of several open claims requests extra jobs, and at most one for each of its slots", () => {
  const claims = new Claims();
  claims.finish(claims.begin(8, 0), 8, false);
  assert.deepEqual([claims.begin(2, 7).prefetch, claims.canBegin, claims.begin(6, 7).prefetch], [2, true, 0]);
});

test("ample prefetching sends one claim at a time", () => {
  const claims = new Claims();
  claims.finish(claims.begin(8, 0), 8, true);
  assert.deepEqual([claims.begin(2, 50).prefetch, claims.canBegin], [50, false]);
});

test("only delivered extra jobs make prefetching ample", () => {
  const prefetch = new Prefetch(10, 4);
  prefetch.noteHandler(0);
  const seen = [0, 0, 0, 1, 0, 1, 0].map((extra) => {
    prefetch.noteClaim({count: 1, prefetch: extra}, 1 + extra, 1);
    return prefetch.isAmple;
  });
  assert.deepEqual(seen, [false, false, false, false, false, true, true]);
});

test("the buffer is bounded by the handlers' time and by bytes, and shrinks after a short claim", () => {
  const targetAfter = (handlerMs, jobBytes, missing = 0) => {
    const prefetch = new Prefetch(500, 10);
    prefetch.noteHandler(handlerMs);
    for (let i = 20; i >= 0; i--) {
      const jobs = 10 + prefetch.wanted - (i === 0 ? missing : 0);
      prefetch.noteClaim({count: 10, prefetch: prefetch.wanted}, jobs, jobs * jobBytes);
    }
    return prefetch.target;
  };
  assert.deepEqual([targetAfter(0, 100), targetAfter(1, 100), targetAfter(60, 100), targetAfter(0, 1 << 18), targetAfter(0, 100, 1)], [500, 50, 0, 16, 0]);
  assert.throws(() => new Worker({prefetch: -1}), /prefetch must be at least 0, not -1/);
});
