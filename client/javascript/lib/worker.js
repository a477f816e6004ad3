// The public worker API: handlers, events and shutdown. worker.d.ts is the API reference.
import {EventEmitter} from "node:events";
import process from "node:process";
import tty from "node:tty";
import {Client} from "./client.js";
import {Engine, running} from "./engine.js";
import {Stopped} from "./errors.js";
import {mark} from "./keeper.js";
import {DefinedJob} from "./job.js";
import {ofError, ofResult, reasonOf} from "./outcome.js";
import {before} from "./results.js";
import {traced} from "./trace.js";
import {numberOf} from "./typed.js";

const cleanupMs = 2000; // the last part of the grace period, in which aborted handlers can clean up
const closeTimeoutMs = 1000; // timeout for closing the session
const maxMs = 2 ** 31 - 1; // Node.js turns a longer timer into 1 ms
const signals = ["SIGTERM", "SIGINT", "SIGHUP"];
const deliberate = ["Retry", "Snooze", "Discard"]; // deliberate control flow, which does not emit "failed"

const asError = (thrown) => thrown || new Error(String(thrown));

export class Worker extends EventEmitter {
  // See WorkerOptions in worker.d.ts. The default grace period is 8 s, because `docker stop` kills the process
  // after 10 s.
  constructor({client, queues, concurrency = 4, graceMs = 8000, around, transaction, name, log} = {}) {
    super();
    if (queues !== undefined && !Array.isArray(queues)) throw new TypeError("queues must be an array of names, not a single string");
    this.concurrency = Math.floor(numberOf(concurrency, "concurrency"));
    if (this.concurrency < 1) throw new RangeError(`concurrency must be at least 1, not ${concurrency}`);
    Object.assign(this, {queues, graceMs: numberOf(graceMs, "graceMs", {endless: true}), around, transaction});
    this.log = log || ((text, level) => level !== "info" && console.error(text));
    this.client = client || new Client();
    this.name = name || process.argv.slice(1, 2).join("").split("/").pop() || "node";
    this.handlers = new Map();
    this.isStopping = false;
    this.forced = false; // skip the grace period
    this.isQuiet = false;
    this.engine = null; // set while the worker runs
  }

  // Registers a task's handler: a function (args, job), or the URL of a module whose default export is such a function.
  // A module runs in a separate thread, or with {process: true} in a separate process.
  handle(job, handler, {timeLimitMs = Infinity, discardOn = [], backoffMs, process: asProcess = false} = {}) {
    const {name, options} = job instanceof DefinedJob ? job : {name: job, options: {}};
    if (typeof handler !== "function" && !(handler instanceof URL)) throw new TypeError(`${name}: the handler must be a function or the URL of a module`);
    if (asProcess && !(handler instanceof URL)) throw new TypeError(`${name}: {process: true} requires a module, such as new URL("./handler.js", import.meta.url)`);
    const limit = numberOf(timeLimitMs, "timeLimitMs", {endless: true});
    this.handlers.set(name, {handler, timeLimitMs: limit, discardOn, backoffMs, asProcess, queue: options.queue || "default"});
    return this;
  }

  // Processes jobs until SIGTERM, SIGINT, SIGHUP or stop(). A second signal skips the grace period. After a signal, the
  // process exits at the end of the grace period even if handlers have left work pending.
  async run() {
    let since = 0;
    const stop = (name) => {
      // Ignore a repeated SIGHUP. Also ignore SIGHUP if there is no terminal, because the worker may run under `nohup`,
      // whose signal setting Node.js resets at startup.
      if (name === "SIGHUP" && (since || ![0, 1, 2].some((fd) => tty.isatty(fd)))) return;
      this.forced = since > 0;
      since = since || performance.now();
      this.stop();
    };
    for (const name of signals) process.on(name, stop);
    try {
      await this._work(false);
    } finally {
      for (const name of signals) process.removeListener(name, stop);
      const left = this.forced ? 0 : this.graceMs - (performance.now() - since);
      if (since) setTimeout(() => process.exit(), Math.min(Math.max(left, closeTimeoutMs), maxMs)).unref();
    }
  }

  // Runs the worker inside an application until end(). It does not handle signals or exit the process.
  start() {
    this.keepAlive = setInterval(() => undefined, 1 << 30); // keeps the process alive if an operator stops the worker
    this.working = this._work(true);
    this.working.catch((error) => this._error(error));
    return this;
  }

  // Shuts down gracefully and resolves when the worker has stopped.
  async end() {
    this.stop();
    await this.working;
  }

  // Starts a graceful shutdown: stops claiming jobs, and gives running jobs the grace period to finish.
  stop() {
    clearInterval(this.keepAlive);
    this._stop();
  }

  _stop() {
    this.isStopping = true;
    if (this.engine) this.engine.wake();
  }

  // Stops claiming jobs. Running jobs continue.
  quiet() {
    this.isQuiet = true;
    if (this.engine) this.engine.stopClaiming();
  }

  async _work(embedded) {
    if (process.env[mark]) process.exit(); // see keeper.js
    if (this.handlers.size === 0) throw new Error("no handlers are registered; call handle() first");
    const {client, name, concurrency} = this;
    const queues = this.queues || [...new Set([...this.handlers.values()].map(({queue}) => queue))];
    const engine = new Engine({
      client, name, concurrency, embedded,
      log: (text, level, error) => (level === "error" ? this._error(error, text) : this.log(text, level)),
      does: (job) => this._handlerFor(job),
      ended: (job, end) => this._ended(job, end),
      wish: (wish) => this._applyControl(wish),
    });
    this.engine = engine;
    if (this.isQuiet) engine.stopClaiming();
    // An uncaught exception ends the process unless the application handles it. Tell the watchdog which job threw it.
    const stray = (error) => {
      if (process.listenerCount("uncaughtException") > 0 || process.hasUncaughtExceptionCaptureCallback()) return;
      const job = running.getStore();
      engine.keeper.tell({last: {job: job && job.id, reason: reasonOf(error)}});
    };
    process.on("uncaughtExceptionMonitor", stray);
    const alive = setInterval(() => undefined, 1 << 30); // keeps the process alive while the worker is idle
    try {
      await Promise.race([engine.run(queues), engine.until(() => this.isStopping)]);
    } finally {
      await this._finish(engine);
      clearInterval(alive);
      process.removeListener("uncaughtExceptionMonitor", stray);
      [this.engine, this.isStopping] = [null, false]; // the worker can be started again
    }
  }

  async _finish(engine) {
    const done = () => engine.held.size === 0 || this.forced;
    const cleanup = Math.min(cleanupMs, this.graceMs / 2);
    engine.stopClaiming();
    this.log(`kathikon: shutting down; running jobs: ${engine.held.size}`, "info");
    await engine.until(done, this.graceMs - cleanup);
    for (const {controller} of engine.held.values()) controller.abort(new Stopped("shutdown"));
    await engine.until(done, cleanup);
    if (engine.held.size > 0) this.log(`kathikon: requeuing unfinished jobs: ${engine.held.size}`, "info");
    await engine.end(closeTimeoutMs);
  }

  _applyControl(wish) {
    if (wish === this.wish) return;
    this.wish = wish;
    this.log(`kathikon: received a control request: ${wish}`, "info");
    if (wish === "stop") this._stop();
    else this.quiet();
  }

  // ---- Running a job ----

  _handlerFor(name) {
    const known = this.handlers.get(name);
    return known && {...known, run: (args, job, trace) => traced(job, trace, () => this._attempt(known, args, job))};
  }

  // Runs one attempt and returns {outcome, value, error}. Never rejects.
  async _attempt({handler, asProcess, discardOn}, args, job) {
    const isModule = handler instanceof URL;
    const end = {};
    let resultError; // the error thrown for a result that cannot be stored
    const does = async () => {
      try {
        end.value = await (isModule ? this.engine.executors.run(handler, asProcess, args, job, before(this.client.transport, job.id, job.signal)) : handler(args, job));
        end.outcome = ofResult(end.value);
        if (end.outcome[0] === "fail") throw (resultError = new TypeError(end.outcome[1].reason.replace(/^\w+: /, "")));
      } catch (error) {
        end.error = asError(error);
        throw end.error;
      }
    };
    const within = async () => {
      if (!this.transaction) return does();
      try {
        await this.transaction(job, does);
      } catch (error) {
        end.error = end.error || asError(error);
      }
      if (end.error) throw end.error;
      return undefined;
    };
    try {
      // For compatibility, around() does not see errors from a handler module.
      const next = isModule ? () => within().catch(() => undefined) : within;
      await (this.around ? this.around(job, next) : next());
      if (!end.error && !end.outcome) end.outcome = ["fail", {reason: "around() or transaction() did not call next()"}];
    } catch (error) {
      end.error = asError(error);
    }
    if (end.error && end.error !== resultError) end.outcome = ofError(end.error, job.signal, discardOn);
    return end;
  }

  _ended(job, {outcome, error, value, tookMs}) {
    const what = `kathikon: job ${job.id} (${job.worker})`;
    const [verb, fields] = outcome || [];
    if (verb === "complete") {
      this.log(`${what} done in ${(tookMs / 1000).toFixed(2)} s`, "info");
      this._emit("completed", job, value);
    } else if (verb === "fail" && !fields.confirm_cancel) {
      this.log(`${what} failed, attempt ${job.attempt} of ${job.maxAttempts}: ${fields.reason}`, "warning");
      if (!error || !deliberate.includes(error.name)) this._emit("failed", job, error || new Error(fields.reason));
    } else {
      const went = {fail: "was cancelled", snooze: "was snoozed", release: "was requeued"};
      this.log(`${what} ${went[verb] || "lost its lease"}`, "info");
    }
  }

  // Emits an event. An exception from a listener is logged and does not affect the worker.
  _emit(event, ...about) {
    try {
      this.emit(event, ...about);
    } catch (error) {
      this.log(`kathikon: a "${event}" listener failed: ${error && error.stack}`, "error");
    }
  }

  // Passes an error in the worker itself to the "error" listeners, or logs it if there are none. Never throws.
  _error(error, text = `kathikon: ${error && error.stack}`) {
    if (this.listenerCount("error") > 0) this._emit("error", error instanceof Error ? error : new Error(text));
    else this.log(text, "error");
  }
}
