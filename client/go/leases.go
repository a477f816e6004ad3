package kathikon

import "time"

// A lease is counted from when its request was sent, so it really ends a little later.
const leaseMargin = 500 * time.Millisecond

// leases tracks the jobs that a pool holds, and compares them with each heartbeat. It does no I/O and reads no
// clock, but returns actions for the pool. client/README.md explains them. All keys are lease tokens.
type leases struct {
	held       map[string]*lease
	untracked  map[string]int       // listed by a heartbeat but not held: the last claim that may deliver the job
	unreported map[string]time.Time // when a job ended without a stored outcome
	renewed    time.Time            // when the latest heartbeat was sent
}

type lease struct {
	job              *Running
	hasEnded, isLost bool // a lease that has expired also counts as lost
}

// action is "stop" with a reason, "release", "fail", or "resend" without a job.
type action struct {
	verb, reason string
	job          *Running
}

func newLeases() leases { return leases{held: map[string]*lease{}, unreported: map[string]time.Time{}} }

func (l *leases) hold(job *Running) {
	job.held = lease{job: job}
	l.held[job.Token] = &job.held
}

// end notes that a job has no handler to stop anymore.
func (l *leases) end(token string) {
	if one := l.held[token]; one != nil {
		one.hasEnded = true
	}
}

// forget removes a job whose report is over.
func (l *leases) forget(token string, isStored bool, now time.Time) {
	if delete(l.held, token); !isStored {
		l.unreported[token] = now
	}
}

// check stops the jobs whose leases have expired without a renewal.
func (l *leases) check(now time.Time) (actions []action) {
	for _, one := range l.held {
		limit := one.job.lease() + leaseMargin // a job that the latest heartbeat did not list is lost, or was leased after it
		if !one.hasEnded && !one.isLost && now.Sub(l.renewed) > limit && now.Sub(one.job.claimSent) > limit {
			one.isLost, actions = true, append(actions, action{"stop", "expired", one.job})
		}
	}
	return actions
}

// loseSession stops all jobs, which other workers may now hold.
func (l *leases) loseSession() (actions []action) {
	l.untracked = nil
	for _, one := range l.held {
		if !one.hasEnded {
			one.isLost, actions = true, append(actions, action{"stop", "lost", one.job})
		}
	}
	return actions
}

// heartbeat compares the jobs in a heartbeat's response with the held jobs. Responses to claims and heartbeats
// can arrive in either order.
func (l *leases) heartbeat(sent time.Time, jobs []Info, claims *claims) (actions []action) {
	listed, untracked, hasNew := map[string]*Info{}, map[string]int{}, false
	for i, job := range jobs {
		if listed[job.Token] = &jobs[i]; l.held[job.Token] != nil {
			continue
		}
		lastClaim, isOld := l.untracked[job.Token]
		if !isOld {
			lastClaim, hasNew = claims.last, true
		}
		if untracked[job.Token] = lastClaim; !isOld || claims.hasOpenUpTo(lastClaim) {
			continue
		} else if _, hasRun := l.unreported[job.Token]; hasRun {
			actions = append(actions, action{verb: "fail", job: &Running{Info: job}})
		} else {
			actions = append(actions, action{verb: "release", job: &Running{Info: job}})
		}
	}
	if l.untracked = untracked; hasNew { // a claim's response may have been lost
		actions = append(actions, action{verb: "resend"})
	}
	if sent.After(l.renewed) {
		l.renewed = sent
	}
	for token, one := range l.held {
		switch theirs := listed[token]; {
		case one.hasEnded:
		case theirs == nil && one.job.since.Before(sent):
			one.isLost, actions = true, append(actions, action{"stop", "lost", one.job})
		case theirs != nil && theirs.CancelRequested:
			actions = append(actions, action{"stop", "cancelled", one.job})
		}
	}
	for token, ended := range l.unreported {
		if listed[token] == nil && ended.Before(sent) {
			delete(l.unreported, token)
		}
	}
	return actions
}
