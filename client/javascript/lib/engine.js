// The worker engine. It keeps a table of claimed jobs and runs on the application's event loop. Each heartbeat response
// lists the jobs that the cluster has leased to this worker. The engine compares that list with its table to find jobs
// that are missing from either.
import {AsyncResource} from "node:async_hooks";
import {hostname} from "node:os";
import process from "node:process";
import {Invalid, KathikonError, NotFound, OutcomeUnknown, Refused, Stopped, Unavailable} from "./errors.js";
import {newId} from "./job.js";
import {Keeper} from "./keeper.js";
import {afterRejection, delayed, ofStop} from "./outcome.js";
import {Executors} from "./places.js";
import {cut, reasonOf} from "./reason.js";
import {before, paged} from "./results.js";
import {safely} from "./safely.js";
import {shared} from "./shared.js";
import {payload} from "./typed.js";

const waitMs = 2000; // a claim's long-poll time, kept short so that a lost claim costs little
const busyWaitMs = 1000; // the long-poll time after receiving jobs, in case their leases are short
// When a claim response is this late, it may be lost. The worker then sends a heartbeat, which lists any jobs that the
// claim leased and renews their leases.
const overdueMs = 300;
const hungMs = 2000; // a claim's timeout per node, in addition to its long-poll time
const untrackedBeatMs = 600; // heartbeat interval while a claim response may have been lost
const beatMs = 20000; // maximum heartbeat interval
const pauseMsMax = 5000;
const warnIntervalMs = 5000; // minimum interval between identical warnings
const rejectedMs = 60000; // a standalone worker exits after the cluster has rejected it for this long
const unknownMs = 600000; // jobs with an unknown task name are snoozed, not failed, for this long
const unknownDelayMs = 10000;
const progressMs = 500;
const namesMax = 1000; // maximum number of remembered task names and warnings
const maxMs = 2 ** 31 - 1; // Node.js turns a longer timer into 1 ms
const claimMax = 1000; // the cluster's limit on the jobs in one claim
const leasesMax = 4096; // the cluster's limit on the jobs that one session holds

const isSessionGone = (error) => error instanceof NotFound || error.type === "session";
const isTransient = (error) => error instanceof Unavailable || error instanceof OutcomeUnknown || error.status >= 500;
const textOf = (error) => (typeof error === "string" ? error : error instanceof KathikonError ? error.message : reasonOf(error));
const now = () => Number(process.hrtime.bigint() / BigInt(1000000)); // the same clock as the watchdog's
const sleep = (ms) => new Promise((resolve) => setTimeout(resolve, Math.min(ms, maxMs)));

export class Engine {
  // embedded: keep running even if the cluster rejects the worker.
  // does(name): returns {run(args, job, trace), timeLimitMs, backoffMs}, or undefined for an unknown task.
  // ended(job, end): receives the {outcome, error, value} that run() resolved to.
  // wish(text): receives control requests.
  // log(text, level): receives log messages.
  constructor({client, name, concurrency, embedded, does, ended, wish, log}) {
    Object.assign(this, {client, name, concurrency, embedded, does, ended, wish, log, free: concurrency});
    this.held = new Map(); // by lease token: {job, since, until, leaseMs, controller}
    this.untracked = new Map(); // by lease token: when the cluster first listed a job that is not running here
    this.unknown = new Map(); // by task name: when the unknown task was first seen
    this.warnedAt = new Map(); // by warning: when it was last logged
    this.waiters = []; // callbacks waiting for a state change
    this.session = null;
    this.number = 1;
    this.count = 0; // jobs requested by the pending claim
    this.singleClaims = 0; // remaining claims that request only one job
    this.waitMs = busyWaitMs;
    this.overdue = false; // the claim response is late
    this.quiet = false;
    this.stopping = false; // the worker is shutting down
    this.over = false;
    this.everyMs = beatMs;
    const said = (fields) => this._onWatchdogMessage(fields);
    this.keeper = new Keeper(client.transport.settings, {said, hello: () => this._watchdogState(), log});
    this.executors = new Executors({tell: (fields) => this.keeper.tell(fields), onLateError: (id, error) => this._lateError(id, error)});
  }

  // ---- Waiting and warnings ----

  // Resolves once the condition holds or `ms` have passed.
  async until(condition, ms) {
    let late = false;
    const timer = ms === undefined ? null : setTimeout(() => this.wake((late = true)), Math.min(ms, maxMs));
    while (!condition() && !late) await new Promise((resolve) => this.waiters.push(resolve));
    clearTimeout(timer);
  }

  wake() {
    for (const resolve of this.waiters.splice(0)) resolve();
  }

  // Logs a problem, at most once per `everyMs` for each subject.
  _warn(about, error, everyMs = warnIntervalMs, level = "warning") {
    if (now() < (this.warnedAt.get(about) || -Infinity) + everyMs) return;
    if (this.warnedAt.size >= namesMax) this.warnedAt.clear();
    this.warnedAt.set(about, now());
    this.log(`kathikon: ${about}: ${textOf(error)}`, level, error);
  }

  _lateError(id, error) {
    this._warn(`job ${id} caused an unhandled error after its attempt had ended`, error, 0, "error");
  }

  // ---- Claims ----

  // Claims jobs until the engine ends. Errors are logged and retried. Only a rejection by the cluster is thrown.
  async run(queues) {
    await this.keeper.ready;
    let began = false;
    let rejectedAt = 0;
    for (let pause = 100; !this.over; ) {
      try {
        await this._claim(queues);
        [pause, began, rejectedAt] = [100, true, 0];
        continue;
      } catch (error) {
        if (this.over) return;
        if (isSessionGone(error)) this._lose();
        else if (error instanceof KathikonError && !isTransient(error)) {
          rejectedAt = rejectedAt || now();
          if (!this.embedded && (!began || now() > rejectedAt + rejectedMs)) throw error;
          this._warn("the cluster rejected this worker", error, rejectedMs, "error");
          pause = pauseMsMax;
        } else this._warn("cannot claim jobs", error);
      }
      await this.until(() => this.over, pause);
      pause = Math.min(2 * pause, pauseMsMax);
    }
  }

  async _openSession() {
    const id = newId();
    const who = {name: cut(this.name, 64), host: cut(hostname(), 64), pid: process.pid};
    const {number} = await this.client.transport.call("PUT", `/v1/sessions/${id}`, who);
    Object.assign(this, {session: {id, number, who}, number: 1, free: this.free + this.count, count: 0});
    this.keeper.tell({session: this.session});
    this.keeper.tell({everyMs: this.everyMs});
  }

  // Sends one claim. A retry reuses the sequence number, count and slots, so jobs from a lost response are redelivered.
  async _claim(queues) {
    if (!this.session) await this._openSession();
    const {transport} = this.client;
    const canClaim = () => {
      if (this.quiet) return this.count > 0 && this.untracked.size > 0; // fetch the jobs of a lost response
      return this.count > 0 || (this.free > 0 && this.held.size < Math.min(2 * this.concurrency, leasesMax));
    };
    await this.until(() => this.over || !this.session || canClaim());
    if (this.over || !this.session) return;
    if (this.count === 0) {
      this.singleClaims = Math.max(0, this.singleClaims - 1);
      this.count = this.singleClaims > 0 ? 1 : Math.min(this.free, claimMax, leasesMax - this.held.size);
      this.free -= this.count;
    }
    const body = {queues, count: this.count, session: this.session.id, number: this.number};
    const times = {waitMs: this.quiet ? 0 : this.waitMs, timeoutMs: transport.settings.nodes.length > 1 ? 2 * hungMs : hungMs};
    this.claims = new AbortController();
    const {signal} = this.claims;
    const overdue = setTimeout(() => this.keeper.tell({beat: (this.overdue = true)}), times.waitMs + overdueMs);
    let jobs;
    try {
      ({jobs} = await transport.call("POST", "/v1/jobs/claim", body, {...times, signal}));
    } catch (error) {
      if (signal.aborted) return;
      if (error instanceof KathikonError) throw error;
      jobs = await this._recoverUndecodable(error);
    } finally {
      clearTimeout(overdue);
      this.overdue = false;
    }
    this.number += 1;
    this.free += this.count - jobs.length;
    this.count = 0;
    this.waitMs = jobs.length > 0 ? busyWaitMs : waitMs;
    for (const job of jobs) this._job(job);
  }

  // Recovers from a claim response that cannot be decoded. Finds the claimed jobs with a heartbeat, releases them, and
  // then claims one job at a time to isolate the bad job. That job is treated like one with an unknown task name.
  async _recoverUndecodable(error) {
    const {jobs} = await this.client.transport.call("POST", `/v1/sessions/${this.session.id}/heartbeat`, {});
    const untracked = jobs.filter(({token}) => !this.held.has(token));
    this._warn(`cannot decode ${untracked.length} claimed jobs`, error, 0, "error");
    const outcome = this.count === 1 ? this._leaveToOthers("", `been unable to decode jobs (${error.message})`) : ["release", {}];
    await Promise.all(untracked.map(({id, token}) => this._reportOutcome(id, token, outcome)));
    this.singleClaims = 2 * untracked.length + 1;
    return [];
  }

  // Stops claiming jobs. Running jobs continue.
  stopClaiming() {
    this.quiet = true;
    if (this.claims) this.claims.abort(new Stopped("quiet"));
    this.wake();
  }

  // Stops claiming jobs and makes `job.stopping` true.
  announceShutdown() {
    this.stopping = true;
    this.executors.announceShutdown();
    this.stopClaiming();
  }

  _lose() {
    this._warn("the worker's session expired", "its jobs have lost their leases", 0);
    this.session = null;
    this.keeper.tell({session: null});
    for (const {controller} of this.held.values()) controller.abort(new Stopped("lost"));
    this.wake();
  }

  // ---- The watchdog ----

  // Returns the messages that bring a new watchdog up to date.
  _watchdogState() {
    const limits = [...this.held.values()].filter(({limit}) => limit).map(({limit}) => ({limit}));
    return [...(this.session ? [{session: this.session}] : []), {everyMs: this.everyMs}, ...limits];
  }

  // Tells the watchdog why the process is about to exit, and which attempt is responsible, if any.
  blame(attempt, error) {
    this.keeper.tell({last: {job: attempt && attempt.id, reason: reasonOf(error)}});
  }

  _onWatchdogMessage({jobs, id, sent, over, wish, trouble}) {
    if (this.over) return;
    if (trouble) {
      this._warn("heartbeat failed", trouble);
      // Abort jobs whose lease expired with no successful heartbeat. Compare with `sent` rather than the clock, because
      // after a blocked event loop a successful heartbeat may be queued behind this message.
      for (const {until, controller} of this.held.values()) if (sent > until) controller.abort(new Stopped("lost"));
    }
    if (over && this.session && over === this.session.id) this._lose();
    if (wish) this.wish(wish);
    if (jobs && this.session && id === this.session.id) this._reconcile(new Map(jobs.map((job) => [job.token, job])), sent);
  }

  _reconcile(theirs, sent) {
    for (const [token, held] of this.held) {
      const job = theirs.get(token);
      if (job) held.until = sent + held.leaseMs;
      if (job && job.cancel_requested) held.controller.abort(new Stopped("cancelled"));
      if (!job && held.since < sent && !held.ended) held.controller.abort(new Stopped("lost"));
    }
    for (const token of this.untracked.keys()) if (!theirs.has(token) || this.held.has(token)) this.untracked.delete(token);
    for (const [token, {id}] of theirs) {
      if (this.held.has(token)) continue;
      // The claim response may have been lost. Resending the overdue claim now redelivers the job.
      if (!this.untracked.has(token)) {
        this.untracked.set(token, sent);
        if (this.overdue) this.claims.abort(new Stopped("lost"));
      } else if (sent > this.untracked.get(token) + 2 * (waitMs + hungMs)) {
        this._warn(`job ${id}`, "the cluster assigned it to this worker, but it is not running here", 0, "error");
        this._reportOutcome(id, token, ["fail", {reason: "the worker lost track of the job"}]);
      }
    }
    this._updateHeartbeat();
    this.wake();
  }

  // Updates the heartbeat interval to a third of the shortest lease.
  _updateHeartbeat() {
    const shortest = Math.min(beatMs, ...[...this.held.values()].map(({leaseMs}) => leaseMs / 3), this.untracked.size > 0 ? untrackedBeatMs : beatMs);
    if (shortest !== this.everyMs) this.keeper.tell({everyMs: (this.everyMs = shortest)});
  }

  // ---- Jobs ----

  async _job(claimed) {
    const {id, token, lease_ms: leaseMs} = claimed;
    const inner = new AbortController();
    // The signal's listeners are the handler's code, so they run as part of its attempt.
    const controller = {signal: inner.signal, abort: (reason) => shared.attempts.run(held, () => inner.abort(reason))};
    const held = {id, token, batch: claimed.batch, leaseMs, controller, since: now(), until: now() + leaseMs, ended: false, pendingProgress: null, limit: null};
    held.job = this._attemptOf(claimed, held);
    this.held.set(token, held);
    if (leaseMs / 3 < this.everyMs) this.keeper.tell({everyMs: (this.everyMs = leaseMs / 3)});
    let end;
    try {
      const known = this.does(claimed.worker);
      end = known ? await this._run(known, claimed, held) : {outcome: this._unknown(claimed), unknown: true};
    } catch (error) {
      end = {outcome: ["fail", {reason: reasonOf(error)}], error};
    }
    this._freeSlot(held);
    const completes = end.outcome && end.outcome[0] === "complete"; // "completed" is emitted only after the result is stored
    if (!completes && !end.unknown) this.ended(held.job, end);
    if (end.outcome && held.pendingProgress) await this._sendProgress(held);
    const stored = end.outcome && (await this._reportOutcome(id, token, end.outcome));
    if (completes) this.ended(held.job, {...end, outcome: stored});
    this.held.delete(token);
    this.wake();
  }

  _freeSlot(held) {
    held.ended = true;
    this.free += 1;
    this.wake();
  }

  _attemptOf(claimed, held) {
    const isStopping = () => this.stopping;
    return {
      id: claimed.id,
      worker: claimed.worker,
      queue: claimed.queue,
      attempt: claimed.attempt,
      maxAttempts: claimed.max_attempts,
      tags: claimed.tags,
      batch: claimed.batch,
      meta: payload(claimed, "meta"),
      signal: held.controller.signal,
      get stopping() {
        return isStopping();
      },
      before: (options) => paged(before(this.client.transport, claimed.id, held.controller.signal), options),
      // Sends the latest progress, at most twice a second. Never rejects.
      progress: async (percent, note = "") => {
        const first = !held.pendingProgress && !held.sendingProgress;
        held.pendingProgress = {percent: Math.min(Math.max(0, Math.round(percent)), 100), note: cut(note, 255)};
        if (first) this._progress(held);
      },
    };
  }

  async _progress(held) {
    held.sendingProgress = true;
    while (held.pendingProgress && !held.ended) {
      await this._sendProgress(held);
      await sleep(progressMs);
    }
    held.sendingProgress = false;
  }

  async _sendProgress(held) {
    const body = {token: held.token, ...held.pendingProgress};
    held.pendingProgress = null;
    await this.client.transport.call("POST", `/v1/jobs/${held.id}/progress`, body, {timeoutMs: waitMs}).catch((error) =>
      this._warn(`job ${held.id}: progress was not stored`, error),
    );
  }

  // Runs the handler and returns {outcome, error, value}. Returns at the time limit, or when guard.js calls
  // held.fail(), even if the handler continues.
  async _run({run, timeLimitMs, backoffMs}, claimed, held) {
    const {controller, job} = held;
    const given = payload(claimed, "args"); // missing or empty if the CLI enqueued the job without arguments
    const args = given === undefined || given === null || given === "" ? {} : given;
    const began = now();
    let timer;
    let isOver = false;
    const interrupted = new Promise((resolve) => {
      held.fail = (error) => {
        if (isOver) return this._lateError(job.id, error);
        isOver = true;
        resolve({outcome: ["fail", {reason: reasonOf(error)}], error});
        return controller.abort(new Stopped("lost"));
      };
      if (timeLimitMs === Infinity) return;
      held.limit = {id: job.id, token: held.token, at: began + timeLimitMs};
      this.keeper.tell({limit: held.limit}); // the watchdog enforces the time limit if the event loop is blocked
      timer = setTimeout(() => {
        controller.abort(new Stopped("time limit"));
        resolve({outcome: ofStop("time limit"), error: controller.signal.reason});
      }, Math.min(timeLimitMs, maxMs));
    });
    // Each job has its own scope, so that a store that it enters with enterWith() cannot reach the next job.
    const running = new AsyncResource("kathikon.job").runInAsyncScope(() => shared.attempts.run(held, run, args, job, claimed.trace));
    const end = await Promise.race([interrupted, running]);
    isOver = true;
    clearTimeout(timer);
    if (held.limit) this.keeper.tell({ended: held.token});
    const failed = (error) => this._warn(`job ${job.id}: backoffMs failed, so the queue's backoff applies`, error, 0, "error");
    const backoff = () => safely(() => shared.attempts.run(held, backoffMs, job.attempt), failed);
    return {...end, outcome: backoffMs ? delayed(end.outcome, backoff) : end.outcome, tookMs: now() - began};
  }

  _unknown({id, worker}) {
    this._warn(`no handler for task ${worker}`, `requeuing job ${id}`, rejectedMs);
    return this._leaveToOthers(worker, `had no handler for ${worker}`);
  }

  // Returns the outcome for a job that this worker cannot run. During a deploy a newer worker may be able to, so the
  // job is snoozed at first. `task` is empty if the job could not be decoded.
  _leaveToOthers(task, problem) {
    const since = this.unknown.get(task) || now();
    if (this.unknown.size >= namesMax) this.unknown.clear();
    this.unknown.set(task, since);
    if (now() < since + unknownMs) return ["snooze", {delay_ms: unknownDelayMs}];
    return ["fail", {reason: `this worker has ${problem} for ${unknownMs / 60000} minutes`}];
  }

  // Reports an outcome, retrying until a node responds. Returns the stored outcome, or null if none was stored. An
  // invalid outcome is replaced once by a simpler one.
  async _reportOutcome(id, token, [verb, fields]) {
    let refused = false;
    for (let pause = 100; !this.over; pause = Math.min(2 * pause, pauseMsMax)) {
      try {
        await this.client.transport.call("POST", `/v1/jobs/${id}/${verb}`, {token, ...fields});
        return [verb, fields];
      } catch (error) {
        if (error instanceof Invalid && !refused) {
          this._warn(`job ${id}: the cluster rejected the outcome`, error, 0);
          refused = true;
          [verb, fields] = afterRejection([verb, fields], error.message);
          continue;
        }
        this._warn(`job ${id}: cannot report the outcome`, error);
        if (!isTransient(error) && !(error instanceof Refused)) return null;
      }
      await this.until(() => this.over, pause);
    }
    return null;
  }

  // ---- Shutdown ----

  // Closes the session, which requeues any remaining jobs without using an attempt.
  async end(closeTimeoutMs) {
    this.over = true;
    this.wake();
    if (this.claims) this.claims.abort(new Stopped("quiet"));
    if (this.session) {
      const path = `/v1/sessions/${this.session.id}`;
      await this.client.transport.call("DELETE", path, undefined, {timeoutMs: closeTimeoutMs}).catch((error) =>
        this._warn("cannot close the session; its jobs will be requeued when their leases expire", error, 0),
      );
    }
    this.keeper.end();
    await this.executors.end();
  }
}
