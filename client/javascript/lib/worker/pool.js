// A worker's pool: one session and its shutdown. It runs on the application's event loop, and connects the claimer, the
// leases, the slots, the reporter and the watchdog.
import {randomBytes} from "node:crypto";
import {hostname} from "node:os";
import process from "node:process";
import {now, timerMsMax} from "../base/clock.js";
import {cut, reasonOf} from "../base/reason.js";
import {shared} from "../base/shared.js";
import {addressOf} from "../base/typed.js";
import {KathikonError, NotFound, isTransient} from "../errors.js";
import {Lease} from "../handler/attempt.js";
import {newId} from "../producer/job.js";
import {Claimer} from "./claimer.js";
import {Claims} from "./claims.js";
import {Leases, marginMs} from "./leases.js";
import {Reporter} from "./reporter.js";
import {Slots} from "./slots.js";

const beatMs = 20000; // maximum heartbeat interval
const untrackedBeatMs = 600; // heartbeat interval while a claim response may have been lost
const defaultTtlMs = 60000; // the cluster's default lifetime of a session
const closeTimeoutMs = 1000; // timeout for closing the session
const cleanupMs = 2000; // the last part of the grace period, in which aborted handlers can clean up
const declareMs = 1000; // interval between checks for new tasks
const pauseMsMax = 5000; // between the tries of a request
const rejectedMs = 60000; // a standalone worker exits after its only cluster has rejected it for this long
const warnIntervalMs = 5000; // minimum interval between identical warnings
const warningsMax = 1000; // maximum number of remembered warnings
// The watchdog's time to answer is counted in short waits, so that a blocked event loop does not use it up.
const answerWaitMs = 75;
const answerWaits = 4;

const textOf = (/** @type {unknown} */ error) => (typeof error === "string" ? error : error instanceof KathikonError ? error.message : reasonOf(error));

/**
 * @typedef {{client: any, name: string, ttlMs?: number, tasks: Map<string, unknown>, survivesRejection?: boolean}} Session `ttlMs` is its
 *   lifetime, unless that is the cluster's default. `tasks` can grow while the pool runs.
 * @typedef {object} Callbacks
 * @property {(text: string) => void} wish Receives control requests.
 * @property {(text: string, level: string, error?: unknown) => void} log
 * @property {(pool: Pool) => void} opened Is called whenever a session has opened.
 * @property {(fields: object) => void} tell Sends a message to the watchdog.
 */

export class Pool {
  /** @param {ConstructorParameters<typeof Claimer>[1] & ConstructorParameters<typeof Slots>[1] & Session & Callbacks} options */
  constructor(options) {
    this.options = options;
    this.log = options.log;
    this.client = options.client;
    this.tell = options.tell;
    this.warnedAt = new Map(); // by warning: when it was last logged
    /** @type {((value?: unknown) => void)[]} */ this.waiters = []; // callbacks waiting for a state change
    /** @type {string?} */ this.session = null;
    /** @type {number?} */ this.declared = null; // the number of tasks that the cluster has stored for the session
    /** @type {Promise<void>?} */ this.declaring = null; // the loop that declares new tasks
    this.wasRenewed = false; // a heartbeat has succeeded since the last check for new tasks
    this.opening = new AbortController(); // an unreachable cluster must not keep the process alive after the pool has ended
    this.rejectedAt = -Infinity; // since when the cluster has rejected all claims, or 0; a rejection at startup is fatal
    /** @type {Error?} */ this.rejection = null; // the error that ends run()
    this.stopping = false; // the worker is shutting down
    this.released = new Set(); // the ids of the jobs that were released during the shutdown
    this.isClosing = false; // the grace period has ended
    this.over = false;
    this.everyMs = this.everyMsMax = Math.min(beatMs, (options.ttlMs || defaultTtlMs) / 3);
    this.checkAt = Infinity; // when the earliest lease ends
    this.caughtUpTo = -Infinity; // the pool has all messages that the watchdog sent before this time
    this.leases = new Leases();
    this.slots = new Slots(this, options);
    this.claimer = new Claimer(this, options);
    this.reporter = new Reporter(this.client.transport, this);
  }

  get address() {
    return addressOf(this.client.transport.settings.nodes[0]);
  }

  // Resolves once the condition holds or `ms` have passed.
  async until(/** @type {() => unknown} */ condition, ms = Infinity) {
    let late = false;
    const expire = () => {
      late = true;
      this.wake();
    };
    const timer = ms === Infinity ? undefined : setTimeout(expire, Math.min(ms, timerMsMax));
    while (!condition() && !late) await new Promise((resolve) => this.waiters.push(resolve));
    clearTimeout(timer);
  }

  wake() {
    if (this.waiters.length > 0) for (const resolve of this.waiters.splice(0)) resolve();
  }

  // Logs a problem, at most once per `everyMs` for each subject.
  warn(/** @type {string} */ about, /** @type {unknown} */ error, everyMs = warnIntervalMs, level = "warning") {
    if (now() < (this.warnedAt.get(about) || -Infinity) + everyMs) return;
    if (this.warnedAt.size >= warningsMax) this.warnedAt.clear();
    this.warnedAt.set(about, now());
    this.log(`kathikon: ${about}: ${textOf(error)}`, level, error);
  }

  logLateError(/** @type {string} */ id, /** @type {unknown} */ error) {
    this.warn(`job ${id} caused an unhandled error after its attempt had ended`, error, 0, "error");
  }

  // Claims jobs until the pool ends. Errors are logged and retried. Only a rejection by the cluster is thrown.
  async run() {
    await this.repeat(() => this.claimer.dispatch(), () => !this.rejection);
    if (this.rejection) throw this.rejection;
  }

  // Calls `step` for as long as `isWanted()` holds, and backs off after errors.
  async repeat(/** @type {() => Promise<void>} */ step, /** @type {() => boolean} */ isWanted) {
    const isDone = () => this.over || !isWanted();
    for (let pause = 100; !isDone(); ) {
      try {
        await step();
        pause = 100;
        continue;
      } catch (/** @type {any} */ error) {
        if (isDone()) return;
        if (error instanceof NotFound || error.type === "session") this.loseSession();
        else if (error instanceof KathikonError && !isTransient(error)) {
          this._handleRejection(error);
          pause = pauseMsMax;
        } else this.warn("cannot claim jobs", error);
      }
      await this.until(isDone, pause);
      pause = Math.min(2 * pause, pauseMsMax);
    }
  }

  // After startup, a rejection may be temporary, as during token rotation.
  _handleRejection(/** @type {Error} */ error) {
    this.rejectedAt ||= now();
    if (!this.options.survivesRejection && now() > this.rejectedAt + rejectedMs) this.rejection = error;
    else this.warn(`${this.address}: the cluster rejected this worker`, error, rejectedMs, "error");
    this.wake();
  }

  // ---- The session ----

  async openSession() {
    const id = newId();
    await this._declare(id);
    this.tell({session: (this.session = id), everyMs: this.everyMs});
    if (!this.over) this.options.opened(this);
    this.declaring ||= this._keepDeclared();
  }

  // Opens or renews the session, and declares the tasks, so that its claims skip the jobs of other tasks.
  async _declare(/** @type {string} */ id) {
    const tasks = [...this.options.tasks.keys()];
    const who = {name: cut(this.options.name, 64), host: cut(hostname(), 64), pid: process.pid, ttl_ms: this.options.ttlMs, tasks};
    shared.processId ||= randomBytes(8).toString("hex").replace(/^0{16}$/, "1".repeat(16));
    const opened = await this.client.transport.call("PUT", `/v1/sessions/${id}`, who, {headers: {"Kathikon-Process": shared.processId}, signal: this.opening.signal});
    if (!this.session || id === this.session) this.declared = opened.tasks === undefined ? null : tasks.length;
  }

  // Declares the tasks that were registered after the start, or that the cluster could not store before.
  async _keepDeclared() {
    while (!this.stopping && !this.over) {
      await new Promise((resolve) => setTimeout(resolve, declareMs).unref());
      const isDue = this.declared === null ? this.wasRenewed : this.declared !== this.options.tasks.size; // a repeat must not revive an ended session
      this.wasRenewed = false;
      if (!isDue || !this.session || this.stopping || this.over) continue;
      await this._declare(this.session).catch((error) => this.over || this.warn("cannot declare the worker's tasks", error));
    }
  }

  loseSession() {
    this.warn("the worker's session expired", "its jobs have lost their leases", 0);
    this.tell({session: (this.session = null)});
    this.claimer.interrupt();
    this.claimer.claims = new Claims();
    this._perform(this.leases.loseSession());
  }

  // Gives the running jobs the grace period, which ends early once `isForced()` holds. Then fails the jobs that have passed
  // their time limit, and closes the session, which requeues any other jobs without using an attempt.
  async end(/** @type {number} */ graceMs, /** @type {() => boolean} */ isForced) {
    const [{held}, {overdue}, cleanup] = [this.leases, this.slots, Math.min(cleanupMs, graceMs / 2)];
    const done = () => held.size === 0 || isForced();
    await this.until(done, graceMs - cleanup);
    for (const job of held.values()) job.stop("shutdown");
    await this.until(done, cleanup);
    for (const job of held.values()) if (!overdue.has(job)) this.released.add(job.id);
    if (this.released.size > 0) this.log(`kathikon: requeuing unfinished jobs: ${this.released.size}`, "info");
    this.isClosing = true;
    this.wake();
    await this.until(() => overdue.size === 0, closeTimeoutMs);
    this.over = true;
    this.wake();
    this.opening.abort();
    this.claimer.interrupt();
    if (this.session) {
      await this.client.transport.call("DELETE", `/v1/sessions/${this.session}`, undefined, {timeoutMs: closeTimeoutMs}).catch((/** @type {unknown} */ error) =>
        this.warn("cannot close the session; its jobs will be requeued when their leases expire", error, 0),
      );
    }
    this.tell({session: null});
  }

  // ---- Leases ----

  // Returns the Lease of a job whose claim was sent at the time `sent`.
  hold(/** @type {object} */ claimed, /** @type {number} */ sent) {
    const held = new Lease(claimed, this);
    this.leases.hold(held, sent, now());
    this._checkAt(held.until);
    if (held.leaseMs / 3 < this.everyMs) this.tell({everyMs: (this.everyMs = held.leaseMs / 3), elapsedMs: held.since - sent});
    return held;
  }

  report(/** @type {Lease} */ {id, token}, /** @type {any[]} */ outcome) {
    if (this.stopping && outcome[0] === "release") this.released.add(id);
    return this.reporter.report(id, token, outcome);
  }

  forget(/** @type {Lease} */ {token}, /** @type {boolean} */ isStored) {
    this.leases.forget(token, isStored, now());
    this.wake();
  }

  // Carries out the actions that `leases` has returned.
  _perform(/** @type {import("./leases.js").Action[]} */ actions) {
    for (const [verb, job, why] of actions) {
      if (verb === "resend") this.claimer.interrupt(true);
      else if (verb !== "stop") {
        this.warn(`job ${job.id}`, "the cluster assigned it to this worker, but it is not running here", 0, "error");
        this.reporter.report(job.id, job.token, [verb, verb === "fail" ? {reason: "the worker lost track of the job"} : {}]);
      } else if (why === "expired") {
        this.warn(`stopping job ${job.id}`, "no node responded before the lease expired", 0);
        job.presumeLost();
      } else job.stop(why);
    }
    this.wake();
  }

  // Makes sure that the leases are checked when a lease ends at this time. One timer serves all leases.
  _checkAt(/** @type {number} */ until) {
    if (until >= this.checkAt) return;
    clearTimeout(this.timer);
    this.checkAt = until;
    this.timer = setTimeout(() => this._check(), Math.max(1, Math.ceil(until + marginMs - now()))).unref();
  }

  async _check() {
    const time = this.leases.held.size > 0 ? await this.catchUp() : now();
    this.checkAt = Infinity;
    if (this.over) return;
    this._perform(this.leases.check(time));
    for (const {until} of this.leases.expiring) this._checkAt(until);
  }

  // ---- The watchdog ----

  // Receives the renewals that are waiting behind a blocked event loop, and resolves to the time of the call.
  async catchUp() {
    const asked = now();
    const isDone = () => this.caughtUpTo >= asked || this.over;
    this.tell({echo: asked});
    for (let waits = 0; waits < answerWaits && !isDone(); waits += 1) {
      const {renewedAt} = this.leases;
      await this.until(isDone, answerWaitMs);
      if (this.leases.renewedAt > renewedAt) waits = 0;
    }
    return asked;
  }

  // Returns the messages that bring a new watchdog up to date.
  watchdogState() {
    const limits = [...this.leases.held.values()].filter(({limit}) => limit).map(({limit}) => ({limit}));
    return [{session: this.session, everyMs: this.everyMs}, ...limits];
  }

  onWatchdogMessage(/** @type {Record<string, any>} */ {jobs, id, sent, over, wish, trouble, echo, timedOut}) {
    if (this.over) return;
    if (trouble) this.warn("heartbeat failed", trouble);
    if (timedOut) this.warn(`job ${timedOut}`, "its time limit passed while the event loop was blocked, possibly by another job's handler", 0);
    if (echo) this.caughtUpTo = echo;
    this.wake();
    if (over === this.session) this.loseSession();
    if (wish) this.options.wish(wish);
    if (!jobs || id !== this.session) return;
    this.wasRenewed = true;
    const {leases} = this;
    this._perform(leases.heartbeat(jobs, sent, this.claimer.claims));
    const everyMs = Math.min(this.everyMsMax, ...[...leases.held.values()].map(({leaseMs}) => leaseMs / 3));
    if (everyMs !== this.everyMs) this.tell({everyMs: (this.everyMs = everyMs)});
    if (leases.untracked.size > 0) this.tell({soonMs: untrackedBeatMs}); // a shorter `everyMs` would also shorten the timeout
  }
}
