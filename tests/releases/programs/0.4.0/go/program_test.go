// A program for the API that release 0.4.0 added. It uses only the documented API, and must pass with every later package and node.
package program

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"math"
	"os"
	"path/filepath"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	kathikon "kathikon.example/kathikon.git/client/go"
	"kathikon.example/kathikon.git/client/go/testing/kathikontest"
)

type options = kathikon.Options
type traceKey struct{}

const trace = "00-0af7651916cd43dd8448eb211c80319c-b7ad6b7169203331-01"

var (
	ctx        = context.Background()
	work       = options{Queue: "work"}
	idle       = kathikon.NewTask[int, int]("echo", options{Queue: "idle"}) // no worker serves this queue
	echo       = kathikon.NewTask[int, int]("echo", work)
	total      = kathikon.NewTask[any, int]("total", work)
	upstream   = kathikon.NewTask[any, string]("upstream", work)
	crawl      = kathikon.NewTask[int, any]("crawl", work)
	split      = kathikon.NewTask[any, int]("split", work)
	post       = kathikon.NewTask[int, string]("post", options{Queue: "work", GroupOrdered: true})
	checkout   = kathikon.NewTask[any, int32]("checkout", work)
	unstorable = kathikon.NewTask[any, float64]("unstorable", work)
	traced     = kathikon.NewTask[any, any]("traced", work)
	export     = kathikon.NewTask[any, []int]("export", options{Queue: "exports"})

	posted, started = make(chan int, 10), make(chan (<-chan struct{}), 1)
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

func failure[T any](_ T, err error) error { return err }

func callback(job kathikon.NewJob) *kathikon.NewJob { return &job }

// echoes returns a function that fills a batch with one job for each number.
func echoes(numbers ...int) func(*kathikon.Batch) error {
	return func(batch *kathikon.Batch) error {
		var jobs []kathikon.NewJob
		for _, n := range numbers {
			jobs = append(jobs, echo.Job(n))
		}
		return failure(batch.EnqueueMany(ctx, jobs))
	}
}

func newWorker(client *kathikon.Client, queue string) *kathikon.Worker {
	worker := kathikon.NewWorker(client, kathikon.WorkerConfig{Queues: []string{queue}, Prefetch: 16, Grace: 10 * time.Minute})
	echo.Handle(worker, func(_ context.Context, n int) (int, error) {
		if n < 0 {
			return 0, kathikon.Discard(errors.New("negative"))
		}
		return n, nil
	})
	total.Handle(worker, func(ctx context.Context, _ any) (sum int, err error) {
		err = kathikon.Current(ctx).Before(func(one *kathikon.Info) error {
			var n int
			check(json.Unmarshal(one.Result, &n))
			sum += n
			return nil
		})
		return sum, err
	})
	upstream.Handle(worker, func(ctx context.Context, _ any) (facts string, err error) {
		batch := must(kathikon.Current(ctx).UpstreamBatch())
		facts = fmt.Sprint(batch.State, " ", batch.Discarded)
		err = batch.Results(ctx, func(one *kathikon.Info) error {
			facts += " " + string(one.Args)
			return nil
		})
		return facts, err
	})
	crawl.Handle(worker, func(ctx context.Context, depth int) (any, error) {
		if job := kathikon.Current(ctx); depth < 3 {
			return nil, failure(crawl.Enqueue(ctx, client, depth+1, options{Batch: job.Batch, Key: job.ID}))
		}
		return nil, nil
	})
	split.Handle(worker, func(ctx context.Context, _ any) (int, error) {
		inner := kathikon.NewBatch{Outer: kathikon.Current(ctx).Batch, Then: callback(total.Job(nil))}
		return 100, failure(client.Batch(ctx, inner, func(batch *kathikon.Batch) error {
			return failure(batch.EnqueueMany(ctx, []kathikon.NewJob{echo.Job(10), echo.Job(20)}))
		}))
	})
	post.Handle(worker, func(ctx context.Context, n int) (string, error) {
		posted <- n
		if n == 1 && kathikon.Current(ctx).Attempt == 1 {
			return "", kathikon.RetryAfter(50*time.Millisecond, errors.New("busy"))
		}
		return kathikon.Current(ctx).Group, nil
	})
	var runs atomic.Int32
	checkout.Handle(worker, func(ctx context.Context, _ any) (int32, error) {
		run := runs.Add(1)
		charged, err := kathikon.Step(ctx, "charge", func(context.Context) (int32, error) { return run, nil })
		if run == 1 {
			return 0, kathikon.Snooze(0)
		}
		return charged, err
	})
	unstorable.Handle(worker, func(context.Context, any) (float64, error) { return math.NaN(), nil })
	traced.Handle(worker, func(ctx context.Context, _ any) (any, error) { return ctx.Value(traceKey{}), nil })
	export.Handle(worker, func(ctx context.Context, _ any) ([]int, error) {
		job, row := kathikon.Current(ctx), 0
		if must(job.LoadCheckpoint(&row)) {
			return []int{row, job.Attempt}, nil
		}
		started <- job.Stopping()
		<-job.Stopping()
		check(job.SaveCheckpoint(500))
		return nil, kathikon.Snooze(0)
	})
	return worker
}

// start runs a worker, and returns a function that shuts the worker down.
func start(client *kathikon.Client, queue string) func() {
	running, stop := context.WithCancel(ctx)
	ended := make(chan error)
	go func() { ended <- newWorker(client, queue).Run(running) }()
	return func() {
		stop()
		check(<-ended)
	}
}

func TestNode(t *testing.T) {
	tracing := &kathikon.Tracing{
		Inject: func(_ context.Context, carrier kathikon.Carrier) { carrier.Set("traceparent", trace) },
		Start: func(ctx context.Context, span kathikon.Span) (context.Context, func(error, string)) {
			return context.WithValue(ctx, traceKey{}, span.Name+" "+span.Parent.Get("traceparent")), func(error, string) {}
		},
	}
	client := must(kathikon.NewClient(kathikon.Config{URL: kathikontest.Node(t), Tracing: tracing}))
	defer client.Close()
	defer start(client, "work")()
	result := func(id string) (value any) {
		info := must(client.Wait(ctx, id))
		if info.State != "completed" {
			return info.State
		}
		if len(info.Result) > 0 {
			check(json.Unmarshal(info.Result, &value))
		}
		return value
	}
	callbackResult := func(batch *kathikon.Batch) any {
		check(batch.Wait(ctx))
		return result(batch.JobID)
	}
	stored := func(id string) (job struct {
		Limit    int   `json:"group_limit"`
		Count    int   `json:"group_rate_count"`
		Period   int64 `json:"group_rate_period_ms"`
		Inserted int64 `json:"inserted_at_ms"`
	}) {
		check(client.Request(ctx, "GET", "/v1/jobs/"+id, nil, &job))
		return job
	}

	t.Run("options", func(t *testing.T) {
		at := time.Date(2200, 1, 1, 0, 0, 0, 0, time.UTC)
		id := must(idle.Enqueue(ctx, client, 1, options{Group: "shop-7", GroupLimit: 2,
			GroupRate: kathikon.Rate{Count: 100, Period: time.Minute}, ExpiresAt: at})).ID
		info, rules := must(client.Get(ctx, id)), stored(id)
		expect(t, "shop-7 2 100 60000 true", info.Group, rules.Limit, rules.Count, rules.Period, info.ExpiresAtMS == at.UnixMilli())
	})
	t.Run("expiry", func(t *testing.T) {
		id := must(idle.Enqueue(ctx, client, 1, options{ExpiresIn: time.Hour})).ID
		expect(t, "3600000", must(client.Get(ctx, id)).ExpiresAtMS-stored(id).Inserted)
		job := must(idle.Enqueue(ctx, client, 1, options{ExpiresIn: 10 * time.Millisecond}))
		var failed *kathikon.JobError
		expect(t, "true cancelled", errors.As(failure(job.Result(ctx)), &failed), must(client.Get(ctx, job.ID)).State)
	})
	t.Run("ordered group", func(t *testing.T) {
		account := options{Group: "account-7"}
		made := must(client.EnqueueMany(ctx, []kathikon.NewJob{post.Job(1, account), post.Job(2, account), post.Job(3, account)}))
		expect(t, "account-7 1 1 2 3", result(made.IDs[2]), <-posted, <-posted, <-posted, <-posted)
	})
	t.Run("steps", func(t *testing.T) {
		expect(t, "1", must(must(checkout.Enqueue(ctx, client, nil)).Result(ctx)))
	})
	t.Run("another worker resumes from the checkpoint", func(t *testing.T) {
		job := must(export.Enqueue(ctx, client, nil))
		stop := start(client, "exports")
		select {
		case <-<-started:
			t.Fatal("Stopping() is closed before the shutdown")
		default:
		}
		stop()
		defer start(client, "exports")()
		expect(t, "[500 1]", must(job.Result(ctx)))
	})
	t.Run("backlog with prefetch", func(t *testing.T) {
		numbers := make([]int, 100)
		for n := range numbers {
			numbers[n] = n
		}
		expect(t, "4950", callbackResult(must(client.Batch(ctx, kathikon.NewBatch{Then: callback(total.Job(nil))}, echoes(numbers...)))))
	})
	// A retry may run with a later package, which must derive the same ids.
	t.Run("batch with a key", func(t *testing.T) {
		keyed := kathikon.NewBatch{Key: "payroll", Then: callback(total.Job(nil))}
		err := failure(client.Batch(ctx, keyed, func(batch *kathikon.Batch) error {
			check(echoes(1)(batch))
			return os.ErrClosed
		}))
		expect(t, "true", errors.Is(err, os.ErrClosed))
		for _, outcomes := range []string{"exists new", "exists exists"} {
			batch := must(client.Batch(ctx, keyed, func(batch *kathikon.Batch) error {
				first, second := must(batch.Enqueue(ctx, echo.Job(1))), must(batch.Enqueue(ctx, echo.Job(2)))
				expect(t, outcomes+" 0a733fae119784118bb1dae024565a3c", first.Outcome, second.Outcome, second.ID)
				return nil
			}))
			expect(t, "60f91a7424588e60a572f40dd7df0a12 7b7bd45fc55a804993c23065922cd497 3", batch.ID, batch.JobID, callbackResult(batch))
		}
	})
	t.Run("nested batches", func(t *testing.T) {
		batch := must(client.Batch(ctx, kathikon.NewBatch{}, func(outer *kathikon.Batch) error {
			must(client.Batch(ctx, kathikon.NewBatch{Outer: outer.ID}, echoes(1, 2)))
			return failure(client.Batch(ctx, kathikon.NewBatch{Outer: outer.ID}, echoes(-1)))
		}))
		check(batch.Wait(ctx))
		expect(t, "failed 2 1", batch.State, batch.Members, batch.Completed)
	})
	t.Run("nested batches with callback jobs", func(t *testing.T) {
		for run := 0; run < 2; run++ {
			batch := must(client.Batch(ctx, kathikon.NewBatch{Key: "regions", Then: callback(total.Job(nil))}, func(outer *kathikon.Batch) error {
				must(client.Batch(ctx, kathikon.NewBatch{Outer: outer.ID, Then: callback(total.Job(nil))}, echoes(1, 2)))
				return failure(outer.Enqueue(ctx, split.Job(nil)))
			}))
			expect(t, "133", callbackResult(batch))
		}
	})
	t.Run("batch that needs one member", func(t *testing.T) {
		batch := must(client.Batch(ctx, kathikon.NewBatch{Need: 1, Then: callback(upstream.Job(nil))}, echoes(1, -1)))
		expect(t, "succeeded 1 1 -1", callbackResult(batch))
	})
	t.Run("member adds jobs", func(t *testing.T) {
		batch := must(client.Batch(ctx, kathikon.NewBatch{}, func(batch *kathikon.Batch) error { return failure(batch.Enqueue(ctx, crawl.Job(1))) }))
		check(batch.Wait(ctx))
		expect(t, "3", batch.Completed)
	})
	t.Run("duplicate in a batch", func(t *testing.T) {
		unique := options{Unique: "report"}
		must(idle.Enqueue(ctx, client, 1, unique))
		fill := func(batch *kathikon.Batch) error { return failure(batch.Enqueue(ctx, idle.Job(2, unique))) }
		batch := must(client.Batch(ctx, kathikon.NewBatch{}, fill))
		check(batch.Wait(ctx))
		err := failure(client.Batch(ctx, kathikon.NewBatch{Duplicates: "error"}, fill))
		expect(t, "0 true", batch.Members, errors.Is(err, kathikon.ErrConflict))
	})
	t.Run("result that cannot be stored", func(t *testing.T) {
		expect(t, "<nil>", result(must(unstorable.Enqueue(ctx, client, nil)).ID))
	})
	t.Run("tracing", func(t *testing.T) {
		expect(t, "traced "+trace, result(must(traced.Enqueue(ctx, client, nil)).ID))
	})
}

func TestSpool(t *testing.T) {
	directory := t.TempDir()
	client := must(kathikon.NewClient(kathikon.Config{URL: os.Getenv("CLOSED_URL"), Timeout: 100 * time.Millisecond, Spool: directory}))
	defer client.Close()
	expect(t, "spooled 1", must(echo.Enqueue(ctx, client, 1)).Outcome, must(client.EnqueueMany(ctx, []kathikon.NewJob{echo.Job(2)})).Spooled)
	job := echo.Job(3)
	expect(t, job.ID+" 3", must(must(kathikon.NewSpool(directory)).Enqueue(job)), len(must(filepath.Glob(directory+"/*.jobs"))))
}

func TestRecorded(t *testing.T) {
	client, recorder := kathikontest.Recorded(t)
	worker := newWorker(client, "work")
	batch := must(client.Batch(ctx, kathikon.NewBatch{Then: callback(total.Job(nil))}, echoes(2, 3)))
	expect(t, "total 5", recorder.Callback(batch.ID).Task, must(recorder.RunBatch(ctx, worker, batch.ID)))

	must(checkout.Enqueue(ctx, client, nil, options{Delay: time.Hour}))
	expect(t, "1h0m0s", recorder.Enqueued()[2].Delay)
	expect(t, "1 0", len(must(recorder.Drain(ctx, worker))), len(must(recorder.Drain(ctx, worker))))
	expect(t, "true false", kathikon.IsSnooze(kathikon.Snooze(0)), kathikon.IsSnooze(os.ErrClosed))
}
