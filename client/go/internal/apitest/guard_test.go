// Tests that application code which misbehaves affects only its own job, and that no job is discarded without cause.
package kathikon_test

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"math"
	"net/http"
	"os/exec"
	"runtime"
	"strings"
	"testing"
	"time"

	kathikon "kathikon.example/kathikon.git/client/go"
)

func must[T any](value T, err error) T {
	if err != nil {
		panic(err)
	}
	return value
}

// expect compares the printed values, separated by spaces, with a string.
func expect(t *testing.T, wanted string, values ...any) {
	t.Helper()
	if got := strings.TrimSpace(fmt.Sprintln(values...)); got != wanted {
		t.Errorf("expected %q, got %q", wanted, got)
	}
}

func eventually(t *testing.T, what string, condition func() bool) {
	t.Helper()
	for until := time.Now().Add(hang); !condition(); time.Sleep(20 * time.Millisecond) {
		if time.Now().After(until) {
			t.Fatalf("timed out waiting until %s", what)
		}
	}
}

type handlerFunc = func(context.Context, any) (any, error)

func returning(result any, err error) handlerFunc {
	return func(context.Context, any) (any, error) { return result, err }
}

// scripted is an error and a JSON value whose methods call the function.
type scripted func()

func (s scripted) Error() string                { s(); return "" }
func (s scripted) MarshalJSON() ([]byte, error) { s(); return nil, nil }

func boom() { panic("boom") }

// hiding is an error whose message leaves out the errors that it wraps.
type hiding struct {
	text  string
	cause error
}

func (h *hiding) Error() string { return h.text }
func (h *hiding) Unwrap() error { return h.cause }

// group has the form of the result of errors.Join, which Go 1.19 lacks.
type group struct{ members }

// members is a separate type, because the vet of Go 1.19 rejects this Unwrap method on an error.
type members []error

func (group) Error() string       { return "several errors" }
func (m members) Unwrap() []error { return m }

func testGuard(t *testing.T, client *kathikon.Client) {
	ctx, log, queue := soon(t), &lines{}, kathikon.Options{Queue: "guard"}
	worker := kathikon.NewWorker(client, kathikon.WorkerConfig{Log: log, OnError: func(error, *kathikon.Running) { runtime.Goexit() }})
	cycle := &hiding{text: "cycle"}
	cycle.cause = cycle
	plain := errors.New("plain")
	cases := map[string]struct {
		do      handlerFunc
		backoff func(int) time.Duration
		state   string // after the first attempt; "" accepts any state but discarded
		reason  string
	}{
		"discard nil":      {do: returning(nil, kathikon.Discard(nil)), state: "discarded", reason: "the handler discarded the job"},
		"retry nil":        {do: returning(nil, kathikon.RetryAfter(math.MaxInt64, nil)), state: "retryable", reason: "the handler asked for a retry"},
		"negative retry":   {do: returning(nil, kathikon.RetryAfter(-time.Hour, plain)), reason: "plain"},
		"typed nil":        {do: returning(nil, (*hiding)(nil)), reason: "a nil *kathikon_test.hiding was returned as an error"},
		"goexit":           {do: func(context.Context, any) (any, error) { runtime.Goexit(); return nil, nil }, reason: "runtime.Goexit"},
		"panic that exits": {do: func(context.Context, any) (any, error) { panic(scripted(runtime.Goexit)) }, reason: "panic with a value"},
		"Error panics":     {do: returning(nil, scripted(boom)), reason: "the Error method of kathikon_test.scripted failed: panic: boom"},
		"Error exits":      {do: returning(nil, scripted(runtime.Goexit)), reason: "the Error method of"},
		"backoff panics":   {do: returning(nil, plain), backoff: func(int) time.Duration { panic("boom") }, reason: "plain"},
		"negative backoff": {do: returning(nil, plain), backoff: func(int) time.Duration { return -time.Hour }, reason: "plain"},
		"cycle":            {do: returning(nil, cycle), reason: "cycle"},
		"causes": {do: returning(nil, fmt.Errorf("import: %w", group{members{&hiding{"row 7", plain}, errors.New("row 9")}})),
			reason: "import: several errors\ncaused by: row 7\ncaused by: plain\ncaused by: row 9"},
		"joined discard": {do: returning(nil, group{members{plain, kathikon.Discard(plain)}}), state: "discarded", reason: "several errors\ncaused by: plain"},
	}
	for name, one := range cases {
		first := one.do
		kathikon.NewTask[any, any](name, queue).Handle(worker, func(ctx context.Context, args any) (any, error) {
			if kathikon.Current(ctx).Attempt > 1 {
				return nil, nil
			}
			return first(ctx, args)
		}, kathikon.Manner{Backoff: one.backoff})
	}
	works(t, worker)
	for name, one := range cases {
		id, info := must(client.Enqueue(ctx, kathikon.NewJob{Task: name, Options: queue})).ID, &kathikon.Info{}
		eventually(t, name+" has failed", func() bool { info = must(client.Get(ctx, id)); return len(info.Errors) > 0 })
		isDiscarded := one.state == "discarded"
		if !strings.HasPrefix(info.LastError(), one.reason) || (info.State == "discarded") != isDiscarded || one.state != "" && info.State != one.state {
			t.Errorf("%s: %s: %s", name, info.State, info.LastError())
		}
		if how := map[bool]string{true: "was discarded", false: "may be retried"}[isDiscarded]; !log.has("job failed and " + how + " job " + id) {
			t.Errorf("%s: the log does not say that the job %s", name, how)
		}
	}
	expect(t, "true true false", log.has("OnError panicked"), log.has("Backoff panicked"), log.has("rejected"))
}

func testResultsThatCannotBeStored(t *testing.T, client *kathikon.Client) {
	ctx, log, queue := soon(t), &lines{}, kathikon.Options{Queue: "results"}
	worker := kathikon.NewWorker(client, kathikon.WorkerConfig{Log: log})
	results := map[string]any{"function": func() {}, "NaN": math.NaN(), "large": strings.Repeat("x", 70000),
		"panics": scripted(boom), "exits": scripted(runtime.Goexit)}
	for name, result := range results {
		kathikon.NewTask[any, any](name, queue).Handle(worker, returning(result, nil))
	}
	works(t, worker)
	for name := range results {
		id := must(client.Enqueue(ctx, kathikon.NewJob{Task: name, Options: queue})).ID
		job := kathikon.NewTask[any, string](name).Find(client, id)
		_, err := job.Result(ctx)
		expect(t, name+" true false <nil>", name, errors.Is(err, kathikon.ErrResultDropped), strings.Contains(fmt.Sprint(err), "boom"), job.Wait(ctx))
		expect(t, "true true", bytes.Contains(must(client.Get(ctx, id)).Result, []byte("kathikon_dropped_result")), log.has("dropping the job's result job "+id))
	}
}

type panickingLogger struct{}

func (panickingLogger) Info(string, ...any)  { panic("boom") }
func (panickingLogger) Warn(string, ...any)  { runtime.Goexit() }
func (panickingLogger) Error(string, ...any) { panic("boom") }

func testPanickingLogger(t *testing.T, client *kathikon.Client) {
	ctx, worker := soon(t), kathikon.NewWorker(client, kathikon.WorkerConfig{Log: panickingLogger{}})
	task := kathikon.NewTask[any, int]("logs", kathikon.Options{Queue: "logger"})
	task.Handle(worker, func(ctx context.Context, _ any) (int, error) {
		if attempt := kathikon.Current(ctx).Attempt; attempt > 1 {
			return attempt, nil
		}
		return 0, kathikon.RetryAfter(0, nil)
	})
	works(t, worker)
	expect(t, "2", must(must(task.Enqueue(ctx, client, nil)).Result(ctx)))
}

func testUndecodableArguments(t *testing.T, client *kathikon.Client) {
	ctx, log, queue := soon(t), &lines{}, kathikon.Options{Queue: "arguments", MaxAttempts: 1}
	worker := kathikon.NewWorker(client, kathikon.WorkerConfig{Log: log, Around: func(ctx context.Context, do func(context.Context) error) error {
		return fmt.Errorf("rolled back: %v", do(ctx))
	}})
	kathikon.NewTask[sum, any]("typed", queue).Handle(worker, func(context.Context, sum) (any, error) { return nil, nil })
	works(t, worker)
	id, info := must(client.Enqueue(ctx, kathikon.NewJob{Task: "typed", Args: "text", Options: queue})).ID, &kathikon.Info{}
	eventually(t, "the job has been handled", func() bool {
		info = must(client.Get(ctx, id))
		return info.State == "scheduled" || info.State == "discarded"
	})
	expect(t, "scheduled 0 true", info.State, info.Attempts, log.has("invalid arguments for task typed"))
}

func testAroundALateHandler(t *testing.T, client *kathikon.Client) {
	seen := make(chan error, 1)
	worker := kathikon.NewWorker(client, kathikon.WorkerConfig{Log: &lines{}, Around: func(ctx context.Context, do func(context.Context) error) error {
		seen <- do(ctx)
		return nil
	}})
	limited := kathikon.NewTask[any, any]("limited", kathikon.Options{Queue: "late-handler"})
	limited.Handle(worker, func(ctx context.Context, _ any) (any, error) { return <-ctx.Done(), nil }, kathikon.Manner{TimeLimit: time.Millisecond})
	lost := kathikon.NewTask[any, any]("lost", kathikon.Options{Queue: "late-handler"})
	lost.Handle(worker, func(ctx context.Context, _ any) (any, error) {
		job := kathikon.Current(ctx)
		must(0, client.Request(soon(t), "POST", "/v1/jobs/"+job.ID+"/fail", map[string]any{"token": job.Token, "reason": "taken"}, nil))
		_ = job.SaveCheckpoint(1) // the rejection confirms the loss
		return nil, nil
	})
	works(t, worker)
	for _, job := range []kathikon.NewJob{limited.Job(nil, once), lost.Job(nil, once)} {
		must(client.Enqueue(soon(t), job))
		eventually(t, "the handler has returned", func() bool { return len(seen) > 0 })
		expect(t, "context canceled", <-seen)
	}
}

func testLimits(t *testing.T, client *kathikon.Client) {
	ctx, worker := soon(t), kathikon.NewWorker(client, kathikon.WorkerConfig{Concurrency: math.MaxInt})
	task, runs := kathikon.NewTask[any, int]("snoozes", kathikon.Options{Queue: "limits"}), make(chan time.Duration, 2)
	runs <- -time.Hour
	runs <- math.MaxInt64
	log := &lines{}
	worker.Log = log
	task.Handle(worker, func(context.Context, any) (int, error) { return 0, kathikon.Snooze(<-runs) })
	works(t, worker)
	id := must(task.Enqueue(ctx, client, nil, kathikon.Options{Delay: -time.Hour})).ID
	eventually(t, "the job has snoozed twice", func() bool { return log.has("snoozed for 2562047h") && must(client.Get(ctx, id)).State == "scheduled" })
	expect(t, "0 false", must(client.Get(ctx, id)).Attempts, log.has("rejected"))
}

func TestALongTimeoutIsClampedToTheNodesLimit(t *testing.T) {
	there := serve(t, func(w http.ResponseWriter, r *http.Request) {
		expect(t, "525001", r.URL.Query().Get("timeout_ms"))
		made(w, r)
	})
	expect(t, "<nil>", enqueue(t, kathikon.Config{URL: there.URL, Timeout: math.MaxInt64}))
}

func TestInvalidQueuesAreRejectedAtStartup(t *testing.T) {
	for _, queues := range [][]string{{"two words"}, {"mail=many"}, {"mail=1001"}, make([]string, 65)} {
		worker := kathikon.NewWorker(clientOf(t, kathikon.Config{URL: serve(t, made).URL}), kathikon.WorkerConfig{Queues: queues})
		kathikon.NewTask[any, any]("any").Handle(worker, returning(nil, nil))
		if err := worker.Run(soon(t)); !errors.Is(err, kathikon.ErrInvalid) {
			t.Errorf("%q: %v", queues, err)
		}
	}
}

// The grace period is longer than the test may run, so only Stopping can end the handlers.
func testStopping(t *testing.T, client *kathikon.Client) {
	ctx := soon(t)
	program, signal := context.WithCancel(ctx)
	defer signal()
	started, stopped := make(chan bool), make(chan error)
	var jobs []*kathikon.Job[string]
	for _, queue := range []string{"stopping.1", "stopping.2"} {
		worker := kathikon.NewWorker(client, kathikon.WorkerConfig{Grace: 24 * time.Hour})
		task := kathikon.NewTask[any, string]("long", kathikon.Options{Queue: queue})
		task.Handle(worker, func(ctx context.Context, _ any) (string, error) {
			started <- true
			<-kathikon.Current(ctx).Stopping()
			return fmt.Sprint(ctx.Err()), nil
		})
		go func() { stopped <- worker.Run(program) }()
		jobs = append(jobs, must(task.Enqueue(ctx, client, nil)))
		<-started
	}
	signal()
	for _, job := range jobs {
		expect(t, "<nil> <nil>", must(job.Result(ctx)), <-stopped)
	}
}

func testLeftoverProcess(t *testing.T, _ *kathikon.Client) {
	var output bytes.Buffer
	ctx, program := soon(t), exec.Command("sh", "-c", "sleep 86400 & echo done")
	program.Stdout = &output
	err := kathikon.Current(ctx).Run(program)
	expect(t, "<nil> <nil> done", err, ctx.Err(), output.String())
}

func testTracing(t *testing.T, client *kathikon.Client) {
	type spanKey struct{}
	ctx, ended := soon(t), make(chan string, 2)
	traced := clientOf(t, kathikon.Config{URL: nodeURL, Tracing: &kathikon.Tracing{
		Inject: func(_ context.Context, carrier kathikon.Carrier) {
			carrier.Set("traceparent", "00-parent")
			carrier.Set("tracestate", "vendor=1")
		},
		Start: func(ctx context.Context, span kathikon.Span) (context.Context, func(error, string)) {
			if span.Name == "untraced" {
				panic("boom")
			}
			return context.WithValue(ctx, spanKey{}, span.Parent), func(err error, errorType string) {
				ended <- fmt.Sprintln(span.Attributes["messaging.operation.name"], span.Attributes["messaging.destination.name"], err, errorType)
			}
		},
	}})
	worker, queue := kathikon.NewWorker(traced, kathikon.WorkerConfig{}), kathikon.Options{Queue: "tracing"}
	fails, untraced := kathikon.NewTask[any, any]("fails", queue), kathikon.NewTask[any, any]("untraced", queue)
	fails.Handle(worker, func(ctx context.Context, _ any) (any, error) {
		return nil, kathikon.Discard(&hiding{text: fmt.Sprint(ctx.Value(spanKey{}))})
	})
	untraced.Handle(worker, returning("done", nil))
	works(t, worker)
	must(client.Wait(ctx, must(traced.EnqueueMany(ctx, []kathikon.NewJob{fails.Job(nil)})).IDs[0]))
	expect(t, "process tracing map[traceparent:00-parent tracestate:vendor=1] *kathikon_test.hiding", <-ended)
	expect(t, "done", must(must(untraced.Enqueue(ctx, traced, nil)).Result(ctx)))
}

// slowProgress holds each progress request until the time limit has passed, and lets the handler return first.
type slowProgress struct {
	sending   chan bool
	timeLimit time.Duration
}

func (s slowProgress) RoundTrip(request *http.Request) (*http.Response, error) {
	if strings.HasSuffix(request.URL.Path, "/progress") {
		s.sending <- true
		time.Sleep(s.timeLimit)
	}
	return http.DefaultTransport.RoundTrip(request)
}

// The worker finds both the result and the expired time limit. Several jobs run, because select chooses at random.
func testResultBeforeTimeLimit(t *testing.T, _ *kathikon.Client) {
	ctx, slow := soon(t), slowProgress{make(chan bool), scaled(4 * time.Second)}
	client := clientOf(t, kathikon.Config{URL: nodeURL, HTTP: slow})
	worker := kathikon.NewWorker(client, kathikon.WorkerConfig{Concurrency: 8})
	task := kathikon.NewTask[any, any]("punctual", kathikon.Options{Queue: "punctual", MaxAttempts: 1})
	task.Handle(worker, func(ctx context.Context, _ any) (any, error) {
		kathikon.Current(ctx).Progress(150, "almost done")
		return <-slow.sending, nil
	}, kathikon.Manner{TimeLimit: slow.timeLimit})
	jobs := make([]kathikon.NewJob, 8)
	for i := range jobs {
		jobs[i] = task.Job(nil)
	}
	ids := must(client.EnqueueMany(ctx, jobs)).IDs
	works(t, worker)
	for _, id := range ids {
		expect(t, "completed", must(client.Wait(ctx, id)).State)
	}
}
