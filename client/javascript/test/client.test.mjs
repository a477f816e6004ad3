// Tests requests and retries, without a cluster.
import assert from "node:assert/strict";
import {Buffer} from "node:buffer";
import {createServer} from "node:http";
import {connect, createServer as createPort} from "node:net";
import {mkdtempSync, readFileSync, readdirSync, rmSync, writeFileSync} from "node:fs";
import {tmpdir} from "node:os";
import {join} from "node:path";
import process from "node:process";
import {test} from "node:test";
import {createServer as createTls} from "node:tls";
import {inspect} from "node:util";
import {runInNewContext} from "node:vm";
import {Client, Conflict, Discard, Full, Invalid, OutcomeUnknown, Refused, Retry, Snooze, Stopped, Unavailable, newJob} from "kathikon";
import {recorded} from "kathikon/testing";
import {Worker} from "kathikon/worker";
import {idOfKey, laterBody} from "../lib/producer/job.js";
import {toJson} from "../lib/base/json.js";
import {delayed, ofError, ofResult} from "../lib/handler/outcome.js";
import {authHeader} from "../lib/base/secret.js";
import {parseUrl, settings} from "../lib/base/settings.js";
import {cleanSetting} from "../lib/base/text.js";
import {payload} from "../lib/base/typed.js";
import {RetryPolicy} from "../lib/transport/retry_policy.js";

const factor = Number(process.env.KTH_TIME_FACTOR || 1);
const hangMs = 60000 * factor; // the timeout of calls that must get an answer
const shortMs = 500 * factor; // the timeout of calls that must run out of time, after one try at least

// A fake node that uses the next answer for each request. An answer is [status, body] (a string body imitates a proxy's page),
// null to cut the connection, "die" to stop listening as well, "hang", or raw bytes. A client with an access token sends
// GET /v1 first, and `greetings` collects the headers of those requests.
async function madeUpNode(t, ...answers) {
  const requests = [];
  const greetings = [];
  const pages = typeof answers[0] === "number" ? answers.shift() : 0; // so many of the first greetings are answered by a proxy
  const who = new Set();
  const sockets = new Set();
  const server = createServer((request, response) => {
    if (request.url === "/v1") {
      greetings.push(request.headers);
      if (greetings.length > pages) response.writeHead(401, {"Content-Type": "application/problem+json"});
      response.end("{}");
      return;
    }
    if (request.url === "/healthz") {
      response.end();
      return;
    }
    let body = "";
    request.on("data", (part) => (body += part));
    request.on("end", () => {
      requests.push([request.url, body]);
      who.add(request.headers.authorization);
      const answer = answers.length > 0 ? answers.shift() : [200, {}];
      if (answer === "die") server.close();
      if (answer === null || answer === "die") request.socket.destroy();
      else if (Buffer.isBuffer(answer)) request.socket.end(answer);
      else if (answer !== "hang") {
        const json = answer[0] < 300 ? "application/json" : "application/problem+json";
        const type = typeof answer[1] === "string" ? "text/html; charset=utf-8" : json;
        response.writeHead(answer[0], {"Content-Type": type}).end(JSON.stringify(answer[1]));
      }
    });
  });
  server.keepAliveTimeout = 0; // only the test closes an idle connection
  server.on("connection", (socket) => sockets.add(socket));
  await new Promise((resolve) => server.listen(0, "127.0.0.1", resolve));
  t.after(() => {
    for (const socket of sockets) socket.destroy();
    server.close();
  });
  return {url: `http://127.0.0.1:${server.address().port}`, requests, greetings, who, sockets};
}

// A port that speaks TLS, and the bytes that came there.
async function tlsPort(t) {
  const bytes = [];
  const tls = createTls({}).on("tlsClientError", () => undefined);
  const port = createPort((socket) => {
    const inner = connect(tls.address().port, "127.0.0.1");
    for (const one of [socket, inner]) one.on("error", () => undefined);
    socket.on("data", (part) => bytes.push(part)).pipe(inner).pipe(socket);
  });
  for (const one of [tls, port]) {
    await new Promise((resolve) => one.listen(0, "127.0.0.1", resolve));
    t.after(() => one.close());
  }
  return {url: `http://127.0.0.1:${port.address().port}`, seen: () => Buffer.concat(bytes).toString("latin1")};
}

function clientOf(t, nodes, timeoutMs = hangMs) {
  const client = new Client({url: nodes.map((node) => node.url).join(), timeoutMs});
  Object.assign(client.transport._route(), {first: 0, nearest: null});
  client.transport._route().scouts = null; // on a busy machine, a health check would move a request away from a healthy node
  t.after(() => client.close());
  return client;
}

// Lets each call run out of time after three tries, however long the tries take.
function allowThreeTries(t) {
  t.mock.method(RetryPolicy.prototype, "pauseMs", function pauseMs() {
    return (this.failed += 1) < 3 ? 0 : null;
  });
}

// Lets time pass between any two readings of the clock, as on a busy machine.
function skipTime(t) {
  let nowMs = performance.now();
  t.mock.method(performance, "now", () => (nowMs += 3));
}

test("addresses come from the url, else from the environment", () => {
  const ports = (text) => parseUrl(text).map((node) => node.port);
  assert.deepEqual(ports("http://a,https://a,a,[::1],a:9,a:80"), [80, 443, 7680, 7680, 9, 80]);
  assert.deepEqual(settings({}, {KATHIKON_NODES: "a,b:7700", KATHIKON_TIMEOUT: "2s"}), {
    nodes: [{host: "a", port: 7680, tls: false, clientPort: 7600}, {host: "b", port: 7780, tls: false, clientPort: 7700}],
    timeoutMs: 2000,
    tls: undefined,
  });
  assert.throws(() => settings({}, {KATHIKON_NODES: "a:65500"}), /KATHIKON_URL/);
  for (const text of [",", "ftp://a", "http://a/queue", "http://", "a:port", "http://user@a"]) assert.throws(() => parseUrl(text), Invalid);
  assert.throws(() => parseUrl("http://user:s3cret@a"), (error) => !error.message.includes("s3cret"));
});

test("each request says who asks, and nothing else does", async (t) => {
  const node = await madeUpNode(t, [200, {}], [403, {type: "urn:kathikon:refused"}], ...Array(50).fill(null));
  const client = new Client({url: node.url, timeoutMs: hangMs, token: "kth_s3cret"});
  t.after(() => client.close());
  const told = [inspect(client, {depth: 9}), JSON.stringify(client)];
  await client.request("POST", "/x", {});
  for (const [kind, timeoutMs] of [[Refused, hangMs], [Unavailable, shortMs]]) {
    const call = client.transport.call("GET", "/x", undefined, {timeoutMs});
    await assert.rejects(call, (error) => error instanceof kind && told.push(inspect(error, {depth: 9})) > 0);
  }
  assert.deepEqual([...node.who], ["Bearer kth_s3cret"]);
  assert.ok(!told.join().includes("s3cret"), told.join());
});

test("a token goes to no port that speaks TLS", async (t) => {
  const [port, node] = [await tlsPort(t), await madeUpNode(t)];
  const client = new Client({url: `${port.url},${node.url}`, token: "kth_s3cret"});
  Object.assign(client.transport._route(), {first: 0, nearest: null});
  t.after(() => client.close());
  await client.enqueue("w");
  assert.match(port.seen(), /^GET \/v1 HTTP/);
  assert.doesNotMatch(port.seen(), /kth_|Cookie/i);
  assert.deepEqual([...node.who], ["Bearer kth_s3cret"]);
  const words = `${port.url.slice(7)} did not respond as a node over plain HTTP, so the access token was not sent; if it uses TLS, specify https://`;
  const {error, sent} = await client.transport.endpoints[0].send({method: "POST", target: "/x", headers: {Authorization: "Bearer kth_s3cret"}}, {ms: hangMs});
  assert.deepEqual([error.message, sent], [words, undefined]);
  assert.doesNotMatch(port.seen(), /kth_/);
});

test("a node is asked once whether it speaks plain HTTP, until a connection to it ends", async (t) => {
  const node = await madeUpNode(t);
  const client = new Client({url: node.url, token: "kth_s3cret"});
  t.after(() => client.close());
  const enqueues = () => Promise.all([1, 2, 3].map(() => client.get("1")));
  await enqueues();
  await enqueues();
  assert.equal(node.greetings.length, 1);
  assert.equal(node.greetings[0].authorization, undefined);
  const gone = [...node.sockets].map((socket) => new Promise((resolve) => socket.on("close", resolve)));
  for (const socket of node.sockets) socket.end();
  await Promise.all(gone);
  await enqueues();
  assert.equal(node.greetings.length, 2);
  await clientOf(t, [node]).enqueue("w");
  assert.equal(node.greetings.length, 2); // without a token there is nothing to ask
  const proxy = await madeUpNode(t, 2);
  const patient = new Client({url: proxy.url, token: "kth_s3cret", timeoutMs: hangMs});
  t.after(() => patient.close());
  await patient.enqueue("w");
  assert.deepEqual([proxy.greetings.length, proxy.requests.length], [3, 1]);
});

test("a token is given, or stands in the environment or a file, as people save it", (t) => {
  const shown = (options, environment) => authHeader(settings(options, environment)).Authorization;
  const folder = mkdtempSync(join(tmpdir(), "kathikon-"));
  t.after(() => rmSync(folder, {recursive: true}));
  const file = join(folder, "token");
  assert.equal(shown({token: "kth_a"}, {KATHIKON_TOKEN: "kth_b"}), "Bearer kth_a");
  assert.equal(shown({}, {KATHIKON_TOKEN: " kth_b\n"}), "Bearer kth_b");
  assert.equal(shown({}, {KATHIKON_TOKEN: "4711"}), undefined); // the number of a lease, from `kathikon work`
  assert.equal(shown({}, {KATHIKON_TOKEN: "4711", KATHIKON_USER_TOKEN: "kth_worker"}), "Bearer kth_worker");
  assert.equal(shown({}, {KATHIKON_TOKEN: "kth_own", KATHIKON_USER_TOKEN: "kth_worker"}), "Bearer kth_own");
  assert.throws(() => settings({}, {KATHIKON_USER_TOKEN: "s3cret"}), /KATHIKON_USER_TOKEN does not contain a valid access token/);
  writeFileSync(file, "kth_old\n");
  const there = settings({}, {KATHIKON_TOKEN: "7", KATHIKON_TOKEN_FILE: file, KATHIKON_USER_TOKEN: "kth_worker"});
  assert.equal(authHeader(there).Authorization, "Bearer kth_old");
  writeFileSync(file, "\ufeffkth_new\r\n");
  assert.equal(authHeader(there).Authorization, "Bearer kth_new");
  writeFileSync(file, "s3cret of another service");
  assert.equal(authHeader(there).Authorization, "Bearer kth_new");
  assert.throws(() => settings({tokenFile: file}, {}), (error) => error instanceof Invalid && !error.message.includes("s3cret"));
  assert.throws(() => settings({tokenFile: folder}, {}), /not a regular file/);
  for (const token of ["s3cret", "kth_s3cret\r\nX-Forged: 1", "kth_s3cret\u00e9", "kth_ s3cret"]) {
    assert.throws(() => settings({token}, {}), (error) => error instanceof Invalid && !error.message.includes("s3cret"));
  }
});

test("what is no JSON is a TypeError and no text", () => {
  assert.equal(toJson({to: "Müller", left: undefined, n: [1, null]}), '{"to":"Müller","n":[1,null]}');
  for (const value of [new Date(), NaN, 1n, new Map(), () => 1, Buffer.from("x"), [undefined], Symbol("x")]) {
    assert.throws(() => toJson({value}), /args\.value(\[0\])? is not JSON serializable/);
  }
});

test("a job has its id before it is sent, made of its key if it has one", () => {
  assert.notEqual(newJob("w").id, newJob("w").id);
  assert.equal(idOfKey("welcome-4711"), "7f2c4acf5e77819aa5e025f250779b6a");
  assert.equal(newJob("w", {}, {key: "welcome-4711"}).id, "7f2c4acf5e77819aa5e025f250779b6a");
});

test("options go in the words of the API, and a mistyped one is refused", () => {
  const job = newJob("w", {n: 1}, {queue: "q", delayMs: 5, at: new Date(7), unique: "u", maxAttempts: undefined});
  assert.deepEqual(laterBody(job), {worker: "w", queue: "q", schedule_in_ms: 5, schedule_at_ms: 7, unique_key: "u", args: {n: 1}});
  assert.throws(() => laterBody(newJob("w", {}, {maxAttemps: 3})), /unknown option "maxAttemps"; did you mean "maxAttempts"\?/);
});

test("a time or number that means one thing is taken, and another is refused with its cure", () => {
  const ms = Date.UTC(2026, 11, 24, 17);
  for (const at of [new Date(ms), ms, "2026-12-24T18:00+01:00", "2026-12-24 17:00:00 Z"]) assert.equal(laterBody({worker: "w", at}).schedule_at_ms, ms);
  assert.deepEqual(laterBody({worker: "w", delayMs: "1500", leaseMs: 2000.4, priority: null}), {worker: "w", schedule_in_ms: 1500, lease_ms: 2000, args: {}});
  const refused = [
    [{at: new Date("24.12.2026 18:00")}, /at is not a valid date.*2026-12-24T18:00/],
    [{at: "24.12.2026 18:00"}, /is ambiguous/],
    [{at: "2026-12-24T18:00"}, /is ambiguous/],
    [{at: ms / 1000}, /probably in seconds/],
    [{at: new Date(ms / 1000)}, /probably in seconds/],
    [{delayMs: NaN}, /delayMs is NaN; expected a number/],
    [{delayMs: "1.000"}, /delayMs is "1.000"/],
  ];
  for (const [options, why] of refused) assert.throws(() => laterBody({worker: "w", ...options}), (error) => error instanceof TypeError && why.test(error.message));
});

test("JSON is found in what shells and editors save around it", () => {
  const text = '{"to":"ada"}';
  const utf16 = Buffer.from(`\ufeff${text}`, "utf16le");
  const stored = [{args: {to: "ada"}}, {args_text: `${text}\n`}, {args_text: `\ufeff ${text}`}];
  for (const bytes of [utf16, Buffer.from(utf16).swap16()]) stored.push({args_base64: bytes.toString("base64")});
  for (const job of stored) assert.deepEqual(payload(job, "args"), {to: "ada"});
  assert.equal(payload({args_text: "hello\n"}, "args"), "hello\n");
  assert.deepEqual(payload({args_base64: "AP8="}, "args"), Buffer.from([0, 255]));
  assert.equal(payload({}, "args"), undefined);
});

test("half an emoji becomes a mark, and no other text changes", async (t) => {
  const node = await madeUpNode(t);
  await clientOf(t, [node]).enqueue("w", {half: "\ud83d", whole: "\u{1f600}", written: "\\ud83d"});
  assert.deepEqual(JSON.parse(node.requests[0][1]).args, {half: "\ufffd", whole: "\u{1f600}", written: "\\ud83d"});
});

test("a node that hangs leaves half of the time for another and costs 4 seconds, and pauses double up to a second", () => {
  assert.equal(new RetryPolicy(2, 6000, 0).receiveMs(0), 3000);
  const two = new RetryPolicy(2, 1e6, 0);
  assert.deepEqual([1, 2, 3, 4, 5].map(() => [two.receiveMs(0), two.pauseMs(0, 0)][0]), [4000, 4000, 8000, 8000, 16000]);
  assert.equal(new RetryPolicy(1, Infinity, 0).receiveMs(0), 600000); // Node makes 1 ms of what is over 24 days
  const tries = new RetryPolicy(1, 4000, 0, () => 1);
  assert.deepEqual([1, 2, 3, 4, 5, 6, 7].map(() => tries.pauseMs(0, 0)), [50, 100, 200, 400, 800, 1000, 1000]);
  assert.equal(tries.pauseMs(3000, 0), null);
});

test("there is no backoff until every node has been tried", () => {
  const tries = new RetryPolicy(3, 4000, 0, () => 1);
  assert.deepEqual([0, 0, 0, 0, 0, 0, 500, 500, 500].map((retryAfterMs) => tries.pauseMs(0, retryAfterMs)), [0, 0, 50, 0, 0, 100, 0, 0, 500]);
  assert.equal(tries.pauseMs(4000, 0), null);
});

test("a cut answer, 503 and 504 are followed by the same request at the next node", async (t) => {
  for (const answer of [null, [503, {}], [504, {}], "hang"]) {
    const [first, second] = [await madeUpNode(t, answer), await madeUpNode(t, [200, {here: 2}])];
    assert.deepEqual(await clientOf(t, [first, second]).transport.call("POST", "/x", {a: 1}), {here: 2});
    assert.equal(first.requests[0][1], second.requests[0][1]);
  }
});

test("the other port of a node is named", async (t) => {
  const frame = Buffer.from([70, 0, 0, 0, ...Array(90).fill(0)]);
  const node = await madeUpNode(t, frame, frame);
  const port = Number(new URL(node.url).port);
  const named = (message) => (error) => error instanceof Invalid && error.message === message;
  const isClientPort = `127.0.0.1:${port} is a node's client port; use its HTTP port (${port + 80} by default)`;
  await assert.rejects(clientOf(t, [node]).transport.call("POST", "/x", {}), named(isClientPort));
  assert.deepEqual(await clientOf(t, [node, await madeUpNode(t, [200, {here: 2}])]).transport.call("POST", "/x", {}), {here: 2});
  const client = clientOf(t, [node]);
  Object.defineProperty(client.transport.settings, "nodes", {value: [{host: "127.0.0.1", port: 1, tls: false, clientPort: port}]});
  const isHttp = `127.0.0.1:${port} is a node's HTTP port; KATHIKON_NODES needs its client port (${port - 80} by default)`;
  await assert.rejects(client.transport.call("POST", "/x", {}), named(isHttp));
});

test("what no node has said is no answer", async (t) => {
  for (const page of [[200, "back soon"], [302, ""], [404, "no such page"], [500, "oh"], [502, "bad gateway"]]) {
    const [first, second] = [await madeUpNode(t, page), await madeUpNode(t, [200, {here: 2}])];
    assert.deepEqual(await clientOf(t, [first, second]).transport.call("POST", "/v1/jobs", {a: 1}), {here: 2});
    assert.equal(first.requests[0][1], second.requests[0][1]);
  }
  const proxy = await madeUpNode(t, ...Array(50).fill([502, "bad gateway"]));
  allowThreeTries(t);
  const call = clientOf(t, [proxy]).transport.call("POST", "/v1/jobs", {});
  await assert.rejects(call, (error) => error instanceof OutcomeUnknown && error.message.includes("HTTP status 502 (Bad Gateway) did not come from a node"));
  assert.equal(await clientOf(t, [await madeUpNode(t, [200, "figures"])]).request("GET", "/metrics"), '"figures"');
});

test("the node that answered is asked again, and knows how long it may wait", async (t) => {
  const [first, second] = [await madeUpNode(t, [503, {}]), await madeUpNode(t)];
  const {transport} = clientOf(t, [first, second]);
  skipTime(t);
  for (let i = 0; i < 3; i++) await transport.call("GET", "/x", undefined, {waitMs: 30000});
  assert.deepEqual([first.requests.length, second.requests.length], [1, 3]);
  assert.match(second.requests[2][0], /^\/x\?timeout_ms=3500&wait_ms=30000$/);
  await transport.call("POST", "/x", {a: 1}, {waitMs: 2000});
  assert.deepEqual(JSON.parse(second.requests[3][1]), {a: 1, wait_ms: 2000});
});

test("silence does not hide what an earlier try heard", async (t) => {
  const node = await madeUpNode(t, [503, {detail: "there is no leader"}], ...Array(50).fill("hang"));
  const call = clientOf(t, [node], 2 * shortMs).transport.call("POST", "/x", {});
  await assert.rejects(call, /last error: there is no leader/);
});

test("jobs of a generator are sent again as they were, and a long wait is asked for in pieces", async (t) => {
  const made = {new: 3, exists: 0, errors: []};
  const node = await madeUpNode(t, null, [503, {}], [200, made], [200, {state: "available"}], [200, {state: "completed", result: 7}]);
  const client = clientOf(t, [node]);
  function* all() {
    for (let n = 0; n < 3; n++) yield {worker: "w", args: {n}};
  }
  assert.equal((await client.enqueueMany(all())).new, 3);
  assert.equal(new Set(node.requests.map((request) => request[1])).size, 1);
  skipTime(t);
  assert.equal(await client.result("1"), 7);
  assert.deepEqual(node.requests.slice(3).map(([path]) => /wait_ms=(\d+)/.exec(path)[1]), ["30000", "30000"]);
});

test("a file of certificates that cannot be loaded is named", () => {
  const file = new URL(import.meta.url).pathname;
  for (const tls of [{ca: "/none"}, {ca: file}, {cert: file}]) {
    assert.throws(() => settings({url: "https://a", tls}, {}), (error) => error instanceof Invalid && error.message.includes(Object.values(tls)[0]));
  }
});

test("a kept connection that was closed is no trouble", async (t) => {
  const node = await madeUpNode(t);
  const client = clientOf(t, [node]);
  await client.transport.call("POST", "/x", {});
  for (const socket of node.sockets) socket.destroy();
  await client.transport.call("POST", "/x", {});
  assert.equal(node.requests.length, 2);
});

test("no connection means that nothing was done, and a cut answer that nobody knows", async (t) => {
  const nobody = clientOf(t, [{url: "http://127.0.0.1:1"}], shortMs);
  await assert.rejects(nobody.enqueue("w"), Unavailable);
  allowThreeTries(t);
  const cutting = clientOf(t, [await madeUpNode(t, ...Array(50).fill(null))]);
  const error = await cutting.enqueue("w", {n: 1}).catch((caught) => caught);
  assert.ok(error instanceof OutcomeUnknown);
  assert.deepEqual(error.job.args, {n: 1});
});

test("a job that a node read from a pooled connection has an unknown outcome, and keeps its id in the spool", async (t) => {
  allowThreeTries(t);
  const connected = async (answers, options) => {
    const node = await madeUpNode(t, [200, {}], ...answers);
    const client = new Client({url: node.url, timeoutMs: hangMs, ...options});
    t.after(() => client.close());
    await client.transport.call("GET", "/x");
    return {client, idRead: () => JSON.parse(node.requests[1][1]).id};
  };
  for (const answers of [["die"], [null, ...Array(50).fill([503, {}])]]) {
    for (const token of [undefined, "kth_s3cret"]) {
      const {client, idRead} = await connected(answers, {token});
      await assert.rejects(client.enqueue("w"), (error) => error instanceof OutcomeUnknown && error.job.id === idRead());
    }
  }
  await assert.rejects((await connected(["die"])).client.get("1"), Unavailable);
  const spool = mkdtempSync(join(tmpdir(), "kathikon-"));
  t.after(() => rmSync(spool, {recursive: true}));
  const {client, idRead} = await connected(["die"], {spool});
  const job = await client.enqueue("w");
  assert.deepEqual([job.outcome, job.id], ["spooled", idRead()]);
  assert.deepEqual(readdirSync(spool).map((name) => JSON.parse(readFileSync(join(spool, name), "utf8")).id), [job.id]);
});

test("refusals are thrown at once", async (t) => {
  const node = await madeUpNode(t, [409, {type: "urn:kathikon:state", detail: "it ended"}], [507, {title: "full"}]);
  const client = clientOf(t, [node]);
  await assert.rejects(client.cancel("1"), (error) => error instanceof Conflict && error.type === "state" && error.message === "it ended");
  await assert.rejects(client.enqueue("w"), Full);
  assert.equal(node.requests.length, 2);
});

test("errors say what becomes of a job", () => {
  const forGood = (error) => ofError(error, null, [RangeError]);
  assert.deepEqual(forGood(new Retry("busy", {afterMs: 5})), ["fail", {reason: "busy", retry_in_ms: 5}]);
  assert.deepEqual(forGood(new Snooze(0)), ["snooze", {delay_ms: 1}]);
  assert.deepEqual(forGood(new Snooze(2, {throttle: "group", reason: "429"})), ["snooze", {delay_ms: 2, throttle: "group", reason: "429"}]);
  assert.throws(() => new Snooze(2, {throttle: "task"}), /must be "queue" or "group"/);
  assert.deepEqual(forGood(new Discard("gone")), ["fail", {reason: "gone", permanent: true}]);
  assert.equal(forGood(new RangeError("x"))[1].permanent, true);
  assert.match(forGood(new TypeError("Müller"))[1].reason, /^TypeError: Müller\n +at .*client\.test\.mjs/);
  assert.ok(Buffer.byteLength(forGood(new Error("ü".repeat(5000)))[1].reason) <= 4096);
  const stopped = new Stopped("shutdown");
  assert.deepEqual(ofError(stopped, stopped), ["release", {}]);
});

test("a result that cannot be stored is dropped, and the job completes", () => {
  const cyclic = {};
  cyclic.self = cyclic;
  const unreadable = Object.defineProperty({}, "a", {enumerable: true, get: () => assert.fail("s3cret")});
  for (const [value, cause] of [
    [{s3cret: 4711n}, "the result is not JSON: it has a BigInt; convert it with String()"],
    ["x".repeat(65535), "the result has 65537 bytes, but the limit is 65536"],
    [cyclic, "the result is not JSON: it has a value that contains itself"],
    [new Error("s3cret"), "the result is not JSON: it has an Error"],
    [new (class {})(), "the result is not JSON: it has an instance of a class"],
    [unreadable, "the result is not JSON: it has a part that cannot be read"],
  ]) assert.deepEqual(ofResult(value), ["complete", {result: {kathikon_dropped_result: cause}}]);
  assert.deepEqual(ofResult(), ["complete", {}]);
  assert.deepEqual(ofResult(runInNewContext("({a: [1]})")), ["complete", {result: {a: [1]}}]);
});

test("delays are clamped to the cluster's limits", () => {
  const tenYears = 315360000000;
  assert.deepEqual([-2, Infinity].map((ms) => ofError(new Snooze(ms))[1].delay_ms), [1, tenYears]);
  assert.deepEqual([-2, 1e300].map((afterMs) => ofError(new Retry("", {afterMs}))[1].retry_in_ms), [0, tenYears]);
  assert.equal(delayed(["fail", {}], () => 2 ** 60)[1].retry_in_ms, tenYears);
  assert.match(ofError(new Snooze(NaN))[1].reason, /^Snooze: snoozed for NaN ms/);
  assert.equal(laterBody({worker: "w", delayMs: -5}).schedule_in_ms, 0);
});

test("a reason includes causes and group members, and is bounded", () => {
  const reason = (error) => ofError(error)[1].reason;
  const heads = (error) => reason(error).split("\n").filter((line) => !line.startsWith(" "));
  const inner = new RangeError("inner");
  const outer = new Error("outer", {cause: Object.assign(new Error("group"), {errors: [inner, {status: 503}]})});
  inner.cause = outer;
  assert.deepEqual(heads(outer), ["Error: outer", "Caused by: Error: group", "Error 1 of 2: RangeError: inner", "Error 2 of 2: Error: { status: 503 }"]);
  const group = (...errors) => Object.assign(new Error(), {name: "AggregateError", errors});
  const disposal = new SuppressedError(new RangeError("$&\nmore"), undefined, "in disposal");
  assert.deepEqual([group(), group(group(disposal)), disposal].map((error) => heads(error)[0]),
    ["AggregateError: ", "AggregateError: RangeError: $&", "SuppressedError: in disposal: RangeError: $&"]);
  assert.deepEqual(heads(new Discard("gone", {cause: "404"})), ["gone", "Caused by: Error: 404"]);
  let chain = new Error("root");
  for (let i = 0; i < 1000; i++) chain = new Error("x".repeat(5000), {cause: chain});
  assert.ok(Buffer.byteLength(reason(chain)) <= 4096);
  assert.equal(heads(chain).length, 11);
  assert.match(reason(new Proxy({}, {get: assert.fail})), /cannot be formatted/);
});

test("an unknown, invalid or unusable option throws before anything is stored", () => recorded(async (jobs) => {
  const client = new Client(), batch = await client.batch(), job = await client.enqueue("w");
  const handle = (options) => () => new Worker().handle("w", () => 1, options);
  for (const [call, why] of [
    [() => new Worker({around: {}}), /around must be a function/],
    [() => new Client({timeout: 5}), /unknown option "timeout"; did you mean "timeoutMs"\?/],
    [() => new Client("shop"), /must be an object/],
    [() => client.enqueue("w", {}, "mail"), /must be an object/],
    [() => client.enqueue(newJob("w"), {qeue: "mail"}), /did you mean "queue"\?/],
    [() => client.enqueue("w", {}, {key: ""}), /key must be 1 to 255 bytes/],
    [() => client.enqueueMany([newJob("w")], {queue: "mail"}), /unknown option "queue"/],
    [() => new Worker({queue: "mail"}), /did you mean "queues"\?/],
    [handle({backoff: [1]}), /did you mean "backoffMs"/],
    [handle({backoffMs: [1, "soon"]}), /backoffMs is "soon"/],
    [handle({backoffMs: 1000}), /backoffMs must be an array/],
    [handle({discardOn: Error}), /discardOn must be an array/],
    [() => new Retry("busy", {after: 5}), /did you mean "afterMs"/],
    [() => new Retry("busy", {afterMs: "soon"}), /afterMs is "soon"/],
    [() => client.batch({than: {worker: "w"}}), /did you mean "then"\?/],
    [() => client.batch(() => undefined), /must be an object/],
    [() => client.batch({then: newJob("w", {}, {key: "a"})}), /cannot have the option key/],
    [() => client.schedule("s", "@daily", {worker: "w", id: "7".repeat(32)}), /cannot have the option id/],
    [() => client.schedule("s", "@daily", {worker: "w"}, {timezone: "UTC"}), /did you mean "zone"/],
    [() => job.result(5000), /must be an object/],
    ...[job, batch].map((one) => [() => one.wait({timeout: 5}), /did you mean "timeoutMs"/]),
    ...[job, batch].map((one) => [() => one.cancel({reason: "a"}), /unknown option "reason"/]),
    [() => batch.enqueue("w", {}, {batch: "7".repeat(32)}), /option batch names another batch/],
    [() => batch.batch({outer: "7".repeat(32)}), /unknown option "outer"/],
    [() => batch.results({partal: true}), /did you mean "partial"/],
    [() => jobs.run(new Worker(), {twise: true}), /did you mean "twice"/],
  ]) await assert.rejects(async () => call(), why);
  assert.deepEqual([jobs.length, jobs.calls.length], [1, 1]);
}));

test("settings are parsed as in the other packages", () => {
  const found = settings({}, {KATHIKON_URL: ' "a:1; [::1]:2 b:80/"\r', KATHIKON_TIMEOUT: "'2 min'", KATHIKON_TOKEN: "'kth_a'"});
  assert.deepEqual(found.nodes.map(({host, port}) => [host, port]), [["a", 1], ["::1", 2], ["b", 80]]);
  assert.deepEqual([found.timeoutMs, authHeader(found).Authorization], [120000, "Bearer kth_a"]);
});

test("a setting loses its padding and one pair of quotes", () => {
  for (const [text, value] of [
    ['\ufeff " a\t"\r\n', "a"], ["'a'\v\f", "a"], [`"'a'"`, "'a'"], [`"a'`, `"a'`], ['"', '"'], ['""', ""], ['"a"b"', 'a"b'],
    ["/srv/café", "/srv/café"], ["it’s\u00a0a", "it’s\u00a0a"],
  ]) assert.equal(cleanSetting("X", text), value);
});

test("a stray character or another encoding is an error, in the settings that a client uses", (t) => {
  const rejects = (options, environment, message) => assert.throws(() => settings(options, environment), {name: "Invalid", message});
  for (const name of ["URL", "NODES", "TIMEOUT", "TOKEN", "TOKEN_FILE", "USER_TOKEN", "TLS_CA", "TLS_CERT", "TLS_KEY"].map((end) => `KATHIKON_${end}`)) {
    rejects({}, {[name]: "“a”"}, `${name} starts with the typographic quote U+201C; remove it`);
  }
  rejects({url: "'a\u00a0 '"}, {}, "url ends with the invisible character U+00A0; remove it");
  rejects({token: "\ufeff\ufeffkth_a"}, {}, "token starts with the invisible character U+FEFF; remove it");
  rejects({url: " "}, {}, "the URL contains no node address");
  const folder = mkdtempSync(join(tmpdir(), "kathikon-"));
  t.after(() => rmSync(folder, {recursive: true}));
  const tokenFile = join(folder, "token");
  writeFileSync(tokenFile, "\ufeffkth_a", "utf16le");
  rejects({tokenFile}, {}, `${tokenFile} contains a zero byte, as UTF-16 text does; save it as UTF-8`);
  writeFileSync(tokenFile, "kth_é", "latin1");
  rejects({tokenFile}, {}, `${tokenFile} is not valid UTF-8`);
  // `kathikon work` puts a job's data in variables such as KATHIKON_GROUP.
  const unused = {KATHIKON_GROUP: "«a»", KATHIKON_URL: "«a»", KATHIKON_TOKEN: "«a»", KATHIKON_TIMEOUT: "«a»"};
  assert.equal(authHeader(settings({url: "'a'", token: " 'kth_a'\n", timeoutMs: 1}, unused)).Authorization, "Bearer kth_a");
});

test("the ids in a node's response replace the ids that were sent", async (t) => {
  const node = await madeUpNode(t, [200, {new: 2, exists: 0, errors: [], ids: [{line: 2, id: "scoped"}]}], [201, {id: "scoped batch", state: "open"}]);
  const client = clientOf(t, [node]);
  const jobs = [newJob("w"), newJob("w")];
  assert.deepEqual([...(await client.enqueueMany(jobs)).ids], [[jobs[1].id, "scoped"]]);
  assert.equal((await client.batch({key: "k"})).id, "scoped batch");
});

test("recorded() runs callback jobs with their members' results", async () => {
  const client = new Client({url: "http://127.0.0.1:1"});
  const seen = [];
  const worker = new Worker({client}).handle("part", ({n}) => n || Promise.reject(new Discard("zero")));
  worker.handle("total", async ({name}, job) => {
    const before = await job.before();
    for await (const {result, error} of before) seen.push([name, before.state, error || result]);
  });
  await recorded(async (jobs) => {
    const fill = (batch) => batch.enqueueMany([0, 7].map((n) => ({worker: "part", args: {n}, priority: 3})));
    const then = (name) => ({worker: "total", args: {name}});
    const batch = await client.batch({then: then("enough"), need: 1}, fill);
    await client.batch({then: then("never")}, fill);
    assert.deepEqual([jobs[0].priority, jobs.callbacks[0].id, jobs.callbacks.length], [3, batch.callbackId, 2]);
    await assert.rejects(jobs.run(worker), /zero/);
    await jobs.run(worker, {callbacks: true});
  });
  assert.deepEqual(seen, [["enough", "succeeded", "zero"], ["enough", "succeeded", 7]]);
});

test("recorded() counts the callback job of a nested batch as a member of the outer batch", async () => {
  const client = new Client({url: "http://127.0.0.1:1"});
  const then = {worker: "total"};
  const totals = [];
  const worker = new Worker({client}).handle("part", ({n}) => n);
  worker.handle("split", async (args, job) => {
    await client.batch({then, outer: job.batch}, (inner) => inner.enqueue("part", {n: 3}));
    return 100;
  });
  worker.handle("total", async (args, job) => {
    let sum = 0;
    for await (const {result} of await job.before()) sum += result;
    totals.push(sum);
    return sum;
  });
  await recorded(async (jobs) => {
    await client.batch({then}, async (outer) => {
      await outer.batch({then, when: "failed"}, (inner) => inner.enqueue("part", {n: 20}));
      await outer.enqueue("split");
    });
    await jobs.run(worker, {callbacks: true});
  });
  assert.deepEqual(totals, [3, 103]);
});

test("recorded() writes enqueues down and runs them", async () => {
  const client = new Client();
  const done = [];
  const worker = new Worker({client});
  worker.handle("first", ({n}) => client.enqueueMany([{worker: "second", args: {n: n + 1}}]));
  worker.handle("second", ({n}, job) => done.push([job.worker, n]));
  await recorded(async (jobs) => {
    await client.enqueue("first", {n: 1}, {queue: "q"});
    assert.deepEqual([jobs[0].worker, jobs[0].args, jobs[0].queue], ["first", {n: 1}, "q"]);
    await jobs.run(worker);
  });
  assert.deepEqual(done, [["second", 2]]);
});

test("recorded() lets nothing out", async () => {
  const client = new Client({url: "http://127.0.0.1:1"});
  await recorded(async (jobs) => {
    await client.batch({then: {worker: "boss"}}, (batch) => batch.enqueue("part"));
    await client.schedule("nightly", "0 2 * * *", {worker: "report"});
    await client.cancel("7");
    assert.deepEqual(jobs.map((job) => job.worker), ["part"]);
    const {id} = jobs.calls[0].body;
    const paths = ["/v1/batches", `/v1/batches/${id}/close`, "/v1/schedules/nightly", "/v1/jobs/7/cancel"];
    assert.deepEqual(jobs.calls.map((call) => call.path), paths);
    assert.equal(jobs.calls[2].body.job.worker, "report");
    await assert.rejects(client.get("7"), /GET .* needs a real response.*use node\(\)/);
  });
  await assert.rejects(new Client({url: "http://127.0.0.1:1", timeoutMs: 100}).get("7"), Unavailable);
});
