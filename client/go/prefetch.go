package kathikon

import (
	"errors"
	"time"
)

const (
	bufferedWork  = 5 * time.Millisecond   // prefetch at most as many jobs as the handlers finish in this time
	maxBufferWait = 100 * time.Millisecond // release the unstarted jobs once they have waited this long
	smoothing     = 16                     // number of jobs over which the handlers' time is averaged
)

// prefetcher holds the claimed jobs that wait for a slot, and decides how many to claim. The worker
// claims only when a slot is free, so the buffer never holds more than one response, whose size the
// node limits. The pool's lock guards all fields.
type prefetcher struct {
	limit    int
	target   int           // number of extra jobs for the next claim
	meanTime time.Duration // of a handler, or 0 if it is unknown
	buffer   []*Running
}

func (p *prefetcher) noteHandler(took time.Duration) {
	p.meanTime = or(p.meanTime, took)
	p.meanTime += (took - p.meanTime) / smoothing
}

// noteClaim adapts the target to a successful claim that asked for this many extra jobs. The target
// grows while extra jobs arrive and handlers are quick.
func (p *prefetcher) noteClaim(extra int, isFull bool, concurrency int) {
	if !isFull || p.meanTime == 0 {
		p.target = 0
		return
	}
	affordable := time.Duration(clamp(concurrency, 1, maxSessionJobs)) * bufferedWork / p.meanTime
	if extra > 0 || p.target == 0 {
		p.target = 2*p.target + 1
	}
	p.target = clamp(clamp(p.target, 0, p.limit), 0, int(clamp(affordable, 0, maxClaimJobs)))
}

// startPrefetched fills the unreserved slots from the buffer, or releases the buffer's jobs if they must
// not start anymore. The caller must hold the lock.
func (p *pool) startPrefetched() {
	f := &p.prefetch
	if len(f.buffer) > 0 && (p.quiet || p.stopping || time.Since(f.buffer[0].since) >= maxBufferWait) {
		p.releasePrefetched()
	}
	for len(f.buffer) > 0 && p.busy+p.claims.reserved < p.Concurrency {
		next := f.buffer[0]
		f.buffer[0], f.buffer = nil, f.buffer[1:]
		if next.stopReason() != "" {
			go p.giveBack(next)
		} else {
			p.busy++
			go p.job(next, false)
		}
	}
}

// releasePrefetched gives all unstarted jobs back, and makes prefetching start again from 0. The
// caller must hold the lock.
func (p *pool) releasePrefetched() {
	for _, one := range p.prefetch.buffer {
		go p.giveBack(one)
	}
	p.prefetch.buffer, p.prefetch.target, p.prefetch.meanTime = nil, 0, 0
}

// giveBack releases an unstarted job, which costs no attempt, or confirms its cancellation.
func (p *pool) giveBack(r *Running) {
	ending := &outcome{verb: "release"}
	if r.stopReason() == "cancelled" {
		ending = failure(errors.New("the job was cancelled before it started"), "cancelled")
	}
	p.finish(r, ending)
}
