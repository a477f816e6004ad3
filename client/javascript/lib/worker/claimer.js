// Sends a pool's claims: their sizes, poll times and retries.
import {setImmediate} from "node:timers/promises";
import {now} from "../base/clock.js";
import {textOf} from "../base/json.js";
import {KathikonError, Stopped} from "../errors.js";
import {Claims} from "./claims.js";
import {nameOf} from "./plan.js";
import {Prefetch} from "./prefetch.js";

/** @typedef {{jobs: {lease_ms: number}[], bytes: number, sent: number}} Response `sent` is the time of the last try. */
/**
 * @typedef {object} Claim
 * @property {number} number
 * @property {number} count
 * @property {number} prefetch
 * @property {boolean} isExtra Another claim was open when this one began.
 * @property {{abort: (reason: Error) => void}} [request]
 * @property {boolean} [isOverdue]
 * @property {boolean} [asText]
 * @property {boolean} [wasCarried] Completions have carried its first try.
 */

const waitMs = 2000; // a claim's long-poll time, kept short so that a lost claim costs little
const busyWaitMs = 1000; // the long-poll time after receiving jobs, in case their leases are short
const extraWaitMs = 500; // the long-poll time while other claims are open, because a node limits its long polls
const overdueMs = 300; // a response that is this late may be lost, so a heartbeat then lists and renews the claim's jobs
const hungMs = 2000; // a claim's timeout per node, in addition to its long-poll time
const reopenMs = 100; // the delay before an expired session is replaced
const claimMax = 1000; // the cluster's limit on the jobs in one claim
const leasesMax = 4096; // the cluster's limit on the jobs that one session holds
// After a claim was filled this quickly, completions may carry the next one. The conformance suite raises the time.
export const limits = {promptMs: 100};

export class Claimer {
  /**
   * @param {import("./pool.js").Pool} pool
   * @param {{queues: string[], optional?: string[], concurrency: number, prefetch?: number}} options
   *   `optional` has the queues that the pool serves only if its user may claim from them.
   */
  constructor(pool, {queues, optional = [], concurrency, prefetch = 0}) {
    this.pool = pool;
    this.queues = queues;
    this.optional = optional.map(nameOf);
    this.claims = new Claims();
    this.prefetch = new Prefetch(prefetch, concurrency, pool.slots.giveBack.bind(pool.slots));
    this.waitMs = busyWaitMs;
    this.waitMsMax = waitMs; // at most half of the shortest lease so far, because a lease is counted from the start of its poll
    this.isPrompt = false; // the latest claim was filled within limits.promptMs
    this.quiet = false;
  }

  /** Stops claiming jobs and releases the unstarted ones. Running jobs continue. */
  stop() {
    if (!this.quiet) this.interrupt();
    this.quiet = true;
    this.prefetch.releaseAll();
    this.pool.wake();
  }

  dropQueues(/** @type {string[]} */ names) {
    this.queues = this.queues.filter((queue) => !names.includes(nameOf(queue)));
    if (this.queues.length === 0) this.stop();
  }

  /** Aborts the requests of the open claims, or of the overdue ones. A claim that stays open is sent again immediately. */
  interrupt(onlyOverdue = false) {
    for (const {request, isOverdue} of this.claims.open) if (isOverdue || !onlyOverdue) request.abort(new Stopped("quiet"));
  }

  /** Starts prefetched jobs in the free slots. */
  startPrefetched() {
    for (let held; this._free > 0 && (held = this.prefetch.take()); ) {
      if (held.stopped) this.pool.slots.giveBack(held);
      else this.pool.slots.run(held);
    }
  }

  /** The slots that are neither busy nor reserved for a claim. */
  get _free() {
    return this.pool.slots.free - this.claims.reserved;
  }

  /** The most jobs that the cluster would lease to a new claim. */
  get _room() {
    return Math.min(claimMax, leasesMax - this.pool.leases.held.size - this.claims.reserved);
  }

  _canClaim() {
    const {pool: {over, session, leases, slots}, claims, prefetch} = this;
    if (this.quiet || over || !session || !claims.canBegin) return false;
    const heldMax = 2 * (slots.concurrency + prefetch.target); // includes unconfirmed outcomes
    return (this._free > 0 || (claims.isPrefetchAmple && prefetch.needsRefill)) && leases.held.size - slots.overdue.size < heldMax && this._room > 0;
  }

  /** Waits until claims are due, and starts them in the background. */
  async dispatch() {
    const {pool} = this;
    if (!pool.session) await pool.openSession();
    await pool.until(() => pool.over || pool.rejection || !pool.session || this._canClaim());
    if (!pool.session) await pool.until(() => pool.over, reopenMs);
    if (pool.leases.held.size > 0) await setImmediate(); // jobs that finish in this iteration of the event loop share the claim
    while (this._canClaim()) this._pursue(this._begin());
  }

  /** @returns {import("../transport/coalescer.js").CarriedClaim?} A due claim for the completions that leave now. */
  takeClaim() {
    if (!this.isPrompt || !this._canClaim()) return null;
    const [claim, sent] = [this._begin(), now()];
    const {promise: carried, resolve: settle} = Promise.withResolvers();
    const abort = () => settle(undefined); // the completions continue, and the claim is repeated on its own route
    const overdue = setTimeout(abort, overdueMs);
    Object.assign(claim, {request: {abort}, wasCarried: true});
    carried.then(async (response) => {
      clearTimeout(overdue);
      this.isPrompt = false;
      await setImmediate(); // the confirmed jobs' listeners run first, or they would delay the completions of the new jobs
      this._pursue(claim, response && {...response, sent});
    });
    return {text: textOf(this._bodyOf(claim)), settle};
  }

  /** @returns {Claim} */
  _begin() {
    const free = Math.min(this._free, this._room);
    return this.claims.begin(free, Math.min(this.prefetch.wanted, this._room - free));
  }

  _bodyOf(/** @type {Claim} */ {number, count, prefetch}) {
    return {queues: this.queues, count, prefetch: prefetch || undefined, session: this.pool.session, number};
  }

  /** Sends a claim until it has a response. A retry reuses the number, count and slots, so jobs from a lost response are redelivered. */
  _pursue(/** @type {Claim} */ claim, /** @type {Response=} */ carried = undefined) {
    this.pool.repeat(async () => this._receive(claim, carried || (await this._request(claim))), () => this.claims.open.includes(claim));
  }

  /** Closes a claim and starts its jobs, if there is a response. */
  _receive(/** @type {Claim} */ claim, /** @type {Response?} */ response) {
    const {pool, prefetch} = this;
    pool.wake();
    if (!response || !this.claims.open.includes(claim)) return;
    const {jobs, bytes, sent} = response;
    pool.rejectedAt = 0;
    this.isPrompt = jobs.length >= Math.max(claim.count, 1) && now() < sent + limits.promptMs;
    this.waitMs = jobs.length > 0 ? busyWaitMs : waitMs;
    prefetch.noteClaim(claim, jobs.length, bytes);
    this.claims.finish(claim, jobs.length, prefetch.isAmple);
    for (const job of jobs) this.waitMsMax = Math.min(this.waitMsMax, Math.max(Math.floor(job.lease_ms / 2), extraWaitMs));
    const starting = this.quiet ? 0 : claim.count;
    const leases = Array.from(jobs, (job) => pool.hold(job, sent)); // map() makes V8 compile this function twice
    for (let at = 0; at < leases.length; at++) {
      if (at < starting) pool.slots.run(leases[at]);
      else prefetch.add(leases[at]);
    }
    if (this.quiet) prefetch.releaseAll();
    this.startPrefetched();
  }

  /** @returns {Promise<Response?>} The response on the claim route, or null to retry. */
  async _request(/** @type {Claim} */ claim) {
    const {pool} = this;
    const {transport} = pool.client;
    const body = this._bodyOf(claim);
    const pollMs = claim.isExtra ? extraWaitMs : Math.min(this.waitMs, this.waitMsMax);
    const mayWait = !this.quiet && claim.count > 0 && !claim.wasCarried; // without a wait, a repeat leaves a silent node sooner
    const times = {waitMs: mayWait ? pollMs : 0, timeoutMs: transport.settings.nodes.length > 1 ? 2 * hungMs : hungMs};
    if (claim.isOverdue) times.timeoutMs *= 2; // all nodes may be slow
    const {signal} = Object.assign(claim, {request: new AbortController(), isOverdue: false}).request;
    const overdue = setTimeout(() => pool.tell({beat: (claim.isOverdue = true)}), times.waitMs + overdueMs);
    let [bytes, sent] = [1, now()];
    /** @type {(content: unknown, size: number, tookMs: number) => void} */
    const inspect = (content, size, tookMs) => void ([bytes, sent] = [size, now() - tookMs]);
    try {
      const {jobs} = await transport.call("POST", "/v1/jobs/claim", body, {...times, signal, inspect, query: claim.asText ? {payloads: "text"} : {}});
      return {jobs, bytes, sent};
    } catch (/** @type {any} */ error) {
      if (signal.aborted) return null;
      if (this.optional.includes(error.queue) && body.queues.map(nameOf).includes(error.queue) && this.queues.length > 1) {
        pool.warn(`not serving the queue ${error.queue} at ${pool.address}`, error);
        this.dropQueues([error.queue]);
      } else if (error instanceof KathikonError) throw error;
      else if (!claim.asText) claim.asText = true; // each job's arguments are then decoded separately
      else {
        // The claim ends without jobs, so heartbeats release them. The pause keeps the pool from leasing the whole queue.
        pool.warn("cannot decode the claimed jobs", error, undefined, "error");
        pool.tell({beat: true});
        await pool.until(() => pool.over, hungMs);
        return {jobs: [], bytes, sent};
      }
      return null;
    } finally {
      clearTimeout(overdue);
    }
  }
}
