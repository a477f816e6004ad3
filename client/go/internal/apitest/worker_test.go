// Tests producers and workers against a real node.
package kathikon_test

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"reflect"
	"sort"
	"strconv"
	"strings"
	"sync"
	"testing"
	"time"

	kathikon "kathikon.example/kathikon.git/client/go"
	"kathikon.example/kathikon.git/client/go/testing/kathikontest"
)

// lines is a Logger.
type lines struct {
	mu   sync.Mutex
	text string
}

func (l *lines) write(text string, about []any) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.text += fmt.Sprintln(append([]any{text}, about...)...)
}
func (l *lines) Info(text string, about ...any)  { l.write(text, about) }
func (l *lines) Warn(text string, about ...any)  { l.write(text, about) }
func (l *lines) Error(text string, about ...any) { l.write(text, about) }

func (l *lines) has(text string) bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	return strings.Contains(l.text, text)
}

// scaled returns a time that grows with KTH_TIME_FACTOR.
func scaled(span time.Duration) time.Duration {
	factor, err := strconv.Atoi(os.Getenv("KTH_TIME_FACTOR"))
	if err != nil {
		factor = 1
	}
	return time.Duration(factor) * span
}

// hang is the deadline of calls that must succeed.
var hang = scaled(time.Minute)

// soon ends only what hangs.
func soon(t *testing.T) context.Context {
	ctx, cancel := context.WithTimeout(context.Background(), hang)
	t.Cleanup(cancel)
	return ctx
}

// works runs a worker until the test ends.
func works(t *testing.T, worker *kathikon.Worker) {
	ctx, cancel := context.WithCancel(context.Background())
	over := make(chan error)
	go func() { over <- worker.Run(ctx) }()
	t.Cleanup(func() {
		cancel()
		if err := <-over; err != nil {
			t.Error(err)
		}
	})
}

var once = kathikon.Options{MaxAttempts: 1}

type sum struct{ A, B int }

// nodeURL is the address of the node that the subtests of TestWithANode share.
var nodeURL string

func TestWithANode(t *testing.T) {
	t.Parallel()
	nodeURL = kathikontest.Node(t)
	client := clientOf(t, kathikon.Config{URL: nodeURL})
	for name, test := range map[string]func(*testing.T, *kathikon.Client){
		"jobs": testJobs, "ends": testEnds, "batch": testBatch, "many": testMany, "around": testAround, "progress": testProgress, "other": testOther, "hung": testHung,
		"guard": testGuard, "results": testResultsThatCannotBeStored, "logger": testPanickingLogger, "arguments": testUndecodableArguments,
		"limits": testLimits, "stopping": testStopping, "leftover": testLeftoverProcess, "tracing": testTracing, "punctual": testResultBeforeTimeLimit,
		"keyed batch": testKeyedBatch, "growing batch": testGrowingBatch, "duplicates": testDuplicateMembers, "chain": testKeyedChain,
		"shared enqueues": testConcurrentEnqueues, "groups": testGroups, "expiry": testExpiry, "steps": testSteps, "lost checkpoint": testCheckpointAfterLostLease,
		"late handler": testAroundALateHandler, "discard hook": testShutdownWaitsForOnDiscard, "extra members": testExtraMembers,
		"bulk members": testBulkMembers,
	} {
		test := test
		t.Run(name, func(t *testing.T) { t.Parallel(); test(t, client) })
	}
}

func testJobs(t *testing.T, client *kathikon.Client) {
	ctx, log := soon(t), &lines{}
	add := kathikon.NewTask[sum, int]("add", kathikon.Options{Queue: "jobs"})
	worker := kathikon.NewWorker(client, kathikon.WorkerConfig{Log: log})
	add.Handle(worker, func(_ context.Context, s sum) (int, error) { return s.A + s.B, nil })
	works(t, worker)
	job, err := add.Enqueue(ctx, client, sum{1, 2}, kathikon.Options{Key: "one", Tags: []string{"t"}, Meta: "m"})
	if err != nil || job.Outcome != "new" {
		t.Fatal(job, err)
	}
	if got, err := job.Result(ctx); got != 3 || err != nil {
		t.Fatal(got, err)
	}
	// The key makes the id that a node makes of it.
	again := struct{ ID, Outcome string }{}
	if err := client.Request(ctx, "GET", "/v1/jobs/"+job.ID, nil, &again); err != nil || again.ID != job.ID {
		t.Fatal(again, err)
	}
	if second, err := add.Enqueue(ctx, client, sum{1, 2}, kathikon.Options{Key: "one", Tags: []string{"t"}, Meta: "m"}); err != nil || second.Outcome != "exists" {
		t.Fatal(second, err)
	}
	info, err := client.Get(ctx, job.ID)
	if err != nil || info.State != "completed" || string(info.Meta) != `"m"` || info.Tags[0] != "t" || string(info.Args) != `{"A":1,"B":2}` {
		t.Fatal(info, err)
	}
	for !log.has("kathikon: job done job " + job.ID + " task add attempt 1") {
		if ctx.Err() != nil {
			t.Fatal("the log has no line for the job")
		}
		time.Sleep(10 * time.Millisecond)
	}
}

// Each way to end, by what the cluster has of it.
func testEnds(t *testing.T, client *kathikon.Client) {
	ctx := soon(t)
	failure := errors.New("no such user")
	var heard sync.Map
	worker := kathikon.NewWorker(client, kathikon.WorkerConfig{Concurrency: 8, OnError: func(err error, job *kathikon.Running) { heard.Store(job.Task, err.Error()) }})
	want := map[string]struct{ state, reason string }{}
	handle := func(name, state, reason string, do func(context.Context, any) (any, error), manner ...kathikon.Manner) {
		want[name] = struct{ state, reason string }{state, reason}
		kathikon.NewTask[any, any](name, kathikon.Options{Queue: "ends"}).Handle(worker, do, manner...)
	}
	returns := func(err error) func(context.Context, any) (any, error) {
		return func(context.Context, any) (any, error) { return nil, err }
	}
	handle("discards", "discarded", "no such user", returns(kathikon.Discard(failure)))
	handle("wraps", "discarded", "deep: no such user", returns(fmt.Errorf("deep: %w", kathikon.Discard(failure))))
	handle("fails", "retryable", "no such user", returns(failure))
	handle("later", "retryable", "no such user", returns(kathikon.RetryAfter(time.Hour, failure)))
	handle("snoozes", "scheduled", "", returns(kathikon.Snooze(time.Hour)))
	handle("panics", "retryable", "panic: out of place", func(context.Context, any) (any, error) { panic("out of place") })
	handle("waits", "retryable", "no such user", returns(failure), kathikon.Manner{Backoff: func(int) time.Duration { return time.Hour }})
	works(t, worker)
	ids := map[string]string{}
	for name := range want {
		job, err := client.Enqueue(ctx, kathikon.NewJob{Task: name, Args: "text", Options: kathikon.Options{Queue: "ends"}})
		if err != nil {
			t.Fatal(err)
		}
		ids[name] = job.ID
	}
	for name, one := range want {
		info := &kathikon.Info{}
		for ctx.Err() == nil && (info.State != one.state) {
			time.Sleep(10 * time.Millisecond)
			var err error
			if info, err = client.Get(ctx, ids[name]); err != nil {
				t.Fatal(err)
			}
		}
		if one.reason != "" && !strings.HasPrefix(info.LastError(), one.reason) {
			t.Errorf("%s: %s, %s", name, info.State, info.LastError())
		}
	}
	for name, isHeard := range map[string]bool{"fails": true, "panics": true, "discards": false, "later": false, "snoozes": false} {
		if _, found := heard.Load(name); found != isHeard {
			t.Errorf("%s: OnError has heard of it: %v", name, found)
		}
	}
}

func testBatch(t *testing.T, client *kathikon.Client) {
	ctx := soon(t)
	double := kathikon.NewTask[int, int]("double", kathikon.Options{Queue: "batch", MaxAttempts: 1})
	total := kathikon.NewTask[string, int]("total", kathikon.Options{Queue: "batch"})
	worker := kathikon.NewWorker(client, kathikon.WorkerConfig{})
	double.Handle(worker, func(_ context.Context, number int) (int, error) {
		if number == 3 {
			return 0, errors.New("no threes")
		}
		return 2 * number, nil
	})
	total.Handle(worker, func(ctx context.Context, _ string) (sum int, err error) {
		return sum, kathikon.Current(ctx).Before(func(one *kathikon.Info) error {
			var result int
			if one.State != "completed" {
				return nil
			}
			err := json.Unmarshal(one.Result, &result)
			sum += result
			return err
		})
	})
	works(t, worker)
	then := total.Job("")
	batch, err := client.Batch(ctx, kathikon.NewBatch{Then: &then, When: "ended"}, func(batch *kathikon.Batch) error {
		for number := 1; number <= 4; number++ {
			if _, err := double.Enqueue(ctx, client, number, kathikon.Options{Batch: batch.ID}); err != nil {
				return err
			}
		}
		return nil
	})
	if err != nil {
		t.Fatal(err)
	}
	if err := batch.Wait(ctx); err != nil || batch.Completed != 3 || batch.Discarded != 1 || batch.State != "failed" {
		t.Fatal(batch, err)
	}
	var ended []string
	if err := batch.Results(ctx, func(one *kathikon.Info) error { ended = append(ended, one.State+string(one.Result)); return nil }); err != nil {
		t.Fatal(err)
	}
	sort.Strings(ended)
	if want := []string{"completed2", "completed4", "completed8", "discarded"}; !reflect.DeepEqual(ended, want) {
		t.Fatal(ended)
	}
	var after struct{ Job_ID string }
	if err := client.Request(ctx, "GET", "/v1/batches/"+batch.ID, nil, &after); err != nil {
		t.Fatal(err)
	}
	if got, err := total.Find(client, after.Job_ID).Result(ctx); got != 14 || err != nil {
		t.Fatal(got, err)
	}
	trouble := errors.New("the disk is full")
	batch, err = client.Batch(ctx, kathikon.NewBatch{}, func(*kathikon.Batch) error { return trouble })
	if !errors.Is(err, trouble) {
		t.Fatal(err)
	}
	if err := batch.Wait(ctx); err != nil || batch.State != "failed" {
		t.Fatal(batch, err)
	}
}

func testMany(t *testing.T, client *kathikon.Client) {
	ctx := soon(t)
	task := kathikon.NewTask[int, any]("many", kathikon.Options{Queue: "many"})
	var jobs []kathikon.NewJob
	for i := 0; i < 2500; i++ {
		jobs = append(jobs, task.Job(i))
	}
	jobs = append(jobs, task.Job(0, kathikon.Options{Unique: "u"}), task.Job(1, kathikon.Options{Unique: "u"}))
	made, err := client.EnqueueMany(ctx, jobs)
	if err != nil || made.New != 2501 || made.Duplicates[jobs[2501].ID] != jobs[2500].ID {
		t.Fatal(made, err)
	}
	if made, err = client.EnqueueMany(ctx, jobs[:10]); err != nil || made.New != 0 || made.Exists != 10 {
		t.Fatal(made, err)
	}
	_, err = client.EnqueueMany(ctx, []kathikon.NewJob{task.Job(1), task.Job(2, kathikon.Options{Queue: "no such name"})})
	if !errors.Is(err, kathikon.ErrInvalid) || !strings.Contains(err.Error(), "(many)") {
		t.Fatal(err)
	}
	one, err := client.Enqueue(ctx, task.Job(9, kathikon.Options{Unique: "u"}))
	if err != nil || one.Outcome != "duplicate" || one.ID != jobs[2500].ID {
		t.Fatal(one, err)
	}
}

func testAround(t *testing.T, client *kathikon.Client) {
	ctx := soon(t)
	rollback := errors.New("no commit")
	worker := kathikon.NewWorker(client, kathikon.WorkerConfig{Around: func(ctx context.Context, do func(context.Context) error) error {
		switch kathikon.Current(ctx).Task {
		case "late":
			_ = do(ctx)
			return rollback
		case "skipped":
			return nil
		}
		_ = do(ctx) // swallowed, as by a library that rolls back by itself
		return nil
	}})
	for name, err := range map[string]error{"good": nil, "late": nil, "skipped": nil, "bad": errors.New("in the middle")} {
		err := err
		kathikon.NewTask[any, any](name, kathikon.Options{Queue: "around"}).Handle(worker, func(context.Context, any) (any, error) { return 1, err })
	}
	works(t, worker)
	for name, want := range map[string]string{"good": "", "late": "no commit", "skipped": "Around did not call do", "bad": "in the middle"} {
		job, err := client.Enqueue(ctx, kathikon.NewJob{Task: name, Options: kathikon.Options{Queue: "around", MaxAttempts: 1}})
		if err != nil {
			t.Fatal(err)
		}
		_, err = job.Result(ctx)
		var failed *kathikon.JobError
		if want == "" && err != nil || want != "" && (!errors.As(err, &failed) || failed.Job.LastError() != want) {
			t.Errorf("%s: %v", name, err)
		}
	}
}

func testProgress(t *testing.T, client *kathikon.Client) {
	ctx := soon(t)
	worker := kathikon.NewWorker(client, kathikon.WorkerConfig{})
	task := kathikon.NewTask[any, any]("reads", kathikon.Options{Queue: "progress", Lease: scaled(3 * time.Second)})
	task.Handle(worker, func(ctx context.Context, _ any) (any, error) {
		for ctx.Err() == nil { // the worker drops an update that takes longer than a second
			kathikon.Current(ctx).Progress(39, "page 3")
			kathikon.Current(ctx).Progress(40, "page 4")
			time.Sleep(100 * time.Millisecond)
		}
		return nil, fmt.Errorf("told: %s", kathikon.Current(ctx).StopReason())
	})
	works(t, worker)
	job, err := task.Enqueue(ctx, client, nil)
	if err != nil {
		t.Fatal(err)
	}
	var now struct{ Progress struct{ Note string } }
	for ctx.Err() == nil && now.Progress.Note != "page 4" {
		time.Sleep(10 * time.Millisecond)
		if err := client.Request(ctx, "GET", "/v1/jobs/"+job.ID, nil, &now); err != nil {
			t.Fatal(err)
		}
	}
	if err := client.Cancel(ctx, job.ID); err != nil {
		t.Fatal(err)
	}
	var failed *kathikon.JobError
	if _, err := job.Result(ctx); !errors.As(err, &failed) || failed.Job.State != "cancelled" {
		t.Fatal(err)
	}
}

// Nobody can end a goroutine from outside: when too many hang, the worker ends, so that the program can.
func testHung(t *testing.T, client *kathikon.Client) {
	ctx := soon(t)
	worker := kathikon.NewWorker(client, kathikon.WorkerConfig{Concurrency: 1, Grace: time.Millisecond})
	task := kathikon.NewTask[any, any]("hangs", kathikon.Options{Queue: "hung", MaxAttempts: 1})
	over := make(chan struct{})
	defer close(over)
	task.Handle(worker, func(context.Context, any) (any, error) { <-over; return nil, nil }, kathikon.Manner{TimeLimit: 10 * time.Millisecond})
	for i := 0; i < 2; i++ {
		if _, err := task.Enqueue(ctx, client, nil); err != nil {
			t.Fatal(err)
		}
	}
	if err := worker.Run(ctx); err == nil || !strings.Contains(err.Error(), "2 handlers are still running") {
		t.Fatal(err)
	}
}

func testOther(t *testing.T, client *kathikon.Client) {
	ctx := soon(t)
	job, err := client.Enqueue(ctx, kathikon.NewJob{Task: "nobody", Options: kathikon.Options{Delay: time.Hour}})
	if err != nil {
		t.Fatal(err)
	}
	short, cancel := context.WithTimeout(ctx, 50*time.Millisecond)
	defer cancel()
	if _, err := job.Result(short); !errors.Is(err, kathikon.ErrNotEnded) || !errors.Is(err, context.DeadlineExceeded) {
		t.Error(err)
	}
	for _, do := range []func(context.Context, string) error{client.Cancel, client.Delete, client.Delete} {
		if err := do(ctx, job.ID); err != nil {
			t.Error(err)
		}
	}
	if _, err := client.Get(ctx, job.ID); !errors.Is(err, kathikon.ErrNotFound) {
		t.Error(err)
	}
	daily := kathikon.Schedule{Cron: "0 6 * * *", Zone: "Asia/Tokyo", Job: kathikon.NewTask[int, any]("report").Job(7)}
	if err := client.Schedule(ctx, "daily", daily); err != nil {
		t.Error(err)
	}
}

func TestRecorded(t *testing.T) {
	ctx := context.Background()
	client, recorder := kathikontest.Recorded(t)
	first, second := kathikon.NewTask[int, int]("first"), kathikon.NewTask[int, int]("second")
	worker := kathikon.NewWorker(client, kathikon.WorkerConfig{})
	total := 0
	first.Handle(worker, func(ctx context.Context, number int) (int, error) {
		_, err := second.Enqueue(ctx, client, number+1)
		return number, err
	})
	second.Handle(worker, func(_ context.Context, number int) (int, error) { total += number; return total, nil })
	if made, err := client.EnqueueMany(ctx, []kathikon.NewJob{first.Job(1), first.Job(2)}); err != nil || made.New != 2 {
		t.Fatal(made, err)
	}
	if err := recorder.Run(ctx, worker); err != nil || total != 5 || len(recorder.Jobs()) != 4 {
		t.Fatal(err, total)
	}
	if err := client.Schedule(ctx, "daily", kathikon.Schedule{Cron: "0 6 * * *", Job: first.Job(1)}); err != nil {
		t.Fatal(err)
	}
	if calls := recorder.Calls(); !reflect.DeepEqual(calls, []string{"PUT /v1/schedules/daily"}) {
		t.Fatal(calls)
	}
	if _, err := client.Get(ctx, "1"); !errors.Is(err, kathikon.ErrInvalid) || !strings.Contains(err.Error(), "use Node") {
		t.Fatal(err)
	}
}
