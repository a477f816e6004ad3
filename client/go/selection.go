package kathikon

import (
	"context"
	"net/http"
	"net/url"
	"strings"
)

// jobStates has the order in which jobs advance, so that a scan follows them.
var jobStates = []string{"scheduled", "retryable", "available", "executing", "completed", "discarded", "cancelled"}

var waitingStates, unfinishedStates, finalStates = jobStates[:3], jobStates[:4], jobStates[4:]

// Selection is the set of jobs that match some filters. Each filter returns a new Selection:
//
//	result, err := client.Jobs().Queue("mail").Tag("user-7").CancelAll(ctx)
//
// An empty filter causes [ErrInvalid], and so does a bulk action without a filter.
type Selection struct {
	client *Client
	where  map[string]string
	states []string
	isFull bool
	err    error
}

// BulkResult summarizes a bulk action.
type BulkResult struct {
	_       struct{}
	Done    int    // jobs that were changed
	Refused int    // jobs that could not be changed
	Reason  string // why the first of those jobs could not be changed
	GivenUp int    // stopped jobs that will no longer resume
	Resumed int    // stopped jobs that a retry resumed directly
	Stopped int    // retried jobs that stopped again
	Expired int    // retried jobs that had expired
}

// Jobs selects all jobs.
func (c *Client) Jobs() Selection { return Selection{client: c} }

// Queue selects the jobs in a queue.
func (s Selection) Queue(name string) Selection { return s.with("queue", name) }

// Task selects the jobs with a task name.
func (s Selection) Task(name string) Selection { return s.with("task", name) }

// Tag selects the jobs with a tag.
func (s Selection) Tag(tag string) Selection { return s.with("tag", tag) }

// Group selects the jobs of a group.
func (s Selection) Group(key string) Selection { return s.with("group", key) }

// Batch selects the members of a batch.
func (s Selection) Batch(id string) Selection { return s.with("batch", id) }

// Waiting selects the scheduled, retryable and available jobs.
func (s Selection) Waiting() Selection { return s.States(waitingStates...) }

// States selects the jobs that are in any of the states.
func (s Selection) States(states ...string) Selection {
	left := map[string]bool{}
	for _, state := range states {
		left[state] = true
	}
	s.states = nil
	for _, state := range jobStates {
		if left[state] {
			s.states = append(s.states, state)
			delete(left, state)
		}
	}
	if len(states) == 0 || len(left) > 0 {
		s.err = invalid("states", "expected some of %s, not %q", strings.Join(jobStates, ", "), states)
	}
	return s
}

// Full makes [Selection.Each] include each job's arguments and result, which is slower.
func (s Selection) Full() Selection {
	s.isFull = true
	return s
}

func (s Selection) with(name, value string) Selection {
	if value == "" || s.where[name] != "" {
		s.err = invalid(name, "this filter needs exactly one non-empty value")
	}
	where := map[string]string{name: value}
	for key, earlier := range s.where {
		where[key] = earlier
	}
	s.where = where
	return s
}

// statesOr returns the selected states, or else the default states.
func (s Selection) statesOr(defaults []string) []string {
	if s.states != nil {
		return s.states
	}
	return defaults
}

// eachState calls visit for each state, and stops at the first error.
func eachState(states []string, visit func(state string) error) error {
	for _, state := range states {
		if err := visit(state); err != nil {
			return err
		}
	}
	return nil
}

// request works like [Client.Request], but treats an unused queue as empty.
func (s Selection) request(ctx context.Context, method, path string, body, response any) error {
	err := s.client.Request(ctx, method, path, body, response)
	if s.where["queue"] != "" {
		return ignoreNotFound(err)
	}
	return err
}

// Each calls visit for each job, one page at a time. It stops at the first error and returns it.
func (s Selection) Each(ctx context.Context, visit func(*Info) error) error {
	if s.err != nil {
		return s.err
	}
	return eachState(s.statesOr(jobStates), func(state string) error {
		query := url.Values{"state": {state}}
		for name, value := range s.where {
			query.Set(name, value)
		}
		if s.isFull {
			query.Set("whole", "true")
		}
		return eachRow(ctx, s.request, "/v1/jobs", query, func(record *jobRecord) error {
			job := record.info()
			return visit(&job)
		})
	})
}

// Count returns the number of jobs. The cluster scans them, so prefer [Client.Queue] for a whole queue.
func (s Selection) Count(ctx context.Context) (int, error) {
	total, err := s.run(ctx, "retry", jobStates, fields{"dry": true}) // a dry cancel would also scan for stopped jobs
	return total.Done, err
}

// CancelAll cancels the waiting jobs, and asks the running jobs to stop.
func (s Selection) CancelAll(ctx context.Context) (BulkResult, error) {
	return s.run(ctx, "cancel", unfinishedStates, fields{"request": true})
}

// RetryAll retries the discarded jobs, or the jobs in the selected states.
func (s Selection) RetryAll(ctx context.Context) (BulkResult, error) {
	return s.run(ctx, "retry", []string{"discarded"}, fields{})
}

// DeleteAll deletes the finished jobs, or the jobs in the selected states.
func (s Selection) DeleteAll(ctx context.Context) (BulkResult, error) {
	return s.run(ctx, "delete", finalStates, fields{})
}

func (s Selection) run(ctx context.Context, action string, states []string, first fields) (total BulkResult, err error) {
	if s.err != nil {
		return total, s.err
	}
	if s.where == nil && s.states == nil && first["dry"] == nil {
		return total, invalid("where", "a bulk %s needs a filter, such as Jobs().Queue(name)", action)
	}
	where := fields{"states": s.statesOr(states)}
	for name, value := range s.where {
		where[name] = value
	}
	first["where"] = where
	for body := first; ; {
		var part struct {
			Done, Refused, Resumed, Stopped, Expired int
			GivenUp                                  int `json:"given_up"`
			Detail, Next                             string
		}
		path := "/v1/jobs/" + action
		if action == "delete" && body["where"] != nil {
			// The continuation token comes first, so that a resent request finds the jobs that a failed node has cancelled.
			path += "?run_ms=0"
		}
		failure := s.request(ctx, http.MethodPost, path, body, &part)
		total.Done += part.Done
		total.GivenUp += part.GivenUp
		total.Resumed += part.Resumed
		total.Stopped += part.Stopped
		total.Expired += part.Expired
		if part.Refused > 0 {
			total.Refused, total.Reason = total.Refused+part.Refused, or(total.Reason, part.Detail)
		}
		if failure != nil || part.Next == "" {
			return total, failure
		}
		body = fields{"next": part.Next}
	}
}
