// Stops the handlers whose leases have expired without a renewal. One timer serves all leases of a pool.
import {now} from "../base/clock.js";

const marginMs = 500; // a lease is counted from when its request was sent, so it really ends a little later
// The watchdog's time to answer is counted in short waits, so that a blocked event loop does not use it up.
const answerWaitMs = 75;
const answerWaits = 4;

export class Expiry {
  constructor(/** @type {import("./pool.js").Pool} */ pool) {
    Object.assign(this, {pool, timer: null, dueAt: Infinity});
    this.caughtUpTo = -Infinity; // the pool has all messages that the watchdog sent before this time
  }

  // Makes sure that the leases are checked when a lease ends at this time.
  watch(/** @type {number} */ until) {
    if (until >= this.dueAt) return;
    clearTimeout(this.timer);
    this.dueAt = until;
    this.timer = setTimeout(() => this._check(), Math.max(1, Math.ceil(until + marginMs - now()))).unref();
  }

  // Receives the renewals that are waiting behind a blocked event loop, and resolves to the time of the call.
  async catchUp() {
    const {pool} = this;
    const asked = now();
    const isDone = () => this.caughtUpTo >= asked || pool.over;
    pool.tell({echo: asked});
    for (let waits = 0; waits < answerWaits && !isDone(); waits += 1) {
      const {renewedAt} = pool;
      await pool.until(isDone, answerWaitMs);
      if (pool.renewedAt > renewedAt) waits = 0;
    }
    return asked;
  }

  async _check() {
    const {pool} = this;
    const time = pool.held.size > 0 && (await this.catchUp());
    this.dueAt = Infinity;
    for (const held of pool.held.values()) {
      if (held.ended || held.isAbandoned || pool.over) continue;
      if (held.until + marginMs > time) this.watch(held.until);
      else {
        pool.warn(`stopping job ${held.id}`, "no node responded before the lease expired", 0);
        held.presumeLost();
      }
    }
  }
}
