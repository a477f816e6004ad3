package kathikon

import (
	"context"
	"errors"
	"net/http"
	"os"
	"sync"
	"time"
)

const (
	maxHeartbeatInterval = 20 * time.Second       // longest interval between heartbeats
	minBackoff           = 100 * time.Millisecond // first delay after a failed request; doubles
	maxBackoff           = 5 * time.Second
	leaseCheckInterval   = 200 * time.Millisecond
	recoveryInterval     = 250 * time.Millisecond // between the heartbeats that look for the jobs of an undecodable claim
	bestEffortTimeout    = time.Second            // timeout for best-effort requests
	noTimeout            = time.Duration(1 << 62)
)

// processID is the random id that all sessions of this process send. A UUID's second half is never zero.
var processID = newID()[16:]

// pool owns one session and its shutdown, and connects the claimer, leases, slots and reporter. mu guards all
// fields below it.
type pool struct {
	*Worker
	engine         *engine
	index          int             // of the pool
	lifetime       context.Context // cancelled only at the end of the shutdown
	cancelLifetime context.CancelFunc
	grace          context.Context // cancelled at the end of the grace period
	endGrace       context.CancelFunc
	shutdown       chan struct{} // closed at the start of the shutdown
	log            Logger
	reporter       reporter

	mu            sync.Mutex
	changed       *sync.Cond
	claimer       claimer
	leases        leases
	slots         slots
	session       string               // empty if no session is open
	released      map[string]bool      // the ids of the jobs that the shutdown requeues
	since         map[string]time.Time // timestamps by kind of problem
	lastHeartbeat time.Time            // when the last successful heartbeat was sent
	control       string               // the latest control request
	quiet         bool                 // claim no more jobs, but let running jobs continue
	wasRenewed    bool                 // a heartbeat has succeeded since declareAgain last ran
	isDeclared    bool                 // the cluster has stored the session's tasks
	stopping      bool
	forced        bool // skip the grace period
	err           error
}

func newPool(ctx context.Context, w *Worker, e *engine, index int) *pool {
	p := &pool{Worker: w, engine: e, index: index, leases: newLeases(), released: map[string]bool{}}
	p.since = map[string]time.Time{"refused": time.Unix(0, 0)} // a rejection before the first successful claim is fatal
	p.lifetime, p.cancelLifetime = context.WithCancel(detached{ctx})
	p.grace, p.endGrace = context.WithCancel(p.lifetime)
	p.shutdown, p.log, p.changed = make(chan struct{}), guardLogger(w.Log), sync.NewCond(&p.mu)
	p.claimer = claimer{pool: p, claims: claims{limit: 1}, prefetch: prefetcher{limit: w.Prefetch}, wait: claimWait}
	p.slots = slots{pool: p}
	p.reporter = reporter{p, map[string]*coalescer{
		"complete": {client: w.client, path: "/v1/jobs/complete", carry: p.claimer.carry},
		"release":  {client: w.client, path: "/v1/jobs/release"},
	}, make(chan struct{}, maxLargeRetries)}
	return p
}

// set calls change with the lock held, then wakes all waiters.
func (p *pool) set(change func()) {
	p.mu.Lock()
	defer p.mu.Unlock()
	change()
	p.changed.Broadcast()
}

// makeRoom is like set for a change that frees a slot or forgets a job. Every job makes such changes,
// so makeRoom wakes the waiters only if one of them can proceed.
func (p *pool) makeRoom(change func()) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if change(); p.stopping || p.claimer.canClaim() {
		p.changed.Broadcast()
	}
}

// until waits until the condition holds, the timeout expires or the pool stops. The caller must
// hold the lock.
func (p *pool) until(limit time.Duration, condition func() bool) {
	late := false
	timer := time.AfterFunc(limit, func() { p.set(func() { late = true }) })
	defer timer.Stop()
	for !condition() && !late && p.lifetime.Err() == nil {
		p.changed.Wait()
	}
}

// goQuiet stops claiming jobs. The caller must hold the lock.
func (p *pool) goQuiet() {
	p.quiet = true
	p.claimer.claims.interrupt()
	p.claimer.startPrefetched()
}

func (p *pool) run() error {
	p.logQueues()
	for i := 0; i < maxOpenClaims; i++ {
		go p.claimer.loop()
	}
	go p.forever(p.heartbeat)
	go p.forever(p.declareAgain)
	go p.forever(p.checkLeases)
	p.mu.Lock()
	p.until(noTimeout, func() bool { return p.stopping })
	p.goQuiet()
	close(p.shutdown)
	p.log.Info("kathikon: shutting down", "jobs", len(p.leases.held))
	idle := func() bool { return len(p.leases.held) == 0 || p.forced }
	cleanup := shortest(2*time.Second, p.Grace/2) // time for cancelled handlers to clean up
	p.until(p.Grace-cleanup, idle)
	for _, one := range p.leases.held {
		one.job.stop("shutdown")
	}
	p.until(cleanup, idle)
	if p.forced {
		p.until(time.Second/2, func() bool { return len(p.leases.held) == 0 })
	}
	p.endGrace()
	p.until(2*bestEffortTimeout, func() bool { // closing the session would requeue these jobs instead of failing them
		for _, one := range p.leases.held {
			if one.job.timedOut.Load() {
				return false
			}
		}
		return true
	})
	for _, one := range p.leases.held {
		one.job.abandon("shutdown")
		p.released[one.job.ID] = true
	}
	session, released, err := p.session, len(p.released), p.err
	p.mu.Unlock()
	p.set(p.cancelLifetime)
	if session != "" {
		last := request{method: http.MethodDelete, path: "/v1/sessions/" + session, timeout: bestEffortTimeout}
		if closeErr := p.client.call(context.Background(), last, nil); closeErr != nil {
			p.log.Warn("kathikon: cannot close the session; its jobs will be requeued when their leases expire", "error", closeErr)
		}
	}
	p.engine.watchdog.update(func(state *watchdogState) { delete(state.Sessions, p.index) })
	p.log.Info("kathikon: stopped", "released", released)
	return err
}

// isTransient reports whether the request got no definite response from a node, and so can be
// retried.
func isTransient(err error) bool {
	return asError(err).Kind == nil || errors.Is(err, ErrUnavailable) || errors.Is(err, ErrOutcomeUnknown)
}

// forever calls step repeatedly until the pool stops. It backs off after errors, so a failure
// neither ends the loop nor makes it spin.
func (p *pool) forever(step func() error) {
	for pause := minBackoff; p.lifetime.Err() == nil; {
		switch err := step(); {
		case err == nil:
			pause = minBackoff
			continue
		case errors.Is(err, ErrNotFound) || asError(err).Type == "session":
			p.set(p.loseSession)
		case isTransient(err):
			p.warnEvery("no response from the cluster", 5*time.Second, err)
		default: // rejected; after startup this may be temporary, for example during token rotation
			if !p.engine.survivesRejection && time.Since(p.firstSeen("refused")) > time.Minute {
				p.engine.stop(err)
			} else if p.warnEvery("the cluster rejected this worker", time.Minute, err) {
				p.slots.notifyError(err, nil)
			}
			pause = maxBackoff
		}
		sleep(p.lifetime, pause)
		pause = shortest(2*pause, maxBackoff)
	}
}

// firstSeen returns the time of the first call with this key.
func (p *pool) firstSeen(what string) time.Time {
	p.mu.Lock()
	defer p.mu.Unlock()
	if len(p.since) >= 1000 {
		p.since = map[string]time.Time{}
	}
	if p.since[what].IsZero() {
		p.since[what] = time.Now()
	}
	return p.since[what]
}

// warnEvery logs a warning at most once per interval for each message. It reports whether it
// logged.
func (p *pool) warnEvery(what string, interval time.Duration, err error) bool {
	p.mu.Lock()
	isDue := time.Since(p.since[what]) >= interval && p.lifetime.Err() == nil
	if isDue {
		p.since[what] = time.Now()
	}
	p.mu.Unlock()
	if isDue { // without the lock, so that a slow logger cannot delay heartbeats
		p.log.Warn("kathikon: "+what, "error", err, "cluster", p.client.config.URL)
	}
	return isDue
}

// declare opens or renews a session, and declares the tasks, so that its claims skip the jobs of other tasks.
func (p *pool) declare(session string) error {
	host, _ := os.Hostname()
	tasks := make([]string, 0, len(p.handlers))
	for key := range p.handlers {
		tasks = append(tasks, key.name)
	}
	identity := fields{"name": truncate(p.Name, 64), "host": truncate(host, 64), "pid": os.Getpid(), "tasks": tasks}
	if p.engine.sessionMS != 0 {
		identity["ttl_ms"] = p.engine.sessionMS
	}
	var response struct{ Tasks *int }
	err := p.client.call(p.lifetime, request{method: http.MethodPut, path: "/v1/sessions/" + session, body: identity, process: processID}, &response)
	p.set(func() { p.isDeclared = response.Tasks != nil })
	return err
}

// declareAgain repeats a declaration that the cluster could not store. It does so only just after a heartbeat,
// because it would revive a session that has ended.
func (p *pool) declareAgain() error {
	sleep(p.lifetime, time.Second)
	p.mu.Lock()
	session, isDue := p.session, p.session != "" && p.wasRenewed && !p.isDeclared && !p.quiet
	p.wasRenewed = false
	p.mu.Unlock()
	if !isDue {
		return nil
	}
	return p.declare(session)
}

// open creates a session.
func (p *pool) open() error {
	id := newID()
	err := p.declare(id)
	if err == nil {
		p.set(func() {
			p.session, p.lastHeartbeat = id, time.Now()
			p.dropQueues(func(name string) bool { return namesOf(p.exclusive)[name] && !p.engine.assign(name, p) })
			p.engine.noteSession(p, id)
		})
	}
	return err
}

// loseSession forgets the session and stops its jobs. The caller must hold the lock.
func (p *pool) loseSession() {
	if p.session == "" { // another request has already noticed the loss
		return
	}
	p.log.Warn("kathikon: the worker's session expired", "lost", len(p.leases.held))
	p.session = ""
	p.claimer.claims.abandon()
	p.carryOut(p.leases.loseSession())
}

// heartbeat opens the session if necessary and sends a heartbeat when one is due. The interval
// between heartbeats is a third of the shortest lease, or of the session's lifetime.
func (p *pool) heartbeat() error {
	p.mu.Lock()
	interval := shortest(maxHeartbeatInterval, time.Duration(or(p.engine.sessionMS, defaultSessionMS))*time.Millisecond/3)
	for _, one := range p.leases.held {
		interval = shortest(interval, one.job.lease()/3)
	}
	silence := time.Since(p.lastHeartbeat)
	session, isDue := p.session, silence >= interval || silence >= recoveryInterval && p.claimer.recovery > 0
	p.mu.Unlock()
	if session == "" {
		return p.open()
	} else if sleep(p.lifetime, minBackoff); !isDue {
		return nil
	}
	var response struct {
		Jobs []Info
		Wish string
	}
	sent, timeout := time.Now(), clamp(interval*time.Duration(clamp(len(p.client.nodes), 1, 2)), nodeTimeout, 2*nodeTimeout) // one of several nodes gets half
	err := p.client.call(p.lifetime, request{method: http.MethodPost, path: "/v1/sessions/" + session + "/heartbeat", timeout: timeout}, &response)
	p.set(func() {
		if err == nil && p.session == session {
			p.lastHeartbeat, p.wasRenewed = sent, true
			p.carryOut(p.leases.heartbeat(sent, response.Jobs, &p.claimer.claims))
			if p.claimer.recovery > 0 {
				p.claimer.recovery--
			}
		}
		if response.Wish != "" && response.Wish != p.control {
			p.control = response.Wish
			go p.obey(response.Wish)
		}
	})
	return err
}

// obey applies a control request to all pools. It runs in a separate goroutine, so that a slow logger delays no heartbeat.
func (p *pool) obey(wish string) {
	p.log.Info("kathikon: received a control request", "wish", wish)
	if p.engine.setAll((*pool).goQuiet); wish == "stop" {
		p.engine.stop(nil)
	}
}

// checkLeases waits for a moment, and stops the jobs whose leases have expired.
func (p *pool) checkLeases() error {
	sleep(p.lifetime, leaseCheckInterval)
	p.mu.Lock()
	defer p.mu.Unlock()
	p.carryOut(p.leases.check(time.Now()))
	return nil
}

// carryOut performs the actions of leases. The caller must hold the lock.
func (p *pool) carryOut(actions []action) {
	for _, one := range actions {
		switch job := one.job; {
		case one.verb == "resend":
			p.claimer.claims.interrupt()
		case one.verb != "stop": // if this try fails, the next heartbeat repeats the action
			go p.log.Error("kathikon: the cluster assigned a job to this worker, but it is not running here", "job", job.ID, "action", one.verb)
			go p.reporter.send(job, &outcome{one.verb, nil, errors.New("the worker lost track of the job")}, &receipt{})
		case one.reason == "lost":
			job.abandon("lost")
		case one.reason == "cancelled":
			job.stop("cancelled")
		case !job.mayBeOver.Swap(true): // the outcome is still reported, and the cluster rejects it if the lease is really lost
			job.stop("lost")
			go p.log.Warn("kathikon: stopping a job, because no node responded before the lease expired", "job", job.ID)
		}
	}
}

// finish reports a job's outcome. The worker holds the job until the cluster has responded and any
// OnDiscard hook has returned.
func (p *pool) finish(r *Running, ending *outcome) {
	defer r.cancel()
	state := p.reporter.report(r, ending)
	if state == "discarded" && ending.verb == "fail" {
		p.notifyDiscard(p.lifetime, r.Info, p.client, ending.cause)
	} else if state == "cancelled" && ending.fields["confirm_cancel"] == nil {
		p.log.Warn("kathikon: job was cancelled", "job", r.ID, "task", r.Task)
	}
	p.makeRoom(func() {
		if p.leases.forget(r.Token, state != "", time.Now()); p.stopping && ending.verb == "release" {
			p.released[r.ID] = true
		}
	})
}
