package kathikon

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"os"
	"sync"
	"time"
)

const (
	beatMost     = 20 * time.Second       // longest interval between heartbeats
	turnPause    = 100 * time.Millisecond // first delay after a failed request; doubles
	turnPauseMax = 5 * time.Second
	claimWait    = 1500 * time.Millisecond // long-poll time of a claim, and its response timeout
	lastWord     = time.Second             // timeout for best-effort requests
	forEver      = time.Duration(1 << 62)
)

// engine is the state of a running worker, including the table of jobs that it holds. Each
// heartbeat response is reconciled with that table in both directions, so neither the worker nor
// the cluster can lose track of a job. mu guards all fields below it.
type engine struct {
	*Worker
	lasts  bool            // keep running even if the cluster rejects the worker
	works  context.Context // cancelled only at the end of the shutdown
	over   context.CancelFunc
	keeper keeper
	missed int // consecutive claims without a response

	mu       sync.Mutex
	changed  *sync.Cond
	session  string // empty if no session is open
	number   int    // the cluster's number for the session; changes if it was recreated
	claim    int    // sequence number of the pending claim
	asked    int    // number of jobs that the pending claim requests
	careful  int    // number of upcoming claims that request only one job
	cutClaim context.CancelFunc
	held     map[string]*Running  // by lease token
	busy     int                  // slots in use
	hung     int                  // handlers still running after their time limit
	strange  map[string]int       // by lease token: jobs that only the cluster lists, with the claim that may deliver them
	unread   *verdict             // outcome to report for claimed jobs that could not be decoded
	since    map[string]time.Time // timestamps by kind of problem or unknown task name
	beaten   time.Time            // when the last successful heartbeat was sent
	wished   time.Time            // when the worker last polled for a control request
	wish     string
	quiet    bool // claim no more jobs, but let running jobs continue
	stopping bool
	hurries  bool // skip the grace period
	err      error
}

// watchdogState is what the watchdog process needs to clean up after a crash. Each update sends the
// full state as one line of JSON.
type lastWill struct {
	Config  Config
	Session string
	Groups  map[int]bool // process groups started by handlers
	Bye     bool         // the worker shut down gracefully
}

func newEngine(ctx context.Context, w *Worker) *engine {
	e := &engine{Worker: w, cutClaim: func() {}, held: map[string]*Running{}, strange: map[string]int{}}
	e.since = map[string]time.Time{"refused": time.Unix(0, 0)} // a rejection before the first successful claim is fatal
	e.works, e.over = context.WithCancel(detached{ctx})
	e.changed = sync.NewCond(&e.mu)
	return e
}

// set calls change with the lock held, then wakes all waiters.
func (e *engine) set(change func()) {
	e.mu.Lock()
	defer e.mu.Unlock()
	change()
	e.changed.Broadcast()
}

// until waits until the condition holds, the timeout expires or the engine stops. The caller must
// hold the lock.
func (e *engine) until(most time.Duration, condition func() bool) {
	late := false
	timer := time.AfterFunc(most, func() { e.set(func() { late = true }) })
	defer timer.Stop()
	for !condition() && !late && e.works.Err() == nil {
		e.changed.Wait()
	}
}

func (e *engine) stop(err error) {
	e.set(func() { e.stopping = true; e.err = err })
}

func (e *engine) run() error {
	if len(e.handlers) == 0 {
		return errors.New("kathikon: the worker has no handlers: call Handle first")
	}
	e.keeper.tell(func(will *lastWill) { will.Groups = map[int]bool{} })
	if e.client.config.HTTP == nil { // tests with a fake transport need no watchdog
		if err := e.keeper.start(e.works, e.client.config); err != nil {
			e.Log.Warn("kathikon: if this process is killed, its jobs wait until their leases end", "error", err)
		}
	}
	go e.forever(e.claimJobs)
	go e.forever(e.beat)
	e.mu.Lock()
	e.until(forEver, func() bool { return e.stopping })
	e.quiet = true
	e.cutClaim()
	e.Log.Info("kathikon: the worker ends", "jobs", len(e.held))
	idle := func() bool { return len(e.held) == 0 || e.hurries }
	tidy := shortest(2*time.Second, e.Grace/2) // time for cancelled handlers to clean up
	e.until(e.Grace-tidy, idle)
	for _, one := range e.held {
		one.stop("shutdown")
	}
	e.until(tidy, idle)
	if e.hurries {
		e.until(time.Second/2, func() bool { return len(e.held) == 0 })
	}
	session, left, err := e.session, len(e.held), e.err
	e.mu.Unlock()
	e.set(e.over)
	if session != "" {
		last := request{method: http.MethodDelete, path: "/v1/sessions/" + session, timeout: lastWord}
		if trouble := e.client.call(context.Background(), last, nil); trouble != nil {
			e.Log.Warn("kathikon: the jobs at hand go back when their leases end", "error", trouble)
		}
	}
	e.keeper.tell(func(will *lastWill) { will.Bye = true })
	e.Log.Info("kathikon: the worker has ended", "released", left)
	return err
}

// isTransient reports whether the request got no definite response from a node, and so can be
// retried.
func isNoAnswer(err error) bool {
	var why *Error
	return !errors.As(err, &why) || why.Kind == nil || errors.Is(err, ErrUnavailable) || errors.Is(err, ErrOutcomeUnknown)
}

// forever calls step repeatedly until the engine stops. It backs off after errors, so a failure
// neither ends the loop nor makes it spin.
func (e *engine) forever(turn func() error) {
	for pause := turnPause; e.works.Err() == nil; {
		var why *Error
		switch err := turn(); {
		case err == nil:
			pause = turnPause
			continue
		case errors.Is(err, ErrNotFound) || errors.As(err, &why) && why.Type == "session":
			e.set(e.loseSession)
		case isNoAnswer(err):
			e.trouble("no answer", 5*time.Second, err)
		default: // rejected; after startup this may be temporary, for example during token rotation
			if !e.lasts && time.Since(e.first("refused")) > time.Minute {
				e.stop(err)
			} else if e.trouble("the cluster refuses this worker", time.Minute, err) {
				e.hear(err, nil)
			}
			pause = turnPauseMax
		}
		sleep(e.works, pause)
		pause = shortest(2*pause, turnPauseMax)
	}
}

// firstSeen returns the time of the first call with this key.
func (e *engine) first(what string) time.Time {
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
func (e *engine) trouble(what string, often time.Duration, err error) bool {
	e.mu.Lock()
	defer e.mu.Unlock()
	if time.Since(e.since[what]) < often || e.works.Err() != nil {
		return false
	}
	e.since[what] = time.Now()
	e.Log.Warn("kathikon: "+what, "error", err)
	return true
}

// open creates or renews the session and applies any control request (quiet or stop) in the
// response.
func (e *engine) open(id string) error {
	host, _ := os.Hostname()
	who := words{"name": cut(e.Name, 64), "host": cut(host, 64), "pid": os.Getpid()}
	var answer struct {
		Number int
		Wish   string
	}
	if err := e.client.Request(e.works, http.MethodPut, "/v1/sessions/"+id, who, &answer); err != nil {
		return err
	}
	e.set(func() {
		e.wished = time.Now()
		if e.session == "" {
			e.session, e.number, e.claim, e.asked, e.beaten = id, answer.Number, 1, 0, e.wished
			e.keeper.tell(func(will *lastWill) { will.Session = id })
		} else if e.number != answer.Number {
			e.loseSession()
		}
		if answer.Wish != "" && answer.Wish != e.wish {
			e.Log.Info("kathikon: an operator's wish", "wish", answer.Wish)
			e.wish, e.quiet, e.stopping = answer.Wish, true, e.stopping || answer.Wish == "stop"
			e.cutClaim()
		}
	})
	return nil
}

// loseSession forgets the session and stops its jobs, which other workers may now hold. The caller
// must hold the lock.
func (e *engine) loseSession() {
	e.Log.Warn("kathikon: the cluster had not heard of this worker for too long", "lost", len(e.held))
	e.session, e.strange = "", map[string]int{}
	e.cutClaim()
	for _, one := range e.held {
		one.stop("lost")
	}
}

// claimJobs sends one claim and starts the jobs that it returns. A retried claim keeps its sequence
// number and count, so the cluster resends the jobs from a lost response.
func (e *engine) claimJobs() error {
	ctx, cut := context.WithCancel(e.works)
	defer cut()
	e.mu.Lock()
	e.until(forEver, func() bool {
		isFree := e.busy < e.Concurrency && len(e.held) < 2*e.Concurrency && e.unread == nil && !e.quiet
		return e.session != "" && (e.asked > 0 || isFree)
	})
	if e.asked == 0 {
		e.asked = e.Concurrency - e.busy
		if e.careful > 0 {
			e.asked, e.careful = 1, e.careful-1
		}
	}
	wait := claimWait
	if e.quiet {
		wait = 0
	}
	e.cutClaim = cut
	body := words{"queues": e.queues(), "count": e.asked, "session": e.session, "number": e.claim, "wait_ms": wait.Milliseconds()}
	e.mu.Unlock()
	var answer page
	patience := shortest(claimWait*time.Duration(1+e.missed), 10*time.Second) // all nodes may be slow
	err := e.client.call(ctx, request{method: http.MethodPost, path: "/v1/jobs/claim", body: body, wait: wait, timeout: patience, once: true}, &answer)
	if ctx.Err() != nil {
		return nil // retry immediately, unless the worker has stopped
	}
	isUnread := errors.Is(err, errUnreadable)
	if err != nil && !isUnread {
		e.missed++
		return err
	}
	e.set(func() {
		if isUnread { // after the next heartbeat, release the jobs and claim them singly; fail a lone job
			e.unread, e.careful = &verdict{"release", nil, err}, 2*e.Concurrency
			if e.asked == 1 {
				e.unread = forGood(fmt.Errorf("its worker cannot read it: %w", err))
			}
		}
		e.claim, e.asked, e.missed = e.claim+1, 0, 0
		delete(e.since, "refused")
		for _, one := range answer.Jobs {
			running := newRunning(e.works, one, e)
			e.held[one.Token] = running
			e.busy++
			go e.job(running, e.quiet)
		}
	})
	return nil
}

// queues returns the configured queues, or the tasks' queues if none are configured.
func (e *engine) queues() []string {
	found, seen := e.Queues, map[string]bool{}
	for _, one := range e.handlers {
		if len(e.Queues) == 0 && !seen[one.queue] {
			seen[one.queue] = true
			found = append(found, one.queue)
		}
	}
	return found
}

func (r *Running) lease() time.Duration { return time.Duration(r.LeaseMS) * time.Millisecond }

// heartbeat opens the session if necessary and sends a heartbeat when one is due. Heartbeats are
// due three times per shortest lease.
func (e *engine) beat() error {
	e.mu.Lock()
	often := beatMost
	for _, one := range e.held {
		often = shortest(often, one.lease()/3)
		if time.Since(one.since) > one.lease() && time.Since(e.beaten) > one.lease() {
			one.stop("lost") // no response for a whole lease; still report, as the cluster checks the lease token
		}
	}
	session, isDue, asks := e.session, time.Since(e.beaten) >= often || e.unread != nil, time.Since(e.wished) >= beatMost
	e.mu.Unlock()
	if session == "" || asks {
		return e.open(or(session, newID()))
	}
	sleep(e.works, turnPause)
	if !isDue {
		return nil
	}
	sent, answer := time.Now(), page{}
	err := e.client.call(e.works, request{method: http.MethodPost, path: "/v1/sessions/" + session + "/heartbeat", timeout: silence}, &answer)
	e.set(func() {
		if err == nil && e.session == session {
			e.beaten = sent
			e.compare(answer.Jobs)
		}
	})
	return err
}

// reconcile compares the jobs in a heartbeat response with the jobs that the worker holds.
// Responses to claims and heartbeats can arrive in either order. The caller must hold the lock.
func (e *engine) compare(theirs []Info) {
	known, strange := map[string]bool{}, map[string]int{}
	for _, one := range theirs {
		known[one.Token] = true
		claim, isOld := e.strange[one.Token]
		said := or(e.unread, &verdict{"fail", nil, errors.New("its worker has lost sight of it")})
		if held := e.held[one.Token]; held != nil {
			if one.CancelRequested {
				held.stop("cancelled")
			}
			continue
		} else if e.unread == nil && (!isOld || claim == e.claim && e.asked > 0) {
			if !isOld { // the claim's response may have been lost, so resend the claim now
				e.cutClaim()
			}
			strange[one.Token] = e.claim
			continue
		}
		e.Log.Error("kathikon: a job came, and does not run", "job", one.ID, "error", said.cause)
		go e.report(&Running{Info: one}, said)
	}
	for token, one := range e.held {
		if !known[token] && one.since.Before(e.beaten) {
			one.stop("lost")
		}
	}
	e.strange, e.unread = strange, nil
}
