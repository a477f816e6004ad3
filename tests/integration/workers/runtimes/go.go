// The conformance handlers for the Go package.
package main

import (
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"os/signal"
	"runtime"
	"strconv"
	"strings"
	"syscall"
	"time"
	_ "unsafe" // for go:linkname

	kathikon "kathikon.example/kathikon.git/client/go"
)

type none struct{}

//go:linkname promptClaim kathikon.example/kathikon.git/client/go.promptClaim
var promptClaim time.Duration

const century = 100 * 365 * 24 * time.Hour

// invoiceError has a cause that its message omits. Its Error method panics for a nil pointer.
type invoiceError struct {
	message string
	cause   error
}

func (e *invoiceError) Error() string { return e.message }
func (e *invoiceError) Unwrap() error { return e.cause }

// tracker is a logger that collects errors, as an error tracker's slog handler does.
type tracker struct{ kathikon.Logger }

func (tracker) Error(_ string, args ...any) { fmt.Println("tracked:", args[len(args)-1]) }

// printer is a logger whose format does not depend on the version of Go.
type printer struct{ kathikon.Logger }

func (printer) Info(text string, args ...any) { fmt.Println(text, args) }

func number(variable string) int {
	count, err := strconv.Atoi(os.Getenv(variable))
	if err != nil {
		panic(err)
	}
	return count
}

func seconds(variable string) time.Duration {
	return time.Duration(number(variable)) * time.Second
}

func started(process int) {
	if err := os.WriteFile(os.Getenv("STARTED"), []byte(strconv.Itoa(process)), 0o600); err != nil {
		panic(err)
	}
}

// firstCall returns true only the first time that a handler of this worker calls it.
func firstCall() bool {
	_, err := os.Stat(os.Getenv("STARTED"))
	started(os.Getpid())
	return err != nil
}

func returns(result any, err error) func(context.Context, none) (any, error) {
	return func(context.Context, none) (any, error) { return result, err }
}

func around(ctx context.Context, do func(context.Context) error) error {
	switch kathikon.Current(ctx).Task {
	case "bad-hook":
		panic("broken hook")
	case "hook-skips":
		return nil
	case "hook-snoozes":
		return kathikon.Snooze(time.Hour)
	case "hook-retries":
		return kathikon.RetryAfter(time.Hour, errors.New("busy"))
	case "hook-discards":
		return kathikon.Discard(errors.New("refunded"))
	case "hook-fails":
		_ = do(ctx)
		return errors.New("broken hook")
	}
	err := do(ctx)
	if os.Getenv("HOOK") == "hides" {
		return nil
	}
	if err != nil && os.Getenv("AGAIN") != "" {
		err = do(ctx)
	}
	if err == nil && kathikon.Current(ctx).Task == "late-once" {
		fmt.Println("hook committed")
	}
	return err
}

// uncancelled is context.WithoutCancel, which needs Go 1.21.
type uncancelled struct{ context.Context }

func (uncancelled) Done() <-chan struct{} { return nil }
func (uncancelled) Err() error            { return nil }

func printingStep(ctx context.Context, name string) error {
	_, err := kathikon.Step(ctx, name, func(context.Context) (int, error) { return fmt.Println(name, "ran") })
	return err
}

func ends(ctx context.Context, _ none) (any, error) {
	started(os.Getpid())
	<-ctx.Done()
	return nil, ctx.Err()
}

func slow(context.Context, none) (any, error) {
	for started(os.Getpid()); ; time.Sleep(100 * time.Millisecond) {
		if _, err := os.Stat(os.Getenv("STARTED") + ".go"); err == nil {
			return nil, nil
		}
	}
}

func collect(ctx context.Context, _ none) (any, error) {
	results := map[string]any{}
	return results, kathikon.Current(ctx).Before(func(member *kathikon.Info) error {
		var result any
		fmt.Println(member)
		err := member.DecodeResult(&result)
		if errors.Is(err, kathikon.ErrResultDropped) {
			result, err = "dropped", nil
		}
		results[member.Task] = result
		return err
	})
}

// stepCut returns a handler whose second step swallows the stop, through its own context or the handler's.
func stepCut(usesOuter bool) func(context.Context, none) (any, error) {
	return func(outer context.Context, _ none) (any, error) {
		if _, err := kathikon.Step(outer, "first", func(context.Context) (int, error) { return 1, nil }); err != nil {
			return nil, err
		}
		value, err := kathikon.Step(outer, "mail", func(ctx context.Context) (string, error) {
			if usesOuter {
				ctx = outer
			}
			_, _ = ends(ctx, none{})
			return "half", nil
		})
		fmt.Println("the step returned", value)
		return nil, err
	}
}

// query uses a context for a moment, as a database call does.
func query(ctx context.Context) {
	own, done := context.WithTimeout(ctx, time.Millisecond)
	defer done()
	<-own.Done()
}

// pay runs a payment step that makes a query, and then ignores its context.
func pay(ctx context.Context, args none) (any, error) {
	return kathikon.Step(ctx, "charge", func(ctx context.Context) (string, error) {
		query(ctx)
		_, err := slow(ctx, args)
		return "paid", err
	})
}

// handleMistakes registers the handlers for MISTAKE and BOTH.
func handleMistakes(worker *kathikon.Worker, queue string) {
	switch twice := kathikon.NewTask[none, any]("twice"); os.Getenv("MISTAKE") {
	case "two handlers":
		twice.Handle(worker, returns("email", nil))
		twice.Handle(worker, returns("sms", nil))
	case "time limit":
		twice.Handle(worker, slow, kathikon.Manner{TimeLimit: -1})
	}
	if both := returns("ok", nil); os.Getenv("BOTH") != "" {
		kathikon.NewTask[none, any]("both", kathikon.Options{Queue: queue + "-3"}).Handle(worker, both)
		kathikon.NewTask[none, any]("both", kathikon.Options{Queue: queue}).Handle(worker, both)
	}
}

func runs(script string) func(context.Context, none) (any, error) {
	return func(ctx context.Context, _ none) (any, error) {
		return nil, kathikon.Current(ctx).Run(exec.Command("sh", "-c", script))
	}
}

func steps(ctx context.Context, _ none) (any, error) {
	job, sum := kathikon.Current(ctx), 0
	for _, name := range []string{"a", "b", "c"} {
		result, err := kathikon.Step(ctx, name, func(context.Context) (int, error) { return job.Attempt, nil })
		if err != nil {
			return nil, err
		}
		sum += result
	}
	return nil, job.SaveCheckpoint(fmt.Sprint("sum ", sum))
}

// step returns a handler whose only step has the given result.
func step(result any) func(context.Context, none) (any, error) {
	return func(ctx context.Context, _ none) (any, error) {
		return kathikon.Step(ctx, "charge", func(context.Context) (any, error) { return result, nil })
	}
}

func finalFailure(ctx context.Context, _ none, cause error) error {
	if fmt.Println("final failure:", kathikon.Current(ctx).Task, cause); os.Getenv("HOOK_RAISES") != "" {
		panic("broken hook")
	}
	return nil
}

// handleSecond registers the tasks that use the second queue, which may be in another cluster.
func handleSecond(worker *kathikon.Worker, client *kathikon.Client, queue string) {
	if url := os.Getenv("SECOND_URL"); url != "" {
		var err error
		if client, err = kathikon.NewClient(kathikon.Config{URL: url}); err != nil {
			panic(err)
		}
	}
	second := kathikon.NewTask[none, any]("second", kathikon.Options{Queue: queue}).On(client)
	second.Handle(worker, returns("ok", nil))
	kathikon.NewTask[none, any]("second-steps", second.Task.Options).On(client).Handle(worker, steps)
	kathikon.NewTask[none, any]("cross", kathikon.Options{Queue: os.Getenv("QUEUE")}).Handle(worker,
		func(ctx context.Context, _ none) (any, error) { return second.Enqueue(ctx, none{}) })
}

func startSpan(ctx context.Context, _ kathikon.Span) (context.Context, func(error, string)) {
	return ctx, func(err error, errorType string) {
		if err != nil && errorType != "" {
			fmt.Println("span has error.type")
		}
	}
}

func main() {
	if os.Getenv("PROMPT") != "" {
		promptClaim = seconds("PROMPT")
	}
	config := kathikon.Config{}
	if os.Getenv("TRACER") != "" {
		config.Tracing = &kathikon.Tracing{Start: startSpan}
	}
	client, err := kathikon.NewClient(config)
	if err != nil {
		panic(err)
	}
	worker := kathikon.NewWorker(client, kathikon.WorkerConfig{Concurrency: number("CONCURRENCY"), Grace: seconds("GRACE"), Around: around})
	if os.Getenv("PREFETCH") != "" {
		worker.Prefetch = number("PREFETCH")
	}
	if mode, second := os.Getenv("QUEUES"), os.Getenv("QUEUE")+"-2"; mode != "" {
		handleSecond(worker, client, second)
		if mode == "listed" {
			worker.Queues = []string{os.Getenv("QUEUE"), second}
		}
	}
	if os.Getenv("THIRD_QUEUE") != "" {
		worker.Queues = append(worker.Queues, os.Getenv("QUEUE")+"-3")
	}
	if os.Getenv("TWIN") != "" {
		twin, err := kathikon.NewClient(kathikon.Config{URL: os.Getenv("KATHIKON_URL")})
		if err != nil {
			panic(err)
		}
		kathikon.NewTask[none, any]("twin", kathikon.Options{Queue: os.Getenv("QUEUE")}).On(twin).Handle(worker, returns("ok", nil))
	}
	if limits := os.Getenv("QUEUE_CONCURRENCY"); limits != "" {
		var first, second int
		fmt.Sscanf(limits, "%d,%d", &first, &second)
		worker.QueueConcurrency = map[string]int{os.Getenv("QUEUE"): first, os.Getenv("QUEUE") + "-2": second}
	}
	if name := os.Getenv("MISSPELLED"); name != "" {
		worker.QueueConcurrency[name] = 1
	}
	worker.HealthFile = os.Getenv("HEALTH_FILE")
	if os.Getenv("LOG_INFO") != "" {
		worker.Log = printer{worker.Log}
	}
	if os.Getenv("TRACKER") != "" {
		worker.Log = tracker{worker.Log}
	}
	if os.Getenv("ERROR_HOOK") != "" {
		worker.OnError = func(_ error, job *kathikon.Running) { fmt.Println("tracked:", string(job.Args)) }
	}
	handle := func(name string, do func(context.Context, none) (any, error), manner ...kathikon.Manner) {
		kathikon.NewTask[none, any](name, kathikon.Options{Queue: os.Getenv("QUEUE")}).Handle(worker, do, manner...)
	}
	handle("ok", returns("ok", nil))
	handle("counted", func(ctx context.Context, _ none) (any, error) {
		_, err := fmt.Println("counted", kathikon.Current(ctx).ID)
		return "ok", err
	})
	handle("nothing", returns(nil, nil))
	handle("collect", collect)
	handleMistakes(worker, os.Getenv("QUEUE"))
	for _, name := range []string{"hook-skips", "hook-snoozes", "hook-retries", "hook-discards", "hook-fails"} {
		handle(name, func(context.Context, none) (any, error) { return fmt.Println("handler ran") })
	}
	handle("odd", func(context.Context, none) (any, error) {
		return nil, kathikon.Discard(errors.New("no picture: caf\xe9"))
	})
	handle("hang", func(context.Context, none) (any, error) { select {} }, kathikon.Manner{TimeLimit: time.Second})
	handle("hog", func(context.Context, none) (any, error) {
		time.Sleep(seconds("LONG")) // goroutines are preempted, so none can hold up the others
		return nil, nil
	})
	handle("progress", func(ctx context.Context, _ none) (any, error) {
		for started(os.Getpid()); ; time.Sleep(100 * time.Millisecond) {
			kathikon.Current(ctx).Progress(50, "")
			if _, err := os.Stat(os.Getenv("STARTED") + ".go"); err == nil {
				return nil, nil
			}
		}
	})
	handle("slow", slow)
	handle("overdue", slow, kathikon.Manner{TimeLimit: 200 * time.Millisecond})
	handle("wait", ends)
	handle("doomed", returns(nil, errors.New("boom")))
	handle("doomed-now", returns(nil, kathikon.Discard(errors.New("boom"))))
	handle("doomed-late", ends, kathikon.Manner{TimeLimit: time.Second})
	for _, name := range []string{"doomed", "doomed-now", "doomed-late"} {
		kathikon.NewTask[none, any](name).OnDiscard(worker, finalFailure)
	}
	handle("bad-hook", returns(nil, nil))
	handle("bad-backoff", returns(nil, errors.New("card declined")),
		kathikon.Manner{Backoff: func(int) time.Duration { panic("broken backoff") }})
	handle("bad-error", returns(nil, (*invoiceError)(nil)))
	handle("exit", func(context.Context, none) (any, error) {
		runtime.Goexit() // No Go code can intercept os.Exit.
		return nil, nil
	})
	handle("tidy", func(ctx context.Context, _ none) (any, error) {
		defer fmt.Println("handler cleanup")
		fmt.Println("handler output")
		return ends(ctx, none{})
	})
	handle("snooze-past", func(context.Context, none) (any, error) {
		if firstCall() {
			return nil, kathikon.Snooze(-2 * time.Second)
		}
		return nil, nil
	})
	handle("throttles", returns(nil, kathikon.SnoozeWith(time.Hour, kathikon.SnoozeOptions{Throttle: kathikon.ThrottleQueue, Reason: "HTTP\n429"})))
	handle("snooze-far", returns(nil, kathikon.Snooze(century)))
	handle("retry-past", returns(nil, kathikon.RetryAfter(-2*time.Second, errors.New("busy"))))
	handle("retry-far", returns(nil, kathikon.RetryAfter(century, errors.New("busy"))))
	handle("not-json", returns(make(chan none), nil))
	handle("large", returns(strings.Repeat("x", 60000), nil))
	handle("too-large", returns(strings.Repeat("x", 70000), nil))
	handle("occurrence", func(ctx context.Context, _ none) (any, error) {
		if job := kathikon.Current(ctx); job.Schedule != "" {
			return fmt.Sprint(job.Schedule, " ", job.OccurrenceMS), nil
		}
		return "none", nil
	})
	member := func(batch string) kathikon.NewJob {
		return kathikon.NewJob{Task: "ok", Args: none{}, Options: kathikon.Options{Queue: os.Getenv("QUEUE"), Batch: batch}}
	}
	handle("fill", func(ctx context.Context, _ none) (any, error) {
		_, err := client.Batch(ctx, kathikon.NewBatch{Key: kathikon.Current(ctx).ID}, func(batch *kathikon.Batch) (err error) {
			for count := 0; count < 3 && err == nil; count++ {
				if _, err = client.Enqueue(ctx, member(batch.ID)); firstCall() {
					err = errors.New("interrupted")
				}
			}
			return err
		})
		return nil, err
	})
	handle("grow", func(ctx context.Context, _ none) (any, error) {
		_, err := client.Enqueue(ctx, member(kathikon.Current(ctx).Batch))
		return nil, err
	})
	handle("grow-many", func(ctx context.Context, _ none) (any, error) {
		jobs := make([]kathikon.NewJob, 2000)
		for i := range jobs {
			jobs[i] = member(kathikon.Current(ctx).Batch)
			jobs[i].Queue += "-2"
		}
		made, err := client.EnqueueMany(ctx, jobs)
		return made.New, err
	})
	handle("grow-wide", func(ctx context.Context, _ none) (any, error) {
		results := make(chan error, 20)
		for i := 0; i < cap(results); i++ {
			go func() {
				job := member(kathikon.Current(ctx).Batch)
				job.Queue += "-2"
				_, err := client.Enqueue(ctx, job)
				results <- err
			}()
		}
		for i := 0; i < cap(results); i++ {
			if err := <-results; err != nil {
				return nil, err
			}
		}
		return nil, nil
	})
	handle("fan-out", func(ctx context.Context, _ none) (any, error) {
		results := make(chan error, 20)
		for i := 0; i < cap(results); i++ {
			go func() {
				_, err := client.Enqueue(ctx, member(""))
				results <- err
			}()
		}
		for i := 0; i < cap(results); i++ {
			if err := <-results; err != nil {
				return nil, err
			}
		}
		return client.Batch(ctx, kathikon.NewBatch{}, func(batch *kathikon.Batch) error {
			_, err := client.EnqueueMany(ctx, []kathikon.NewJob{member(batch.ID), member(batch.ID)})
			return err
		})
	})
	handle("checkpoint", func(ctx context.Context, _ none) (any, error) {
		started(os.Getpid())
		<-kathikon.Current(ctx).Stopping()
		return fmt.Println("checkpoint saved")
	})
	handle("steps", steps)
	handle("step-not-json", step(make(chan int)))
	handle("step-too-large", step(strings.Repeat("x", 40000)))
	handle("step-late", func(ctx context.Context, _ none) (any, error) {
		started(os.Getpid())
		<-ctx.Done()
		return nil, printingStep(ctx, "late")
	})
	handle("step-loop", func(ctx context.Context, _ none) (any, error) { // detaches its ordinary steps
		err := printingStep(uncancelled{ctx}, "first")
		started(os.Getpid())
		<-ctx.Done()
		for _, name := range []string{"a", "b", "c"} {
			err = printingStep(uncancelled{ctx}, name)
		}
		return nil, err
	})
	handle("step-handled", func(ctx context.Context, args none) (any, error) {
		_, _ = step(strings.Repeat("x", 40000))(ctx, args)
		return nil, errors.New("mail is down")
	})
	handle("step-ignored", func(ctx context.Context, args none) (any, error) {
		_, _ = step(strings.Repeat("x", 40000))(ctx, args)
		return nil, nil
	})
	handle("step-cut", stepCut(false))
	handle("step-cut-outer", stepCut(true))
	handle("step-deaf", func(ctx context.Context, args none) (any, error) {
		earlier, done := context.WithTimeout(ctx, time.Hour) // is still open during the payment
		defer done()
		query(earlier)
		if _, err := pay(ctx, args); err != nil {
			return nil, err
		}
		return ends(ctx, args)
	})
	handle("step-payment", func(ctx context.Context, args none) (any, error) {
		query(ctx)
		return pay(ctx, args)
	})
	handle("step-beside", func(ctx context.Context, args none) (any, error) {
		go kathikon.Step(ctx, "mail", func(ctx context.Context) (any, error) { return <-ctx.Done(), nil })
		return pay(ctx, args)
	})
	handle("step-wrapped", func(ctx context.Context, args none) (any, error) {
		_, err := step(strings.Repeat("x", 40000))(ctx, args)
		return nil, &invoiceError{"no feed", err}
	})
	handle("refund", func(ctx context.Context, args none) (any, error) {
		defer kathikon.CleanupStep(ctx, "refund", func(context.Context) (int, error) { return fmt.Println("refund ran") })
		return ends(ctx, args)
	})
	handle("again", func(ctx context.Context, _ none) (any, error) {
		if err := printingStep(ctx, "charge"); err != nil {
			return nil, err
		} else if firstCall() {
			return nil, errors.New("could not serialize access")
		}
		return fmt.Println("call succeeded")
	})
	for name, err := range map[string]error{"late": nil, "replace": errors.New("cleanup is broken")} {
		err := err
		handle(name, func(ctx context.Context, _ none) (any, error) {
			started(os.Getpid())
			<-ctx.Done()
			return nil, err
		})
	}
	handle("late-once", func(ctx context.Context, _ none) (any, error) {
		if firstCall() {
			<-ctx.Done()
		}
		return nil, nil
	})
	handle("save-limited", func(ctx context.Context, _ none) (any, error) {
		<-ctx.Done()
		if errors.Is(kathikon.Current(ctx).SaveCheckpoint(map[string]int{"cursor": 1}), context.Canceled) {
			fmt.Println("the save stopped the handler")
		}
		return nil, nil
	}, kathikon.Manner{TimeLimit: time.Second})
	handle("late-limited", func(ctx context.Context, _ none) (any, error) {
		<-ctx.Done()
		return nil, nil
	}, kathikon.Manner{TimeLimit: time.Second})
	handle("caused", returns(nil, &invoiceError{"no invoice", errors.New("disk is full")}))
	program := `echo $$ >"$STARTED"; exec sleep 600`
	handle("program", runs(program))
	handle("limited", runs(program), kathikon.Manner{TimeLimit: seconds("LONG")})
	handle("crash", runs(`sleep 600 & echo $! >"$STARTED"; kill -SEGV $$`))
	if os.Getenv("EMBEDDED") == "" {
		worker.Main()
		return
	}
	ctx, stop := signal.NotifyContext(context.Background(), syscall.SIGTERM)
	defer stop()
	over := make(chan error)
	go func() { over <- worker.Run(ctx) }()
	<-ctx.Done() // a program with a worker in it: after SIGTERM it still has a request to answer
	time.Sleep(time.Second)
	fmt.Fprintln(os.Stderr, <-over)
	os.Exit(7)
}
