// Package kathikon enqueues and processes jobs in a Kathikon cluster. A [Task] defines a kind of
// job, and producers and workers share that definition:
//
//	var SendMail = kathikon.NewTask[Mail, string]("mail.send", kathikon.Options{Queue: "mail"})
//	job, err := SendMail.Enqueue(ctx, client, Mail{To: "you@example.org"})
//	SendMail.Handle(worker, func(ctx context.Context, mail Mail) (string, error) { ... })
//
// Delivery is at least once: if a worker dies before it reports a job's outcome, the job runs
// again. Handlers should therefore be idempotent.
package kathikon

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"net/url"
	"strings"
	"sync/atomic"
	"time"
)

// Client sends requests to the cluster. It is safe for concurrent use. Each call retries across the
// nodes until a node responds, the context is done or [Config.Timeout] expires, so callers do not
// normally notice a node failure. A failed request returns an *[Error].
type Client struct {
	config    Config
	nodes     []string
	nodeIndex atomic.Int32 // index of the node to use; changes only when that node fails
	http      http.Client
	token     atomic.Value // last valid access token, in case the token file is briefly empty
}

// NewClient returns a client without connecting. Empty fields of config are read from the
// environment. An invalid setting returns [ErrInvalid].
func NewClient(config Config) (*Client, error) {
	config, err := config.withEnvironment()
	if err != nil {
		return nil, err
	}
	c := &Client{config: config, nodes: strings.Split(config.URL, ",")}
	if _, err = c.authorization(); err != nil { // report an invalid access token now, not on first use
		return nil, err
	}
	secure, err := config.tls()
	c.nodeIndex.Store(int32(time.Now().UnixNano() % int64(len(c.nodes)))) // spread clients over the nodes
	c.http.CheckRedirect = func(*http.Request, []*http.Request) error { return http.ErrUseLastResponse }
	c.http.Transport = config.HTTP
	if config.HTTP == nil { // connect to the nodes directly, ignoring HTTP_PROXY
		c.http.Transport = &http.Transport{TLSClientConfig: secure, MaxIdleConnsPerHost: 32, IdleConnTimeout: time.Minute, DialContext: dial}
	}
	return c, err
}

// Close closes idle connections. The client remains usable and reconnects when needed.
func (c *Client) Close() { c.http.CloseIdleConnections() }

// Job refers to an enqueued job whose handler returns an R.
type Job[R any] struct {
	ID      string
	State   string
	Outcome string // "new", "exists" (same id sent before) or "duplicate" (ID is the job holding the unique key)
	client  *Client
}

// Enqueue stores a job and returns once a majority of nodes have written it to disk. After
// [ErrOutcomeUnknown], enqueue the Job field of the [Error] again, which never creates a second
// job. Prefer [Task.Enqueue] if you have a [Task].
func (c *Client) Enqueue(ctx context.Context, job NewJob) (*Job[json.RawMessage], error) {
	return enqueue[json.RawMessage](ctx, c, job)
}

func enqueue[R any](ctx context.Context, c *Client, job NewJob) (*Job[R], error) {
	made := &Job[R]{client: c}
	job = job.withID()
	err := c.Request(ctx, http.MethodPost, "/v1/jobs", job, made)
	var apiErr *Error
	if errors.As(err, &apiErr) && apiErr.Type == "duplicate" {
		made.ID, made.Outcome, err = apiErr.Holder, apiErr.Type, nil
	} else if apiErr != nil {
		apiErr.Job = job
	}
	return made, err
}

// Made summarizes a bulk enqueue. New counts the jobs that were created, and Exists counts the jobs
// that had been sent before.
type Made struct {
	New, Exists int
	Duplicates  map[string]string // maps the id of each skipped job to the id of the job holding its unique key
}

// EnqueueMany stores any number of jobs, up to 1,000 per request. If the cluster rejects a job, the
// other jobs in that request are still stored, no further requests are sent, and the error names
// the first rejected job. Jobs that have ids, such as those from [Task.Job], are safe to send
// again.
func (c *Client) EnqueueMany(ctx context.Context, jobs []NewJob) (Made, error) {
	made := Made{Duplicates: map[string]string{}}
	jobs = append([]NewJob(nil), jobs...) // copy, because ids are assigned below
	for len(jobs) > 0 {
		var lines bytes.Buffer
		count := 0 // jobs in this request
		for ; count < len(jobs) && count < 1000 && lines.Len() < 4<<20; count++ {
			jobs[count] = jobs[count].withID()
			line, err := encode(jobs[count])
			if err != nil {
				return made, err
			}
			lines.Write(append(line, '\n'))
		}
		var response struct {
			New, Exists int
			Errors      []problem
		}
		if err := c.Request(ctx, http.MethodPost, "/v1/jobs", lines.Bytes(), &response); err != nil {
			return made, err
		}
		made.New, made.Exists = made.New+response.New, made.Exists+response.Exists
		for _, one := range response.Errors {
			job, apiErr := jobs[one.Line-1], one.error()
			if apiErr.Type != "duplicate" {
				apiErr.Detail = fmt.Sprintf("job %s (%s): %s", job.ID, job.Task, apiErr.Detail)
				return made, apiErr
			}
			made.Duplicates[job.ID] = apiErr.Holder
		}
		jobs = jobs[count:]
	}
	return made, nil
}

func jobPath(id, verb string) string { return "/v1/jobs/" + url.PathEscape(id) + verb }

// Get returns the full record of a job, or [ErrNotFound].
func (c *Client) Get(ctx context.Context, id string) (*Info, error) {
	found := &Info{}
	return found, c.Request(ctx, http.MethodGet, jobPath(id, ""), nil, found)
}

// Wait blocks until a job has finished and returns its record. It returns [ErrNotEnded] if the
// context is done first.
func (c *Client) Wait(ctx context.Context, id string) (*Info, error) {
	found := &Info{}
	return found, c.waitUntilFinished(ctx, jobPath(id, ""), found, &found.State)
}

func (c *Client) waitUntilFinished(ctx context.Context, path string, found any, state *string) error {
	wait := 30 * time.Second // short enough for the idle timeouts of proxies
	if len(c.nodes) > 1 {
		// Use a short poll, because detecting a hung node takes the poll time plus nodeTimeout.
		wait = nodeTimeout / 2
	}
	for {
		err := c.call(ctx, request{method: http.MethodGet, path: path, wait: wait}, found)
		switch *state {
		case "completed", "cancelled", "discarded", "succeeded", "failed": // the last two are batch states
			return err
		}
		if ctx.Err() != nil {
			return &Error{Kind: ErrNotEnded, Detail: fmt.Sprintf("%s has not finished yet: it is %s", path, or(*state, "unknown")), cause: ctx.Err()}
		} else if err != nil {
			return err
		}
	}
}

// Result waits for the job to finish and returns its handler's result. It returns a *[JobError] if
// the job was discarded or cancelled, and [ErrNotEnded] if the context is done first.
func (j *Job[R]) Result(ctx context.Context) (result R, err error) {
	found, err := j.client.Wait(ctx, j.ID)
	if err == nil && found.State != "completed" {
		err = &JobError{found}
	}
	if err == nil && len(found.Result) > 0 {
		err = json.Unmarshal(found.Result, &result)
	}
	return result, err
}

// JobError reports that a job was discarded or cancelled, and so has no result.
type JobError struct{ Job *Info }

func (e *JobError) Error() string {
	if len(e.Job.Errors) == 0 {
		return fmt.Sprintf("kathikon: job %s was %s", e.Job.ID, e.Job.State)
	}
	return fmt.Sprintf("kathikon: job %s was %s: %s", e.Job.ID, e.Job.State, e.Job.LastError())
}

// Cancel prevents a job from running, or asks its worker to stop it if it is running. It returns
// [ErrConflict] if the job has already finished.
func (c *Client) Cancel(ctx context.Context, id string) error {
	return c.Request(ctx, http.MethodPost, jobPath(id, "/cancel"), fields{"request": true}, nil)
}

// Retry makes a discarded or cancelled job available to run again immediately.
func (c *Client) Retry(ctx context.Context, id string) error {
	return c.Request(ctx, http.MethodPost, jobPath(id, "/retry"), nil, nil)
}

// Delete removes a finished job. Deleting a job that does not exist is not an error.
func (c *Client) Delete(ctx context.Context, id string) error {
	err := c.Request(ctx, http.MethodDelete, jobPath(id, ""), nil, nil)
	if errors.Is(err, ErrNotFound) {
		return nil // an earlier try of this request may have deleted the job
	}
	return err
}

// Schedule describes a recurring job that the cluster enqueues on a cron schedule.
type Schedule struct {
	Cron        string `json:"cron"`             // minute, hour, day, month, weekday: "0 6 * * *"
	Zone        string `json:"zone,omitempty"`   // time zone, such as "Asia/Tokyo"; default UTC
	Missed      string `json:"missed,omitempty"` // runs missed during an outage: "skip", "once" (default) or "all"
	SkipOverlap bool   `json:"skip_overlap,omitempty"`
	Job         NewJob `json:"job"`
}

// Schedule creates the named schedule, or updates it if it exists.
func (c *Client) Schedule(ctx context.Context, name string, schedule Schedule) error {
	schedule.Job.ID = "" // the cluster assigns an id to each run
	return c.Request(ctx, http.MethodPut, "/v1/schedules/"+url.PathEscape(name), schedule, nil)
}

// Request calls any route of the HTTP API, with the same timeout, retries and errors as the other
// methods. Every node lists the routes at /openapi.yaml. Request encodes body and decodes response
// with encoding/json, and either may be nil. Pass a *[]byte as response to get the raw body.
func (c *Client) Request(ctx context.Context, method, path string, body, response any) error {
	return c.call(ctx, request{method: method, path: path, body: body}, response)
}

// Batch is a group of jobs that are tracked together. To add a job, put the batch's ID in
// [Options.Batch].
type Batch struct {
	ID, State                                string // State is open, closed, succeeded or failed
	Members, Completed, Cancelled, Discarded int
	client                                   *Client
}

// NewBatch holds the options for creating a batch.
type NewBatch struct {
	ID       string  `json:"id"` // default: a random id
	Note     string  `json:"note,omitempty"`
	Then     *NewJob `json:"job,omitempty"`       // callback job, run after all jobs finish, even if some failed
	When     string  `json:"when,omitempty"`      // run Then only if the batch has "succeeded" or "failed"
	IfFailed string  `json:"if_failed,omitempty"` // "wait" keeps the batch unfinished so failed jobs can be retried
}

// Batch opens a batch, calls fill to enqueue its jobs, and closes the batch. If fill returns an
// error, the batch is cancelled and its callback job does not run. If fill is nil, the batch stays
// open until you call [Batch.Close].
func (c *Client) Batch(ctx context.Context, batch NewBatch, fill func(*Batch) error) (*Batch, error) {
	batch.ID = or(batch.ID, newID())
	if batch.Then != nil {
		then := *batch.Then
		then.ID = "" // the cluster assigns the callback job's id
		batch.Then = &then
	}
	made := c.FindBatch(batch.ID)
	if err := c.Request(ctx, http.MethodPost, "/v1/batches", batch, made); err != nil || fill == nil {
		return made, err
	}
	if err := fill(made); err != nil {
		if cancelErr := made.Cancel(detached{ctx}); cancelErr != nil {
			err = fmt.Errorf("%w (cannot cancel batch %s, so it stays open: %v)", err, made.ID, cancelErr)
		}
		return made, err
	}
	return made, made.Close(ctx)
}

// FindBatch returns a reference to the batch with this id. It sends no request.
func (c *Client) FindBatch(id string) *Batch { return &Batch{ID: id, client: c} }

func (b *Batch) path(verb string) string { return "/v1/batches/" + url.PathEscape(b.ID) + verb }

// Close marks the batch as closed to new jobs. The batch finishes when all its jobs have finished.
func (b *Batch) Close(ctx context.Context) error {
	return b.client.Request(ctx, http.MethodPost, b.path("/close"), nil, b)
}

// Cancel cancels the batch's unfinished jobs and asks workers to stop the running ones.
func (b *Batch) Cancel(ctx context.Context) error {
	return b.client.Request(ctx, http.MethodPost, b.path("/cancel"), nil, nil)
}

// Wait blocks until the batch is closed and all its jobs have finished, and updates State and the
// counts. It returns [ErrNotEnded] if the context is done first.
func (b *Batch) Wait(ctx context.Context) error {
	return b.client.waitUntilFinished(ctx, b.path(""), b, &b.State)
}

// Results calls the function each once per job in the batch, and stops at the first error. It skips
// jobs that were removed or that the user may not inspect. Members still counts those jobs.
func (b *Batch) Results(ctx context.Context, each func(*Info) error) error {
	_, err := b.client.pages(ctx, "/v1/jobs?whole=true&limit=1000&batch="+url.QueryEscape(b.ID), each)
	return err
}

type page struct {
	Kind   string
	Gone   int
	Jobs   []Info
	Cursor *string
}

// pages calls the function each once per job in a paginated list and returns the last page.
func (c *Client) pages(ctx context.Context, path string, each func(*Info) error) (page, error) {
	for at := ""; ; {
		var got page
		if err := c.Request(ctx, http.MethodGet, path+at, nil, &got); err != nil {
			return got, err
		}
		for i := range got.Jobs {
			if err := each(&got.Jobs[i]); err != nil {
				return got, err
			}
		}
		if got.Cursor == nil {
			return got, nil
		}
		at = "&cursor=" + url.QueryEscape(*got.Cursor)
	}
}
