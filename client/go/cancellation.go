package kathikon

import (
	"context"
	"fmt"
	"reflect"
	"runtime"
	"strings"
	"sync"
)

// watched is the context of a handler or a step. It detects whether its cancellation has been received,
// in which case the code may have skipped some of its work.
type watched struct {
	context.Context
	job        *Running        // nil in a step's context
	source     <-chan struct{} // closed by the cancellation
	done       chan struct{}   // closed with one value in its buffer, which the first receiver takes
	start, end sync.Once
}

type watchedKey struct{}

func watch(ctx context.Context, job *Running) *watched {
	w := &watched{Context: ctx, job: job, source: ctx.Done(), done: make(chan struct{}, 1)}
	if outer, ok := ctx.Value(watchedKey{}).(*watched); ok && w.source == outer.done {
		w.source = outer.source // forwarding a cancellation does not count as receiving it
	}
	return w
}

func (w *watched) closeDone() {
	w.end.Do(func() { w.done <- struct{}{}; close(w.done) })
}

func (w *watched) receive() {
	w.closeDone()
	<-w.done
}

// Done implements [context.Context].
func (w *watched) Done() <-chan struct{} {
	if w.job.noteCaller(); w.source == nil {
		return nil
	}
	select {
	case <-w.source:
		w.closeDone()
	default:
		w.start.Do(func() { go func() { <-w.source; w.closeDone() }() })
	}
	return w.done
}

// Err implements [context.Context].
func (w *watched) Err() error {
	err := w.Context.Err()
	if err != nil {
		w.job.noteCaller()
		w.receive()
	}
	return err
}

// Value implements [context.Context].
func (w *watched) Value(key any) any {
	if key == (watchedKey{}) {
		return w
	}
	value := w.Context.Value(key)
	// This is how context.Cause reads a cancellation. An application can also store an unrelated context as a value.
	if inner, ok := value.(context.Context); ok && inner.Err() != nil && w.Context.Err() != nil {
		w.job.noteCaller()
		w.receive()
	}
	return value
}

func (w *watched) wasReceived() bool {
	select {
	case <-w.source:
		w.closeDone() // waits for a concurrent call
		return len(w.done) == 0
	default:
		return false
	}
}

// noteCaller counts a use of the handler's context during a step, because a step's function can use that
// context instead of its own.
func (r *Running) noteCaller() {
	if r != nil && r.countsUse.Load() && !isForwarding() {
		r.countsUse.Store(false) // reading the stack is slow, and one use is enough
		r.uses.Add(1)
	}
}

var ownPackage = reflect.TypeOf(watched{}).PkgPath()

// isForwarding reports whether the caller of a context's method only serves a derived context. That is true of
// this package, and of any goroutine that begins in package context, where it runs no work of the application.
func isForwarding() bool {
	var stack [16]uintptr
	frames := runtime.CallersFrames(stack[:runtime.Callers(4, stack[:])])
	caller, more := frames.Next()
	entry := caller
	for more {
		var frame runtime.Frame
		if frame, more = frames.Next(); !strings.HasPrefix(frame.Function, "runtime.") {
			entry = frame
		}
	}
	return strings.HasPrefix(caller.Function, ownPackage+".") || strings.HasPrefix(entry.Function, "context.")
}

// hasReceivedStop reports whether a stop has reached the handler.
func (r *Running) hasReceivedStop() bool {
	handler := r.watched.Load()
	return r.sawStop.Load() || r.stopReason() != "" && handler != nil && handler.wasReceived()
}

// watchStep returns the context for a step, and a function that reports whether a stop has cut the step short.
func (r *Running) watchStep(ctx context.Context) (context.Context, func() bool) {
	if r.pool == nil || r.stopReason() != "" && ctx.Value(cleanupKey{}) != nil {
		return ctx, func() bool { return false }
	}
	own, uses := watch(ctx, nil), r.uses.Load()
	r.countsUse.Store(true)
	return own, func() bool {
		if r.stopReason() != "" && own.wasReceived() {
			r.sawStop.Store(true)
			return ctx.Err() != nil // also tells an enclosing step
		}
		return r.uses.Load() != uses && r.hasReceivedStop()
	}
}

type cleanupKey struct{}

// CleanupStep is like [Step], but also runs after the job was cancelled, while its lease holds. Use it to
// undo earlier steps, such as a payment. The context that do receives is never cancelled, so set a timeout.
// The step does not start after a shutdown has stopped the handler, because that job will run again.
func CleanupStep[R any](ctx context.Context, name string, do func(context.Context) (R, error)) (R, error) {
	return Step(context.WithValue(detached{ctx}, cleanupKey{}, true), name, do)
}

// admitStep returns an error if a step must not start.
func (r *Running) admitStep(ctx context.Context, name string) error {
	err, reason := ctx.Err(), r.stopReason()
	mayCleanUp := reason == "cancelled" && !r.abandoned.Load() && !r.mayBeOver.Load()
	if err == nil {
		if reason == "" || mayCleanUp && ctx.Value(cleanupKey{}) != nil {
			return nil
		}
		err = context.Canceled
	}
	if reason != "" {
		r.sawStop.Store(true)
	}
	if r.pool != nil {
		text := fmt.Sprintf("kathikon: step %q did not run", name)
		if mayCleanUp {
			text += "; if it cleans up after a cancellation, use CleanupStep"
		}
		r.pool.log.Warn(text, "job", r.ID, "task", r.Task, "reason", or(reason, err.Error()))
	}
	return fmt.Errorf("kathikon: step %q was not started: %w", name, err)
}
