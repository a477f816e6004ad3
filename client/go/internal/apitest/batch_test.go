// Tests batches that have keys, grow or meet duplicates, against a real node and against the recorder.
package kathikon_test

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	kathikon "kathikon.example/kathikon.git/client/go"
	"kathikon.example/kathikon.git/client/go/testing/kathikontest"
)

func testKeyedBatch(t *testing.T, client *kathikon.Client) {
	ctx, task := soon(t), kathikon.NewTask[int, any]("member", kathikon.Options{Queue: "keyed"})
	interrupted := errors.New("interrupted")
	var outcomes []string
	attempt := func(failure error) (*kathikon.Batch, error) {
		outcomes = nil
		return client.Batch(ctx, kathikon.NewBatch{Key: "import 7"}, func(batch *kathikon.Batch) error {
			first := must(task.Enqueue(ctx, client, 0, kathikon.Options{Batch: batch.ID}))
			expect(t, task.Job(0, kathikon.Options{Key: "batch:" + batch.ID + ":0"}).ID, first.ID)
			inner := must(client.Batch(ctx, kathikon.NewBatch{Outer: batch.ID}, func(*kathikon.Batch) error { return nil }))
			expect(t, task.Job(0, kathikon.Options{Key: "batch:" + batch.ID + ":1"}).ID, inner.ID)
			if outcomes = append(outcomes, first.Outcome); failure != nil {
				return failure
			}
			made, err := batch.EnqueueMany(ctx, []kathikon.NewJob{task.Job(1), task.Job(2, kathikon.Options{Key: "own key"}), {Task: "other"}})
			outcomes = append(outcomes, fmt.Sprint(made.New, made.Exists, len(made.IDs)))
			if batch.State != "open" {
				_, late := batch.Enqueue(ctx, task.Job(3))
				expect(t, "true", errors.Is(late, kathikon.ErrConflict))
			}
			return err
		})
	}
	batch, err := attempt(interrupted)
	expect(t, "interrupted [new]", err, outcomes)
	again := must(attempt(nil))
	expect(t, batch.ID+" closed 5 [exists 3 0 3]", again.ID, again.State, again.Members, outcomes)
	again = must(attempt(nil))
	expect(t, "closed 5 [exists 0 3 3]", again.State, again.Members, outcomes)
	expect(t, "<nil>", batch.Cancel(ctx))
	_, err = attempt(nil)
	expect(t, "true []", errors.Is(err, kathikon.ErrConflict), outcomes)

	for _, options := range []kathikon.NewBatch{{Key: "two\nlines"}, {Duplicates: "reject"}} {
		_, err = client.Batch(ctx, options, nil)
		expect(t, "true", errors.Is(err, kathikon.ErrInvalid))
	}
	func() {
		defer func() { expect(t, "boom", recover()) }()
		_, _ = client.Batch(ctx, kathikon.NewBatch{}, func(open *kathikon.Batch) error { batch = open; panic("boom") })
	}()
	expect(t, "<nil> failed", batch.Wait(ctx), batch.State)
}

func testKeyedChain(t *testing.T, client *kathikon.Client) {
	ctx, task := soon(t), kathikon.NewTask[int, any]("link", kathikon.Options{Queue: "chain"})
	batch, err := client.Batch(ctx, kathikon.NewBatch{Key: "chain"}, func(batch *kathikon.Batch) error {
		first := task.Job(1)
		stored, again := must(batch.Enqueue(ctx, first)), must(batch.Enqueue(ctx, first))
		expect(t, stored.ID+" exists", again.ID, again.Outcome)
		second := task.Job(2, kathikon.Options{After: []string{first.ID}})
		_, err := batch.EnqueueMany(ctx, []kathikon.NewJob{second, task.Job(3, kathikon.Options{After: []string{stored.ID, second.ID}})})
		expect(t, first.ID, second.After[0])
		return err
	})
	expect(t, "<nil> 3", err, batch.Members)
}

func testGrowingBatch(t *testing.T, client *kathikon.Client) {
	ctx, queue := soon(t), kathikon.Options{Queue: "growing", MaxAttempts: 1}
	crawl, report := kathikon.NewTask[int, any]("crawl", queue), kathikon.NewTask[any, string]("report", queue)
	worker := kathikon.NewWorker(client, kathikon.WorkerConfig{})
	crawl.Handle(worker, func(ctx context.Context, page int) (any, error) {
		own := kathikon.Options{Batch: kathikon.Current(ctx).Batch}
		switch page {
		case 1:
			must(crawl.Enqueue(ctx, client, 2, own))
			must(client.EnqueueMany(ctx, []kathikon.NewJob{crawl.Job(3, own), crawl.Job(4, own)}))
		case 2:
			must(client.Batch(ctx, kathikon.NewBatch{Outer: own.Batch}, func(*kathikon.Batch) error { return nil }))
		case 4:
			return nil, errors.New("no such page")
		}
		return nil, nil
	})
	report.Handle(worker, reportFailures)
	then := report.Job(nil)
	batch := must(client.Batch(ctx, kathikon.NewBatch{Then: &then, Need: 4}, func(batch *kathikon.Batch) error {
		_, err := batch.Enqueue(ctx, crawl.Job(1))
		return err
	}))
	works(t, worker) // the batch is closed before its first member runs
	expect(t, "<nil>", batch.Wait(ctx))
	expect(t, "succeeded with 4 of 5; 4: no such page", must(report.Find(client, batch.JobID).Result(ctx)))
}

// enqueueCounter is a transport that counts the enqueue requests.
type enqueueCounter struct{ atomic.Int32 }

func (c *enqueueCounter) RoundTrip(r *http.Request) (*http.Response, error) {
	if r.URL.Path == "/v1/jobs" {
		c.Add(1)
	}
	return http.DefaultTransport.RoundTrip(r)
}

func testBulkMembers(t *testing.T, client *kathikon.Client) {
	requests, isDone := &enqueueCounter{}, &atomic.Bool{}
	counted := clientOf(t, kathikon.Config{URL: nodeURL, HTTP: requests, Log: &lines{}})
	grow := kathikon.NewTask[any, any]("grow", kathikon.Options{Queue: "bulk-members", MaxAttempts: 1})
	leaf := kathikon.NewTask[any, any]("leaf", kathikon.Options{Queue: "bulk-leaves"})
	closedWith := func(job kathikon.NewJob) *kathikon.Batch {
		return must(client.Batch(soon(t), kathikon.NewBatch{}, func(batch *kathikon.Batch) error {
			_, err := batch.Enqueue(soon(t), job)
			return err
		}))
	}
	own, other := closedWith(grow.Job(nil)), closedWith(leaf.Job(nil))
	isClosed := func(ctx context.Context, batch *kathikon.Batch) bool {
		_, err := batch.EnqueueMany(ctx, []kathikon.NewJob{leaf.Job(nil)})
		return errors.Is(err, kathikon.ErrConflict) && strings.Contains(err.Error(), "the batch is closed")
	}
	worker := kathikon.NewWorker(client, kathikon.WorkerConfig{Log: &lines{}})
	grow.Handle(worker, func(ctx context.Context, _ any) (any, error) {
		defer isDone.Store(true)
		var jobs []kathikon.NewJob
		for i := 0; i < 2000; i++ {
			jobs = append(jobs, leaf.Job(nil, kathikon.Options{Batch: own.ID}))
		}
		made, err := counted.EnqueueMany(ctx, jobs)
		expect(t, "<nil> 2000 2000 2", err, made.New, len(made.IDs), requests.Load())
		made, err = counted.EnqueueMany(ctx, jobs)
		expect(t, "<nil> 2000", err, made.Exists)

		unique := kathikon.Options{Batch: own.ID, Unique: "bulk-members"}
		holder, outsider := leaf.Job(nil, unique), leaf.Job(nil)
		made, err = counted.EnqueueMany(ctx, []kathikon.NewJob{holder, outsider, leaf.Job(nil, unique)})
		expect(t, fmt.Sprint("<nil> 2 ", []string{holder.ID, outsider.ID, holder.ID}), err, made.New, made.IDs)

		expect(t, "true true", isClosed(ctx, other), isClosed(soon(t), own))
		running := kathikon.Current(ctx)
		err = client.Request(ctx, http.MethodPost, "/v1/jobs/"+running.ID+"/complete", map[string]string{"token": running.Token}, nil)
		expect(t, "<nil> true", err, isClosed(uncancelled{ctx}, own))
		return nil, nil
	})
	works(t, worker)
	eventually(t, "the handler returns", isDone.Load)
	expect(t, "<nil>", client.Request(soon(t), http.MethodGet, "/v1/batches/"+own.ID, nil, own))
	expect(t, "2002", own.Members)
}

// uncancelled has a handler's values, but outlives its lease.
type uncancelled struct{ context.Context }

func (uncancelled) Done() <-chan struct{} { return nil }
func (uncancelled) Err() error            { return nil }

func reportFailures(ctx context.Context, _ any) (string, error) {
	batch := must(kathikon.Current(ctx).UpstreamBatch())
	text := fmt.Sprintf("%s with %d of %d", batch.State, batch.Completed, batch.Members)
	err := batch.Results(ctx, func(member *kathikon.Info) error {
		if member.State != "completed" {
			text += fmt.Sprintf("; %s: %s", member.Args, member.LastError())
		}
		return nil
	})
	return text, err
}

func testExtraMembers(t *testing.T, client *kathikon.Client) {
	ctx, repeated := soon(t), kathikon.Options{Unique: "repeated"}
	task := kathikon.NewTask[int, any]("member", kathikon.Options{Queue: "short"})
	fill := func(batch *kathikon.Batch) error {
		_, err := batch.EnqueueMany(ctx, []kathikon.NewJob{task.Job(1), task.Job(2, repeated), task.Job(3, repeated)})
		return err
	}
	must(client.Batch(ctx, kathikon.NewBatch{Key: "short"}, fill))
	batch := must(client.Batch(ctx, kathikon.NewBatch{Key: "short"}, fill))
	_, single := batch.Enqueue(ctx, task.Job(4))
	_, bulk := batch.EnqueueMany(ctx, []kathikon.NewJob{task.Job(5)})
	expect(t, "2 true true", must(client.GetBatch(ctx, batch.ID)).Members, errors.Is(single, kathikon.ErrConflict), errors.Is(bulk, kathikon.ErrConflict))
}

func TestTheRecorderAcceptsARepeatedBatch(t *testing.T) {
	client, recorder := kathikontest.Recorded(t)
	for i := 0; i < 2; i++ {
		must(client.Batch(soon(t), kathikon.NewBatch{Key: "repeated"}, func(batch *kathikon.Batch) error {
			_, err := batch.Enqueue(soon(t), kathikon.NewTask[int, any]("member", kathikon.Options{}).Job(1))
			return err
		}))
	}
	expect(t, "1", len(recorder.Jobs()))
}

func testDuplicateMembers(t *testing.T, client *kathikon.Client) {
	ctx := soon(t)
	task := kathikon.NewTask[any, any]("unique", kathikon.Options{Queue: "duplicates", Unique: "held"})
	holder := must(task.Enqueue(ctx, client, nil)).ID
	must(client.Batch(ctx, kathikon.NewBatch{Duplicates: "error"}, func(batch *kathikon.Batch) error {
		_, single := task.Enqueue(ctx, client, nil, kathikon.Options{Batch: batch.ID})
		_, bulk := batch.EnqueueMany(ctx, []kathikon.NewJob{task.Job(nil)})
		expect(t, "true true", errors.Is(single, kathikon.ErrConflict), errors.Is(bulk, kathikon.ErrConflict))
		return nil
	}))
	must(client.Batch(ctx, kathikon.NewBatch{}, func(batch *kathikon.Batch) error {
		member := must(batch.Enqueue(ctx, task.Job(nil)))
		expect(t, "duplicate false scheduled", member.Outcome, member.ID == holder, must(client.Get(ctx, member.ID)).State)
		return nil
	}))
}

func TestTheRecorderKeepsOptionsAndRunsCallbackJobs(t *testing.T) {
	t.Setenv("KATHIKON_SPOOL", "/no/such/directory")
	ctx := context.Background()
	client, recorder := kathikontest.Recorded(t)
	worker := kathikon.NewWorker(client, kathikon.WorkerConfig{})
	half, report := kathikon.NewTask[int, int]("half"), kathikon.NewTask[any, string]("report")
	half.Handle(worker, func(_ context.Context, number int) (int, error) {
		if number%2 == 1 {
			return 0, errors.New("odd")
		}
		return number / 2, nil
	})
	report.Handle(worker, func(ctx context.Context, _ any) (text string, err error) {
		err = kathikon.Current(ctx).Before(func(one *kathikon.Info) error { text += "<" + string(one.Result) + ">"; return nil })
		return text + " " + must(reportFailures(ctx, nil)), err
	})
	then := report.Job(nil)
	fill := func(batch *kathikon.Batch) error {
		_, err := batch.EnqueueMany(ctx, []kathikon.NewJob{half.Job(8, kathikon.Options{Delay: time.Hour, Key: batch.ID, Unique: "u"}), half.Job(3)})
		return err
	}
	batch := must(client.Batch(ctx, kathikon.NewBatch{Then: &then, When: "ended", Key: "halves"}, fill))
	first := recorder.Enqueued()[0]
	expect(t, "1h0m0s u "+batch.ID+" "+batch.JobID, first.Delay, first.Unique, first.Key, recorder.Callback(batch.ID).ID)
	expect(t, "<4><> failed with 1 of 2; 3: odd", must(recorder.RunBatch(ctx, worker, batch.ID)))
	batch = must(client.Batch(ctx, kathikon.NewBatch{Then: &then}, fill))
	_, err := recorder.RunBatch(ctx, worker, batch.ID)
	expect(t, "batch "+batch.ID+" has failed, so its callback job would not run", err)
}

func TestTheRecorderRunsASnoozedJobAgain(t *testing.T) {
	ctx, snoozes := context.Background(), 3
	client, recorder := kathikontest.Recorded(t)
	worker := kathikon.NewWorker(client, kathikon.WorkerConfig{})
	nap, report := kathikon.NewTask[any, any]("nap"), kathikon.NewTask[any, string]("report")
	nap.Handle(worker, func(context.Context, any) (any, error) {
		if snoozes--; snoozes >= 0 {
			return nil, kathikon.Snooze(time.Hour)
		}
		return nil, nil
	})
	report.Handle(worker, reportFailures)
	then := report.Job(nil)
	batch := must(client.Batch(ctx, kathikon.NewBatch{Then: &then}, func(batch *kathikon.Batch) error {
		_, err := batch.Enqueue(ctx, nap.Job(nil))
		return err
	}))
	expect(t, "nap: snoozed for 1h0m0s", recorder.Run(ctx, worker))
	_, err := recorder.RunBatch(ctx, worker, batch.ID)
	expect(t, "true false false", kathikon.IsSnooze(err), kathikon.IsSnooze(kathikon.Discard(err)), kathikon.IsSnooze(nil))
	expect(t, "false", kathikon.IsSnooze(kathikon.SnoozeWith(0, kathikon.SnoozeOptions{Throttle: "task"})))
	expect(t, "scheduled", must(recorder.Drain(ctx, worker))[0].State)
	expect(t, "[]", must(recorder.Drain(ctx, worker)))
	expect(t, "succeeded with 1 of 1 -1", must(recorder.RunBatch(ctx, worker, batch.ID)), snoozes)
}

func TestABulkEnqueueReturnsTheStoredIDs(t *testing.T) {
	there := serve(t, says(200, "application/json", `{"new":2,"errors":[],"ids":[{"line":2,"id":"scoped"}]}`))
	jobs := []kathikon.NewJob{{Task: "w", Options: kathikon.Options{ID: "first"}}, {Task: "w"}}
	expect(t, "[first scoped]", must(clientOf(t, kathikon.Config{URL: there.URL}).EnqueueMany(soon(t), jobs)).IDs)
}
