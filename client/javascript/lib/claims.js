// A session's open claims, which have no response yet. This class decides when another claim may start, and how many
// slots it reserves. It does no I/O. client/README.md explains the rules.

const openMax = 4;
const numbersKept = 64; // the cluster remembers this many claim numbers of a session

export class Claims {
  // A worker that prefetches sends one claim at a time.
  constructor(prefetches) {
    this.most = prefetches ? 1 : openMax;
    this.open = []; // oldest first: {number, count, prefetch, isExtra}, and `undecodable` with the decoder's error
    this.last = 0; // the highest number so far
    this.limit = 1; // of open claims; it grows while claims return jobs
    this.isBacklog = false; // the latest response filled its claim
  }

  get reserved() {
    return this.open.reduce((sum, {count}) => sum + count, 0);
  }

  get canBegin() {
    return this.open.length < this.limit && !this.hasOpenUpTo(this.last + 1 - numbersKept) && !this.open.some(({undecodable}) => undecodable);
  }

  // Whether only undecodable claims are open. Until then, a heartbeat cannot tell their jobs from those of other claims.
  get needsRecovery() {
    return this.open.length > 0 && this.open.every(({undecodable}) => undecodable);
  }

  hasOpenUpTo(number) {
    return this.open.length > 0 && this.open[0].number <= number;
  }

  // Returns a new claim. Without a backlog, it leaves some of the `free` slots to the claims that may follow.
  begin(free, prefetch) {
    const count = this.isBacklog ? free : Math.ceil(free / (this.limit - this.open.length));
    const claim = {number: (this.last += 1), count, prefetch, isExtra: this.open.length > 0};
    this.open.push(claim);
    return claim;
  }

  // Closes a claim that returned this many jobs.
  finish(claim, jobs) {
    this.open = this.open.filter((other) => other !== claim);
    this.limit = jobs > 0 ? Math.min(this.limit + 1, this.most) : 1;
    this.isBacklog = jobs >= claim.count;
  }
}
