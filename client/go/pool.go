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
	claimWait            = 1500 * time.Millisecond // long-poll time of a claim, and its response timeout
	extraClaimWait       = 500 * time.Millisecond  // long-poll time while other claims are open; a node limits its long polls
	bestEffortTimeout    = time.Second             // timeout for best-effort requests
	noTimeout            = time.Duration(1 << 62)
)

// processID is the random id that all sessions of this process send. A UUID's second half is never zero.
var processID = newID()[16:]

// pool is the state of a running pool, including the table of jobs that it holds. Each
// heartbeat response lists the jobs that the cluster has leased to this worker. The pool compares
// that list with its table to find jobs that are missing from either. mu guards all fields below
// it.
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
	bulkRoutes     map[string]*coalescer // by the verb of an outcome
	largeRetries   chan struct{}         // a semaphore; see resend

	mu           sync.Mutex
	changed      *sync.Cond
	session      string // empty if no session is open
	number       int    // the cluster's number for the session; changes if it was recreated
	claims       claims
	starting     int // responses whose jobs have not all called markStarted
	prefetch     prefetcher
	singleClaims int                 // number of upcoming claims that request only one job
	held         map[string]*Running // by lease token
	busy         int                 // slots in use
	overdue      int                 // jobs that have no slot, because their handlers have passed the time limit
	// Jobs that a heartbeat listed but that are not in held. Maps each lease token to the sequence
	// number of the last claim that may still deliver the job.
	untracked       map[string]int
	unreported      map[string]time.Time // by lease token: when a job ended without a stored outcome
	released        map[string]bool      // the ids of the jobs that the shutdown requeues
	undecodable     *outcome             // outcome to report for claimed jobs that could not be decoded
	since           map[string]time.Time // timestamps by kind of problem or unknown task name
	lastHeartbeat   time.Time            // when the last successful heartbeat was sent
	control         string               // the latest control request
	lastControlPoll time.Time            // when the worker last polled for a control request
	quiet           bool                 // claim no more jobs, but let running jobs continue
	stopping        bool
	forced          bool // skip the grace period
	err             error

	// The long-poll time is at most half of the shortest lease so far, because a lease is counted
	// from the start of its poll.
	wait time.Duration
}

func newPool(ctx context.Context, w *Worker, e *engine, index int) *pool {
	p := &pool{Worker: w, engine: e, index: index, claims: newClaims(w), held: map[string]*Running{}}
	p.untracked, p.unreported, p.released = map[string]int{}, map[string]time.Time{}, map[string]bool{}
	p.since = map[string]time.Time{"refused": time.Unix(0, 0)} // a rejection before the first successful claim is fatal
	p.lifetime, p.cancelLifetime = context.WithCancel(detached{ctx})
	p.grace, p.endGrace = context.WithCancel(p.lifetime)
	p.shutdown, p.log = make(chan struct{}), guardLogger(w.Log)
	p.changed = sync.NewCond(&p.mu)
	p.prefetch.limit, p.wait = w.Prefetch, claimWait
	p.largeRetries = make(chan struct{}, maxLargeRetries)
	p.bulkRoutes = map[string]*coalescer{
		"complete": {client: w.client, path: "/v1/jobs/complete"},
		"release":  {client: w.client, path: "/v1/jobs/release"},
	}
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
	if change(); p.stopping || p.canClaim() {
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
	p.claims.interrupt()
	p.releasePrefetched()
}

func (p *pool) run() error {
	p.logQueues()
	for i := p.claims.most; i > 0; i-- {
		go p.claimLoop()
	}
	go p.forever(p.heartbeat)
	go p.forever(p.stopExpired)
	p.mu.Lock()
	p.until(noTimeout, func() bool { return p.stopping })
	p.goQuiet()
	close(p.shutdown)
	p.log.Info("kathikon: shutting down", "jobs", len(p.held))
	idle := func() bool { return len(p.held) == 0 || p.forced }
	cleanup := shortest(2*time.Second, p.Grace/2) // time for cancelled handlers to clean up
	p.until(p.Grace-cleanup, idle)
	for _, one := range p.held {
		one.stop("shutdown")
	}
	p.until(cleanup, idle)
	if p.forced {
		p.until(time.Second/2, func() bool { return len(p.held) == 0 })
	}
	p.endGrace()
	p.until(2*bestEffortTimeout, func() bool { // closing the session would requeue these jobs instead of failing them
		for _, one := range p.held {
			if one.timedOut.Load() {
				return false
			}
		}
		return true
	})
	for _, one := range p.held {
		one.abandon("shutdown")
		p.released[one.ID] = true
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
	var apiErr *Error
	return !errors.As(err, &apiErr) || apiErr.Kind == nil || errors.Is(err, ErrUnavailable) || errors.Is(err, ErrOutcomeUnknown)
}

// forever calls step repeatedly until the pool stops. It backs off after errors, so a failure
// neither ends the loop nor makes it spin.
func (p *pool) forever(step func() error) {
	for pause := minBackoff; p.lifetime.Err() == nil; {
		var apiErr *Error
		switch err := step(); {
		case err == nil:
			pause = minBackoff
			continue
		case errors.Is(err, ErrNotFound) || errors.As(err, &apiErr) && apiErr.Type == "session":
			p.set(p.loseSession)
		case isTransient(err):
			p.warnEvery("no response from the cluster", 5*time.Second, err)
		default: // rejected; after startup this may be temporary, for example during token rotation
			if !p.engine.survivesRejection && time.Since(p.firstSeen("refused")) > time.Minute {
				p.engine.stop(err)
			} else if p.warnEvery("the cluster rejected this worker", time.Minute, err) {
				p.notifyError(err, nil)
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

// open creates the session, or renews it if isPoll is set, and applies any control request (quiet
// or stop) in the response.
func (p *pool) open(id string, isPoll bool) error {
	host, _ := os.Hostname()
	identity := fields{"name": truncate(p.Name, 64), "host": truncate(host, 64), "pid": os.Getpid()}
	if p.environment.sessionMS != 0 {
		identity["ttl_ms"] = p.environment.sessionMS
	}
	var response struct {
		Number int
		Wish   string
	}
	message := request{method: http.MethodPut, path: "/v1/sessions/" + id, body: identity, process: processID}
	if err := p.client.call(p.lifetime, message, &response); err != nil {
		return err
	}
	isNew := false
	p.set(func() {
		if isNew = response.Wish != "" && response.Wish != p.control; isNew {
			p.control = response.Wish
		}
		if !isPoll {
			p.lastControlPoll = time.Now()
			p.session, p.number, p.lastHeartbeat = id, response.Number, p.lastControlPoll
			p.dropQueues(func(name string) bool { return namesOf(p.exclusive)[name] && !p.engine.assign(name, p) })
			p.engine.noteSession(p, id)
		} else if p.session == id && p.number != response.Number {
			p.loseSession()
		}
	})
	if isNew {
		p.log.Info("kathikon: received a control request", "wish", response.Wish)
		p.engine.setAll((*pool).goQuiet)
		if response.Wish == "stop" {
			p.engine.stop(nil)
		}
	}
	return nil
}

// loseSession forgets the session and stops its jobs, which other workers may now hold. The caller
// must hold the lock.
func (p *pool) loseSession() {
	if p.session == "" { // another request has already noticed the loss
		return
	}
	p.log.Warn("kathikon: the worker's session expired", "lost", len(p.held))
	p.session, p.untracked = "", map[string]int{}
	p.claims.abandon()
	for _, one := range p.held {
		one.abandon("lost")
	}
}

// heartbeat opens the session if necessary and sends a heartbeat when one is due. The interval
// between heartbeats is a third of the shortest lease, or of the session's lifetime.
func (p *pool) heartbeat() error {
	p.mu.Lock()
	interval := shortest(maxHeartbeatInterval, p.environment.sessionLifetime()/3)
	for _, one := range p.held {
		interval = shortest(interval, one.lease()/3)
	}
	// A heartbeat cannot tell the jobs of an undecodable response from those of an open claim.
	recovers := p.undecodable != nil && len(p.claims.open) == 0
	session, isDue, pollsControl := p.session, time.Since(p.lastHeartbeat) >= interval || recovers, time.Since(p.lastControlPoll) >= maxHeartbeatInterval
	p.mu.Unlock()
	if session == "" {
		return p.open(newID(), false)
	}
	sleep(p.lifetime, minBackoff)
	if !isDue && !pollsControl {
		return nil
	}
	sent, response := time.Now(), page[Info]{}
	timeout := clamp(interval*time.Duration(clamp(len(p.client.nodes), 1, 2)), nodeTimeout, 2*nodeTimeout) // one of several nodes gets half
	err := p.client.call(p.lifetime, request{method: http.MethodPost, path: "/v1/sessions/" + session + "/heartbeat", timeout: timeout}, &response)
	p.set(func() {
		if err == nil && p.session == session {
			p.lastHeartbeat = sent
			p.reconcile(response.Jobs, recovers)
			if pollsControl { // only now, because a poll would reopen an expired session
				p.lastControlPoll = sent
				go p.pollControl(session)
			}
		}
	})
	return err
}

// pollControl asks for a control request. It runs in a separate goroutine, so that it delays no heartbeat.
func (p *pool) pollControl(session string) {
	if err := p.open(session, true); err != nil {
		p.warnEvery("cannot poll for control requests", time.Minute, err)
	}
}

// reconcile compares the jobs in a heartbeat response with the jobs that the worker holds.
// Responses to claims and heartbeats can arrive in either order. With recovers, all unknown jobs come
// from undecodable responses. The caller must hold the lock.
func (p *pool) reconcile(theirs []Info, recovers bool) {
	known, untracked := map[string]bool{}, map[string]int{}
	for _, one := range theirs {
		known[one.Token] = true
		lastClaim, isOld := p.untracked[one.Token]
		if held := p.held[one.Token]; held != nil {
			if one.CancelRequested {
				held.stop("cancelled")
			}
			continue
		} else if !recovers && (!isOld || p.undecodable != nil || p.claims.hasOpenUpTo(lastClaim)) {
			if !isOld { // a response may have been lost, so resend the claims now
				p.claims.interrupt()
				lastClaim = p.claims.last
			}
			untracked[one.Token] = lastClaim
			continue
		}
		ending := or(p.undecodable, &outcome{"release", nil, errors.New("no claim delivered the job")})
		if _, hasEnded := p.unreported[one.Token]; hasEnded {
			ending = &outcome{"fail", nil, errors.New("the worker lost track of the job")}
		}
		p.log.Error("kathikon: the cluster assigned a job to this worker, but it is not running here", "job", one.ID, "error", ending.cause)
		go p.report(&Running{Info: one}, ending)
	}
	for token, one := range p.held {
		if !known[token] && one.since.Before(p.lastHeartbeat) {
			one.abandon("lost")
		}
	}
	for token, ended := range p.unreported {
		if !known[token] && ended.Before(p.lastHeartbeat) {
			delete(p.unreported, token)
		}
	}
	if p.untracked = untracked; recovers {
		p.undecodable = nil
	}
}
