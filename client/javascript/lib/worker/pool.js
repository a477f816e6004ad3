// A worker's pool: one client, its queues, its slots and a session. A pool keeps a table of claimed jobs and runs on the
// application's event loop. Each heartbeat response lists the jobs that the cluster has leased to the session. The pool
// compares that list with its table to find jobs that are missing from either.
import {AsyncResource} from "node:async_hooks";
import {randomBytes} from "node:crypto";
import {hostname} from "node:os";
import process from "node:process";
import {setImmediate} from "node:timers/promises";
import {now} from "../base/clock.js";
import {cut, reasonOf} from "../base/reason.js";
import {safely} from "../base/safely.js";
import {shared} from "../base/shared.js";
import {addressOf} from "../base/typed.js";
import {KathikonError, NotFound, Stopped, isTransient} from "../errors.js";
import {Lease} from "../handler/attempt.js";
import {delayed, ofStop} from "../handler/outcome.js";
import {newId} from "../producer/job.js";
import {stoppingMs} from "../watchdog/watched_session.js";
import {Claims} from "./claims.js";
import {Expiry} from "./expiry.js";
import {nameOf} from "./plan.js";
import {Prefetch} from "./prefetch.js";
import {Reporter} from "./reporter.js";

const waitMs = 2000; // a claim's long-poll time, kept short so that a lost claim costs little
const busyWaitMs = 1000; // the long-poll time after receiving jobs, in case their leases are short
const extraWaitMs = 500; // the long-poll time while other claims are open, because a node limits its long polls
// When a claim response is this late, it may be lost. The worker then sends a heartbeat, which lists any jobs that the
// claim leased and renews their leases.
const overdueMs = 300;
const hungMs = 2000; // a claim's timeout per node, in addition to its long-poll time
const untrackedBeatMs = 600; // heartbeat interval while a claim response may have been lost
const beatMs = 20000; // maximum heartbeat interval
const defaultTtlMs = 60000; // the cluster's default lifetime of a session
const reopenMs = 100; // the delay before an expired session is replaced
const closeTimeoutMs = 1000; // timeout for closing the session
const pauseMsMax = 5000;
const warnIntervalMs = 5000; // minimum interval between identical warnings
const rejectedMs = 60000; // a standalone worker exits after its only cluster has rejected it for this long
const defaultDeployWaitMs = 600000;
const unknownAdvice = "Every worker of a queue needs all of its tasks, so deploy the task or give it a separate queue";
const unknownDelayMs = 10007; // the node recognizes an unknown task by this exact delay
const startupMs = 60000; // a thread or process has at least this long to load a handler module that has a time limit
const uncaughtMs = 10000; // a handler has this long to finish after an uncaught exception
const namesMax = 1000; // maximum number of remembered task names and warnings
const maxMs = 2 ** 31 - 1; // Node.js turns a longer timer into 1 ms
const claimMax = 1000; // the cluster's limit on the jobs in one claim
const leasesMax = 4096; // the cluster's limit on the jobs that one session holds

const isSessionGone = (error) => error instanceof NotFound || error.type === "session";
const textOf = (error) => (typeof error === "string" ? error : error instanceof KathikonError ? error.message : reasonOf(error));

// Returns the outcome of a job that stopped for a lost lease. The cluster rejects the release if a presumed loss was real.
const afterLoss = (held) => (held.isPresumedLost ? ["release", {}] : null);

// Calls the application's code as part of an attempt. The call has its own scope, so that a store that it enters with
// enterWith() cannot reach the next job.
const runAs = (held, ...call) => new AsyncResource("kathikon.job").runInAsyncScope(() => shared.attempts.run(held, ...call));

export class Pool {
  // optional: the queues that the pool serves only if its user may claim from them.
  // exclusive: the names of the queues that only one of several equivalent clients serves.
  // ttlMs: the session's lifetime, unless it is the cluster's default.
  // deployWaitMs: jobs with an unknown task name are snoozed, not failed, for this long.
  // prefetch: the maximum number of claimed jobs that wait for a slot.
  // survivesRejection: keep running even if the cluster rejects the worker.
  // does(name, queue): returns {run(args, job, trace), timeLimitMs, backoffMs, onDiscard, isModule}, or undefined for an unknown task.
  // ended(job, end): receives the {outcome, error, value} that run() resolved to.
  // wish(text): receives control requests.
  // log(text, level): receives log messages.
  // logJob(text, level): receives messages about a handler, which are never errors of the worker itself.
  // opened(pool): is called whenever a session has opened.
  // tell(fields): sends a message to the watchdog.
  constructor({optional = [], prefetch = 0, deployWaitMs = defaultDeployWaitMs, ...options}) {
    const {client, concurrency, ttlMs = defaultTtlMs} = options;
    Object.assign(this, options, {optional, deployWaitMs});
    this.busy = 0; // slots in use
    this.held = new Map(); // by lease token: Lease
    this.overdue = new Set(); // the held jobs that have passed their time limit
    this.untracked = new Map(); // by lease token: {since, lastClaim} when the cluster first listed a job that is not running here
    this.unreported = new Map(); // by lease token: when a job ended without a stored outcome
    this.unknown = new Map(); // by task name: when the unknown task was first seen
    this.warnedAt = new Map(); // by warning: when it was last logged
    this.waiters = []; // callbacks waiting for a state change
    this.session = null;
    this.opening = new AbortController(); // an unreachable cluster must not keep the process alive after the pool has ended
    this.claims = new Claims();
    this.rejectedAt = -Infinity; // since when the cluster has rejected all claims, or null; a rejection at startup is fatal
    this.rejection = null; // the error that ends run()
    this.singleClaims = 0; // remaining claims that request only one job
    this.waitMs = busyWaitMs;
    this.waitMsMax = waitMs; // at most half of the shortest lease so far, because a lease is counted from the start of its poll
    this.quiet = false;
    this.stopping = false; // the worker is shutting down
    this.released = new Set(); // the ids of the jobs that were released during the shutdown
    this.isClosing = false; // the grace period has ended
    this.over = false;
    this.everyMs = this.everyMsMax = Math.min(beatMs, ttlMs / 3);
    this.renewedAt = -Infinity; // when the latest successful heartbeat was sent
    this.expiry = new Expiry(this);
    this.reporter = new Reporter(client.transport, this);
    this.prefetch = new Prefetch({limit: prefetch, concurrency, release: (held) => this._giveBack(held)});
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
    if (this.waiters.length > 0) for (const resolve of this.waiters.splice(0)) resolve();
  }

  // Logs a problem, at most once per `everyMs` for each subject.
  warn(about, error, everyMs = warnIntervalMs, level = "warning") {
    if (now() < (this.warnedAt.get(about) || -Infinity) + everyMs) return;
    if (this.warnedAt.size >= namesMax) this.warnedAt.clear();
    this.warnedAt.set(about, now());
    this.log(`kathikon: ${about}: ${textOf(error)}`, level, error);
  }

  logLateError(id, error) {
    this.warn(`job ${id} caused an unhandled error after its attempt had ended`, error, 0, "error");
  }

  // ---- Claims ----

  // Claims jobs until the pool ends. Errors are logged and retried. Only a rejection by the cluster is thrown.
  async run() {
    await this._repeat(() => this._dispatch(), () => !this.rejection);
    if (this.rejection) throw this.rejection;
  }

  // Calls `step` for as long as `isWanted()` holds, and backs off after errors.
  async _repeat(step, isWanted) {
    const isDone = () => this.over || !isWanted();
    for (let pause = 100; !isDone(); ) {
      try {
        await step();
        pause = 100;
        continue;
      } catch (error) {
        if (isDone()) return;
        if (isSessionGone(error)) this._lose();
        else if (error instanceof KathikonError && !isTransient(error)) {
          this._noteRejection(error);
          pause = pauseMsMax;
        } else this.warn("cannot claim jobs", error);
      }
      await this.until(isDone, pause);
      pause = Math.min(2 * pause, pauseMsMax);
    }
  }

  _noteRejection(error) {
    this.rejectedAt = this.rejectedAt || now();
    if (!this.survivesRejection && now() > this.rejectedAt + rejectedMs) this.rejection = error;
    else this.warn(`${addressOf(this.client.transport.settings.nodes[0])}: the cluster rejected this worker`, error, rejectedMs, "error");
    this.wake();
  }

  async _openSession() {
    const id = newId();
    const who = {name: cut(this.name, 64), host: cut(hostname(), 64), pid: process.pid, ttl_ms: this.ttlMs};
    shared.processId = shared.processId || randomBytes(8).toString("hex").replace(/^0{16}$/, "1".repeat(16));
    const headers = {"Kathikon-Process": shared.processId};
    const {number} = await this.client.transport.call("PUT", `/v1/sessions/${id}`, who, {headers, signal: this.opening.signal});
    this.session = {id, number, who, headers};
    this.tell({session: this.session});
    this.tell({everyMs: this.everyMs});
    if (!this.over) this.opened(this);
  }

  // Stops serving these queues.
  dropQueues(queues) {
    this.queues = this.queues.filter((queue) => !queues.map(nameOf).includes(nameOf(queue)));
    if (this.queues.length === 0) this.stopClaiming();
  }

  // The slots that are neither busy nor reserved for a claim.
  get free() {
    return this.concurrency - this.busy - this.claims.reserved;
  }

  // The most jobs that the cluster would lease to a new claim.
  get room() {
    return Math.min(claimMax, leasesMax - this.held.size - this.claims.reserved);
  }

  _canClaim() {
    if (this.quiet || this.over || !this.session || !this.claims.canBegin) return false;
    const heldMax = 2 * (this.concurrency + this.prefetch.target); // includes unconfirmed outcomes
    return (this.free > 0 || (this.claims.isPrefetchAmple && this.prefetch.needsRefill)) && this.held.size - this.overdue.size < heldMax && this.room > 0;
  }

  // Waits until claims are due, and starts them in the background.
  async _dispatch() {
    if (!this.session) await this._openSession();
    await this.until(() => this.over || this.rejection || !this.session || this.claims.needsRecovery || this._canClaim());
    if (!this.session) await this.until(() => this.over, reopenMs);
    if (this.claims.needsRecovery) await this._recoverUndecodable();
    if (this.held.size > 0) await setImmediate(); // jobs that finish in this iteration of the event loop share the claim
    while (this._canClaim()) {
      this.singleClaims = Math.max(0, this.singleClaims - 1);
      const room = this.singleClaims > 0 ? 1 : this.room;
      const free = Math.min(this.free, room);
      const claim = this.claims.begin(free, Math.min(this.prefetch.wanted, room - free));
      this._repeat(() => this._claim(claim), () => this.claims.open.includes(claim) && !claim.undecodable);
    }
  }

  // Sends a claim once. A retry reuses the sequence number, count and slots, so jobs from a lost response are redelivered.
  async _claim(claim) {
    const response = await this._requestJobs(claim);
    this.wake();
    if (!response || !this.claims.open.includes(claim)) return;
    const {jobs, bytes, sent} = response;
    this.rejectedAt = null;
    this.waitMs = jobs.length > 0 ? busyWaitMs : waitMs;
    this.prefetch.noteClaim(claim, jobs.length, bytes);
    this.claims.finish(claim, jobs.length, this.prefetch.isAmple);
    const leases = jobs.map((job) => this._hold(job, sent));
    const starting = this.quiet ? 0 : claim.count;
    for (const held of leases.slice(0, starting)) this._job(held);
    for (const held of leases.slice(starting)) this.prefetch.add(held);
    if (this.quiet) this.prefetch.releaseAll();
    this._startPrefetched();
  }

  // Returns the claimed jobs, their size and the time of the last try as {jobs, bytes, sent}, or null if there is no usable response.
  async _requestJobs(claim) {
    const {transport} = this.client;
    const {number, count, prefetch} = claim;
    const body = {queues: this.queues, count, prefetch: prefetch || undefined, session: this.session.id, number};
    const pollMs = claim.isExtra ? extraWaitMs : Math.min(this.waitMs, this.waitMsMax);
    const times = {waitMs: this.quiet || count === 0 ? 0 : pollMs, timeoutMs: transport.settings.nodes.length > 1 ? 2 * hungMs : hungMs};
    if (claim.isOverdue) times.timeoutMs *= 2; // all nodes may be slow
    Object.assign(claim, {request: new AbortController(), isOverdue: false});
    const {signal} = claim.request;
    const overdue = setTimeout(() => this.tell({beat: (claim.isOverdue = true)}), times.waitMs + overdueMs);
    let bytes = 1;
    let sent;
    const inspect = (content, size, tookMs) => void ([bytes, sent] = [size, now() - tookMs]);
    try {
      const {jobs} = await transport.call("POST", "/v1/jobs/claim", body, {...times, signal, inspect});
      return {jobs, bytes, sent};
    } catch (error) {
      if (signal.aborted) return null;
      if (!(error instanceof KathikonError)) {
        claim.undecodable = error;
        return null;
      }
      const forbidden = this.optional.find((queue) => error.status === 403 && error.message.includes(`queue '${nameOf(queue)}'`));
      if (forbidden && this.queues.length > 1 && body.queues.includes(forbidden)) {
        this.warn(`not serving the queue ${nameOf(forbidden)} at ${addressOf(transport.settings.nodes[0])}`, error);
        this.dropQueues([forbidden]);
        return null;
      }
      throw error;
    } finally {
      clearTimeout(overdue);
    }
  }

  // Aborts the requests of these claims. A claim that stays open is sent again immediately.
  _interrupt(claims = this.claims.open) {
    for (const {request} of claims) request.abort(new Stopped("quiet"));
  }

  // Recovers from claim responses that cannot be decoded. Finds the claimed jobs with a heartbeat, releases them, and
  // then claims one job at a time to isolate the bad job. That job is treated like one with an unknown task name.
  async _recoverUndecodable() {
    const {claims} = this;
    const error = claims.open[0].undecodable;
    const {jobs} = await this.client.transport.call("POST", `/v1/sessions/${this.session.id}/heartbeat`, {});
    const untracked = jobs.filter(({token}) => !this.held.has(token));
    this.warn(`cannot decode ${untracked.length} claimed jobs`, error, 0, "error");
    const isIsolated = claims.open.every(({count, prefetch}) => count + prefetch === 1);
    const outcome = isIsolated ? this._leaveToOthers("", `been unable to decode jobs (${error.message})`) : ["release", {}];
    await Promise.all(untracked.map(({id, token}) => this.reporter.report(id, token, outcome)));
    this.singleClaims = 2 * untracked.length + 1;
    for (const claim of claims.open) claims.finish(claim, 0);
  }

  // Stops claiming jobs and releases the unstarted ones. Running jobs continue.
  stopClaiming() {
    if (!this.quiet) this._interrupt();
    this.quiet = true;
    this.prefetch.releaseAll();
    this.wake();
  }

  _lose() {
    this.warn("the worker's session expired", "its jobs have lost their leases", 0);
    this.session = null;
    this._interrupt();
    this.claims = new Claims();
    this.tell({session: null});
    for (const held of this.held.values()) held.stop("lost");
    this.wake();
  }

  // ---- The watchdog ----

  // Returns the messages that bring a new watchdog up to date.
  watchdogState() {
    const limits = [...this.held.values()].filter(({limit}) => limit).map(({limit}) => ({limit}));
    return [...(this.session ? [{session: this.session}] : []), {everyMs: this.everyMs}, ...limits];
  }

  onWatchdogMessage({jobs, id, sent, over, wish, trouble, echo, timedOut}) {
    if (this.over) return;
    if (trouble) this.warn("heartbeat failed", trouble);
    if (timedOut) this.warn(`job ${timedOut}`, "its time limit passed while the event loop was blocked, possibly by another job's handler", 0);
    if (echo) this.wake((this.expiry.caughtUpTo = echo));
    if (over && this.session && over === this.session.id) this._lose();
    if (wish) this.wish(wish);
    if (jobs && this.session && id === this.session.id) this._reconcile(new Map(jobs.map((job) => [job.token, job])), sent);
  }

  _reconcile(theirs, sent) {
    this.renewedAt = Math.max(this.renewedAt, sent);
    for (const [token, held] of this.held) {
      const job = theirs.get(token);
      if (job || sent < held.until) held.renew(sent);
      if (job && job.cancel_requested) held.stop("cancelled");
      if (!job && held.since < sent && !held.ended) held.stop("lost");
    }
    for (const [token, ended] of this.unreported) if (!theirs.has(token) && ended < sent) this.unreported.delete(token);
    for (const token of this.untracked.keys()) if (!theirs.has(token) || this.held.has(token)) this.untracked.delete(token);
    for (const [token, {id}] of theirs) {
      if (this.held.has(token)) continue;
      // A claim response may have been lost. Resending the overdue claims now redelivers the job.
      const seen = this.untracked.get(token);
      if (!seen) {
        this.untracked.set(token, {since: sent, lastClaim: this.claims.last});
        this._interrupt(this.claims.open.filter(({isOverdue}) => isOverdue));
      } else if (sent > seen.since + 2 * (waitMs + hungMs) && !this.claims.hasOpenUpTo(seen.lastClaim)) {
        this.warn(`job ${id}`, "the cluster assigned it to this worker, but it is not running here", 0, "error");
        this.reporter.report(id, token, this.unreported.has(token) ? ["fail", {reason: "the worker lost track of the job"}] : ["release", {}]);
      }
    }
    this._updateHeartbeat();
    this.wake();
  }

  // Updates the heartbeat interval to a third of the shortest lease.
  _updateHeartbeat() {
    const shortest = Math.min(this.everyMsMax, ...[...this.held.values()].map(({leaseMs}) => leaseMs / 3));
    if (shortest !== this.everyMs) this.tell({everyMs: (this.everyMs = shortest)});
    if (this.untracked.size > 0) this.tell({soonMs: untrackedBeatMs}); // a shorter `everyMs` would also shorten the timeout
  }

  // ---- Jobs ----

  // Adds a job to the table. If a heartbeat within the lease did not list the job, the lease began after that heartbeat.
  _hold(claimed, sent) {
    const held = new Lease(claimed, this, sent);
    const {token, leaseMs} = held;
    this.held.set(token, held);
    if (this.renewedAt < held.until || this.untracked.has(token)) held.renew(this.renewedAt);
    this.expiry.watch(held.until);
    if (leaseMs / 3 < this.everyMs) this.tell({everyMs: (this.everyMs = leaseMs / 3), elapsedMs: held.since - sent});
    if (leaseMs < 2 * this.waitMsMax) this.waitMsMax = Math.max(Math.floor(leaseMs / 2), extraWaitMs);
    return held;
  }

  _startPrefetched() {
    for (let held; this.free > 0 && (held = this.prefetch.take()); ) {
      if (held.stopped) this._giveBack(held);
      else this._job(held);
    }
  }

  _report({id, token}, outcome) {
    if (this.stopping && outcome[0] === "release") this.released.add(id);
    return this.reporter.report(id, token, outcome);
  }

  // Ends the lease of a prefetched job that has not started.
  async _giveBack(held) {
    held.ended = true;
    const outcome = ofStop(held.stopped ? held.stopped.message : "shutdown") || afterLoss(held);
    if (outcome) await this._report(held, outcome);
    this.held.delete(held.token);
    this.wake();
  }

  // Resolves to whether the watchdog has renewed an unstarted job's lease. If not, gives the job back and frees its slot.
  async _confirm(held) {
    const time = await this.expiry.catchUp();
    if (time < held.until && !held.stopped) return true;
    this._freeSlot(held);
    this._giveBack(held);
    return false;
  }

  // Runs a job in a free slot, and reports its outcome.
  async _job(held) {
    const {token, claimed} = held;
    this.busy += 1;
    let began;
    while ((began = now()) >= held.until) if (!(await this._confirm(held))) return;
    const job = held.toAttempt();
    const known = this.does(claimed.worker, claimed.queue);
    let end;
    try {
      end = await (known ? this._run(known, held, job, began) : {outcome: this._unknown(claimed), unknown: true});
    } catch (error) {
      end = {outcome: ["fail", {reason: reasonOf(error)}], error};
    }
    Object.assign(end, held.judge(end));
    end.outcome = end.outcome || afterLoss(held);
    const completes = end.outcome && end.outcome[0] === "complete"; // "completed" is emitted only after the result is stored
    this._freeSlot(held);
    if (!completes && !end.unknown) this.ended(job, end);
    this._startPrefetched();
    if (end.isLate) await this._outlast(held);
    if (held.limit) this.tell({ended: token});
    if (end.outcome && !completes && held.saved) await held.saved.idle; // the outcome ends the lease that a save needs
    if (end.outcome && held.pendingProgress) await held.sendProgress();
    const stored = end.outcome && (await this._report(held, end.outcome));
    if (!stored) this.unreported.set(token, now());
    if (this.overdue.delete(held)) this.wake();
    if (completes) this.ended(job, {outcome: stored && stored.outcome, value: end.value, tookMs: end.tookMs});
    else if (stored && stored.state === "cancelled" && !end.outcome[1].confirm_cancel) this.ended(job, {outcome: ofStop("cancelled")});
    if (known && known.onDiscard) await this._notifyIfDiscarded(known.onDiscard, held, job, end, stored);
    this.held.delete(token);
    this.wake();
  }

  // Keeps the lease of a handler that has passed its time limit while it stops, so that no other attempt overlaps it.
  async _outlast(held) {
    this.overdue.add(held);
    await this.until(() => held.hasReturned || this.isClosing, Math.max(0, held.limit.at + stoppingMs - now()));
  }

  // Calls the final-failure hook if this attempt's failure has discarded the job. The job stays in the table meanwhile,
  // so that a shutdown waits for the hook, and hooks that hang cannot pile up.
  async _notifyIfDiscarded(onDiscard, held, job, {error}, stored) {
    if (!stored || stored.state !== "discarded" || stored.outcome[0] !== "fail") return;
    try {
      await runAs(held, onDiscard, job, error || new Error(stored.outcome[1].reason));
    } catch (failure) {
      this.warn(`job ${held.id}: onDiscard failed`, failure, 0, "error");
    }
  }

  _freeSlot(held) {
    held.ended = true;
    this.busy -= 1;
    this.wake();
  }

  // Runs the handler and resolves to {outcome, error, value, tookMs, isLate, isInterrupted}. Resolves at the time limit, or
  // when guard.js calls held.fail(), even if the handler continues.
  _run({run, timeLimitMs, backoffMs, isModule}, held, job, began) {
    return new Promise((resolve) => {
      let timer, uncaughtTimer;
      let isOver = false;
      const finish = (given, isLate = held.isOverdue) => {
        if (isOver) return;
        isOver = true;
        const {outcome, ...end} = isLate ? {outcome: ofStop("time limit"), error: held.stop("time limit"), isLate} : given;
        held.failure = end.error;
        clearTimeout(timer);
        clearTimeout(uncaughtTimer);
        const tookMs = now() - began;
        const {isInterrupted} = held;
        this.prefetch.noteHandler(tookMs);
        resolve({outcome: backoffMs ? delayed(outcome, () => this._backoff(backoffMs, held)) : outcome, ...end, tookMs, isInterrupted});
      };
      held.fail = (error) => {
        if (isOver) return this.logLateError(job.id, error);
        finish({outcome: ["fail", {reason: reasonOf(error)}], error});
        return held.stop("lost");
      };
      held.onUncaught = (error) => {
        if (isOver || uncaughtTimer) return;
        uncaughtTimer = setTimeout(held.fail, uncaughtMs, error);
        if (held.stopped || isModule) return; // a stop would terminate a handler module, which may be about to succeed
        held.uncaught = error || new Error(String(error));
        held.stop("uncaught exception");
      };
      if (timeLimitMs !== Infinity) {
        const limit = (ms) => {
          if (isOver) return;
          clearTimeout(timer);
          held.limit = {id: job.id, token: held.token, at: now() + ms};
          this.tell({limit: held.limit}); // the watchdog enforces the time limit if the event loop is blocked
          timer = setTimeout(() => finish(null, true), Math.min(ms, maxMs));
        };
        held.restartLimit = () => limit(timeLimitMs);
        limit(Math.max(timeLimitMs, isModule ? startupMs : 0));
      }
      runAs(held, run, job.args, job, held.claimed.trace).then(finish, held.fail).then(() => this.wake((held.hasReturned = true)));
    });
  }

  // Returns the delay that the handler's backoffMs option chooses, or undefined if the function fails.
  _backoff(backoffMs, held) {
    const failed = (error) => this.warn(`job ${held.id}: backoffMs failed, so the queue's backoff applies`, error, 0, "error");
    return safely(() => shared.attempts.run(held, backoffMs, held.claimed.attempt), failed);
  }

  _unknown({id, worker}) {
    const outcome = this._leaveToOthers(worker, `had no handler for ${worker}`);
    this.warn(`no handler for task ${worker}`, `${outcome[0] === "fail" ? "failing" : "requeuing"} job ${id}. ${unknownAdvice}`, rejectedMs);
    return outcome;
  }

  // Returns the outcome for a job that this worker cannot run. During a deploy a newer worker may be able to, so the
  // job is snoozed at first. `task` is empty if the job could not be decoded.
  _leaveToOthers(task, problem) {
    const since = this.unknown.get(task) || now();
    if (this.unknown.size >= namesMax) this.unknown.clear();
    this.unknown.set(task, since);
    if (now() < since + this.deployWaitMs) return ["snooze", {delay_ms: unknownDelayMs}];
    const minutes = Math.floor(this.deployWaitMs / 60000);
    return ["fail", {reason: `this worker has ${problem}${minutes > 1 ? ` for ${minutes} minutes` : ""}`}];
  }

  // ---- Shutdown ----

  // Fails the jobs that have passed their time limit, and closes the session, which requeues any other jobs without
  // using an attempt.
  async end() {
    this.wake((this.isClosing = true));
    await this.until(() => this.overdue.size === 0, closeTimeoutMs);
    this.over = true;
    this.opening.abort();
    this.wake();
    this._interrupt();
    if (this.session) {
      const path = `/v1/sessions/${this.session.id}`;
      await this.client.transport.call("DELETE", path, undefined, {timeoutMs: closeTimeoutMs}).catch((error) =>
        this.warn("cannot close the session; its jobs will be requeued when their leases expire", error, 0),
      );
    }
    this.tell({session: null});
  }
}
