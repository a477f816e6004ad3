// Waits for jobs and batches over a bounded number of connections. The first waits each hold a long poll. Further waits
// take turns with short polls, so that they do not starve behind waits that never end.
import {timerMsMax} from "../base/clock.js";
import {Unavailable} from "../errors.js";

const pollsMax = 32; // of each kind
const longMs = 30000; // short enough for proxies
const shortMs = 100;

/** @typedef {(error?: unknown) => void} Waiter Receives its turn, or an error. */

export const isFinished = (/** @type {{state: string}} */ {state}) => ["completed", "cancelled", "discarded", "succeeded", "failed"].includes(state);

export class Waits {
  constructor(/** @type {import("./transport.js").Transport} */ transport) {
    this.transport = transport;
    this.polls = {long: 0, short: 0};
    /** @type {Set<Waiter>} */ this.queue = new Set();
    /** @type {Set<Waiter>} */ this.late = new Set(); // the queued waits whose time is up, which go first
  }

  /** Resolves to the record at `path` once it has finished, or to its current record at the time `until`. */
  async finished(/** @type {string} */ path, /** @type {number} */ until, /** @type {AbortSignal=} */ signal) {
    for (;;) {
      const kind = this.polls.long < pollsMax ? "long" : "short";
      if (this.polls[kind] < pollsMax) this.polls[kind] += 1;
      else await this._turn(until, signal);
      try {
        const waitMs = Math.max(0, Math.min(kind === "long" ? longMs : shortMs, until - performance.now()));
        const found = await this.transport.call("GET", path, undefined, {waitMs, signal});
        if (isFinished(found) || performance.now() >= until) return found;
      } catch (error) {
        if (error instanceof Unavailable) for (const waiter of this.queue) waiter(error); // instead of each timing out in turn
        throw error;
      } finally {
        const [next] = this.late.size > 0 ? this.late : this.queue;
        if (next && kind === "short") next();
        else this.polls[kind] -= 1;
      }
    }
  }

  /** Resolves when another wait hands over its short poll. */
  _turn(/** @type {number} */ until, /** @type {AbortSignal=} */ signal) {
    signal?.throwIfAborted();
    return new Promise((resolve, reject) => {
      const timer = setTimeout(() => this.late.add(waiter), Math.min(Math.max(1, until - performance.now()), timerMsMax));
      const onAbort = () => waiter(signal?.reason);
      const /** @type {Waiter} */ waiter = (error) => {
        clearTimeout(timer);
        signal?.removeEventListener("abort", onAbort);
        for (const waiters of [this.queue, this.late]) waiters.delete(waiter);
        return error === undefined ? resolve(undefined) : reject(error);
      };
      signal?.addEventListener("abort", onAbort);
      this.queue.add(waiter);
    });
  }
}
