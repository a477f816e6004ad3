// Prefetching: a buffer of claimed jobs that wait for a free slot. The buffer grows only while claims come back full and
// handlers are quick, and it is emptied as soon as a job has waited too long.
import {now} from "../base/clock.js";

const workMs = 5; // the buffer holds at most as many jobs as the handlers finish in this time
const bytesMax = 4 << 20;
const staleMs = 100; // release all unstarted jobs once one of them has waited this long
const smoothing = 16; // the number of jobs over which the handlers' mean time is averaged

export class Prefetch {
  // limit: the maximum number of unstarted jobs.
  // release(lease): gives an unstarted job back.
  constructor(limit, concurrency, release) {
    Object.assign(this, {limit, concurrency, release, leases: [], timer: null});
    this.target = 0; // the current size limit of the buffer
    this.meanMs = Infinity; // of a handler
    this.isFlowing = false; // the last claim returned all the extra jobs that it asked for
  }

  // The number of extra jobs that the next claim should ask for.
  get wanted() {
    return Math.max(0, this.target - this.leases.length);
  }

  // Whether the buffer may hold an extra job for every slot.
  get isAmple() {
    return this.target >= this.concurrency;
  }

  // Whether to claim extra jobs although no slot is free.
  get needsRefill() {
    return this.isFlowing && this.leases.length < this.target / 2;
  }

  noteHandler(tookMs) {
    this.meanMs = this.meanMs === Infinity ? tookMs : this.meanMs + (tookMs - this.meanMs) / smoothing;
  }

  // Adapts the target to a claim, {count, prefetch}, whose response had `jobs` jobs in `bytes` bytes.
  noteClaim({count, prefetch}, jobs, bytes) {
    const isFull = jobs >= count + prefetch;
    const affordable = Math.min((this.concurrency * workMs) / this.meanMs, (bytesMax * jobs) / bytes);
    const grown = prefetch > 0 ? 2 * this.target + 1 : Math.max(this.target, 1);
    this.target = isFull ? Math.floor(Math.min(this.limit, grown, affordable)) : 0;
    this.isFlowing = isFull && prefetch > 0;
  }

  add(lease) {
    this.leases.push(lease);
    if (!this.timer) this._watch();
  }

  // Returns the next job to start, or undefined. It checks the job's age itself, because busy handlers delay the timer.
  take() {
    this._releaseIfStale();
    return this.leases.shift();
  }

  // Releases all unstarted jobs. Prefetching starts again from nothing.
  releaseAll() {
    Object.assign(this, {target: 0, meanMs: Infinity, isFlowing: false});
    for (const lease of this.leases.splice(0)) this.release(lease);
  }

  _releaseIfStale() {
    if (this.leases.length > 0 && now() >= this.leases[0].since + staleMs) this.releaseAll();
  }

  _watch() {
    this._releaseIfStale();
    this.timer = this.leases.length > 0 ? setTimeout(() => this._watch(), Math.max(1, Math.ceil(this.leases[0].since + staleMs - now()))).unref() : null;
  }
}
