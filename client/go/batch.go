package kathikon

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"math"
	"net/http"
	"net/url"
	"strings"
	"sync"
	"sync/atomic"
	"unicode"
)

// Batch is a group of jobs that are tracked together. To add a job, call [Batch.Enqueue] or put the
// batch's ID in [Options.Batch].
type Batch struct {
	ID, State                                string // State is open, closed, succeeded or failed
	Members, Completed, Cancelled, Discarded int
	JobID                                    string `json:"job_id"` // id of the callback job, which exists once the batch has finished

	client            *Client
	keys              *memberKeys   // nil unless the batch has a key
	isFilled          bool          // an earlier call with the same key has closed the batch
	rejectsDuplicates bool          // NewBatch.Duplicates is "error"
	fillDone          chan struct{} // closed when the fill function has returned
}

// memberKeys generates the keys for the members of a batch that has a key.
type memberKeys struct {
	batchID string
	count   atomic.Int64
	unknown atomic.Int64 // jobs that the closed batch does not have
	unique  sync.Map     // the tasks and unique keys that were added to the closed batch
	given   sync.Map     // maps a member's random id to the key that replaced it
}

// NewBatch holds the options for creating a batch.
type NewBatch struct {
	ID       string  `json:"id,omitempty"` // default: derived from Key, or random
	Note     string  `json:"note,omitempty"`
	Then     *NewJob `json:"job,omitempty"`       // callback job, run after the batch has succeeded
	When     string  `json:"when,omitempty"`      // run Then after the batch has "failed", or has "ended" either way
	IfFailed string  `json:"if_failed,omitempty"` // "wait" keeps the batch unfinished so failed jobs can be retried
	Need     int     `json:"need,omitempty"`      // members that must complete for the batch to succeed; default: all
	Outer    string  `json:"outer,omitempty"`     // id of the parent batch
	// Key makes the batch idempotent: a second call with the same key continues the same batch. In a
	// handler, use Current(ctx).ID. Members without their own Key or ID get an id from their
	// position, so add them in the same order each time, from one goroutine. Start from the
	// beginning, without steps or checkpoints, and stop early only by returning an error.
	Key string `json:"-"`
	// Duplicates selects what happens if another job holds a member's unique key. By default, the
	// batch waits for that job. With "error", the enqueue returns ErrConflict.
	Duplicates string `json:"-"`
}

func (n NewBatch) validate() error {
	if n.Duplicates != "" && n.Duplicates != "warn" && n.Duplicates != "error" {
		return invalid("Duplicates", `expected "warn" or "error", not %q`, n.Duplicates)
	}
	if len(n.Key) > maxKeyBytes || strings.IndexFunc(n.Key, unicode.IsControl) >= 0 || strings.Trim(n.Key, " ") != n.Key {
		return invalid("Key", "expected up to %d bytes without control characters or surrounding spaces, not %q", maxKeyBytes, n.Key)
	}
	return nil
}

// Batch opens a batch, calls fill to enqueue its jobs, and closes the batch. If fill returns an
// error or panics, the batch is cancelled and its callback job does not run. If fill is nil, the
// batch stays open until you call [Batch.Close]; add its jobs with [Batch.Enqueue].
//
// A batch with a key is not cancelled, but stays open for the next attempt. If an earlier attempt
// has closed the batch, its members report "exists", and other jobs return [ErrConflict]. So does
// a cancelled batch.
func (c *Client) Batch(ctx context.Context, batch NewBatch, fill func(*Batch) error) (made *Batch, err error) {
	if made, err = c.openBatch(ctx, batch); err != nil || fill == nil {
		return made, err
	}
	if err = made.fill(ctx, fill); err != nil || made.isFilled {
		return made, err
	}
	return made, made.Close(ctx)
}

func (c *Client) openBatch(ctx context.Context, batch NewBatch) (*Batch, error) {
	if batch.ID == "" && batch.Key == "" {
		if batch.Key = c.beingFilled(batch.Outer).nextKey(); batch.Key == "" {
			batch.ID = newID()
		}
	}
	made := &Batch{ID: batch.ID, client: c, rejectsDuplicates: batch.Duplicates == "error"}
	if err := batch.validate(); err != nil {
		return made, err
	}
	if batch.Then != nil {
		then, err := c.template(*batch.Then)
		if batch.Then = &then; err != nil {
			return made, err
		}
	}
	body := struct {
		NewBatch
		Member string `json:"member,omitempty"`
		Token  string `json:"member_token,omitempty"`
	}{NewBatch: batch}
	body.Member, body.Token = c.membership(ctx, batch.Outer)
	response := struct {
		*Batch
		Need int64
	}{Batch: made}
	err := c.call(ctx, request{method: http.MethodPost, path: "/v1/batches", body: body, key: batch.Key, lease: c.leaseHeader(ctx)}, &response)
	if err != nil || batch.Key == "" {
		return made, err
	}
	if response.Need == math.MaxUint32 { // the API's mark for a cancelled batch
		return made, &Error{Kind: ErrConflict, Type: "cancelled",
			Detail: fmt.Sprintf("batch %s with the key %q was cancelled; use another key to start again", made.ID, batch.Key)}
	}
	made.keys, made.isFilled = &memberKeys{batchID: made.ID}, made.State != "open"
	return made, nil
}

// fill calls the application's fill function. Meanwhile the client knows the batch by its id, so
// that jobs with Options.Batch get the batch's keys. Calls that fill the same keyed batch take
// turns, because each call counts the members from 0.
func (b *Batch) fill(ctx context.Context, fill func(*Batch) error) (err error) {
	id := b.ID
	b.fillDone = make(chan struct{})
	defer close(b.fillDone)
	for b.keys != nil || b.rejectsDuplicates {
		other, isTaken := b.client.filling.LoadOrStore(id, b)
		if !isTaken {
			defer b.client.filling.Delete(id)
			break
		}
		select {
		case <-other.(*Batch).fillDone:
		case <-ctx.Done():
			return &Error{Kind: ErrConflict, Detail: fmt.Sprintf("another call is still filling batch %s", id), cause: ctx.Err()}
		}
	}
	err = errors.New("fill panicked")
	defer func() {
		if err == nil || b.keys != nil {
			return
		} else if cancelErr := b.Cancel(detached{ctx}); cancelErr != nil {
			err = fmt.Errorf("%w (cannot cancel batch %s, so it stays open: %v)", err, id, cancelErr)
		}
	}()
	return fill(b)
}

// beingFilled returns the batch with this id if its options affect its members and its fill
// function is running. Otherwise it returns nil.
func (c *Client) beingFilled(id string) *Batch {
	found, _ := c.filling.Load(id)
	batch, _ := found.(*Batch)
	return batch
}

// batchFor adds the job to the given batch, if there is one. It returns the batch whose options
// apply to the job, or nil.
func (c *Client) batchFor(job *NewJob, given *Batch) *Batch {
	if given == nil {
		return c.beingFilled(job.Batch)
	}
	job.Batch = given.ID
	return given
}

// nextKey returns the key for the next member that has neither a key nor an id. It returns "" if
// the batch is nil or has no key.
func (b *Batch) nextKey() string {
	if b == nil || b.keys == nil {
		return ""
	}
	return fmt.Sprintf("batch:%s:%d", b.keys.batchID, b.keys.count.Add(1)-1)
}

// withKey returns the job as a member of a batch that has a key, or unchanged if the batch is nil
// or has no key. A key replaces the job's random id, also where later members name that id in
// After. A job that is sent again keeps its key.
func (b *Batch) withKey(job NewJob) NewJob {
	if b == nil || b.keys == nil {
		return job
	}
	job.After = append([]string(nil), job.After...) // the caller owns the original
	for i, id := range job.After {
		if key, isReplaced := b.keys.given.Load(id); isReplaced {
			job.After[i] = idOfKey(key.(string))
		}
	}
	switch {
	case job.Key != "" || job.ID != job.generatedID:
	case job.ID == "":
		job.Key = b.nextKey()
	default:
		key, isResent := b.keys.given.Load(job.ID)
		if !isResent {
			key, _ = b.keys.given.LoadOrStore(job.ID, b.nextKey())
		}
		job.ID, job.Key = "", key.(string)
	}
	return job
}

// checkMembers returns ErrConflict if the closed batch lacks more of the jobs than it has removed
// members. A skipped duplicate was never stored.
func (b *Batch) checkMembers(ctx context.Context, jobs []encodedJob) error {
	var found struct {
		Missing []int
		Removed int64
		Skipped bool
	}
	if err := b.client.Request(ctx, http.MethodPost, b.path("/membership"), fields{"jobs": idsOf(jobs)}, &found); err != nil {
		return err
	}
	for i, job := range jobs {
		isMissing := len(found.Missing) > 0 && found.Missing[0] == i
		if isMissing {
			found.Missing = found.Missing[1:]
		}
		_, isRepeat := b.keys.unique.LoadOrStore([2]string{job.Task, job.Unique}, true)
		if isMissing && (job.Unique == "" || (!isRepeat && !found.Skipped)) && b.keys.unknown.Add(1) > found.Removed {
			return &Error{Kind: ErrConflict, Type: "state", Job: job.NewJob,
				Detail: fmt.Sprintf("batch %s was closed without job %s (%s); enqueue it with another batch key", b.ID, job.ID, job.Task)}
		}
	}
	return nil
}

// membership returns the id and lease token of the running job when it adds to a batch. The job can
// then add to its own closed batch, and no batch waits for a duplicate of that job.
func (c *Client) membership(ctx context.Context, batchID string) (id, token string) {
	if job := c.runningJob(ctx); job != nil && batchID != "" {
		return job.ID, job.Token
	}
	return "", ""
}

// leaseHeader returns the header value that lets the running job add work to a full cluster, or ""
// outside a handler.
func (c *Client) leaseHeader(ctx context.Context) string {
	if job := c.runningJob(ctx); job != nil {
		return job.ID + ":" + job.Token
	}
	return ""
}

// checkDuplicate returns the error for a duplicate if its batch asks for one, or else nil.
func checkDuplicate(duplicate *Error, batch *Batch) error {
	if batch == nil || !batch.rejectsDuplicates {
		return nil
	}
	job := duplicate.Job
	duplicate.Detail = fmt.Sprintf("job %s (%s) of batch %s is a duplicate, because job %s holds its unique key %q",
		job.ID, job.Task, job.Batch, duplicate.Holder, job.Unique)
	return duplicate
}

// FindBatch returns a reference to the batch with this id. It sends no request.
func (c *Client) FindBatch(id string) *Batch { return &Batch{ID: id, client: c} }

// GetBatch returns the batch with its current State and counts, or [ErrNotFound].
func (c *Client) GetBatch(ctx context.Context, id string) (*Batch, error) {
	found := c.FindBatch(id)
	return found, c.Request(ctx, http.MethodGet, found.path(""), nil, found)
}

// Enqueue stores a job as a member of this batch. See [Client.Enqueue].
func (b *Batch) Enqueue(ctx context.Context, job NewJob) (*Job[json.RawMessage], error) {
	return enqueue[json.RawMessage](ctx, b.client, job, b)
}

// EnqueueMany stores jobs as members of this batch. See [Client.EnqueueMany].
func (b *Batch) EnqueueMany(ctx context.Context, jobs []NewJob) (Made, error) {
	return b.client.enqueueMany(ctx, jobs, b)
}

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
	return b.client.waitUntilFinished(ctx, b.path(""), b, &b.State, func() string { return "see `kathikon batch show " + b.ID + "`" })
}

// Results calls the function each once per job in the batch, in enqueue order, and stops at the
// first error. After the last job, it returns [ErrResultsGone] if some jobs are missing.
func (b *Batch) Results(ctx context.Context, each func(*Info) error) error {
	return b.client.eachResult(ctx, b.path("/results"), each)
}
