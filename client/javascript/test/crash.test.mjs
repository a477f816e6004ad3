// Tests what a real node records after an uncaught exception. The workers' access token can only claim.
import assert from "node:assert/strict";
import {fork} from "node:child_process";
import {createHash, randomBytes} from "node:crypto";
import {once} from "node:events";
import {createServer, request as forward} from "node:http";
import process from "node:process";
import {after, before, test} from "node:test";
import {setTimeout as sleep} from "node:timers/promises";
import {Client, Refused} from "kathikon";
import {node} from "kathikon/testing";
import {hangMs, listen, until} from "./fake_node.mjs";

const [crashed, thrown, busy] = ["the worker's process ended", "Error: a bug in a callback", "Error: busy"];
const token = `kth_${randomBytes(32).toString("hex")}`;
const sha256 = (text) => createHash("sha256").update(text).digest("hex");
const client = new Client();
let server, claimer;

before(async () => {
  server = await node();
  claimer = new Client({url: server.url, token});
  await client.request("PUT", "/v1/users/anonymous", {rights: ["cluster"]});
  await client.request("PUT", "/v1/users/claimer", {rights: ["claim:*"]});
  await client.request("POST", "/v1/users/claimer/tokens", {hash: sha256(sha256(`${token}6b617468696b6f6e`))});
});
after(() => server.stop());

async function eventually(condition) {
  for (const end = performance.now() + hangMs; !(await condition()); await sleep(10)) assert.ok(performance.now() < end, String(condition));
}

// Returns the queue, the state and the errors of each job. A job's state does not show whether its backoff has ended.
const outcomes = (...jobs) => Promise.all(jobs.map(async ({id}) => {
  const {queue, state, errors} = await client.get(id);
  return [queue, ["available", "retryable"].includes(state) ? "waiting" : state, ...errors.map(({reason}) => reason.split("\n")[0])];
}));

// Creates a queue without a backoff, and returns the functions that add a job to it and crash one of its workers.
async function queueOf(t, queue, settings) {
  await client.declare({queues: {[queue]: {backoff: "fixed", backoffBaseMs: 1, backoffCapMs: 1, leaseMs: 3600000, ...settings}}});
  const add = (args, maxAttempts) => client.enqueue("job", args, {queue, maxAttempts});

  // Starts a worker, and crashes it once `count` jobs have started and the job `finished` has completed.
  async function crash(count, {finished, beforeCrash, whileBlocked, urls = [], variables} = {}) {
    await client.resumeQueue(queue);
    const env = {...process.env, KATHIKON_URL: server.url, KATHIKON_TOKEN: token, ...variables};
    const worker = fork(new URL("./crashing.mjs", import.meta.url), [queue, ...urls], {env, stdio: ["pipe", "ignore", "ignore", "ipc"]});
    t.after(() => worker.kill("SIGKILL"));
    const session = async () => (await client.workers()).find(({pid}) => pid === worker.pid);
    const messages = [];
    worker.on("message", (message) => messages.push(message));
    await until(() => messages.length === count);
    if (finished) await finished.result({timeoutMs: hangMs});
    if (beforeCrash) await beforeCrash();
    await client.pauseQueue(queue); // an open claim must not take a requeued job
    worker.send("break");
    await until(() => messages.includes("blocked"));
    if (whileBlocked) await whileBlocked(await session());
    worker.stdin.end();
    assert.deepEqual(await once(worker, "exit"), [1, null]);
    await eventually(async () => !(await session()));
  }
  const crashAfterJob = async (count, options) => crash(count + 1, {finished: await add({creates: true, finishes: true}), ...options});
  return {add, crash, crashAfterJob};
}

const deadLetters = {deadLetterQueue: "dead", deadLetterAfter: 1};

test("the workers' access token cannot enqueue", () => assert.rejects(claimer.enqueue("job"), Refused));

test("a finished job's exception moves no healthy job to a dead-letter queue", async (t) => {
  const {add, crashAfterJob} = await queueOf(t, "finished", deadLetters);
  const refunds = [await add(), await add()];
  await crashAfterJob(2);
  assert.deepEqual(await outcomes(...refunds), [["finished", "waiting"], ["finished", "waiting"]]);
});

test("a retried job's exception fails only that job", async (t) => {
  const {add, crash} = await queueOf(t, "retried");
  const jobs = [await add({creates: true, failures: 1}), await add()];
  await crash(2);
  assert.deepEqual(await outcomes(...jobs), [["retried", "waiting", busy, thrown], ["retried", "waiting"]]);
});

test("a second cluster that ignores the lookups of the jobs delays no crash report", async (t) => {
  const requests = [];
  let closedLookups = 0, closedBeforeReport;
  const port = await listen(t, createServer((request, response) => {
    requests.push(request.resume().url);
    if (request.method === "DELETE") closedBeforeReport = closedLookups;
    if (request.url.startsWith("/v1/jobs/")) response.on("close", () => (closedLookups += request.method === "GET"));
    else response.setHeader("Content-Type", "application/json").end(JSON.stringify({id: "0".repeat(32), ttl_ms: 3600000, jobs: []}));
  }));
  const {add, crash} = await queueOf(t, "clusters");
  const jobs = [await add({creates: true, failures: 1}), await add()];
  const beforeCrash = () => until(() => requests.some((url) => url.startsWith("/v1/jobs/claim")));
  await crash(2, {urls: [`http://127.0.0.1:${port}`], beforeCrash});
  await until(() => closedBeforeReport !== undefined);
  assert.equal(closedBeforeReport, 0);
  assert.deepEqual(await outcomes(...jobs), [["clusters", "waiting", busy, thrown], ["clusters", "waiting"]]);
});

test("the watchdog looks up each job once for all pools, and renews the leases meanwhile", async (t) => {
  const {add, crashAfterJob} = await queueOf(t, "lookups", {leaseMs: 15000});
  const running = await add(), lookups = [];
  let hasRenewed = false;
  const port = await listen(t, createServer(async (request, response) => {
    const {method, url, headers} = request;
    if (url.includes("/heartbeat") && lookups.some(({destroyed}) => !destroyed)) hasRenewed = true;
    if (method === "GET" && url.startsWith(`/v1/jobs/${running.id}`)) {
      lookups.push(request.socket);
      await until(() => hasRenewed || request.socket.destroyed);
    }
    const upstream = forward(server.url + url, {method, headers}, (reply) => reply.pipe(response.writeHead(reply.statusCode, reply.headers)));
    response.on("close", () => upstream.destroy());
    request.pipe(upstream.on("error", () => response.destroy()));
  }));
  await crashAfterJob(1, {variables: {KATHIKON_URL: `http://127.0.0.1:${port}`, OTHER_POOL: "1"}});
  assert.deepEqual([lookups.length, hasRenewed], [1, true]);
});

test("a crash that fails the running jobs requeues a job that the process never received", async (t) => {
  for (const creator of ["running", "ended"]) {
    const {add, crash, crashAfterJob} = await queueOf(t, creator);
    const running = await add({creates: creator === "running"}, 3);
    const mail = await client.enqueue("job", {}, {queue: `${creator}-mail`, maxAttempts: 1, leaseMs: 3600000});
    const whileBlocked = async ({id}) => {
      const {jobs} = await claimer.request("POST", "/v1/jobs/claim", {queues: [`${creator}-mail`], session: id, number: 1000000});
      assert.equal(jobs[0].id, mail.id);
    };
    await (creator === "running" ? crash : crashAfterJob)(1, {whileBlocked});
    assert.deepEqual(await outcomes(running, mail), [[creator, "waiting", crashed], [`${creator}-mail`, "waiting"]]);
  }
});

test("a poison job behind a finished job's connection is requeued twice, and then fails until it is discarded", async (t) => {
  const {add, crashAfterJob} = await queueOf(t, "poison");
  const poison = await add({}, 5);
  for (const attempts of [0, 0, 1, 2, 3, 4, 5]) {
    await crashAfterJob(1);
    assert.equal((await client.get(poison.id)).attempts, attempts);
  }
  assert.equal((await client.get(poison.id)).state, "discarded");
});

test("the creator of a shared connection is separated from a poison job before its last attempt", async (t) => {
  const {add, crash} = await queueOf(t, "shared");
  const jobs = [await add({creates: true}, 3), await add({creates: true}, 3)]; // the first job to start owns the throwing timer
  for (const count of [2, 2, 1]) await crash(count);
  assert.deepEqual((await outcomes(...jobs)).sort(), [["shared", "discarded", crashed, crashed, thrown], ["shared", "waiting", crashed, crashed]]);
});

test("beside a job with two retries left, one crash counts against all running jobs", async (t) => {
  const {add, crashAfterJob} = await queueOf(t, "urgent", deadLetters);
  const jobs = [await add({}, 3), await add()];
  await crashAfterJob(2);
  assert.deepEqual(await outcomes(...jobs), [["dead", "waiting", crashed], ["dead", "waiting", crashed]]);
});
