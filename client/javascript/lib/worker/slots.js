// A pool's slots, which run handlers with their time limits and hooks, and report the outcomes.
import {AsyncResource} from "node:async_hooks";
import {now, timerMsMax} from "../base/clock.js";
import {reasonOf} from "../base/reason.js";
import {safely} from "../base/safely.js";
import {shared} from "../base/shared.js";
import {Stopped} from "../errors.js";
import {leaseOf} from "../handler/attempt.js";
import {Changes} from "../handler/changes.js";
import {callHook} from "../handler/hooks.js";
import {delayed, notGenerator, ofDropped, ofError, ofResult, ofStop} from "../handler/outcome.js";
import {stoppingMs} from "../watchdog/watched_session.js";

/** @typedef {import("../handler/attempt.js").Lease} Lease */
/** @typedef {{outcome?: any, value?: unknown, error?: any, failure?: unknown, tookMs?: number, isLate?: boolean, isInterrupted?: boolean}} End */
/** @typedef {{run: Function, timeLimitMs: number, backoffMs?: Function, onDiscard?: Function, isModule?: boolean}} Task */

const unknownDelayMs = 10009; // the node recognizes an unknown task by this exact delay
const unknownWarnMs = 60000;
const startupMs = 60000; // a thread or process has at least this long to load a handler module that has a time limit
const uncaughtMs = 10000; // a handler has this long to finish after an uncaught exception

const asError = (/** @type {unknown} */ thrown) => thrown || new Error(String(thrown));

// Returns the outcome of a job that stopped for a lost lease. The cluster rejects the release if a presumed loss was real.
const afterLoss = (/** @type {Lease} */ held) => (held.isPresumedLost ? ["release", {}] : null);

// Calls the application's code as part of an attempt. The call has its own scope, so that a store that it enters with
// enterWith() cannot reach the next job.
const runAs = (/** @type {Lease} */ held, /** @type {unknown[]} */ ...call) =>
  new AsyncResource("kathikon.job").runInAsyncScope(() => shared.attempts.run(held, ...call));

/**
 * Calls a handler inside the worker's hooks, which may replace its error. If a hook calls the handler again, the last call
 * decides the outcome. A failed attempt also has an error in `failure`, even if nothing was thrown. Never rejects.
 * @type {(worker: any, entry: {handler: Function | URL, asProcess: boolean, discardOn: any}, args: unknown, job: object) => Promise<End>}
 */
export async function callHandler(worker, {handler, asProcess, discardOn}, args, job) {
  const isModule = handler instanceof URL;
  const lease = leaseOf(job);
  /** @type {End} */ const end = {};
  /** @type {Changes?} */ let previous = null; // the changes of the handler's latest call
  const does = async () => {
    if (end.error || end.outcome) lease.saved?.forgetFinishedNames();
    previous?.undo();
    const changes = (previous = (worker.around || worker.transaction) && !isModule ? new Changes(args) : null);
    end.error = end.outcome = undefined;
    try {
      const {value, dropped} = isModule ? await worker.engine.executors.run(handler, asProcess, args, job) : {value: notGenerator(await handler(args, job))};
      lease.throwIfStopped();
      Object.assign(end, {value, outcome: dropped ? ofDropped(dropped) : ofResult(value)});
    } catch (error) {
      throw Object.assign(end, {error: asError(error)}).error;
    } finally {
      changes?.finish();
    }
  };
  const inTransaction = async () => {
    await lease.transaction.run(lease, (/** @type {Function} */ next) => worker.transaction(job, next), does)
      .catch((/** @type {unknown} */ error) => (end.error ||= asError(error)));
    if (end.error) throw end.error;
  };
  const within = worker.transaction ? inTransaction : does;
  try {
    // For compatibility, around() does not see errors from a handler module, so its next call cannot be a retry.
    let hidden;
    const next = isModule ? () => within().catch((error) => void (hidden = error)) : within;
    await (worker.around ? callHook((inner) => worker.around(job, inner), next) : next());
    end.error ||= hidden;
    if (!end.error && !end.outcome) end.outcome = ["fail", {reason: "around() or transaction() did not call next() before it returned"}];
  } catch (error) {
    end.error = asError(error);
  }
  if (end.error) end.outcome = ofError(end.error, lease.stopped, discardOn);
  if (end.outcome?.[0] === "fail") end.failure = end.error || new Error(end.outcome[1].reason);
  else end.failure = lease.failure || (lease.isOverdue && new Stopped("time limit"));
  return end;
}

export class Slots {
  /**
   * @param {import("./pool.js").Pool} pool
   * @param {{concurrency: number, does: (name: string, queue: string) => Task | undefined, ended: Function}} options
   *   ended(job, end) receives each attempt's End.
   */
  constructor(pool, {concurrency, does, ended}) {
    this.pool = pool;
    this.free = this.concurrency = concurrency;
    this.does = does;
    this.ended = ended;
    /** @type {Set<Lease>} */ this.overdue = new Set(); // the held jobs that have passed their time limit
  }

  /** Ends the lease of a job that has not started. */
  async giveBack(/** @type {Lease} */ held) {
    held.ended = true;
    const outcome = ofStop(held.stopped ? held.stopped.message : "shutdown") || afterLoss(held);
    if (outcome) await this.pool.report(held, outcome);
    this.pool.forget(held, true);
  }

  /** Runs a job in a free slot, and reports its outcome. */
  async run(/** @type {Lease} */ held) {
    const {pool} = this;
    const {claimed} = held;
    this.free -= 1;
    while (now() >= held.until) {
      if ((await pool.catchUp()) < held.until && !held.stopped) continue; // the watchdog has renewed the lease
      this._vacate(held);
      return this.giveBack(held);
    }
    const job = held.toAttempt();
    const task = this.does(claimed.worker, claimed.queue);
    /** @type {End} */ let end;
    try {
      end = await (task ? this._attempt(task, held, job) : {outcome: this._unknown(claimed)});
    } catch (error) {
      end = {outcome: ["fail", {reason: reasonOf(error)}], error};
    }
    Object.assign(end, held.judge(end));
    end.outcome ||= afterLoss(held);
    const completes = end.outcome?.[0] === "complete"; // "completed" is emitted only after the result is stored
    this._vacate(held);
    if (task && !completes) this.ended(job, end);
    pool.claimer.startPrefetched();
    if (end.isLate && held.limit) {
      this.overdue.add(held); // the job keeps its lease while its handler stops, so that no other attempt overlaps it
      await pool.until(() => held.hasReturned || pool.isClosing, Math.max(0, held.limit.at + stoppingMs - now()));
    }
    if (held.limit) pool.tell({ended: held.token});
    if (end.outcome && !completes && held.saved) await held.saved.idle; // the outcome ends the lease that a save needs
    if (end.outcome && held.pendingProgress) await held.sendProgress();
    const stored = end.outcome && (await pool.report(held, end.outcome));
    if (this.overdue.delete(held)) pool.wake();
    if (completes) this.ended(job, {outcome: stored?.outcome, value: end.value, tookMs: end.tookMs});
    else if (stored?.state === "cancelled" && !end.outcome[1].confirm_cancel) this.ended(job, {outcome: ofStop("cancelled")});
    // The job stays held during the final-failure hook, so that a shutdown waits for it, and hooks that hang cannot pile up.
    if (task?.onDiscard && stored?.state === "discarded" && stored.outcome[0] === "fail") {
      await Promise.try(runAs, held, task.onDiscard, job, end.error || new Error(stored.outcome[1].reason))
        .catch((failure) => pool.warn(`job ${held.id}: onDiscard failed`, failure, 0, "error"));
    }
    return pool.forget(held, Boolean(stored));
  }

  _vacate(/** @type {Lease} */ held) {
    held.ended = true;
    this.free += 1;
    this.pool.wake();
  }

  /** @returns {Promise<End>} Resolves when the handler ends, at the time limit, or when guard.js calls held.fail(). */
  _attempt(/** @type {Task} */ {run, timeLimitMs, backoffMs, isModule}, /** @type {Lease} */ held, /** @type {{args: unknown}} */ job) {
    const {pool} = this;
    const began = now();
    const warn = (/** @type {unknown} */ error) => pool.warn(`job ${held.id}: backoffMs failed, so the queue's backoff applies`, error, 0, "error");
    const backoff = () => safely(() => shared.attempts.run(held, backoffMs, held.claimed.attempt), warn);
    return new Promise((resolve) => {
      /** @type {NodeJS.Timeout=} */ let timer, /** @type {NodeJS.Timeout=} */ uncaughtTimer;
      let isOver = false;
      const finish = (/** @type {End} */ given, isLate = held.isOverdue) => {
        if (isOver) return;
        isOver = true;
        const {outcome, ...end} = isLate ? {outcome: ofStop("time limit"), error: held.stop("time limit"), isLate} : given;
        held.failure = end.error;
        clearTimeout(timer);
        clearTimeout(uncaughtTimer);
        const tookMs = now() - began;
        pool.claimer.prefetch.noteHandler(tookMs);
        const {isInterrupted} = held;
        resolve({outcome: backoffMs ? delayed(outcome, backoff) : outcome, ...end, tookMs, isInterrupted});
      };
      const fail = (held.fail = (/** @type {unknown} */ error, why = "lost") => {
        if (isOver) return pool.logLateError(held.id, error);
        finish({outcome: ["fail", {reason: reasonOf(error)}], error});
        return held.stop(why);
      });
      held.onUncaught = (/** @type {unknown} */ error) => {
        if (!isOver && !uncaughtTimer) uncaughtTimer = setTimeout(fail, uncaughtMs, error, "uncaught exception");
      };
      if (timeLimitMs !== Infinity) {
        const limit = (/** @type {number} */ ms) => {
          if (isOver) return;
          clearTimeout(timer);
          held.limit = {id: held.id, token: held.token, at: now() + ms};
          pool.tell({limit: held.limit}); // the watchdog enforces the time limit if the event loop is blocked
          timer = setTimeout(() => finish({}, true), Math.min(ms, timerMsMax));
        };
        held.restartLimit = () => limit(timeLimitMs);
        limit(Math.max(timeLimitMs, isModule ? startupMs : 0));
      }
      runAs(held, run, job.args, job, held.claimed.trace).then(finish, fail).then(() => {
        held.hasReturned = true;
        pool.wake();
      });
    });
  }

  /** Returns the outcome for a job without a handler, which another worker may have. */
  _unknown(/** @type {{id: string, worker: string}} */ {id, worker}) {
    this.pool.warn(`no handler for task ${worker}`, `requeuing job ${id}`, unknownWarnMs);
    return ["snooze", {delay_ms: unknownDelayMs}];
  }
}
