package kathikon

import "time"

const (
	// A lease is counted from when its request was sent, so it really ends a little later.
	leaseMargin        = 500 * time.Millisecond
	leaseCheckInterval = 200 * time.Millisecond
)

func (r *Running) lease() time.Duration { return time.Duration(r.LeaseMS) * time.Millisecond }

// stopExpired waits for a moment, and stops the handlers whose leases have expired without a renewal. Their
// outcomes are still reported, because the cluster rejects an outcome if the lease is really lost.
func (p *pool) stopExpired() error {
	sleep(p.lifetime, leaseCheckInterval)
	var stopped []string
	p.mu.Lock()
	for _, one := range p.held {
		limit := one.lease() + leaseMargin
		if time.Since(p.lastHeartbeat) > limit && time.Since(one.claimSent) > limit && !one.mayBeOver.Swap(true) {
			one.stop("lost")
			stopped = append(stopped, one.ID)
		}
	}
	p.mu.Unlock()
	for _, id := range stopped {
		go p.log.Warn("kathikon: stopping a job, because no node responded before the lease expired", "job", id) // a logger can be slow
	}
	return nil
}
