// A worker, as a program has it: its handlers, its events, and its end.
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

const toTidyUpMs = 2000; // at the end of the grace time, for handlers that are told to stop
const lastWordsMs = 1000; // for the end of the session
const longestMs = 2 ** 31 - 1; // Node makes 1 ms of a longer time
const signals = ["SIGTERM", "SIGINT", "SIGHUP"];
const meant = ["Retry", "Snooze", "Discard"]; // by these a handler speaks; they are no trouble

const asError = (thrown) => thrown || new Error(String(thrown));

export class Worker extends EventEmitter {
  // queues: ["mail=5", "default=1"], five jobs to one; without it those of the jobs that have a handler. concurrency: so many jobs at once.
  // graceMs: for what runs when it is to end; `docker stop` kills after 10 s. around(job, next): for each job. transaction(job, next): the
  // same, and what next() threw counts, even if it is swallowed. log(text, level): where words go; without it all but "info" to stderr.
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
    this.hurries = false; // no grace
    this.isQuiet = false;
    this.engine = null; // while it works
  }

  // What does the jobs of this name: a function (args, job), or the URL of a module whose default export is one, and which gets a thread of
  // its own, or with {process: true} a process. timeLimitMs: it fails after so long. discardOn: these errors fail it for good. backoffMs: until
  // the next attempt, [10_000, 60_000] or a function of the attempt.
  handle(job, handler, {timeLimitMs = Infinity, discardOn = [], backoffMs, process: asProcess = false} = {}) {
    const {name, options} = job instanceof DefinedJob ? job : {name: job, options: {}};
    if (typeof handler !== "function" && !(handler instanceof URL)) throw new TypeError(`${name}: the handler must be a function or the URL of a module`);
    if (asProcess && !(handler instanceof URL)) throw new TypeError(`${name}: {process: true} requires a module, such as new URL("./handler.js", import.meta.url)`);
    const limit = numberOf(timeLimitMs, "timeLimitMs", {endless: true});
    this.handlers.set(name, {handler, timeLimitMs: limit, discardOn, backoffMs, asProcess, queue: options.queue || "default"});
    return this;
  }

  // Works until SIGTERM, SIGINT, SIGHUP or stop(). A second signal ends it at once. After a signal the process ends when the grace time is
  // over, whatever handlers have left.
  async run() {
    let since = 0;
    const stop = (name) => {
      if (name === "SIGHUP" && (since || ![0, 1, 2].some((fd) => tty.isatty(fd)))) return; // as after `nohup`, which Node forgets
      this.hurries = since > 0;
      since = since || performance.now();
      this.stop();
    };
    for (const name of signals) process.on(name, stop);
    try {
      await this._work(false);
    } finally {
      for (const name of signals) process.removeListener(name, stop);
      const left = this.hurries ? 0 : this.graceMs - (performance.now() - since);
      if (since) setTimeout(() => process.exit(), Math.min(Math.max(left, lastWordsMs), longestMs)).unref();
    }
  }

  // Works inside a program, whose signals and process are its own, until end().
  start() {
    this.lasting = setInterval(() => undefined, 1 << 30); // the program goes on when an operator ends the worker
    this.working = this._work(true);
    this.working.catch((error) => this._error(error));
    return this;
  }

  // Resolves when it has ended: nothing more is claimed, and what runs has the grace time.
  async end() {
    this.stop();
    await this.working;
  }

  // Ends run(): nothing more is claimed, and what runs has the grace time.
  stop() {
    clearInterval(this.lasting);
    this._stop();
  }

  _stop() {
    this.isStopping = true;
    if (this.engine) this.engine.wake();
  }

  // Claims nothing more; what runs goes on.
  quiet() {
    this.isQuiet = true;
    if (this.engine) this.engine.rest();
  }

  async _work(lasts) {
    if (process.env[mark]) process.exit(); // see keeper.js
    if (this.handlers.size === 0) throw new Error("no handlers are registered; call handle() first");
    const {client, name, concurrency} = this;
    const queues = this.queues || [...new Set([...this.handlers.values()].map(({queue}) => queue))];
    const engine = new Engine({
      client, name, concurrency, lasts,
      log: (text, level, error) => (level === "error" ? this._error(error, text) : this.log(text, level)),
      does: (job) => this._does(job),
      ended: (job, end) => this._ended(job, end),
      wish: (wish) => this._wish(wish),
    });
    this.engine = engine;
    if (this.isQuiet) engine.rest();
    // A stray exception ends the process, unless the program has another mind. The keeper hears whose it was.
    const stray = (error) => {
      if (process.listenerCount("uncaughtException") > 0 || process.hasUncaughtExceptionCaptureCallback()) return;
      const job = running.getStore();
      engine.keeper.tell({last: {job: job && job.id, reason: reasonOf(error)}});
    };
    process.on("uncaughtExceptionMonitor", stray);
    const alive = setInterval(() => undefined, 1 << 30); // a worker without jobs is no reason to end
    try {
      await Promise.race([engine.run(queues), engine.until(() => this.isStopping)]);
    } finally {
      await this._finish(engine);
      clearInterval(alive);
      process.removeListener("uncaughtExceptionMonitor", stray);
      [this.engine, this.isStopping] = [null, false]; // it may begin again
    }
  }

  async _finish(engine) {
    const done = () => engine.held.size === 0 || this.hurries;
    const toTidyUp = Math.min(toTidyUpMs, this.graceMs / 2);
    engine.rest();
    this.log(`kathikon: shutting down; running jobs: ${engine.held.size}`, "info");
    await engine.until(done, this.graceMs - toTidyUp);
    for (const {controller} of engine.held.values()) controller.abort(new Stopped("shutdown"));
    await engine.until(done, toTidyUp);
    if (engine.held.size > 0) this.log(`kathikon: requeuing unfinished jobs: ${engine.held.size}`, "info");
    await engine.end(lastWordsMs);
  }

  _wish(wish) {
    if (wish === this.wish) return;
    this.wish = wish;
    this.log(`kathikon: received a control request: ${wish}`, "info");
    if (wish === "stop") this._stop();
    else this.quiet();
  }

  // ---- A job ----

  _does(name) {
    const known = this.handlers.get(name);
    return known && {...known, run: (args, job, trace) => traced(job, trace, () => this._attempt(known, args, job))};
  }

  // How it ended: {outcome, value, error}. Never rejects.
  async _attempt({handler, asProcess, discardOn}, args, job) {
    const isModule = handler instanceof URL;
    const end = {};
    let unfit; // thrown because of a result that cannot be stored
    const does = async () => {
      try {
        end.value = await (isModule ? this.engine.places.run(handler, asProcess, args, job, before(this.client.transport, job.id, job.signal)) : handler(args, job));
        end.outcome = ofResult(end.value);
        if (end.outcome[0] === "fail") throw (unfit = new TypeError(end.outcome[1].reason.replace(/^\w+: /, "")));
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
      // A module's failure has never shown in around().
      const next = isModule ? () => within().catch(() => undefined) : within;
      await (this.around ? this.around(job, next) : next());
      if (!end.error && !end.outcome) end.outcome = ["fail", {reason: "around() or transaction() did not call next()"}];
    } catch (error) {
      end.error = asError(error);
    }
    if (end.error && end.error !== unfit) end.outcome = ofError(end.error, job.signal, discardOn);
    return end;
  }

  _ended(job, {outcome, error, value, tookMs}) {
    const what = `kathikon: job ${job.id} (${job.worker})`;
    const [verb, words] = outcome || [];
    if (verb === "complete") {
      this.log(`${what} done in ${(tookMs / 1000).toFixed(2)} s`, "info");
      this._emit("completed", job, value);
    } else if (verb === "fail" && !words.confirm_cancel) {
      this.log(`${what} failed, attempt ${job.attempt} of ${job.maxAttempts}: ${words.reason}`, "warning");
      if (!error || !meant.includes(error.name)) this._emit("failed", job, error || new Error(words.reason));
    } else {
      const went = {fail: "was cancelled", snooze: "was snoozed", release: "was requeued"};
      this.log(`${what} ${went[verb] || "lost its lease"}`, "info");
    }
  }

  // What a listener throws is its own trouble, and not the worker's.
  _emit(event, ...about) {
    try {
      this.emit(event, ...about);
    } catch (error) {
      this.log(`kathikon: a "${event}" listener failed: ${error && error.stack}`, "error");
    }
  }

  // Trouble of the worker's own: told to the listeners, or logged, and never thrown.
  _error(error, text = `kathikon: ${error && error.stack}`) {
    if (this.listenerCount("error") > 0) this._emit("error", error instanceof Error ? error : new Error(text));
    else this.log(text, "error");
  }
}
