// A session's open claims, which have no response yet. This class decides when another claim may start, and how many
// slots it reserves. It does no I/O. client/README.md explains the rules.

const openMax = 4;
const numbersKept = 64; // the cluster remembers this many claim numbers of a session

export class Claims {
  open = []; // oldest first: {number, count, prefetch, isExtra}
  last = 0; // the highest number so far
  limit = 1; // of open claims; it grows while claims return jobs
  isBacklog = false; // the latest response filled its claim
  isPrefetchAmple = false;

  get reserved() {
    return this.open.reduce((sum, {count}) => sum + count, 0);
  }

  get canBegin() {
    return this.open.length < this.limit && !this.hasOpenUpTo(this.last + 1 - numbersKept);
  }

  hasOpenUpTo(number) {
    return this.open.length > 0 && this.open[0].number <= number;
  }

  // Returns a new claim. Without a backlog, it leaves some of the `free` slots to the claims that may follow.
  begin(free, wanted) {
    const count = this.isBacklog ? free : Math.ceil(free / (this.limit - this.open.length));
    const share = this.open.some((other) => other.prefetch > 0) ? 0 : Math.min(wanted, count); // other claims may reserve all other slots
    const prefetch = this.isPrefetchAmple ? wanted : share;
    const claim = {number: (this.last += 1), count, prefetch, isExtra: this.open.length > 0};
    this.open.push(claim);
    return claim;
  }

  // Closes a claim that returned this many jobs. While prefetching is ample, the worker sends one claim at a time.
  finish(claim, jobs, isPrefetchAmple = false) {
    this.open = this.open.filter((other) => other !== claim);
    this.limit = jobs > 0 && !isPrefetchAmple ? Math.min(this.limit + 1, openMax) : 1;
    this.isPrefetchAmple = isPrefetchAmple;
    this.isBacklog = jobs >= claim.count;
  }
}
