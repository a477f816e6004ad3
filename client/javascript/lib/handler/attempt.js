// A claimed job, which the worker holds from the claim until the cluster has confirmed its outcome.
import {AsyncLocalStorage} from "node:async_hooks";
import {now} from "../base/clock.js";
import {cut} from "../base/reason.js";
import {shared} from "../base/shared.js";
import {sleep} from "../base/sleep.js";
import {payload} from "../base/typed.js";
import {Stopped} from "../errors.js";
import {clusterOf} from "../transport/routing.js";
import {Checkpoint, clusterStore, runStep, saveOptionsOf, stepOptionsOf} from "./checkpoint.js";
import {isOrdinaryFailure, withoutRetry} from "./outcome.js";
import {pageAt, paged} from "./results.js";
import {Transaction, snoozeLoop} from "./transactions.js";

const progressMs = 500; // minimum interval between progress reports
const progressTimeoutMs = 2000;
const runningSteps = new AsyncLocalStorage(); // the steps that the calling code belongs to: [{lease, hasSeen}]

// The getters of a handler's attempt. All attempts share them, because V8 creates a slow object for each new getter.
const leaseKey = Symbol("lease");
const getters = {
  signal: {
    enumerable: true,
    configurable: true,
    get() {
      const lease = this[leaseKey];
      return lease.see(lease.watch(lease.handlerSignal));
    },
    set(value) {
      this[leaseKey].substitute = value; // middleware can substitute its own signal
    },
  },
  stopping: {
    enumerable: true,
    get() {
      return this[leaseKey].pool.stopping;
    },
  },
};

export const leaseOf = (attempt) => attempt[leaseKey];

export class Lease {
  // `claimed` is the job in the claim's response. `pool` provides `client`, `stopping`, log() and warn().
  constructor(claimed, pool) {
    this.claimed = claimed;
    this.pool = pool;
    this.id = claimed.id;
    this.token = claimed.token;
    this.leaseMs = claimed.lease_ms;
    this.since = this.until = 0; // when the job arrived, and when its lease ends; see leases.js
    this.ended = false; // the attempt has ended, or will never start
    this.hasReturned = false; // the handler and its hooks have ended
    this.stopped = null; // the reason to stop the handler
    this.isAbandoned = false; // the lease is lost or the time is up, even if `stopped` has an earlier reason
    this.isPresumedLost = false; // the lease could not be renewed, but the cluster may have kept it
    this.mayCleanUp = false; // the job is cancelled, and still has its lease
    this.isSeen = false; // a stop can reach the handler, which has taken its signal or received Stopped
    this.substitute = null; // a hook's replacement for the signal
    /** @type {Function?} */ this.onUncaught = null; // handles an uncaught exception that the program has survived; see guard.js
    /** @type {{id: string, token: string, at: number}?} */ this.limit = null; // the time limit, for the watchdog
    /** @type {Function?} */ this.restartLimit = null; // counts the time limit from now, once a handler module has loaded
    /** @type {Function?} */ this.fail = null; // ends the running attempt with an error; see guard.js
    /** @type {unknown} */ this.failure = null; // the error that ended the attempt, possibly before the handler returned
    this.pendingProgress = null;
    this.isSendingProgress = false;
    this.controller = null;
    this.saved = null;
    this.transaction = new Transaction();
  }

  // The signal is created on first use, because it is expensive and most handlers ignore it.
  get signal() {
    if (!this.controller) {
      this.controller = new AbortController();
      if (this.stopped) this.controller.abort(this.stopped);
    }
    return this.controller.signal;
  }

  get handlerSignal() {
    return this.substitute || this.signal;
  }

  // Returns the signal, which now notes each use, because a handler can take its signal long before a step or a stop.
  watch(signal) {
    if (!signal || Object.hasOwn(signal, "aborted")) return signal; // a hook can give many jobs the same signal
    // The runtime's own code, such as AbortSignal.any(), reads the symbols instead.
    for (const name of ["aborted", "reason", "throwIfAborted", "addEventListener", ...Object.getOwnPropertySymbols(signal)]) {
      const own = Object.getOwnPropertyDescriptor(signal, name);
      const holder = Object.create(Object.getPrototypeOf(signal), own && {[name]: own});
      const get = () => this.see(Reflect.get(holder, name, signal));
      const set = (value) => Reflect.set(holder, name, value);
      Reflect.defineProperty(signal, name, {configurable: true, get, set});
    }
    return signal;
  }

  // Watches the signal and those that AbortSignal.any() has derived from it, which only Node.js reveals.
  _watchAll() {
    if (!this.isSeen) return;
    const key = Object.getOwnPropertySymbols(this.signal).find(({description}) => description === "kDependantSignals");
    const derived = Array.from((key && this.signal[key]) || [], (reference) => reference.deref());
    for (const signal of [this.signal, ...derived]) this.watch(signal);
  }

  // Notes that a stop can reach the handler and the calling steps through `value`, and returns that value.
  see(value) {
    this.isSeen = true;
    for (const step of runningSteps.getStore() || []) if (step.lease === this) step.hasSeen = true;
    return value;
  }

  get cluster() {
    return clusterOf(this.pool.client);
  }

  get checkpoint() {
    const admit = (name, isCleanup) => {
      if (!this.stopped || (isCleanup && this.mayCleanUp && !this.ended && !this.pool.over)) return;
      const advice = this.mayCleanUp ? ". If the step cleans up after a cancellation, pass {cleanup: true}" : "";
      const why = `the handler was asked to stop (${this.stopped.message})${advice}`;
      this.pool.log(`kathikon: job ${this.id} (${this.claimed.worker}): step "${name}" did not run, because ${why}`, "warning");
      throw this.see(this.stopped);
    };
    this.saved ||= new Checkpoint(clusterStore(this.pool.client.transport, this), admit, this.warn.bind(this));
    return this.saved;
  }

  warn(/** @type {string} */ text, /** @type {unknown} */ error) {
    this.pool.warn(`job ${this.id}: ${text}`, error, 0);
  }

  // Asks the handler to stop, and returns the error that the handler sees. The first reason wins.
  stop(reason) {
    if (reason !== "cancelled" && reason !== "shutdown") this.isAbandoned = true;
    if (reason === "lost") this.isPresumedLost = false;
    if (this.isAbandoned) this.mayCleanUp = false;
    if (this.stopped) return this.stopped;
    this.stopped = new Stopped(reason);
    this.mayCleanUp = reason === "cancelled";
    // The signal's listeners run as part of the attempt. The stop can begin in a step, but is not that step's use of the signal.
    if (this.controller) runningSteps.run([], () => shared.attempts.run(this, () => this.controller.abort(this.stopped)));
    return this.stopped;
  }

  // Stops the handler, because no heartbeat has succeeded for a whole lease.
  presumeLost() {
    this.stop("lost");
    this.isPresumedLost = true;
  }

  // Whether the handler was asked to stop for a shutdown, or for an outage that the lease may have outlasted.
  get isInterrupted() {
    const why = this.stopped?.message;
    return why === "shutdown" || (why === "lost" && this.isPresumedLost);
  }

  // Whether the time limit has passed. A blocked event loop delays the timer that enforces it.
  get isOverdue() {
    return this.limit !== null && now() >= this.limit.at;
  }

  // Returns the changes that the attempt's history makes to its end.
  judge(/** @type {{outcome?: any, error?: unknown, isInterrupted?: boolean}} */ {outcome, error, isInterrupted}) {
    if (!outcome) return {};
    if (outcome[0] === "snooze" && this.transaction.hasUnmarkedSave && !this.pool.stopping) {
      return {outcome: ["fail", {reason: snoozeLoop, permanent: true}], error: new Error(snoozeLoop)};
    }
    if (this.saved?.hasUnsavable) return {outcome: withoutRetry(outcome)};
    // Libraries replace the stop with their own errors.
    return isInterrupted && isOrdinaryFailure(outcome, error) ? {outcome: ["release", {}], isExcused: true} : {};
  }

  // Returns the object that the handler receives; see Attempt in worker.d.ts.
  toAttempt() {
    const {claimed} = this;
    const args = payload(claimed, "args"); // missing or empty if the CLI enqueued the job without arguments
    const attempt = {
      id: claimed.id,
      worker: claimed.worker,
      queue: claimed.queue,
      attempt: claimed.attempt,
      maxAttempts: claimed.max_attempts,
      tags: claimed.tags,
      batch: claimed.batch,
      group: claimed.group,
      schedule: claimed.schedule,
      occurrence: claimed.schedule && new Date(claimed.occurrence_ms),
      args: (args ?? "") === "" ? {} : args,
      meta: payload(claimed, "meta"),
      before: (options) => paged((cursor) => this.fetchBefore(cursor), options),
      progress: async (percent, note = "") => this._progress(percent, note),
      step: (name, does, options) => this._step(name, does, options),
      loadCheckpoint: () => this.checkpoint.load(),
      saveCheckpoint: (value, options) => this._save(value, options),
    };
    Object.defineProperty(attempt, leaseKey, {value: this});
    Object.defineProperty(attempt, "signal", getters.signal); // defineProperties() is slower
    return Object.defineProperty(attempt, "stopping", getters.stopping);
  }

  // Fetches a page of upstream results. This use of the signal is the package's, so it counts only if it throws the stop.
  fetchBefore(cursor) {
    return runningSteps.run([], () => pageAt(this.pool.client.transport, `/v1/jobs/${this.id}/before`, cursor, this.signal)).catch((error) => {
      throw error === this.stopped ? this.see(error) : error;
    });
  }

  async _step(name, does, options) {
    const {external, cleanup} = stepOptionsOf(options);
    const watch = async () => {
      this._watchAll();
      const [step, earlierStop] = [{lease: this, hasSeen: false}, this.stopped]; // a cleanup step begins after the stop
      const value = await runningSteps.run([...(runningSteps.getStore() || []), step], async () => does());
      return {value, isCutShort: step.hasSeen && this.stopped !== earlierStop};
    };
    return runStep(this.checkpoint, name, does, {awaitsCommit: this.transaction.isOpen && !external, isCleanup: Boolean(cleanup), watch});
  }

  async _save(value, options) {
    const {external} = saveOptionsOf(options);
    await this.checkpoint.save(value, this.transaction.isOpen && !external);
    this.transaction.hasUnmarkedSave = this.transaction.isOpen && external === undefined;
    // The job keeps its lease after the time limit, so the cluster does not stop a handler that only saves.
    if (this.isOverdue) throw this.see(this.stop("time limit"));
  }

  // Throws Stopped after a handler has returned, if a stop has reached it, because its work may be incomplete. In a
  // transaction, also throws if the worker has given up the attempt, so that the transaction does not commit.
  throwIfStopped() {
    if (this.isOverdue) this.stop("time limit");
    if (this.isSeen && this.stopped) throw this.stopped;
    if (this.transaction.isOpen && (this.isAbandoned || this.pool.over)) throw this.stopped || this.stop("lost");
  }

  // Sends the latest progress in the background, at most twice a second.
  _progress(percent, note) {
    this.pendingProgress = {percent: Math.min(Math.max(0, Math.round(percent)), 100), note: cut(note, 255)};
    if (!this.isSendingProgress) this._keepSendingProgress();
  }

  async _keepSendingProgress() {
    this.isSendingProgress = true;
    while (this.pendingProgress && !this.ended) {
      await this.sendProgress();
      await sleep(progressMs);
    }
    this.isSendingProgress = false;
  }

  // Sends the pending progress. Never rejects.
  async sendProgress() {
    const body = {token: this.token, ...this.pendingProgress};
    this.pendingProgress = null;
    await this.pool.client.transport.call("POST", `/v1/jobs/${this.id}/progress`, body, {timeoutMs: progressTimeoutMs}).catch((error) =>
      this.pool.warn(`job ${this.id}: progress was not stored`, error),
    );
  }
}
