// A program written for release 0.3.0. It uses only the documented API, and must pass with every later package and node.
package program

import (
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"sort"
	"strings"
	"sync"
	"testing"
	"time"

	"kathikon"
	"kathikon/kathikontest"
)

type pair struct{ A, B int }
type options = kathikon.Options

var (
	ctx      = context.Background()
	work     = options{Queue: "work"}
	idle     = kathikon.NewTask[pair, int]("add", options{Queue: "idle"}) // no worker serves this queue
	add      = kathikon.NewTask[pair, int]("add", work)
	describe = kathikon.NewTask[any, string]("describe", work)
	stumble  = kathikon.NewTask[string, int]("stumble", work)
	total    = kathikon.NewTask[any, int]("total", work)
	forever  = kathikon.NewTask[any, any]("forever", work)

	seen, snoozed, failures sync.Map
)

func must[T any](value T, err error) T {
	check(err)
	return value
}

func check(err error) {
	if err != nil {
		panic(err)
	}
}

// expect compares the printed values, separated by spaces, with a string.
func expect(t *testing.T, wanted string, values ...any) {
	t.Helper()
	if got := strings.TrimSpace(fmt.Sprintln(values...)); got != wanted {
		t.Fatalf("expected %q, got %q", wanted, got)
	}
}

func expectError(t *testing.T, err, wanted error) {
	t.Helper()
	if !errors.Is(err, wanted) {
		t.Fatalf("expected %v, got %v", wanted, err)
	}
}

func failure[T any](_ T, err error) error { return err }

func waitFor(set *sync.Map, key string) {
	for found := false; !found; time.Sleep(10 * time.Millisecond) {
		_, found = set.Load(key)
	}
}

func newWorker(client *kathikon.Client) *kathikon.Worker {
	worker := kathikon.NewWorker(client, kathikon.WorkerConfig{
		Queues: []string{"work=2"}, Concurrency: 2, Grace: time.Minute, Name: "program",
		Around: func(ctx context.Context, do func(context.Context) error) error {
			seen.Store(kathikon.Current(ctx).ID, true)
			return do(ctx)
		},
		OnError: func(err error, _ *kathikon.Running) { failures.Store(err.Error(), true) },
	})
	add.Handle(worker, func(_ context.Context, args pair) (int, error) { return args.A + args.B, nil }, kathikon.Manner{TimeLimit: time.Hour})
	describe.Handle(worker, func(ctx context.Context, _ any) (string, error) {
		job := kathikon.Current(ctx)
		job.Progress(40, "page 4 of 10")
		facts := fmt.Sprintln(job.Task, job.Queue, job.Attempt, job.MaxAttempts, job.Tags, string(job.Meta), job.Trace, job.StopReason())
		return facts, job.Run(exec.Command("true"))
	})
	stumble.Handle(worker, func(ctx context.Context, how string) (int, error) {
		job := kathikon.Current(ctx)
		_, again := snoozed.LoadOrStore(job.ID, true)
		switch {
		case how == "snooze" && !again:
			return 0, kathikon.Snooze(10 * time.Millisecond)
		case how == "retry" && job.Attempt == 1:
			return 0, kathikon.RetryAfter(time.Millisecond, errors.New("busy"))
		case how == "error" && job.Attempt == 1:
			return 0, errors.New("broken")
		case how == "discard":
			return 0, kathikon.Discard(errors.New("no such user"))
		}
		return job.Attempt, nil
	}, kathikon.Manner{Backoff: func(int) time.Duration { return time.Millisecond }})
	total.Handle(worker, func(ctx context.Context, _ any) (int, error) {
		sum := 0
		err := kathikon.Current(ctx).Before(func(one *kathikon.Info) error {
			var result int
			_, _ = fmt.Sscan(string(one.Result), &result) // a failed job has no result
			sum += result
			return nil
		})
		return sum, err
	})
	forever.Handle(worker, func(ctx context.Context, _ any) (any, error) {
		<-ctx.Done()
		return nil, ctx.Err()
	})
	return worker
}

func TestRecorded(t *testing.T) {
	client, recorder := kathikontest.Recorded(t)
	job := must(add.Enqueue(ctx, client, pair{1, 2}))
	check(client.Cancel(ctx, job.ID))
	expect(t, `add {"A":1,"B":2}`, recorder.Jobs()[0].Task, string(recorder.Jobs()[0].Args))
	expect(t, "[POST /v1/jobs/"+job.ID+"/cancel]", recorder.Calls())
	check(recorder.Run(ctx, newWorker(client)))
	expect(t, "3", must(newWorker(client).Try(ctx, recorder.Jobs()[0])))
}

func TestProducer(t *testing.T) {
	url := kathikontest.Node(t)
	client := must(kathikon.NewClient(kathikon.Config{URL: url}))
	defer client.Close()

	t.Run("options", func(t *testing.T) {
		job := must(idle.Enqueue(ctx, client, pair{1, 2}, options{Priority: 7, MaxAttempts: 3, Lease: time.Minute,
			At: time.Date(2200, 1, 1, 0, 0, 0, 0, time.UTC), Tags: []string{"red"}, Meta: []int{1}}))
		info := must(client.Get(ctx, job.ID))
		expect(t, `new scheduled add idle {"A":1,"B":2} 7 3 60000 [red] [1]`, job.Outcome, job.State, info.Task, info.Queue,
			string(info.Args), info.Priority, info.MaxAttempts, info.LeaseMS, info.Tags, string(info.Meta))
		expect(t, "scheduled", must(idle.Enqueue(ctx, client, pair{}, options{Delay: time.Hour})).State)
	})
	t.Run("a key gives the same id in every release", func(t *testing.T) {
		for _, outcome := range []string{"new", "exists"} {
			job := must(idle.Enqueue(ctx, client, pair{}, options{Key: "welcome-4711"}))
			expect(t, "7f2c4acf5e77819aa5e025f250779b6a "+outcome, job.ID, job.Outcome)
		}
	})
	t.Run("unique", func(t *testing.T) {
		unique := options{Unique: "report", UniqueUntil: "start"}
		first, second := must(idle.Enqueue(ctx, client, pair{}, unique)), must(idle.Enqueue(ctx, client, pair{}, unique))
		expect(t, "duplicate "+first.ID, second.Outcome, second.ID)
		expect(t, "new", must(idle.Enqueue(ctx, client, pair{}, unique, options{Replace: true})).Outcome)
		expect(t, "cancelled", must(client.Get(ctx, first.ID)).State)
	})
	t.Run("many", func(t *testing.T) {
		unique := options{Unique: "many", UniqueFor: time.Hour}
		jobs := []kathikon.NewJob{idle.Job(pair{}, unique), idle.Job(pair{}, unique), {Task: "other", Args: 7, Options: idle.Options}}
		made := must(client.EnqueueMany(ctx, jobs))
		expect(t, "2 0 "+jobs[0].ID, made.New, made.Exists, made.Duplicates[jobs[1].ID])
		expect(t, "exists", must(client.Enqueue(ctx, jobs[0])).Outcome)
	})
	t.Run("cancel, retry and delete", func(t *testing.T) {
		job := must(idle.Enqueue(ctx, client, pair{}))
		expectError(t, client.Delete(ctx, job.ID), kathikon.ErrConflict)
		check(client.Cancel(ctx, job.ID))
		check(client.Retry(ctx, job.ID))
		expect(t, "available", must(client.Get(ctx, job.ID)).State)
		check(client.Cancel(ctx, job.ID))
		expect(t, "cancelled", must(client.Wait(ctx, job.ID)).State)
		check(client.Delete(ctx, job.ID))
		expectError(t, failure(client.Get(ctx, job.ID)), kathikon.ErrNotFound)
	})
	t.Run("schedule and request", func(t *testing.T) {
		check(client.Schedule(ctx, "leap", kathikon.Schedule{Cron: "0 6 29 2 *", Zone: "Asia/Tokyo", Missed: "skip", SkipOverlap: true,
			Job: idle.Job(pair{})}))
		var stored map[string]any
		check(client.Request(ctx, "GET", "/v1/schedules/leap", nil, &stored))
		expect(t, "0 6 29 2 * Asia/Tokyo skip true", stored["cron"], stored["zone"], stored["missed"], stored["skip_overlap"])
	})
	t.Run("errors", func(t *testing.T) {
		var details *kathikon.Error
		err := failure(idle.Enqueue(ctx, client, pair{}, options{Priority: 70000}))
		expect(t, "true true", errors.Is(err, kathikon.ErrInvalid), errors.As(err, &details))
		expect(t, "priority add", details.Field, details.Job.Task)
		stranger := must(kathikon.NewClient(kathikon.Config{URL: url, Token: "kth_" + strings.Repeat("0", 64)}))
		expectError(t, failure(idle.Enqueue(ctx, stranger, pair{})), kathikon.ErrRefused)
		closed := must(kathikon.NewClient(kathikon.Config{URL: os.Getenv("CLOSED_URL"), Timeout: 100 * time.Millisecond}))
		expectError(t, failure(idle.Enqueue(ctx, closed, pair{})), kathikon.ErrUnavailable)
	})
}

func TestWorker(t *testing.T) {
	client := must(kathikon.NewClient(kathikon.Config{URL: kathikontest.Node(t)}))
	running, stop := context.WithCancel(ctx)
	ended := make(chan error)
	go func() { ended <- newWorker(client).Run(running) }()
	defer func() {
		stop()
		check(<-ended)
	}()

	t.Run("attempt", func(t *testing.T) {
		job := must(describe.Enqueue(ctx, client, nil, options{MaxAttempts: 3, Tags: []string{"red"}, Meta: 1, Trace: "00-trace"}))
		expect(t, "describe work 1 3 [red] 1 00-trace", must(describe.Find(client, job.ID).Result(ctx)))
	})
	t.Run("retries and discards", func(t *testing.T) {
		result := func(how string) (int, error) { return must(stumble.Enqueue(ctx, client, how)).Result(ctx) }
		expect(t, "1 2 2", must(result("snooze")), must(result("retry")), must(result("error")))
		waitFor(&failures, "broken")
		var failed *kathikon.JobError
		expect(t, "true", errors.As(failure(result("discard")), &failed))
		expect(t, "discarded no such user", failed.Job.State, failed.Job.LastError())
	})
	t.Run("cancel stops a handler", func(t *testing.T) {
		job := must(forever.Enqueue(ctx, client, nil, options{Lease: 6 * time.Second})) // the cancel request arrives with a heartbeat
		waitFor(&seen, job.ID)
		check(client.Cancel(ctx, job.ID))
		expect(t, "cancelled", must(client.Wait(ctx, job.ID)).State)
	})
	t.Run("dependencies", func(t *testing.T) {
		after := []string{must(add.Enqueue(ctx, client, pair{1, 1})).ID, must(add.Enqueue(ctx, client, pair{1, 2})).ID}
		expect(t, "5", must(must(total.Enqueue(ctx, client, nil, options{After: after, IfFailed: "run"})).Result(ctx)))
	})
	t.Run("batch", func(t *testing.T) {
		then := total.Job(nil)
		batch := must(client.Batch(ctx, kathikon.NewBatch{Then: &then, When: "ended", Note: "sums"}, func(open *kathikon.Batch) error {
			in := options{Batch: open.ID}
			return failure(client.EnqueueMany(ctx, []kathikon.NewJob{add.Job(pair{1, 1}, in), add.Job(pair{1, 2}, in), stumble.Job("discard", in)}))
		}))
		check(batch.Wait(ctx))
		expect(t, "failed 3 2 1", batch.State, batch.Members, batch.Completed, batch.Discarded)
		var states []string
		check(client.FindBatch(batch.ID).Results(ctx, func(one *kathikon.Info) error {
			states = append(states, one.State)
			return nil
		}))
		sort.Strings(states)
		expect(t, "[completed completed discarded]", states)
		var stored map[string]any
		check(client.Request(ctx, "GET", "/v1/batches/"+batch.ID, nil, &stored))
		expect(t, "5", must(total.Find(client, stored["job_id"].(string)).Result(ctx)))
	})
	t.Run("batch that waits for a retry", func(t *testing.T) {
		var id string
		batch := must(client.Batch(ctx, kathikon.NewBatch{IfFailed: "wait"}, func(open *kathikon.Batch) error {
			id = must(add.Enqueue(ctx, client, pair{}, options{Batch: open.ID, Delay: time.Hour})).ID
			return nil
		}))
		check(client.Cancel(ctx, id))
		check(client.Retry(ctx, id))
		check(batch.Wait(ctx))
		expect(t, "succeeded", batch.State)
	})
}
