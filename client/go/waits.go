package kathikon

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"net/url"
	"strings"
	"time"

	"kathikon.example/kathikon.git/client/go/internal/dropped"
)

// A long poll occupies a connection, so a client's further waits take turns to send short polls.
const maxLongPolls, maxShortPolls, maxPollInterval = 64, 8, time.Second

// poll decodes the record at path into found. If wait is positive, poll either sends a long poll, or
// pauses before a short poll.
func (c *Client) poll(ctx context.Context, path string, wait, pause time.Duration, found any) error {
	if wait > 0 {
		timer := time.NewTimer(pause)
		defer timer.Stop()
		select {
		case c.longPolls <- struct{}{}:
			defer func() { <-c.longPolls }()
			return c.call(ctx, request{method: http.MethodGet, path: path, wait: wait}, found)
		case <-timer.C:
		case <-ctx.Done():
		}
	}
	select {
	case c.shortPolls <- struct{}{}:
		defer func() { <-c.shortPolls }()
		return c.Request(ctx, http.MethodGet, path, nil, found)
	case <-ctx.Done():
		return ctx.Err()
	}
}

// Wait blocks until a job has finished and returns its record. It returns [ErrNotEnded] if the
// context is done first.
func (c *Client) Wait(ctx context.Context, id string) (*Info, error) {
	found := &Info{}
	return found, c.waitUntilFinished(ctx, jobPath(id, ""), found, &found.State, func() string {
		if len(found.Errors) == 0 {
			return "see `kathikon show " + id + "`"
		}
		headline, _, _ := strings.Cut(found.LastError(), "\n")
		return "last error: " + headline
	})
}

// waitUntilFinished decodes a job or batch into found. advice returns the end of a timeout's message.
func (c *Client) waitUntilFinished(ctx context.Context, path string, found any, state *string, advice func() string) error {
	wait := 30 * time.Second // short enough for the idle timeouts of proxies
	if len(c.nodes) > 1 {
		// Use a short poll, because detecting a hung node takes the poll time plus nodeTimeout.
		wait = nodeTimeout / 2
	}
	for pause := minBackoff; ; pause = shortest(2*pause, maxPollInterval) {
		err := c.poll(ctx, path, wait, pause, found)
		switch *state {
		case "completed", "cancelled", "discarded", "succeeded", "failed": // the last two are batch states
			return err
		}
		if ctx.Err() != nil {
			return &Error{Kind: ErrNotEnded, Detail: fmt.Sprintf("%s has not finished yet: it is %s; %s", path, or(*state, "unknown"), advice()), cause: ctx.Err()}
		} else if err != nil {
			return err
		}
	}
}

// waitForRelay blocks until a spooled job has reached the cluster.
func (c *Client) waitForRelay(ctx context.Context, id string) error {
	for {
		err := c.poll(ctx, jobPath(id, ""), 0, 0, nil)
		if ctx.Err() == nil && !errors.Is(err, ErrNotFound) && !errors.Is(err, ErrUnavailable) {
			return err
		} else if !sleep(ctx, probeInterval) {
			return &Error{Kind: ErrNotEnded, Detail: fmt.Sprintf("job %s is in the spool and has not reached the cluster yet", id), cause: ctx.Err()}
		}
	}
}

// Wait blocks until the job has completed. It returns a *[JobError] if the job was discarded or
// cancelled, and [ErrNotEnded] if the context is done first. For a spooled job, Wait also waits until
// the relay has delivered the job.
func (j *Job[R]) Wait(ctx context.Context) error {
	_, err := j.completed(ctx)
	return err
}

// Result works like [Job.Wait], and returns the handler's result as [Info.DecodeResult] does.
func (j *Job[R]) Result(ctx context.Context) (result R, err error) {
	found, err := j.completed(ctx)
	if err == nil {
		err = found.DecodeResult(&result)
	}
	return result, err
}

func (j *Job[R]) completed(ctx context.Context) (*Info, error) {
	if j.Outcome == "spooled" {
		if err := j.client.waitForRelay(ctx, j.ID); err != nil {
			return nil, err
		}
	}
	found, err := j.client.Wait(ctx, j.ID)
	if err == nil && found.State != "completed" {
		err = &JobError{found}
	}
	return found, err
}

// JobError reports that a job was discarded or cancelled, and so has no result.
type JobError struct{ Job *Info }

func (e *JobError) Error() string {
	if len(e.Job.Errors) == 0 {
		return fmt.Sprintf("kathikon: job %s was %s", e.Job.ID, e.Job.State)
	}
	return fmt.Sprintf("kathikon: job %s was %s: %s", e.Job.ID, e.Job.State, e.Job.LastError())
}

// DecodeResult decodes the job's result into value with encoding/json, unless the job has no result.
// It returns [ErrResultDropped] if the result was too large or not JSON.
func (i *Info) DecodeResult(value any) error {
	if cause, isDropped := dropped.Cause(i.Result); isDropped || i.dropCause != nil {
		return &Error{Kind: ErrResultDropped, Detail: fmt.Sprintf("job %s has completed, but its result was dropped: %s", i.ID, *or(i.dropCause, &cause))}
	} else if len(i.Result) == 0 {
		return nil
	}
	return json.Unmarshal(i.Result, value)
}

// eachResult calls each for the jobs that the route at path lists.
func (c *Client) eachResult(ctx context.Context, path string, each func(*Info) error) error {
	last, err := eachPage(ctx, c.Request, path, url.Values{}, func(job *Info) error {
		if cause, isDropped := dropped.Cause(job.Result); isDropped { // json.Unmarshal would decode the marker into an empty struct
			job.Result, job.dropCause = nil, &cause
		}
		return each(job)
	})
	if err == nil && (last.Kind == "nothing" || last.Gone > 0) {
		err = &Error{Kind: ErrResultsGone, Detail: fmt.Sprintf("missing upstream jobs: %d. They or their batch were removed, "+
			"they are running again, or you may not inspect or claim from their queues", last.Gone)}
	}
	return err
}
