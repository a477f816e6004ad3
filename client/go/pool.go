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

// engine is the state of a running pool, including the table of jobs that it holds. Each
// heartbeat response lists the jobs that the cluster has leased to this worker. The engine compares
// that list with its table to find jobs that are missing from either. mu guards all fields below
// it.
type engine struct {
	*Worker
	coordinator    *coordinator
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

func newEngine(ctx context.Context, w *Worker, c *coordinator, index int) *engine {
	e := &engine{Worker: w, coordinator: c, index: index, claims: newClaims(w), held: map[string]*Running{}}
	e.untracked, e.unreported, e.released = map[string]int{}, map[string]time.Time{}, map[string]bool{}
	e.since = map[string]time.Time{"refused": time.Unix(0, 0)} // a rejection before the first successful claim is fatal
	e.lifetime, e.cancelLifetime = context.WithCancel(detached{ctx})
	e.grace, e.endGrace = context.WithCancel(e.lifetime)
	e.shutdown, e.log = make(chan struct{}), guardLogger(w.Log)
	e.changed = sync.NewCond(&e.mu)
	e.prefetch.limit, e.wait = w.Prefetch, claimWait
	e.largeRetries = make(chan struct{}, maxLargeRetries)
	e.bulkRoutes = map[string]*coalescer{
		"complete": {client: w.client, path: "/v1/jobs/complete"},
		"release":  {client: w.client, path: "/v1/jobs/release"},
	}
	return e
}

// set calls change with the lock held, then wakes all waiters.
func (e *engine) set(change func()) {
	e.mu.Lock()
	defer e.mu.Unlock()
	change()
	e.changed.Broadcast()
}

// makeRoom is like set for a change that frees a slot or forgets a job. Every job makes such changes,
// so makeRoom wakes the waiters only if one of them can proceed.
func (e *engine) makeRoom(change func()) {
	e.mu.Lock()
	defer e.mu.Unlock()
	if change(); e.stopping || e.canClaim() {
		e.changed.Broadcast()
	}
}

// until waits until the condition holds, the timeout expires or the engine stops. The caller must
// hold the lock.
func (e *engine) until(limit time.Duration, condition func() bool) {
	late := false
	timer := time.AfterFunc(limit, func() { e.set(func() { late = true }) })
	defer timer.Stop()
	for !condition() && !late && e.lifetime.Err() == nil {
		e.changed.Wait()
	}
}

// goQuiet stops claiming jobs. The caller must hold the lock.
func (e *engine) goQuiet() {
	e.quiet = true
	e.claims.interrupt()
	e.releasePrefetched()
}

func (e *engine) run() error {
	e.logQueues()
	for i := e.claims.most; i > 0; i-- {
		go e.claimLoop()
	}
	go e.forever(e.heartbeat)
	go e.forever(e.stopExpired)
	e.mu.Lock()
	e.until(noTimeout, func() bool { return e.stopping })
	e.goQuiet()
	close(e.shutdown)
	e.log.Info("kathikon: shutting down", "jobs", len(e.held))
	idle := func() bool { return len(e.held) == 0 || e.forced }
	cleanup := shortest(2*time.Second, e.Grace/2) // time for cancelled handlers to clean up
	e.until(e.Grace-cleanup, idle)
	for _, one := range e.held {
		one.stop("shutdown")
	}
	e.until(cleanup, idle)
	if e.forced {
		e.until(time.Second/2, func() bool { return len(e.held) == 0 })
	}
	e.endGrace()
	e.until(2*bestEffortTimeout, func() bool { // closing the session would requeue these jobs instead of failing them
		for _, one := range e.held {
			if one.timedOut.Load() {
				return false
			}
		}
		return true
	})
	for _, one := range e.held {
		one.abandon("shutdown")
		e.released[one.ID] = true
	}
	session, released, err := e.session, len(e.released), e.err
	e.mu.Unlock()
	e.set(e.cancelLifetime)
	if session != "" {
		last := request{method: http.MethodDelete, path: "/v1/sessions/" + session, timeout: bestEffortTimeout}
		if closeErr := e.client.call(context.Background(), last, nil); closeErr != nil {
			e.log.Warn("kathikon: cannot close the session; its jobs will be requeued when their leases expire", "error", closeErr)
		}
	}
	e.coordinator.watchdog.update(func(state *watchdogState) { delete(state.Sessions, e.index) })
	e.log.Info("kathikon: stopped", "released", released)
	return err
}

// isTransient reports whether the request got no definite response from a node, and so can be
// retried.
func isTransient(err error) bool {
	var apiErr *Error
	return !errors.As(err, &apiErr) || apiErr.Kind == nil || errors.Is(err, ErrUnavailable) || errors.Is(err, ErrOutcomeUnknown)
}

// forever calls step repeatedly until the engine stops. It backs off after errors, so a failure
// neither ends the loop nor makes it spin.
func (e *engine) forever(step func() error) {
	for pause := minBackoff; e.lifetime.Err() == nil; {
		var apiErr *Error
		switch err := step(); {
		case err == nil:
			pause = minBackoff
			continue
		case errors.Is(err, ErrNotFound) || errors.As(err, &apiErr) && apiErr.Type == "session":
			e.set(e.loseSession)
		case isTransient(err):
			e.warnEvery("no response from the cluster", 5*time.Second, err)
		default: // rejected; after startup this may be temporary, for example during token rotation
			if !e.coordinator.survivesRejection && time.Since(e.firstSeen("refused")) > time.Minute {
				e.coordinator.stop(err)
			} else if e.warnEvery("the cluster rejected this worker", time.Minute, err) {
				e.notifyError(err, nil)
			}
			pause = maxBackoff
		}
		sleep(e.lifetime, pause)
		pause = shortest(2*pause, maxBackoff)
	}
}

// firstSeen returns the time of the first call with this key.
func (e *engine) firstSeen(what string) time.Time {
	e.mu.Lock()
	defer e.mu.Unlock()
	if len(e.since) >= 1000 {
		e.since = map[string]time.Time{}
	}
	if e.since[what].IsZero() {
		e.since[what] = time.Now()
	}
	return e.since[what]
}

// warnEvery logs a warning at most once per interval for each message. It reports whether it
// logged.
func (e *engine) warnEvery(what string, interval time.Duration, err error) bool {
	e.mu.Lock()
	isDue := time.Since(e.since[what]) >= interval && e.lifetime.Err() == nil
	if isDue {
		e.since[what] = time.Now()
	}
	e.mu.Unlock()
	if isDue { // without the lock, so that a slow logger cannot delay heartbeats
		e.log.Warn("kathikon: "+what, "error", err, "cluster", e.client.config.URL)
	}
	return isDue
}

// open creates the session, or renews it if isPoll is set, and applies any control request (quiet
// or stop) in the response.
func (e *engine) open(id string, isPoll bool) error {
	host, _ := os.Hostname()
	identity := fields{"name": truncate(e.Name, 64), "host": truncate(host, 64), "pid": os.Getpid()}
	if e.environment.sessionMS != 0 {
		identity["ttl_ms"] = e.environment.sessionMS
	}
	var response struct {
		Number int
		Wish   string
	}
	message := request{method: http.MethodPut, path: "/v1/sessions/" + id, body: identity, process: processID}
	if err := e.client.call(e.lifetime, message, &response); err != nil {
		return err
	}
	isNew := false
	e.set(func() {
		if isNew = response.Wish != "" && response.Wish != e.control; isNew {
			e.control = response.Wish
		}
		if !isPoll {
			e.lastControlPoll = time.Now()
			e.session, e.number, e.lastHeartbeat = id, response.Number, e.lastControlPoll
			e.dropQueues(func(name string) bool { return namesOf(e.exclusive)[name] && !e.coordinator.assign(name, e) })
			e.coordinator.noteSession(e, id)
		} else if e.session == id && e.number != response.Number {
			e.loseSession()
		}
	})
	if isNew {
		e.log.Info("kathikon: received a control request", "wish", response.Wish)
		e.coordinator.setAll((*engine).goQuiet)
		if response.Wish == "stop" {
			e.coordinator.stop(nil)
		}
	}
	return nil
}

// loseSession forgets the session and stops its jobs, which other workers may now hold. The caller
// must hold the lock.
func (e *engine) loseSession() {
	if e.session == "" { // another request has already noticed the loss
		return
	}
	e.log.Warn("kathikon: the worker's session expired", "lost", len(e.held))
	e.session, e.untracked = "", map[string]int{}
	e.claims.abandon()
	for _, one := range e.held {
		one.abandon("lost")
	}
}

// heartbeat opens the session if necessary and sends a heartbeat when one is due. The interval
// between heartbeats is a third of the shortest lease, or of the session's lifetime.
func (e *engine) heartbeat() error {
	e.mu.Lock()
	interval := shortest(maxHeartbeatInterval, e.environment.sessionLifetime()/3)
	for _, one := range e.held {
		interval = shortest(interval, one.lease()/3)
	}
	// A heartbeat cannot tell the jobs of an undecodable response from those of an open claim.
	recovers := e.undecodable != nil && len(e.claims.open) == 0
	session, isDue, pollsControl := e.session, time.Since(e.lastHeartbeat) >= interval || recovers, time.Since(e.lastControlPoll) >= maxHeartbeatInterval
	e.mu.Unlock()
	if session == "" {
		return e.open(newID(), false)
	}
	sleep(e.lifetime, minBackoff)
	if !isDue && !pollsControl {
		return nil
	}
	sent, response := time.Now(), page[Info]{}
	timeout := clamp(interval*time.Duration(clamp(len(e.client.nodes), 1, 2)), nodeTimeout, 2*nodeTimeout) // one of several nodes gets half
	err := e.client.call(e.lifetime, request{method: http.MethodPost, path: "/v1/sessions/" + session + "/heartbeat", timeout: timeout}, &response)
	e.set(func() {
		if err == nil && e.session == session {
			e.lastHeartbeat = sent
			e.reconcile(response.Jobs, recovers)
			if pollsControl { // only now, because a poll would reopen an expired session
				e.lastControlPoll = sent
				go e.pollControl(session)
			}
		}
	})
	return err
}

// pollControl asks for a control request. It runs in a separate goroutine, so that it delays no heartbeat.
func (e *engine) pollControl(session string) {
	if err := e.open(session, true); err != nil {
		e.warnEvery("cannot poll for control requests", time.Minute, err)
	}
}

// reconcile compares the jobs in a heartbeat response with the jobs that the worker holds.
// Responses to claims and heartbeats can arrive in either order. With recovers, all unknown jobs come
// from undecodable responses. The caller must hold the lock.
func (e *engine) reconcile(theirs []Info, recovers bool) {
	known, untracked := map[string]bool{}, map[string]int{}
	for _, one := range theirs {
		known[one.Token] = true
		lastClaim, isOld := e.untracked[one.Token]
		if held := e.held[one.Token]; held != nil {
			if one.CancelRequested {
				held.stop("cancelled")
			}
			continue
		} else if !recovers && (!isOld || e.undecodable != nil || e.claims.hasOpenUpTo(lastClaim)) {
			if !isOld { // a response may have been lost, so resend the claims now
				e.claims.interrupt()
				lastClaim = e.claims.last
			}
			untracked[one.Token] = lastClaim
			continue
		}
		ending := or(e.undecodable, &outcome{"release", nil, errors.New("no claim delivered the job")})
		if _, hasEnded := e.unreported[one.Token]; hasEnded {
			ending = &outcome{"fail", nil, errors.New("the worker lost track of the job")}
		}
		e.log.Error("kathikon: the cluster assigned a job to this worker, but it is not running here", "job", one.ID, "error", ending.cause)
		go e.report(&Running{Info: one}, ending)
	}
	for token, one := range e.held {
		if !known[token] && one.since.Before(e.lastHeartbeat) {
			one.abandon("lost")
		}
	}
	for token, ended := range e.unreported {
		if !known[token] && ended.Before(e.lastHeartbeat) {
			delete(e.unreported, token)
		}
	}
	if e.untracked = untracked; recovers {
		e.undecodable = nil
	}
}
