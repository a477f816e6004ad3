package kathikon

import (
	"context"
	"encoding/json"
	"errors"
	"net/http"
	"net/url"
	"sort"
)

// QueueInfo is the cluster's record of a queue.
type QueueInfo struct {
	_      struct{}
	Name   string
	Paused bool
	Counts map[string]int // number of jobs in each state
	// OldestAvailableMS is the Unix time in milliseconds since which the oldest available job has waited, or 0.
	OldestAvailableMS int64 `json:"oldest_available_ms"`
}

// ScheduleInfo is the cluster's record of a schedule.
type ScheduleInfo struct {
	_                        struct{}
	Name, Cron, Zone, Missed string
	Paused                   bool
	SkipOverlap              bool  `json:"skip_overlap"`
	DueAtMS                  int64 `json:"due_at_ms"` // Unix time of the next run in milliseconds, or 0
	Job                      Info  // the template, without its arguments
}

// WorkerInfo is the cluster's record of a worker.
type WorkerInfo struct {
	_              struct{}
	ID, Name, Host string
	PID            int
	Jobs           int // number of jobs that the worker holds
	Queues         []string
}

// FindUnique returns the job that holds a unique key, or nil. A non-empty queue limits the search.
func (c *Client) FindUnique(ctx context.Context, unique, queue string) (*Info, error) {
	var response struct{ Job *Info }
	err := c.Request(ctx, http.MethodGet, "/v1/unique?"+url.Values{"key": {unique}, "queue": {queue}}.Encode(), nil, &response)
	return response.Job, err
}

// Queue returns the record of a queue. An unused queue has zero counts.
func (c *Client) Queue(ctx context.Context, name string) (*QueueInfo, error) {
	found := &QueueInfo{Name: name, Counts: map[string]int{}}
	for _, state := range jobStates {
		found.Counts[state] = 0
	}
	return found, ignoreNotFound(c.requestNamed(ctx, http.MethodGet, "queues", name, "", nil, found))
}

// Queues calls visit for each queue. It stops at the first error and returns it.
func (c *Client) Queues(ctx context.Context, visit func(*QueueInfo) error) error {
	return eachRow(ctx, c.Request, "/v1/queues", url.Values{"whole": {"true"}}, visit)
}

// PauseQueue stops workers from claiming a queue's jobs. Operators see the reason, which may be empty.
func (c *Client) PauseQueue(ctx context.Context, name, reason string) error {
	return c.requestNamed(ctx, http.MethodPost, "queues", name, "/pause", fields{"reason": reason}, nil)
}

// ResumeQueue lets workers claim a queue's jobs again.
func (c *Client) ResumeQueue(ctx context.Context, name string) error {
	return c.requestNamed(ctx, http.MethodPost, "queues", name, "/resume", nil, nil)
}

// Schedules calls visit for each schedule. It stops at the first error and returns it.
func (c *Client) Schedules(ctx context.Context, visit func(*ScheduleInfo) error) error {
	return eachRow(ctx, c.Request, "/v1/schedules", url.Values{}, visit)
}

// PauseSchedule skips a schedule's runs until it is resumed. The name includes the prefix.
func (c *Client) PauseSchedule(ctx context.Context, name string) error {
	return c.requestNamed(ctx, http.MethodPost, "schedules", name, "/pause", nil, nil)
}

// ResumeSchedule resumes a paused schedule.
func (c *Client) ResumeSchedule(ctx context.Context, name string) error {
	return c.requestNamed(ctx, http.MethodPost, "schedules", name, "/resume", nil, nil)
}

// DeleteSchedule deletes a schedule. Deleting a schedule that does not exist is not an error.
func (c *Client) DeleteSchedule(ctx context.Context, name string) error {
	return ignoreNotFound(c.requestNamed(ctx, http.MethodDelete, "schedules", name, "", nil, nil))
}

// Workers returns the cluster's workers.
func (c *Client) Workers(ctx context.Context) (workers []WorkerInfo, err error) {
	queues := map[string][]string{}
	err = eachRow(ctx, c.Request, "/v1/sessions/queues", url.Values{}, func(claim *struct{ Session, Queue string }) error {
		queues[claim.Session] = append(queues[claim.Session], claim.Queue)
		return nil
	})
	if err != nil {
		return nil, err
	}
	err = eachRow(ctx, c.Request, "/v1/sessions", url.Values{}, func(worker *WorkerInfo) error {
		worker.Queues = queues[worker.ID]
		sort.Strings(worker.Queues)
		workers = append(workers, *worker)
		return nil
	})
	return workers, err
}

func (c *Client) requestNamed(ctx context.Context, method, kind, name, verb string, body, response any) error {
	if name == "" {
		return invalid("name", "must not be empty")
	}
	return c.Request(ctx, method, "/v1/"+kind+"/"+url.PathEscape(name)+verb, body, response)
}

type requester = func(ctx context.Context, method, path string, body, response any) error

// page is a part of a list.
type page[Row any] struct {
	Jobs, Queues, Schedules, Sessions []Row // a list has one of these keys
	Cursor                            string

	// Only a list of upstream jobs has these fields.
	Kind  string
	Gone  int
	Batch json.RawMessage
}

// eachRow calls visit for each row of a list, one page at a time.
func eachRow[Row any](ctx context.Context, send requester, path string, query url.Values, visit func(*Row) error) error {
	_, err := eachPage(ctx, send, path, query, visit)
	return err
}

// eachPage is like eachRow, and also returns the last page.
func eachPage[Row any](ctx context.Context, send requester, path string, query url.Values, visit func(*Row) error) (page[Row], error) {
	query.Set("limit", "1000")
	for {
		var got page[Row]
		err := send(ctx, http.MethodGet, path+"?"+query.Encode(), nil, &got)
		for _, rows := range [][]Row{got.Jobs, got.Queues, got.Schedules, got.Sessions} {
			for i := 0; i < len(rows) && err == nil; i++ {
				err = visit(&rows[i])
			}
		}
		if err != nil || got.Cursor == "" {
			return got, err
		}
		query.Set("cursor", got.Cursor)
	}
}

func ignoreNotFound(err error) error {
	if errors.Is(err, ErrNotFound) {
		return nil
	}
	return err
}
