// The program that runs handler modules in a thread or a child process; executors.js starts it. It is a string,
// because bundlers rewrite functions, so it cannot contain template literals. It runs both as a script and as an ES module.
export const executorProgram = String.raw`
(() => {
  const builtins = ["async_hooks", "fs", "module", "url", "worker_threads"].map((name) => process.getBuiltinModule("node:" + name));
  const [{AsyncLocalStorage}, fs, {createRequire}, {pathToFileURL}, {parentPort}] = builtins;
  const port = parentPort || process;
  const sharedKey = Symbol.for("kathikon.shared.1"); // see shared.js
  const shared = (globalThis[sharedKey] ??= {attempts: new AsyncLocalStorage(), workers: new Set(), testAddresses: []});
  const requests = new Map(); // by request number: pending requests to the worker
  let requestCount = 0;
  let prepared;
  let stopping; // nonzero once the worker is shutting down; a thread shares this memory with the worker

  // Handlers and module loaders can use the same channel, so the worker's messages are wrapped.
  const notify = (fields) => (parentPort ? parentPort.postMessage({kathikon: fields}) : process.send({kathikon: fields}));
  const progress = async (percent, note = "") => notify({progress: [Number(percent), String(note)]});
  const ask = (name, ...given) =>
    new Promise((resolve, reject) => {
      notify({request: (requestCount += 1), name, given});
      requests.set(requestCount, {resolve, reject});
    });

  // Returns an attempt's methods for checkpoints and steps, which checkpoint.js performs in the worker. A thread is
  // reused, so an attempt that has ended must not reach the checkpoint of the next job.
  function checkpointOf(attempt) {
    const call = async (...given) => {
      if (attempt.ended) throw Object.assign(new Error("lost"), {name: "Stopped"});
      return ask(...given);
    };
    // See mark() and guard() in checkpoint.js.
    const roundTrip = (value) => JSON.parse(JSON.stringify([value], (key, one) =>
      (one?.[Symbol.toStringTag] && typeof one === "object" && Object.keys(one).length === 0 ? {kathikon_unsaved: one[Symbol.toStringTag]} : one)), (key, one) => {
      const get = () => { throw new TypeError("a step cannot save this " + one.kathikon_unsaved + "; return plain data from the step"); };
      const lost = globalThis[one?.kathikon_unsaved]?.prototype || {};
      for (const name of Object.getOwnPropertyNames(lost)) if (!(name in one) && name !== "then") Object.defineProperty(one, name, {get});
      if (lost[Symbol.iterator]) Object.defineProperty(one, Symbol.iterator, {value: get});
      return one;
    })[0];
    const step = async (name, does, options) => {
      if (typeof does !== "function") throw new TypeError("step " + String(name) + ": the second argument must be a function");
      const saved = await call("beginStep", name, options);
      if (saved) return roundTrip(saved.result);
      let isEncoding = false;
      try {
        const value = await does();
        isEncoding = true;
        const result = roundTrip(value);
        isEncoding = false;
        return roundTrip(await call("finishStep", name, result));
      } catch (error) {
        if (!attempt.ended) await call("abandonStep", name, isEncoding);
        throw error;
      }
    };
    return {step, loadCheckpoint: () => call("load"), saveCheckpoint: (value, options) => call("save", value, options)};
  }

  // Returns a Results object, as paged() in results.js does.
  async function before(options) {
    const first = await ask("pages", null, options);
    const results = {state: first.batch && first.batch.state, counts: first.batch, gone: first.gone};
    results[Symbol.asyncIterator] = async function* () {
      for (let page = first; page; page = page.cursor !== null && (await ask("pages", page.cursor))) {
        const isCounted = page === first || page.cursor === null;
        if (isCounted) results.gone = page.gone;
        if (isCounted && page.missing && !options?.partial) throw Object.assign(new Error(page.missing), {name: "ResultsGone"});
        for (const outcome of page.outcomes) {
          const get = () => { throw Object.assign(new Error(outcome.dropped), {name: "ResultDropped"}); };
          yield outcome.dropped ? Object.defineProperty(outcome, "result", {configurable: true, get}) : outcome;
        }
      }
    };
    return results;
  }

  // Returns a copy of an error and its causes that can be sent to the worker.
  function describe(error, seen = new Set()) {
    try {
      seen.add(error);
      const {name = "Error", message = String(error), stack = "", cause, errors} = Object(error);
      const copy = {name: String(name), message: String(message), stack: String(stack)};
      const inner = (one) => (seen.has(one) || seen.size > 32 ? undefined : describe(one, seen));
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
  async function registerTsx(module) {
    const options = [...process.execArgv, ...(process.env.NODE_OPTIONS || "").split(" ")].map((one) => one.replace(/^--import=/, ""));
    const loader = options.find((one) => /^(tsx(\/esm)?|file:.*\/tsx\/dist\/loader\.mjs)$/.test(one));
    if (!loader) return;
    const load = createRequire(loader.startsWith("file:") ? loader : module);
    load("tsx/cjs/api").register();
    // Only the ES module build of this API can register its hooks.
    (await import(pathToFileURL(load.resolve("tsx/esm/api").replace(/\.cjs$/, ".mjs")))).register();
  }

  // Waits for buffered output, which would be lost when the worker ends this thread or process.
  async function flush() {
    for (const stream of [process.stdout, process.stderr]) if (stream.writableLength > 0) await new Promise((resolve) => stream.write("", resolve));
  }

  async function run({module, args, job, token, cluster, isLimited, isLast, testNodes, testAddresses}) {
    const attempt = {id: job.id, token, cluster, batch: job.batch, ended: false};
    Object.assign(shared, {testNodes, testAddresses});
    const {signal} = new AbortController(); // never aborted, because the worker terminates the handler instead
    const given = {...job, args, signal, progress, before, ...checkpointOf(attempt), get stopping() { return Atomics.load(stopping, 0) !== 0; }};
    let value, failure;
    try {
      if (parentPort) await (prepared ??= registerTsx(module).catch(() => undefined)); // JavaScript loads without tsx
      const exported = (await import(module)).default;
      // A module that was compiled to CommonJS has its default export one level down.
      const handler = typeof exported === "function" ? exported : exported?.default;
      if (typeof handler !== "function") throw new TypeError("the default export of " + module + " is not a function");
      if (isLimited) notify({started: true});
      value = await shared.attempts.run(attempt, handler, args, given);
      if (typeof value?.next === "function" && typeof value.throw === "function") { // see notGenerator() in outcome.js
        throw new TypeError("the handler is a generator function or returned a generator, whose body never runs; use an async function");
      }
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

  port.on("message", ({kathikon: fields = {}}) => {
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
})();
`;
