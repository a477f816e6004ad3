// The program that runs handler modules in a thread or a child process; executors.js starts it.
//
// The worker runs the copy in watchdog/program.js. After changing this module or one that it imports, run `make js-watchdog`.
import fs from "node:fs";
import {createRequire} from "node:module";
import process from "node:process";
import {pathToFileURL} from "node:url";
import {parentPort} from "node:worker_threads";
import {shared} from "../base/shared.js";
import {Stopped} from "../errors.js";
import {runStep, saveOptionsOf, stepOptionsOf} from "../handler/checkpoint.js";
import {notGenerator} from "../handler/outcome.js";
import {paged} from "../handler/results.js";

const requests = new Map(); // by request number: pending requests to the worker
let requestCount = 0;
/** @type {Promise<void>=} */ let prepared;
/** @type {Int32Array} */ let stopping; // nonzero once the worker is shutting down; a thread shares this memory with the worker

// Handlers and module loaders can use the same channel, so the worker's messages are wrapped.
const notify = (/** @type {object} */ fields) => (parentPort ? parentPort.postMessage({kathikon: fields}) : process.send?.({kathikon: fields}));
const progress = async (/** @type {number} */ percent, note = "") => notify({progress: [Number(percent), String(note)]});
const before = (/** @type {unknown} */ options) => paged((/** @type {unknown} */ cursor) => ask("fetchBefore", cursor), options);
const ask = (/** @type {string} */ name, /** @type {unknown[]} */ ...given) =>
  new Promise((resolve, reject) => {
    notify({request: (requestCount += 1), name, given});
    requests.set(requestCount, {resolve, reject});
  });

/**
 * Returns an attempt's methods for checkpoints and steps, which use its Checkpoint in the worker. A thread is reused, so an
 * attempt that has ended must not reach the checkpoint of the next job.
 * @returns {Record<string, (...given: any[]) => Promise<unknown>>}
 */
function checkpointOf(/** @type {{ended: boolean}} */ attempt) {
  /** @type {typeof ask} */
  const call = (...given) => (attempt.ended ? Promise.reject(new Stopped("lost")) : ask(...given));
  /** @type {Record<string, (name: string, detail: unknown) => unknown>} */
  const remote = {
    beginStep: (name) => call("beginStep", name),
    finishStep: (name, result) => call("finishStep", name, result),
    abandonStep: (name, isUnsavable) => attempt.ended || ask("abandonStep", name, isUnsavable),
  };
  return {
    step: async (name, does, options) => stepOptionsOf(options) && runStep(remote, name, does),
    loadCheckpoint: () => call("load"),
    saveCheckpoint: async (value, options) => saveOptionsOf(options) && call("save", value),
  };
}

/** @returns {object} A copy of an error and its causes that can be sent to the worker. */
function describe(/** @type {any} */ error, seen = new Set()) {
  try {
    seen.add(error);
    const {name = "Error", message = String(error), stack = "", cause, errors} = Object(error);
    /** @type {Record<string, unknown>} */ const copy = {name: String(name), message: String(message), stack: String(stack)};
    const inner = (/** @type {unknown} */ one) => (seen.has(one) || seen.size > 32 ? undefined : describe(one, seen));
    for (const key of ["afterMs", "delayMs", "code"]) if (key in Object(error) && typeof error[key] !== "function") copy[key] = error[key];
    if (name === "Snooze") Object.assign(copy, {throttle: error.throttle, reason: error.reason && String(error.reason)});
    if (cause !== undefined) copy.cause = inner(cause);
    if (name === "SuppressedError") copy.error = inner(error.error);
    if (Array.isArray(errors)) copy.errors = errors.slice(0, 32).map(inner);
    return structuredClone(copy);
  } catch {
    return {name: "Error", message: "the handler threw a value that cannot be formatted", stack: ""};
  }
}

// If the program runs under tsx, registers tsx in this thread, which does not inherit it.
async function registerTsx(/** @type {string} */ module) {
  const options = [...process.execArgv, ...(process.env.NODE_OPTIONS || "").split(" ")].map((one) => one.replace(/^--import=/, ""));
  const loader = options.find((one) => /^(tsx(\/esm)?|file:.*\/tsx\/dist\/loader\.mjs)$/.test(one));
  if (!loader) return;
  const load = createRequire(loader.startsWith("file:") ? loader : module);
  load("tsx/cjs/api").register();
  // Only the ES module build of this API can register its hooks.
  (await import(pathToFileURL(load.resolve("tsx/esm/api").replace(/\.cjs$/, ".mjs")).href)).register();
}

// Waits for buffered output, which would be lost when the worker ends this thread or process.
async function flush() {
  for (const stream of [process.stdout, process.stderr]) if (stream.writableLength > 0) await new Promise((resolve) => stream.write("", resolve));
}

async function run(/** @type {Record<string, any>} */ {module, args, job, token, cluster, isLimited, isLast, testNodes, testAddresses}) {
  const attempt = {id: job.id, token, cluster, ended: false};
  Object.assign(shared, {testNodes, testAddresses});
  const {signal} = new AbortController(); // never aborted, because the worker terminates the handler instead
  const given = {...job, args, signal, progress, before, ...checkpointOf(attempt), get stopping() { return Atomics.load(stopping, 0) !== 0; }};
  let value, failure;
  try {
    if (parentPort) await (prepared ??= registerTsx(module).catch(() => undefined)); // JavaScript loads without tsx
    const exported = (await import(module)).default;
    // A module that was compiled to CommonJS has its default export one level down.
    const handler = typeof exported === "function" ? exported : exported?.default;
    if (typeof handler !== "function") throw new TypeError(`the default export of ${module} is not a function`);
    if (isLimited) notify({started: true});
    value = notGenerator(await shared.attempts.run(attempt, handler, args, given));
  } catch (error) {
    failure = describe(error);
  }
  attempt.ended = true;
  if (isLast) await flush();
  if (failure) return notify({error: failure});
  try {
    return notify({value});
  } catch {
    return notify({dropped: "the result is not JSON: it has a part that cannot be copied, such as a function"});
  }
}

(parentPort || process).on("message", ({kathikon: fields = {}}) => {
  if (fields.stopping) stopping = fields.stopping;
  if (fields.module) run(fields);
  if (!fields.request) return;
  const {resolve, reject} = requests.get(fields.request);
  requests.delete(fields.request);
  if (fields.error) reject(Object.assign(new Error(fields.error.message), fields.error));
  else resolve(fields.response);
});

// A service manager signals all processes of a service, and the worker decides when this process exits.
if (!parentPort) for (const name of ["SIGTERM", "SIGINT", "SIGHUP"]) process.on(name, () => undefined);

// A thread is reused, so an error that an earlier job left behind must not fail the current job.
process.on("uncaughtException", (error, origin) => {
  const attempt = shared.attempts.getStore();
  if (process.listenerCount("uncaughtException") === 1) {
    notify(attempt?.ended ? {late: describe(error), id: attempt.id} : {error: describe(error), fatal: true});
  } else if (attempt && !attempt.ended && origin !== "unhandledRejection") notify({uncaught: describe(error)}); // the module has its own listener
});

if (process.env.KTH_JS_SECOND === "bun") delete process.env.BUN_BE_BUN; // see supervisor.js
delete process.env.KTH_JS_SECOND;
// The thread's /proc path distinguishes its child processes from those of other threads.
if (parentPort && fs.existsSync("/proc/thread-self")) notify({task: fs.readlinkSync("/proc/thread-self")});
