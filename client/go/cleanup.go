package kathikon

import (
	"context"
	"fmt"
	"sync/atomic"
)

// watchedContext is a handler's context. It notes whether the handler watches for a stop, because only
// such a handler can have received a cancellation.
type watchedContext struct {
	context.Context
	isWatched atomic.Bool
}

func (c *watchedContext) Done() <-chan struct{} {
	c.isWatched.Store(true)
	return c.Context.Done()
}

func (c *watchedContext) Err() error {
	err := c.Context.Err()
	if err != nil {
		c.isWatched.Store(true)
	}
	return err
}

// admitStep returns an error if a step must not start. After a cancellation, a step with a detached
// context is cleanup. But a handler can also detach its ordinary steps and rely on Step to stop it, so
// the handler must have watched its context since its latest detached step.
func (r *Running) admitStep(ctx context.Context, name string) error {
	err, reason := ctx.Err(), r.stopReason()
	switch {
	case err != nil:
	case reason == "":
		if ctx != r.ctx && ctx.Done() == nil {
			r.ctx.isWatched.Store(false)
		}
		return nil
	case reason == "cancelled" && r.ctx.isWatched.Load() && !r.abandoned.Load() && !r.mayBeOver.Load():
		return nil
	default:
		err = context.Canceled
	}
	if r.engine != nil {
		r.engine.log.Warn(fmt.Sprintf("kathikon: step %q did not run", name), "job", r.ID, "task", r.Task, "reason", or(reason, err.Error()))
	}
	return fmt.Errorf("kathikon: step %q was not started: %w", name, err)
}
