// The retry policy for one request: backoff and per-try timeouts. It does no I/O and reads no clock.

const pauseMs = 50; // initial retry backoff; doubles up to pauseMsMax
const pauseMsMax = 1000;
// How long to wait for a response before trying another node. The time doubles whenever all nodes have been tried.
const responseTimeoutMs = 4000;
const nameMsMin = 1500; // with less time left, one try gets all of it, because it may have to dial several addresses of a name
const nameUploadShare = 0.8; // an upload leaves the rest of its time for another address of the name
const maxMs = 600000; // the longest timeout that a node accepts

export class RetryPolicy {
  constructor(nodes, untilMs, waitUntilMs, rand = Math.random) {
    Object.assign(this, {nodes, untilMs, waitUntilMs, rand, failed: 0});
    this.hasSeveralAddresses = false; // whether the node's host name may lead to other nodes
  }
  _leftMs(nowMs) {
    return Math.max(this.untilMs - Math.max(nowMs, this.waitUntilMs), 1);
  }
  _hasAlternative(nowMs) {
    return this.nodes > 1 || (this.hasSeveralAddresses && this._leftMs(nowMs) > nameMsMin);
  }
  // Returns the remaining long-poll time.
  waitMs(nowMs) {
    return Math.max(0, this.waitUntilMs - nowMs);
  }
  // Returns the response timeout, excluding long-poll time. It is short if there is another node to try.
  receiveMs(nowMs) {
    const left = this._leftMs(nowMs);
    if (this._hasAlternative(nowMs)) return Math.min(left / 2, responseTimeoutMs * 2 ** Math.floor(this.failed / this.nodes), maxMs);
    return Math.min(left, maxMs);
  }
  // Returns the timeout for an upload and its response. Health checks detect a silent node, but not a silent address of
  // a name.
  uploadMs(nowMs) {
    return Math.min(this._leftMs(nowMs) * (this.nodes === 1 && this._hasAlternative(nowMs) ? nameUploadShare : 1), maxMs);
  }
  // Returns the backoff before the next try, or null if time has run out. There is no backoff until every node has been
  // tried.
  pauseMs(nowMs, retryAfterMs) {
    this.failed += 1;
    const backoff = Math.min(pauseMs * 2 ** (this.failed / this.nodes - 1), pauseMsMax) * (0.5 + this.rand() / 2);
    const pause = this.failed % this.nodes === 0 ? Math.max(backoff, Math.min(retryAfterMs, pauseMsMax)) : 0;
    return nowMs + pause < this.untilMs ? pause : null;
  }
}
