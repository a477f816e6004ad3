// Package kathikontest helps test programs that use kathikon. It can record enqueued jobs without a
// cluster, or start real nodes.
package kathikontest

import (
	"bytes"
	"context"
	"encoding/json"
	"fmt"
	"sync"
	"sync/atomic"
	"testing"

	kathikon "kathikon.example/kathikon.git/client/go"
	"kathikon.example/kathikon.git/client/go/internal/dropped"
)

// Recorder collects the jobs and other requests that a program sends through a [Recorded] client.
type Recorder struct {
	mu       sync.Mutex
	jobs     []kathikon.Info
	enqueued []kathikon.NewJob
	calls    []string
	batches  map[string]*batch // by id
	ids      map[string]bool   // the ids of the jobs, or nil while duplicates are recorded
	failures []*kathikon.Error // the errors of the next enqueues

	isTwice  atomic.Bool
	finished sync.Map // maps the id of each job that has run to its Info
}

// batch is a recorded batch, with the fields of the request that opened it.
type batch struct {
	ID       string
	When     string
	Need     int
	Callback *kathikon.Info `json:"job"`
	state    string         // "open", "closed" or "cancelled"
}

// Recorded returns a client that needs no cluster, and the Recorder that collects its jobs and
// other write requests. Calls that need a real response, such as reading a result, return
// [kathikon.ErrInvalid]. The client ignores KATHIKON_URL and KATHIKON_SPOOL.
func Recorded(t testing.TB) (*kathikon.Client, *Recorder) {
	t.Helper()
	recorder := &Recorder{}
	client, err := kathikon.NewClient(kathikon.Config{URL: "http://recorded", HTTP: recorder})
	check(t, err)
	return client, recorder
}

// Jobs returns the enqueued jobs in order, as a worker would receive them.
func (r *Recorder) Jobs() []kathikon.Info {
	r.mu.Lock()
	defer r.mu.Unlock()
	return append([]kathikon.Info(nil), r.jobs...)
}

// Enqueued returns the enqueued jobs in order, as the program gave them. Use it to check options
// such as Delay, Key and Unique.
func (r *Recorder) Enqueued() []kathikon.NewJob {
	r.mu.Lock()
	defer r.mu.Unlock()
	var jobs []kathikon.NewJob
	seen := map[string]bool{}
	for _, job := range r.enqueued {
		if r.ids == nil || r.ids[job.ID] && !seen[job.ID] { // Observe also sees failed and repeated enqueues
			jobs, seen[job.ID] = append(jobs, job), true
		}
	}
	return jobs
}

// Observe records a job for [Recorder.Enqueued]. It is exported only so that the client can call
// it, and any release may change or remove it.
func (r *Recorder) Observe(job kathikon.NewJob) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.enqueued = append(r.enqueued, job)
}

// Calls returns the recorded requests other than enqueues, such as "PUT /v1/schedules/daily".
func (r *Recorder) Calls() []string {
	r.mu.Lock()
	defer r.mu.Unlock()
	return append([]string(nil), r.calls...)
}

// Callback returns the callback job of a recorded batch, or nil if there is none.
func (r *Recorder) Callback(batchID string) *kathikon.Info {
	r.mu.Lock()
	defer r.mu.Unlock()
	if found := r.batches[batchID]; found != nil && found.Callback != nil {
		job := *found.Callback
		return &job
	}
	return nil
}

// Run processes the recorded jobs with the worker's handlers, including jobs that those handlers
// enqueue. It stops at the first error that a handler returns, including a [kathikon.Snooze], and
// returns that error. To let jobs snooze, use [Recorder.Drain]. To run a callback job, use
// [Recorder.RunBatch].
func (r *Recorder) Run(ctx context.Context, worker *kathikon.Worker) error {
	for i := 0; i < len(r.Jobs()); i++ {
		job := r.Jobs()[i]
		if err := r.run(ctx, worker, job); err != nil {
			return fmt.Errorf("%s: %w", job.Task, err)
		}
	}
	return nil
}

// Drain runs each unfinished job once, including jobs that the handlers enqueue, and stops at the
// first failure. A snooze is not a failure. Drain returns the jobs that snoozed, and the next call
// runs them again.
func (r *Recorder) Drain(ctx context.Context, worker *kathikon.Worker) (snoozed []kathikon.Info, err error) {
	for i := 0; i < len(r.Jobs()); i++ {
		job := r.latest(r.Jobs()[i])
		if isFinished(job) {
			continue
		}
		if err := r.run(ctx, worker, job); kathikon.IsSnooze(err) {
			snoozed = append(snoozed, r.latest(job))
		} else if err != nil {
			return snoozed, fmt.Errorf("%s: %w", job.Task, err)
		}
	}
	return snoozed, nil
}

func isFinished(job kathikon.Info) bool { return job.State == "completed" || job.State == "discarded" }

// RunBatch runs the batch's unfinished members, and then its callback job, whose result it returns.
// Each member gets one attempt, so a member that fails is discarded. RunBatch returns an error if
// the cluster would not create the callback job. If a member has snoozed, that error satisfies
// [kathikon.IsSnooze], and the next call runs the member again. RunBatch does not run nested batches.
//
// The callback job can read its members' results if the worker uses the recorder's client.
func (r *Recorder) RunBatch(ctx context.Context, worker *kathikon.Worker, batchID string) (any, error) {
	callback := r.Callback(batchID)
	if callback == nil {
		return nil, fmt.Errorf("no batch %s with a callback job was recorded", batchID)
	}
	r.mu.Lock()
	opened := *r.batches[batchID]
	r.mu.Unlock()
	if opened.state != "closed" {
		return nil, fmt.Errorf("batch %s is %s, so its callback job would not run", batchID, opened.state)
	}
	var waiting error
	for i := 0; i < len(r.Jobs()); i++ {
		if job := r.latest(r.Jobs()[i]); job.Batch == batchID && !isFinished(job) {
			if err := r.run(ctx, worker, job); kathikon.IsSnooze(err) { // the callback job sees other errors
				waiting = fmt.Errorf("batch %s is waiting for %s: %w", batchID, job.Task, err)
			}
		}
	}
	if waiting != nil {
		return nil, waiting
	}
	if state := r.summary(opened).State; opened.When != "ended" && opened.When != state {
		return nil, fmt.Errorf("batch %s has %s, so its callback job would not run", batchID, state)
	}
	return r.try(ctx, worker, *callback)
}

// run runs one job and stores its outcome for the jobs that depend on it.
func (r *Recorder) run(ctx context.Context, worker *kathikon.Worker, job kathikon.Info) error {
	result, err := r.try(ctx, worker, job)
	job.State, job.Attempts = "completed", 1
	if kathikon.IsSnooze(err) {
		job.State, job.Attempts = "scheduled", 0
	} else if err != nil {
		job.State = "discarded"
		job.Errors = append(job.Errors, struct {
			Attempt int
			Reason  string
		}{1, fmt.Sprint(err)})
	} else if result != nil {
		var text bytes.Buffer
		encoder := json.NewEncoder(&text)
		encoder.SetEscapeHTML(false)
		failure := encoder.Encode(result)
		job.Result = bytes.TrimSpace(text.Bytes())
		if cause := dropped.Check(job.Result, failure); cause != "" {
			job.Result = dropped.Marker(cause)
		}
	}
	r.finished.Store(job.ID, job)
	return err
}

// latest returns the job with its outcome, if it has run.
func (r *Recorder) latest(job kathikon.Info) kathikon.Info {
	if finished, hasRun := r.finished.Load(job.ID); hasRun {
		return finished.(kathikon.Info)
	}
	return job
}

// find returns the latest state of the jobs that match, once for each id.
func (r *Recorder) find(matches func(kathikon.Info) bool) (found []kathikon.Info) {
	seen := map[string]bool{}
	for _, job := range r.Jobs() {
		if matches(job) && !seen[job.ID] {
			seen[job.ID] = true
			found = append(found, r.latest(job))
		}
	}
	return found
}

func (r *Recorder) members(batchID string) []kathikon.Info {
	return r.find(func(job kathikon.Info) bool { return job.Batch == batchID })
}

// summary returns the state and counts of a batch whose members have run.
func (r *Recorder) summary(opened batch) kathikon.Batch {
	summary := kathikon.Batch{ID: opened.ID, JobID: opened.Callback.ID, State: "failed"}
	for _, job := range r.members(opened.ID) {
		if summary.Members++; job.State == "completed" {
			summary.Completed++
		} else {
			summary.Discarded++
		}
	}
	if opened.Need == 0 && summary.Discarded == 0 || opened.Need > 0 && summary.Completed >= opened.Need {
		summary.State = "succeeded"
	}
	return summary
}
