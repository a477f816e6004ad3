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

// startPrefetched fills the unreserved slots from the buffer. If its jobs must not start anymore, it releases them,
// and prefetching starts again from 0. The caller must hold the lock.
func (c *claimer) startPrefetched() {
	p := &c.prefetch
	isOver := len(p.buffer) > 0 && (c.quiet || c.stopping || time.Since(p.buffer[0].since) >= maxBufferWait)
	if isOver {
		p.target, p.meanTime = 0, 0
	}
	for len(p.buffer) > 0 && (isOver || c.freeSlots() > 0) {
		next := p.buffer[0]
		switch p.buffer[0], p.buffer = nil, p.buffer[1:]; {
		case next.stopReason() == "cancelled":
			go c.finish(next, failure(errors.New("the job was cancelled before it started"), "cancelled"))
		case next.stopReason() != "" || isOver:
			go c.finish(next, &outcome{verb: "release"}) // costs no attempt
		default:
			c.slots.start(next)
		}
	}
}
