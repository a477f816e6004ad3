// Decides when a busy client uses the leader, which saves the forwarding, instead of its home node. It does no I/O and reads no
// clock. Nodes are indexes into the client's addresses. client/README.md explains the rules.

// A leaky bucket. Each response adds `responseMs`, so only more than 25 responses a second fill it.
const responseMs = 40;
const busyMs = 1000;
const bucketMs = 3000;
const pauseMsMin = 1000; // between searches; a program that uses its client for less time sends no probes
const pauseMsMax = 60000;
const nearMs = 0.5; // a smaller difference between two response times is noise

/** Returns whether the response comes from a leader that has capacity for more clients. */
export const invites = (/** @type {{headers: Map<string, string>}} */ {headers}) => headers.get("kathikon-direct") === "true";

export class Leader {
  constructor(rand = Math.random) {
    this.rand = rand;
    /** @type {number?} */ this.node = null;
    this.home = 0; // the home that the leader was compared with
    this.emptyAt = -Infinity; // when the bucket will have drained
    /** @type {number?} */ this.searchAt = null; // the earliest time of the next search
    this.pauseMs = pauseMsMin;
  }

  /** Returns the node at which a call starts. */
  start(/** @type {number} */ home, /** @type {number} */ now) {
    if (this.node !== null && home !== this.home) this.leave(this.node, now); // the new home may be in a nearer zone
    return this.node !== null && this._isBusy(now) ? this.node : home;
  }

  /** Records a successful response, and returns whether to search for the leader. */
  noteResponse(/** @type {number} */ node, /** @type {boolean} */ isInvited, /** @type {number} */ now) {
    this.emptyAt = Math.min(Math.max(this.emptyAt, now) + responseMs, now + bucketMs);
    if (this.searchAt === null) this.searchAt = now + pauseMsMin;
    if (isInvited) return false;
    if (this.node !== null) {
      this.leave(node, now);
      return false;
    }
    if (!this._isBusy(now) || now < this.searchAt) return false;
    this.searchAt = now + this.pauseMs * (1 + this.rand());
    this.pauseMs = Math.min(2 * this.pauseMs, pauseMsMax);
    return true;
  }

  /** Remembers a node that invites the client, unless its response time shows that it is in another zone than the home. */
  noteFound(/** @type {number} */ node, /** @type {number} */ ms, /** @type {number} */ home, /** @type {number} */ homeMs) {
    if (ms < 2 * homeMs + nearMs) Object.assign(this, {node, home});
  }

  /** Forgets the leader if it is this node. Only a long stay resets the pause, so that clients do not oscillate around a full leader. */
  leave(/** @type {number} */ node, /** @type {number} */ now) {
    if (node !== this.node) return;
    const searchAt = this.searchAt ?? now;
    if (now > searchAt + pauseMsMax) this.pauseMs = pauseMsMin;
    this.searchAt = Math.max(searchAt, now + pauseMsMin * this.rand());
    this.node = null;
  }

  _isBusy(/** @type {number} */ now) {
    return this.emptyAt > now + busyMs;
  }
}
