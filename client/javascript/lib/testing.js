// Test helpers for applications: record enqueued jobs, or start a real node. testing.d.ts is the API reference.
import {spawn} from "node:child_process";
import {mkdtempSync, openSync, closeSync, readFileSync, writeFileSync} from "node:fs";
import {tmpdir} from "node:os";
import {join} from "node:path";
import process from "node:process";
import {Client} from "./client.js";
import {Job, parseEnqueueArgs, newBody, withId} from "./job.js";
import {testOverride, parseUrl} from "./settings.js";
import {Transport} from "./transport.js";

// The recorded jobs, in enqueue order. Their arguments have been through JSON, as a worker would receive them.
class Recorded extends Array {
  static get [Symbol.species]() {
    return Array; // map() and similar methods return plain arrays
  }
  constructor(...all) {
    super(...all);
    Object.defineProperty(this, "calls", {value: []});
  }
  take(job) {
    this.push({...job, args: JSON.parse(JSON.stringify(newBody(job))).args});
    return job;
  }
  // Runs the recorded jobs inline with the worker's handlers, including any jobs that they enqueue. Errors propagate.
  async run(worker) {
    const {signal} = new AbortController();
    for (const job of this) {
      const {handler} = worker.handlers.get(job.worker);
      const does = handler instanceof URL ? (await import(handler.href)).default : handler;
      const facts = {id: job.id, worker: job.worker, queue: job.queue || "default", tags: job.tags || [], meta: job.meta};
      await does(job.args, {...facts, attempt: 1, maxAttempts: 1, signal, progress: async () => undefined, before: nothingBefore});
    }
  }
}

const nothingBefore = () => Promise.reject(new Error("before() needs a cluster; node() starts one"));

// Requests that can be recorded because the client ignores their responses.
const recordable = [
  /^POST \/v1\/batches(\/[^/]+\/(close|cancel))?$/,
  /^PUT \/v1\/schedules\/[^/]+$/,
  /^(POST \/v1\/jobs\/[^/]+\/(cancel|retry)|DELETE \/v1\/jobs\/[^/]+)$/,
];

// Records all clients' requests while `test(jobs)` runs. Enqueued jobs go into `jobs` and other writes into
// `jobs.calls`. A call that needs a real response throws.
export async function recorded(test) {
  const jobs = new Recorded();
  const {enqueue, enqueueMany} = Client.prototype;
  const {call} = Transport.prototype;
  const restore = () => Object.assign(Transport.prototype, {call}) && Object.assign(Client.prototype, {enqueue, enqueueMany});
  Client.prototype.enqueue = async function (...given) {
    const job = jobs.take(parseEnqueueArgs(...given).job);
    return new Job(this, {id: job.id, state: "available", outcome: "new"});
  };
  Client.prototype.enqueueMany = async function (many) {
    const before = jobs.length;
    for await (const job of many) jobs.take(withId(job));
    return {new: jobs.length - before, exists: 0, spooled: 0, duplicates: new Map()};
  };
  Transport.prototype.call = async function (method, path, body) {
    if (!recordable.some((known) => known.test(`${method} ${path}`))) throw new Error(`${method} ${path} needs a real response, which recorded() cannot provide; use node()`);
    jobs.calls.push({method, path, body});
    return {};
  };
  try {
    return await test(jobs);
  } finally {
    restore();
  }
}

// Starts a single-node cluster on a free port and returns {url, stop()}. Clients created without a url use it. The node
// and its directory are removed by stop(), or if this process is killed.
export async function node({program = process.env.KATHIKOND || "kathikond", settings = "", timeoutMs = 30000} = {}) {
  const folder = mkdtempSync(join(tmpdir(), "kathikon-node-"));
  const conf = join(folder, "conf");
  writeFileSync(conf, `election_timeout = 100\n${settings}\n`);
  const env = Object.fromEntries(Object.entries(process.env).filter(([name]) => !name.startsWith("KATHIKON_")));
  env.PATH = `${env.PATH || ""}:/usr/local/sbin:/usr/sbin`;
  const log = openSync(join(folder, "log"), "w");
  const addresses = ["--listen_client", "127.0.0.1:0", "--listen_http", "127.0.0.1:0"];
  const child = spawn(program, ["--config", conf, "--data", join(folder, "data"), ...addresses], {stdio: ["ignore", log, log], env});
  closeSync(log);
  let ended = "";
  child.on("exit", () => (ended = "kathikond exited"));
  child.on("error", (error) => (ended = error.message));
  // This guard kills the node when its stdin closes, which happens however this process exits.
  const script = 'cat >/dev/null; [ -z "$0" ] || kill -KILL "$0" 2>/dev/null; rm -rf -- "$1"';
  const guard = spawn("/bin/sh", ["-c", script, String(child.pid || ""), folder], {stdio: ["pipe", "ignore", "ignore"], detached: true});
  const before = testOverride.nodes;
  let mine;
  const stop = () =>
    new Promise((resolve) => {
      if (testOverride.nodes === mine) testOverride.nodes = before;
      guard.on("exit", resolve);
      guard.stdin.end();
    });
  const until = performance.now() + timeoutMs;
  for (;;) {
    const output = readFileSync(join(folder, "log"), "utf8");
    const port = / event=ready .*http_port=(\d+)/.exec(output);
    if (port && output.includes("event=leader_ready")) {
      const url = `http://127.0.0.1:${port[1]}`;
      testOverride.nodes = mine = parseUrl(url);
      return {url, stop};
    }
    if (ended || performance.now() > until) {
      await stop();
      throw new Error(`${ended || "timed out waiting for kathikond to start"}: ${output.trim().split("\n").pop()}`);
    }
    await new Promise((resolve) => setTimeout(resolve, 10));
  }
}
