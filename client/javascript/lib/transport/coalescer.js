// Request coalescing: concurrent calls share one bulk request. A call is sent in the same iteration of the event loop,
// unless two requests are already in flight.
import {Buffer} from "node:buffer";
import {setImmediate} from "node:timers/promises"; // unlike the global function, a test's fake timers leave this one alone
import {unlessAborted} from "../base/sleep.js";

const flightsMax = 2;
// A call waits at most 1 ms for each request in flight, so a stalled cluster gets new connections ever more slowly.
const holdMsMax = 50;
const rowsMax = 256;
const splitMin = 64; // a burst of this many calls takes two requests, so that this process and the node work at the same time
const lengthMax = 1 << 20; // in UTF-16 code units, so at most 3 MiB; a node accepts 4 MiB
const carrierBytesMax = 1 << 14; // a larger request would delay a claim, so it carries none

/**
 * @typedef {object} CarriedClaim A claim that shares the first try of a request.
 * @property {string} text The claim as JSON.
 * @property {(response?: {jobs: any[], bytes: number}) => void} settle Receives the claimed jobs, or nothing after a failure. Only its
 *   first call counts.
 */

const isRetryable = (row) => row.status === 503 || row.status === 504;
const isWanted = ({signal}) => !signal?.aborted;
const isSmall = (calls) => calls.reduce((sum, {text}) => sum + Buffer.byteLength(text), 0) < carrierBytesMax;

// Returns a signal that aborts once the signals of all calls have aborted, and a function that removes its listeners.
function signalOfAll(calls) {
  if (!calls.every(({signal}) => signal)) return {release: () => undefined};
  const all = new AbortController();
  const signals = new Set(calls.map(({signal}) => signal));
  const onAbort = () => [...signals].every(({aborted}) => aborted) && all.abort();
  for (const signal of signals) signal.addEventListener("abort", onAbort);
  return {signal: all.signal, release: () => signals.forEach((signal) => signal.removeEventListener("abort", onAbort))};
}

export class Coalescer {
  // `path` is a bulk route, whose request and response both have one row per job in `jobs`.
  // takeClaim(): returns a CarriedClaim for the request that leaves now, or null.
  constructor(transport, path, takeClaim = null) {
    Object.assign(this, {transport, path, takeClaim, waiting: [], flights: 0, isScheduled: false, timer: null});
    this.isCarrying = false; // only one request carries a claim, so that downloads cannot hold back other rows
  }

  // Sends a row, given as JSON text. If no other row is ready, calls `alone()` instead, which must use the route for a
  // single job. Rejects if `signal` aborts or `alone()` rejects, and otherwise resolves to one of these:
  // - {row}: the result of `alone()`, or the node's response for this row, which is a problem if it has a `status`.
  // - {error, effect}: the bulk request failed. Its calls share both objects. See Transport.call() for `effect`.
  send(text, alone, signal) {
    const sent = new Promise((resolve, reject) => this.waiting.push({text, alone, signal, resolve, reject}));
    this._schedule();
    return unlessAborted(sent, signal);
  }

  _schedule() {
    if (this.isScheduled || this.waiting.length === 0) return;
    if (this.flights >= flightsMax) {
      this.timer ||= setTimeout(() => this._dispatch(Infinity), Math.min(this.flights, holdMsMax));
      return;
    }
    this.isScheduled = true;
    setImmediate().then(() => {
      this.isScheduled = false;
      this._dispatch(flightsMax);
    });
  }

  // Sends waiting calls until `limit` requests are in flight.
  _dispatch(limit) {
    const calls = this.waiting.filter(isWanted);
    const isBurst = this.flights === 0 && calls.length >= splitMin && calls.length <= rowsMax;
    const rows = isBurst ? Math.ceil(calls.length / 2) : rowsMax;
    let next = 0;
    while (next < calls.length && this.flights < limit) {
      const start = next++;
      for (let length = calls[start].text.length; next < calls.length && next - start < rows; next++) {
        length += calls[next].text.length;
        if (length > lengthMax) break;
      }
      this._fly(calls.slice(start, next));
    }
    this.waiting = calls.slice(next);
    if (this.waiting.length > 0) return this._schedule();
    clearTimeout(this.timer);
    this.timer = null;
    return undefined;
  }

  async _fly(calls) {
    this.flights += 1;
    const [{alone, resolve, reject}] = calls;
    const claim = this.takeClaim && !this.isCarrying && isSmall(calls) ? this.takeClaim() : null;
    if (claim) this.isCarrying = true;
    await (calls.length === 1 && !claim ? alone().then((row) => resolve({row}), reject) : this._sendRows(calls, claim));
    if (claim) this.isCarrying = false;
    this.flights -= 1;
    this._schedule();
  }

  // Sends the calls in one request. A retry has only the rows without a final response, because a row that the cluster
  // has rejected must not be stored after all. For the same reason, it leaves out aborted calls.
  async _sendRows(calls, claim) {
    let open = calls;
    let tries = 0;
    const body = () => {
      open = open.filter(isWanted);
      if (++tries > 1) claim?.settle();
      return `{"jobs":[${open.map(({text}) => text).join()}]${claim && tries === 1 ? `,"claim":${claim.text}` : ""}}`;
    };
    const inspect = ({jobs: rows, claim: claimed}, bytes) => {
      if (!Array.isArray(rows) || rows.length !== open.length) throw new Error(`the response to ${this.path} does not have one row per job`);
      open.forEach(({resolve}, i) => isRetryable(rows[i]) || resolve({row: rows[i]}));
      claim?.settle(claimed?.jobs && {jobs: claimed.jobs, bytes});
      open = open.filter((call, i) => isRetryable(rows[i]));
      return rows.find(({status}) => status === 504) || rows.find(isRetryable);
    };
    const effect = {isPossible: false};
    const {signal, release} = signalOfAll(calls);
    try {
      await this.transport.call("POST", this.path, body, {inspect, effect, signal});
    } catch (error) {
      for (const {resolve} of open) resolve({error, effect});
    }
    claim?.settle();
    release();
  }
}
