// The leases of a pool. Each heartbeat lists the jobs that the cluster has leased to the session, and this class compares
// that list with its own to find jobs that are missing from either. It does no I/O and reads no clock: each event returns
// actions, which client/README.md describes.

/** @typedef {import("../handler/attempt.js").Lease} Lease */
/** @typedef {{id: string, token: string, cancel_requested?: boolean}} Listed A job in a heartbeat. */
/** @typedef {["stop", Lease, "cancelled" | "lost" | "expired"] | ["release" | "fail", Listed] | ["resend"]} Action */

export const marginMs = 500; // a lease is counted from when its request was sent, so it really ends a little later
const untrackedMs = 8000; // a claim has this long to deliver a listed job: two long polls with their timeouts

const renew = (/** @type {Lease} */ job, /** @type {number} */ sent) => (job.until = Math.max(job.until, sent + job.leaseMs));

/** @returns {Action} */
const abandon = (/** @type {Lease} */ job, /** @type {"lost" | "expired"} */ why) => ["stop", Object.assign(job, {isAbandoned: true}), why];

export class Leases {
  // The maps' keys are lease tokens.
  /** @type {Map<string, Lease>} */ held = new Map();
  /** @type {Map<string, {since: number, lastClaim: number}>} */ untracked = new Map(); // listed jobs that are not held
  /** @type {Map<string, number>} */ unreported = new Map(); // when a job ended without a stored outcome
  renewedAt = -Infinity; // when the latest successful heartbeat was sent

  /** The jobs whose leases can still expire. */
  get expiring() {
    return [...this.held.values()].filter((job) => !job.ended && !job.isAbandoned);
  }

  /** Adds a job that arrived at the time `at`. If a heartbeat within the lease did not list the job, the lease began after it. */
  hold(/** @type {Lease} */ job, /** @type {number} */ sent, /** @type {number} */ at) {
    job.since = at;
    job.until = sent + job.leaseMs;
    this.held.set(job.token, job);
    if (this.renewedAt < job.until || this.untracked.has(job.token)) renew(job, this.renewedAt);
  }

  forget(/** @type {string} */ token, /** @type {boolean} */ isStored, /** @type {number} */ at) {
    this.held.delete(token);
    if (!isStored) this.unreported.set(token, at);
  }

  /** Returns the actions for a heartbeat that was sent at the time `sent`. */
  heartbeat(/** @type {Listed[]} */ jobs, /** @type {number} */ sent, /** @type {import("./claims.js").Claims} */ claims) {
    const theirs = new Map(jobs.map((job) => [job.token, job]));
    /** @type {Action[]} */ const actions = [];
    this.renewedAt = Math.max(this.renewedAt, sent);
    for (const [token, job] of this.held) {
      const listed = theirs.get(token);
      if (listed || sent < job.until) renew(job, sent);
      if (listed?.cancel_requested) actions.push(["stop", job, "cancelled"]);
      if (!listed && job.since < sent && !job.ended) actions.push(abandon(job, "lost"));
    }
    for (const [token, ended] of this.unreported) if (!theirs.has(token) && ended < sent) this.unreported.delete(token);
    for (const token of this.untracked.keys()) if (!theirs.has(token) || this.held.has(token)) this.untracked.delete(token);
    const known = this.untracked.size;
    for (const job of jobs.filter(({token}) => !this.held.has(token))) {
      const seen = this.untracked.get(job.token);
      if (!seen) this.untracked.set(job.token, {since: sent, lastClaim: claims.last});
      else if (sent > seen.since + untrackedMs && !claims.hasOpenUpTo(seen.lastClaim)) actions.push([this.unreported.has(job.token) ? "fail" : "release", job]);
    }
    if (this.untracked.size > known) actions.push(["resend"]); // a claim's response may have been lost
    return actions;
  }

  /** Returns the actions for the leases that have expired by this time. */
  check(/** @type {number} */ time) {
    return this.expiring.filter((job) => job.until + marginMs <= time).map((job) => abandon(job, "expired"));
  }

  loseSession() {
    this.untracked.clear();
    return [...this.held.values()].filter((job) => !job.ended).map((job) => abandon(job, "lost"));
  }
}
