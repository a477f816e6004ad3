// The JavaScript program for ../driver.py. Its arguments name the producer's features that the package has.
/* global globalThis */
import {once} from "node:events";
import {appendFileSync, existsSync, readFileSync} from "node:fs";
import process from "node:process";
import {setTimeout as sleep} from "node:timers/promises";
import * as kathikon from "kathikon";
import {Worker} from "kathikon/worker";

const {Client, Discard, Snooze} = kathikon;
const {argv, env} = process;

// Records an effect, and returns whether it has happened for the first time.
function note(name, effect) {
  appendFileSync(`effects/${name}`, `${effect}\n`);
  return readFileSync(`effects/${name}`, "utf8").split("\n").filter((line) => line === effect).length === 1;
}

function step(job, name, size, options) {
  return job.step(name, () => {
    note(job.id, name);
    return "x".repeat(size);
  }, options);
}

const uses = {
  "no step": () => undefined,
  "step": (job, name) => step(job, name, 1),
  "external step": (job, name) => step(job, name, 1, {external: true}),
  "large step": (job, name) => step(job, name, 40000),
  "handled large step": (job, name) => step(job, name, 40000).catch(() => note(job.id, "handled")),
  "checkpoint": async (job, name) => {
    if ((await job.loadCheckpoint()) === name) return;
    note(job.id, name);
    await job.saveCheckpoint(name);
  },
};

async function work({use, end}, job) {
  const isFirst = note(job.id, "run");
  await uses[use](job, "charge");
  if (!isFirst || end === "succeed") return null;
  if (end === "fail") throw new Error("the handler failed");
  if (end === "snooze") throw new Snooze(1);
  if (end === "discard") throw new Discard();
  if (end === "large result") return "x".repeat(70000);
  note(job.id, "wait");
  if (end === "finish offline") {
    while (!existsSync("offline") && !job.signal.aborted) await sleep(100);
    return null;
  }
  if (!job.signal.aborted) await once(job.signal, "abort");
  note(job.id, "stopped");
  if (end === "clean up") await uses[use](job, "refund");
  if (end === "return") return null;
  throw job.signal.reason;
}

async function transaction(job, next) {
  const isFirst = note(job.id, "begin");
  try {
    await next();
    if (isFirst && job.queue === "failing-commit") throw new Error("the commit failed");
    note(job.id, "commit");
  } catch (error) {
    note(job.id, "rollback");
    if (isFirst && job.queue === "retrying") await transaction(job, next);
    else if (job.queue !== "swallowing") throw error;
  }
}

async function produce() {
  const clients = {direct: new Client()};
  for (let count = 0; count < 20; count++) note("serial", (await clients.direct.enqueue("unserved")).id);
  if (argv.includes("spool")) clients.spool = new Client({url: env.CLOSED_URL, spool: "spool", timeoutMs: 100});
  for (const [route, client] of Object.entries(clients)) {
    const enqueue = async (input, priority) =>
      note("enqueues", `${route}, ${input}: ${await client.enqueue("unserved", {}, {priority}).then(({id}) => id, () => "rejected")}`);
    for (const priority of [2, "2", 70000]) await enqueue(`priority ${JSON.stringify(priority)}`, priority);
    if (!argv.includes("trace")) continue;
    // These providers stand in for OpenTelemetry with an open span.
    const providers = Symbol.for("opentelemetry.js.api.1");
    const inject = (context, carrier) => (carrier.traceparent = `00-${"1".repeat(32)}-${"2".repeat(16)}-01`);
    globalThis[providers] = {context: {active: () => null}, propagation: {inject}};
    await enqueue("trace", 2);
    delete globalThis[providers];
  }
  note("produced", "all");
}

function serve() {
  const create = (queues, hook) => new Worker({queues, concurrency: 16, graceMs: 3000, log: (text) => console.error(text), ...hook})
    .handle("work", work).handle("limited", work, {timeLimitMs: 1000 * env.TIME_LIMIT});
  const workers = [create(["plain", "listed", "remote"]), create(["around"], {around: transaction})];
  if (env.SECOND_URL) workers[0].handle(kathikon.defineJob("remote", {queue: "remote", client: new Client({url: env.SECOND_URL})}), work);
  const queues = env.HOOKS.split(" ").filter((hook) => hook !== "around");
  if (queues.length > 0) workers.push(create(queues, {transaction}));
  return Promise.all(workers.map((worker) => worker.run()));
}

produce().then(serve);
