// Tests HTTP parsing, failover from silent nodes, cluster identity, DNS and the renewal of certificates.
import assert from "node:assert/strict";
import {Buffer} from "node:buffer";
import {execFileSync, spawnSync} from "node:child_process";
import dns from "node:dns";
import {once} from "node:events";
import fs from "node:fs";
import {createServer as createSecureServer} from "node:https";
import {createServer} from "node:net";
import {tmpdir} from "node:os";
import {join} from "node:path";
import process from "node:process";
import {test} from "node:test";
import {inspect} from "node:util";
import {Worker as Thread} from "node:worker_threads";
import {Client, Invalid, OutcomeUnknown, Unavailable} from "kathikon";
import {checkingClientOf, clientOf, factor, fakeNode, hangMs, listen, until} from "./fake_node.mjs";
import {NotHttp, ResponseParser} from "../lib/transport/http1.js";
import {Supervisor} from "../lib/watchdog/supervisor.js";
import {watchdogProgram} from "../lib/watchdog/program.js";

const [ours, theirs] = ["00000000000000aa", "00000000000000bb"];

// Starts a watchdog that sends heartbeats for the client, and returns the messages that it sends to the worker. With
// `resolver`, the source text of a function, the watchdog runs in a thread that calls this function instead of DNS.
function watchdogOf(t, client, resolver) {
  class WithResolver extends Supervisor {
    _startProcess() {
      const thread = new Thread(`require("node:dns").lookup = ${resolver};${watchdogProgram}`, {eval: true});
      this.send = (fields) => thread.postMessage(fields);
      return thread;
    }
  }
  const messages = [];
  const watchdogState = () => [{session: "s", everyMs: 100}];
  const supervisor = new (resolver ? WithResolver : Supervisor)([{client, watchdogState, onWatchdogMessage: (fields) => messages.push(fields)}], () => undefined);
  t.after(() => supervisor.end());
  return messages;
}

test("a response is parsed however it is split", () => {
  const responses = [
    ["HTTP/1.1 200 OK\r\ncontent-LENGTH:  5\r\n\r\nhello", true],
    ["HTTP/1.1 100 Continue\r\n\r\nHTTP/1.1 200\r\nContent-Length: 5\r\nConnection: close\r\n\r\nhello", false],
    ["HTTP/1.1 200 OK\r\nTransfer-Encoding: chunked\r\n\r\n2;x=y\r\nhe\r\n3\r\nllo\r\n0\r\nTrailer: 1\r\n\r\n", true],
    ["HTTP/1.0 200 OK\r\nContent-Length: 5\r\n\r\nhello", false],
  ];
  for (const [text, keepsAlive] of responses) {
    for (const size of [1, 2, 7, 1000]) {
      const parser = new ResponseParser("GET");
      for (let at = 0; at < text.length; at += size) assert.equal(parser.push(Buffer.from(text.slice(at, at + size))), at + size >= text.length);
      assert.deepEqual([parser.status, String(parser.body), parser.keepsAlive], [200, "hello", keepsAlive]);
    }
  }
  assert.ok(new ResponseParser("HEAD").push(Buffer.from("HTTP/1.1 200 OK\r\nContent-Length: 5\r\n\r\n")));
});

test("a malformed or endless head is rejected", () => {
  const chunked = "HTTP/1.1 200 OK\r\nTransfer-Encoding: chunked\r\n\r\n";
  const texts = ["SSH-2.0\r\n", "HTTP/1.1 OK\r\n\r\n", "HTTP/1.1 200 OK\r\nContent-Length: -1\r\n\r\n", `HTTP/1.1 200 ${"x".repeat(70000)}`];
  for (const text of [...texts, `${chunked}z\r\n`, `${chunked}1\r\nab\r\n`]) assert.throws(() => new ResponseParser("GET").push(Buffer.from(text)), NotHttp);
});

test("a body without a length ends with the connection", async (t) => {
  const server = createServer((socket) => socket.once("data", () => socket.end('HTTP/1.1 200 OK\r\nContent-Type: application/json\r\n\r\n{"a":1}')));
  const client = clientOf(t, [{url: `127.0.0.1:${await listen(t, server)}`}]);
  for (let i = 0; i < 2; i++) assert.deepEqual(await client.request("GET", "/v1/x"), {a: 1});
  await assert.rejects(client.request("GET", "/v1/queues/two words"), /unescaped characters/);
});

test("a slow node that passes its health checks gets the only copy of a request", async (t) => {
  const slow = await fakeNode(t, () => until(() => slow.checks >= 2).then(() => [200, {}]));
  const other = await fakeNode(t);
  other.isSilent = true; // it still counts requests, but cannot win a race of health checks
  await checkingClientOf(t, [slow, other]).request("POST", "/v1/x", {});
  assert.deepEqual([slow.requests.length, other.requests.length], [1, 0]);
});

test("a call that runs out of time leaves the next call a better start", async (t) => {
  const nodes = [await fakeNode(t, () => [503, {}]), await fakeNode(t)];
  const {transport} = clientOf(t, nodes);
  await assert.rejects(transport.call("GET", "/v1/x", undefined, {timeoutMs: 0}), Unavailable);
  await transport.call("GET", "/v1/next");
  assert.deepEqual(nodes.map(({requests}) => requests.filter(({path}) => path === "/v1/next").length), [0, 1]);
});

test("each node gets the first and longest try of a call during an outage", async (t) => {
  const {transport} = clientOf(t, [await fakeNode(t, () => [503, {}]), await fakeNode(t, () => [503, {}])]);
  await assert.rejects(transport.call("GET", "/v1/x", undefined, {timeoutMs: 200}), Unavailable);
  assert.equal(transport.first, 1);
});

// Starts a node of the cluster `node.cluster`, which rejects requests for other clusters.
async function nodeOfCluster(t, cluster) {
  const node = await fakeNode(t, ({headers}) => {
    const isOwn = [undefined, node.cluster].includes(headers["kathikon-cluster"]);
    return [isOwn ? 200 : 421, isOwn ? {jobs: [], cluster: node.cluster} : {type: "urn:kathikon:cluster"}, {"Kathikon-Cluster": node.cluster}];
  });
  return Object.assign(node, {cluster});
}

test("a client and its watchdog stay with their cluster until all addresses name one other cluster", async (t) => {
  const warn = t.mock.method(process, "emitWarning", () => undefined);
  const nodes = [await nodeOfCluster(t, ours), await nodeOfCluster(t, ours)];
  const client = clientOf(t, nodes);
  await client.request("POST", "/v1/x");
  nodes[0].cluster = theirs;
  assert.equal((await client.request("POST", "/v1/x")).cluster, ours);
  const messages = watchdogOf(t, client);
  await until(() => messages.some(({jobs}) => jobs));
  assert.equal(messages.find(({jobs}) => jobs).cluster, ours);
  nodes[1].cluster = "00000000000000cc";
  await assert.rejects(client.transport.call("GET", "/v1/x", undefined, {timeoutMs: 200 * factor}), Unavailable);
  assert.equal(warn.mock.callCount(), 0);
  nodes[1].cluster = theirs;
  assert.equal((await client.request("POST", "/v1/x")).cluster, theirs);
  assert.match(warn.mock.calls[0].arguments[0], new RegExp(`cluster ${theirs} instead of ${ours}`));
  await until(() => messages.some(({cluster}) => cluster === theirs));
});

test("the watchdog reports times on the worker's clock, which has another origin on Bun and Deno", async (t) => {
  const {hrtime} = process;
  t.mock.method(process, "hrtime", () => [hrtime()[0] + 1e9, 0]);
  const messages = watchdogOf(t, clientOf(t, [await fakeNode(t, () => [200, {jobs: []}])]));
  await until(() => messages.length > 0);
  assert.ok(messages[0].sent >= 1e12);
});

test("the watchdog closes a session that it had not yet heard of when the worker was killed", async (t) => {
  const node = await fakeNode(t, () => [200, {jobs: []}]);
  const script = `
    import {writeSync} from "node:fs";
    import {Client} from "kathikon";
    import {Supervisor} from "../lib/watchdog/supervisor.js";
    const {_listen: listen} = Supervisor.prototype;
    let watchdog;
    Supervisor.prototype._listen = function (child) { listen.call(this, (watchdog = child)); };
    const supervisor = new Supervisor([{client: new Client({url: "${node.url}"}), watchdogState: () => [], onWatchdogMessage() {}}], () => {});
    await supervisor.ready;
    writeSync(1, String(watchdog.pid));
    watchdog.kill("SIGSTOP");
    await new Promise((resolve) => setTimeout(resolve, 300)); // the watchdog's timer becomes due
    watchdog.send({pool: 0, session: "s"}, () => process.kill(process.pid, "SIGKILL"));`;
  const options = {cwd: new URL(".", import.meta.url), stdio: ["ignore", "pipe", "ignore"], timeout: hangMs};
  const pid = Number(spawnSync(process.execPath, ["--input-type=module", "-e", script], options).stdout);
  assert.ok(pid > 0);
  process.kill(pid, "SIGCONT");
  await until(() => node.requests.some(({method}) => method === "DELETE"));
});

test("a hanging lookup is shared, blocks no other address, and gives way to the last known address", async (t) => {
  const node = await fakeNode(t, () => [200, {}, {Connection: "close"}]);
  const {port} = new URL(node.url);
  const hosts = [];
  t.mock.method(dns, "lookup", (host, options, done) => {
    if (host === "once.test" && !hosts.includes(host)) setTimeout(done, 0, null, [{address: "127.0.0.1", family: 4}]);
    hosts.push(host);
  });
  const client = checkingClientOf(t, [{url: `hangs.test:${port}`}, {url: `once.test:${port}`}]);
  client.transport.cluster = ours;
  await Promise.all([1, 2, 3].map(() => client.request("POST", "/v1/x")));
  assert.deepEqual([hosts, node.requests.length], [["hangs.test", "once.test", "once.test"], 3]);
  const error = await clientOf(t, [{url: `hangs.test:${port}`}], {timeoutMs: 50}).enqueue("w").catch((caught) => caught);
  assert.ok(error instanceof Unavailable && !(error instanceof OutcomeUnknown));
  assert.equal(hosts.length, 3);
});

test("after a timeout, a name's next address is tried first", async (t) => {
  let node, port, isAccepted = false;
  const frozen = createServer((socket) => (isAccepted = socket.on("error", () => undefined).resume()));
  // A port that is free on the node's address may be in use on the other address.
  for (let tries = 1; !frozen.listening; tries++) {
    node = await fakeNode(t);
    port = Number(new URL(node.url).port);
    await once(frozen.listen(port, "127.0.0.2"), "listening").catch((error) => assert.ok(tries < 100, error));
  }
  t.after(() => frozen.close());
  t.mock.method(dns, "lookup", (host, options, done) => setTimeout(done, 0, null, ["127.0.0.2", "127.0.0.1"].map((address) => ({address, family: 4}))));
  const client = clientOf(t, [{url: `both.test:${port}`}]);
  await client.request("POST", "/v1/x");
  assert.deepEqual([Boolean(isAccepted), node.requests.length], [true, 1]);
});

test("the watchdog renews leases during a DNS outage, at the addresses that the worker last found", async (t) => {
  const node = await fakeNode(t, () => [200, {jobs: []}, {Connection: "close"}]);
  const {port} = new URL(node.url);
  const found = [{address: "127.0.0.1", family: 4}];
  t.mock.method(dns, "lookup", (host, options, done) => setTimeout(done, 0, null, found));
  const used = clientOf(t, [{url: `used.test:${port}`}]);
  used.transport.cluster = ours;
  await used.request("POST", "/v1/x");
  const outages = ['(host, options, done) => setTimeout(done, 0, new Error("EAI_AGAIN"))', "() => undefined"];
  const watchdogs = outages.map((resolver) => watchdogOf(t, used, resolver));
  await until(() => watchdogs.every((messages) => messages.filter(({jobs}) => jobs).length >= 2));
});

test("a name with one address of each family is a single node", async (t) => {
  const node = await fakeNode(t);
  const addresses = [{address: "127.0.0.1", family: 4}, {address: "127.0.0.1", family: 4}, {address: "::1", family: 6}];
  t.mock.method(dns, "lookup", (host, options, done) => setTimeout(done, 0, null, addresses));
  const {transport} = clientOf(t, [{url: `dual.test:${new URL(node.url).port}`}]);
  for (let i = 0; i < 2; i++) await transport.call("POST", "/v1/x", {}, {timeoutMs: 600000});
  assert.ok(node.requests.at(-1).timeoutMs > 300000);
});

test("new connections use renewed TLS files, unless they are incomplete or do not match", async (t) => {
  const folder = fs.mkdtempSync(join(tmpdir(), "kathikon-"));
  t.after(() => fs.rmSync(folder, {recursive: true}));
  const [old, renewed] = ["old", "renewed"].map((name) => {
    const [cert, key] = [join(folder, `${name}.crt`), join(folder, `${name}.key`)];
    execFileSync("openssl", ["req", "-x509", "-newkey", "ed25519", "-nodes", "-subj", `/CN=${name}`, "-addext", "subjectAltName=IP:127.0.0.1",
      "-out", cert, "-keyout", key], {stdio: "pipe"});
    return {cert: fs.readFileSync(cert, "utf8"), key: fs.readFileSync(key, "utf8")};
  });
  const server = createSecureServer({...old, requestCert: true, rejectUnauthorized: false}, (request, response) => {
    const body = JSON.stringify({name: request.socket.getPeerCertificate().subject.CN});
    response.writeHead(200, {"Content-Type": "application/json", Connection: "close"}).end(body);
  });
  const tls = {ca: join(folder, "ca"), cert: join(folder, "cert"), key: join(folder, "key")};
  const write = (texts) => Object.entries(texts).forEach(([file, text]) => fs.writeFileSync(tls[file], text));
  write({ca: old.cert, ...old});
  const url = `https://127.0.0.1:${await listen(t, server)}`;
  const client = clientOf(t, [{url}], {tls});
  const messages = watchdogOf(t, client);
  const seenName = async () => (await client.request("GET", "/v1/x")).name;
  assert.equal(await seenName(), "old");
  assert.ok(!inspect(client, {depth: 9}).includes("PRIVATE KEY"));
  write({ca: renewed.cert + old.cert.slice(0, 200), cert: renewed.cert});
  assert.equal(await seenName(), "old");
  write({ca: renewed.cert});
  assert.throws(() => new Client({url, tls}), (error) => error instanceof Invalid && /is not the key of the certificate/.test(error.message));
  server.setSecureContext(renewed);
  assert.equal(await seenName(), "old");
  write({key: renewed.key});
  assert.equal(await seenName(), "renewed");
  await until(() => messages.some(({name}) => name === "renewed"));
  fs.rmSync(tls.key);
  execFileSync("mkfifo", [tls.key]); // a pipe is not read again, because it has no writer
  assert.equal(await seenName(), "renewed");
});
