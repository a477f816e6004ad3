package kathikon

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"runtime/debug"
	"strings"
	"sync/atomic"
	"time"
)

const resultBytes = 65536 // largest result that the cluster accepts

// outcome is the request that ends an attempt: an API verb and its body fields. It implements error
// so that a handler can return it.
type outcome struct {
	verb   string
	fields fields
	cause  error
}

type fields map[string]any

func (v *outcome) Error() string { return v.cause.Error() }
func (v *outcome) Unwrap() error { return v.cause }

// Discard wraps err so that, when a handler returns it, the job fails permanently and is not
// retried.
func Discard(err error) error { return permanentFailure(err) }

func permanentFailure(err error) *outcome { return &outcome{"fail", fields{"permanent": true}, err} }

// RetryAfter wraps err so that, when a handler returns it, the attempt fails and the job is retried
// after delay.
func RetryAfter(delay time.Duration, err error) error {
	return &outcome{"fail", fields{"retry_in_ms": delay.Milliseconds()}, err}
}

// Snooze returns an error that a handler can return to run its job again after delay. The attempt
// does not count toward the job's limit.
func Snooze(delay time.Duration) error {
	return &outcome{"snooze", fields{"delay_ms": delay.Milliseconds() + 1}, fmt.Errorf("snoozed for %s", delay)}
}

// Running is the job that a handler is processing. Get it with [Current].
type Running struct {
	Info
	ctx      context.Context
	cancel   context.CancelFunc
	engine   *engine // nil in tests
	since    time.Time
	reason   atomic.Value
	progress atomic.Pointer[fields] // latest progress update that has not been sent
}

type runningKey struct{}

// Current returns the job that belongs to a handler's context. For any other context, such as in a
// test, it returns an empty job.
func Current(ctx context.Context) *Running {
	if found, ok := ctx.Value(runningKey{}).(*Running); ok {
		return found
	}
	return newRunning(ctx, Info{}, nil)
}

func newRunning(ctx context.Context, info Info, e *engine) *Running {
	r := &Running{Info: info, engine: e, since: time.Now()}
	r.ctx, r.cancel = context.WithCancel(context.WithValue(ctx, runningKey{}, r))
	return r
}

// StopReason returns why the handler's context was cancelled: "cancelled", "lost" (the lease
// expired), "time limit" or "shutdown". It returns "" if the handler has not been asked to stop.
func (r *Running) StopReason() string {
	reason, _ := r.reason.Load().(string)
	return reason
}

func (r *Running) stop(reason string) {
	r.reason.CompareAndSwap(nil, reason)
	r.cancel()
}

// Progress reports how far the job has come, as a percentage and a note of up to 255 bytes. It
// never blocks or fails. The worker sends the latest update in the background.
func (r *Running) Progress(percent int, note string) {
	r.progress.Store(&fields{"token": r.Token, "percent": percent, "note": truncate(note, 255)})
}

// Before calls the function each once per upstream job. For a callback job, the upstream jobs are
// the batch's members. Otherwise they are the dependencies in [Options.After]. Use Result for a
// job's return value and [Info.LastError] for its failure reason. After the last job, Before
// returns [ErrResultsGone] if some jobs were removed or the user may not inspect them.
func (r *Running) Before(each func(*Info) error) error {
	if r.engine == nil {
		return errors.New("kathikon: Before needs a cluster; use kathikontest.Node")
	}
	last, err := r.engine.client.pages(r.ctx, jobPath(r.ID, "/before?limit=1000"), each)
	if err == nil && (last.Kind == "nothing" || last.Gone > 0) {
		err = &Error{Kind: ErrResultsGone, Detail: fmt.Sprintf("missing upstream jobs: %d. They or their batch were removed, or you lack permission to inspect their queues", last.Gone)}
	}
	return err
}

// job runs a claimed job and reports its outcome. It frees the job's slot before it reports.
func (e *engine) job(r *Running, isLate bool) {
	defer r.cancel()
	ending := &outcome{verb: "release"} // used if the job arrived after the worker stopped claiming
	if one, isKnown := e.handlers[r.Task]; !isKnown {
		ending = e.unknownTask(r)
	} else if !isLate {
		ending = e.attempt(r, one.manner)
	}
	e.set(func() { e.busy-- })
	e.report(r, ending)
	e.set(func() { delete(e.held, r.Token) })
}

// attempt runs the handler and returns the outcome. It returns at the time limit even if the
// handler is still running.
func (e *engine) attempt(r *Running, manner Manner) (ending *outcome) {
	done := make(chan *outcome, 1)
	go func() { done <- r.outcome(e.do(r)) }()
	tick, limit := time.NewTicker(500*time.Millisecond), time.NewTimer(manner.TimeLimit)
	defer tick.Stop()
	defer limit.Stop()
	for ending == nil {
		select {
		case ending = <-done:
		case <-tick.C:
		case <-limit.C:
			if manner.TimeLimit > 0 {
				ending = &outcome{"fail", nil, errors.New("time limit")}
				r.stop("time limit")
				e.trackHung(done)
			}
		}
		if progress := r.progress.Swap(nil); progress != nil {
			progressRequest := request{method: http.MethodPost, path: jobPath(r.ID, "/progress"), body: progress, timeout: bestEffortTimeout}
			if err := e.client.call(e.lifetime, progressRequest, nil); err != nil {
				e.Log.Info("kathikon: progress was not stored", "job", r.ID, "error", err)
			}
		}
	}
	attrs := []any{"job", r.ID, "task", r.Task, "attempt", r.Attempt, "took", time.Since(r.since).Round(time.Millisecond)}
	if ending.verb == "complete" {
		e.Log.Info("kathikon: job done", attrs...)
		return ending
	}
	how := map[string]string{"fail": "failed", "snooze": "was snoozed", "release": "was requeued"}[ending.verb]
	e.Log.Warn("kathikon: job "+how, append(attrs, "error", ending.cause)...)
	if ending.verb == "fail" && ending.fields == nil { // an ordinary failure, not Discard or RetryAfter
		e.notifyError(ending.cause, r)
		if manner.Backoff != nil {
			ending.fields = fields{"retry_in_ms": manner.Backoff(r.Attempt).Milliseconds()}
		}
	}
	return ending
}

// Try runs a job's handler in this process without a cluster and returns the handler's result. It
// is intended for tests.
func (w *Worker) Try(ctx context.Context, job Info) (any, error) {
	return w.do(newRunning(ctx, job, nil))
}

// do calls the handler through Around and converts a panic into an error.
func (w *Worker) do(r *Running) (result any, err error) {
	defer func() {
		if found := recover(); found != nil {
			err = fmt.Errorf("panic: %v\n%s", found, debug.Stack())
		}
	}()
	one, isKnown := w.handlers[r.Task]
	if !isKnown {
		return nil, fmt.Errorf("no handler for task %s", r.Task)
	}
	if w.Around == nil {
		return one.do(r.ctx, r.Args)
	}
	failed := errors.New("Around did not call do")
	err = w.Around(r.ctx, func(ctx context.Context) error {
		result, failed = one.do(ctx, r.Args)
		return failed
	})
	if err == nil {
		err = failed // the job fails even if Around ignored the handler's error
	}
	return result, err
}

// notifyError calls OnError, and logs any panic in that callback.
func (e *engine) notifyError(err error, r *Running) {
	defer func() {
		if found := recover(); found != nil {
			e.Log.Error("kathikon: OnError panicked", "error", found)
		}
	}()
	if e.OnError != nil {
		e.OnError(err, r)
	}
}

// trackHung counts a handler that is still running after its time limit. A goroutine cannot be
// killed, so the worker stops when too many handlers hang.
func (e *engine) trackHung(done <-chan *outcome) {
	e.set(func() {
		if e.hung++; e.hung > e.Concurrency {
			e.stopping, e.err = true, fmt.Errorf("kathikon: %d handlers are still running after their time limit", e.hung)
		}
	})
	go func() { <-done; e.set(func() { e.hung-- }) }()
}

// unknownTask returns the outcome for a job that has no handler. During a deploy, new tasks can
// arrive before the workers that handle them, so such jobs are snoozed for the first 10 minutes.
func (e *engine) unknownTask(r *Running) *outcome {
	why := fmt.Errorf("no handler for task %s", r.Task)
	if time.Since(e.firstSeen("name "+r.Task)) > 10*time.Minute {
		return &outcome{"fail", nil, why}
	}
	e.warnEvery("requeuing jobs for another worker: "+r.Task, time.Minute, why)
	return &outcome{"snooze", fields{"delay_ms": 10_000}, why}
}

// report sends a job's outcome and retries until a node responds. If the cluster rejects the
// outcome as invalid, report fails the job permanently with that error as the reason.
func (e *engine) report(r *Running, ending *outcome) {
	wasRejected := false
	for pause := minBackoff; e.lifetime.Err() == nil; pause = shortest(2*pause, maxBackoff) {
		body := fields{"token": r.Token}
		for name, value := range ending.fields {
			body[name] = value
		}
		if ending.verb == "fail" {
			body["reason"] = truncate(ending.cause.Error(), 4096) // the cluster stores no more than this
		}
		err := e.client.Request(e.lifetime, http.MethodPost, jobPath(r.ID, "/"+ending.verb), body, nil)
		if err == nil {
			return
		} else if errors.Is(err, ErrInvalid) && !wasRejected {
			wasRejected = true
			ending = permanentFailure(fmt.Errorf("the cluster rejected the outcome: %w", err))
		} else if !isTransient(err) && !errors.Is(err, ErrRefused) {
			e.Log.Warn("kathikon: the outcome was not recorded", "job", r.ID, "error", err)
			return
		}
		e.warnEvery("cannot report the outcome yet", 5*time.Second, err)
		sleep(e.lifetime, pause)
	}
}

// outcome converts a handler's return values into the outcome to report.
func (r *Running) outcome(result any, err error) *outcome {
	var ending *outcome
	switch why := r.StopReason(); { // a stopped handler may return any error, such as "signal: killed"
	case errors.As(err, &ending):
		return &outcome{ending.verb, ending.fields, err}
	case err != nil && why == "cancelled":
		return &outcome{"fail", fields{"confirm_cancel": true}, err}
	case err != nil && (why == "shutdown" || why == "lost"): // requeue the job if the lease is still valid
		return &outcome{"release", nil, err}
	case err != nil:
		return &outcome{"fail", nil, err}
	case result == nil:
		return &outcome{verb: "complete"}
	}
	text, err := encode(result)
	if err == nil && len(text) > resultBytes {
		err = fmt.Errorf("the result has %d bytes; the limit is %d", len(text), resultBytes)
	}
	if err != nil { // a retry would fail in the same way
		return permanentFailure(err)
	}
	return &outcome{"complete", fields{"result": result}, nil}
}

// truncate returns text as valid UTF-8 of at most the given number of bytes.
func truncate(text string, bytes int) string {
	if text = strings.ToValidUTF8(text, "\ufffd"); len(text) > bytes {
		text = strings.ToValidUTF8(text[:bytes], "")
	}
	return text
}
