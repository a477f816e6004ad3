// The Go program for ../driver.py. The other files add the features of later releases.
package main

import (
	"context"
	"errors"
	"fmt"
	"os"
	"os/signal"
	"strings"
	"syscall"
	"time"

	"kathikon"
)

type combination struct{ Use, End string }

var (
	uses      = map[string]func(ctx context.Context, name string) error{"no step": func(context.Context, string) error { return nil }}
	producers = map[string]kathikon.Config{"direct": {}}
	moreTasks []func(*kathikon.Worker)
)

func must[T any](value T, err error) T {
	if err != nil {
		panic(err)
	}
	return value
}

// record appends an effect to a file, and returns whether it has happened for the first time.
func record(name, effect string) bool {
	file := must(os.OpenFile("effects/"+name, os.O_APPEND|os.O_CREATE|os.O_WRONLY, 0o600))
	defer file.Close()
	must(fmt.Fprintln(file, effect))
	return strings.Count(string(must(os.ReadFile(file.Name()))), effect) == 1
}

func note(ctx context.Context, effect string) bool { return record(kathikon.Current(ctx).ID, effect) }

func work(ctx context.Context, job combination) (string, error) {
	isFirst := note(ctx, "run")
	if err := uses[job.Use](ctx, "charge"); err != nil || !isFirst {
		return "", err
	}
	switch job.End {
	case "succeed":
		return "", nil
	case "fail":
		return "", errors.New("the handler failed")
	case "snooze":
		return "", kathikon.Snooze(time.Millisecond)
	case "discard":
		return "", kathikon.Discard(errors.New("the job is invalid"))
	case "large result":
		return strings.Repeat("x", 70_000), nil
	case "panic":
		panic("the handler panicked")
	}
	return "", wait(ctx, job)
}

// uncancelled is context.WithoutCancel, which needs Go 1.21.
type uncancelled struct{ context.Context }

func (uncancelled) Done() <-chan struct{} { return nil }
func (uncancelled) Err() error            { return nil }

func wait(ctx context.Context, job combination) error {
	note(ctx, "wait")
	for ; job.End == "finish offline" && ctx.Err() == nil; time.Sleep(100 * time.Millisecond) {
		if _, err := os.Stat("offline"); err == nil {
			return nil
		}
	}
	<-ctx.Done()
	note(ctx, "stopped")
	switch job.End {
	case "return":
		return nil
	case "clean up":
		if err := uses[job.Use](uncancelled{ctx}, "refund"); err != nil {
			return err
		}
	}
	return ctx.Err()
}

func transaction(ctx context.Context, do func(context.Context) error) error {
	hook, isFirst := kathikon.Current(ctx).Queue, note(ctx, "begin")
	err := func() (err error) {
		ending := "rollback"
		defer func() { note(ctx, ending) }()
		if err = do(ctx); err == nil && isFirst && hook == "failing-commit" {
			return errors.New("the commit failed")
		} else if err == nil {
			ending = "commit"
		}
		return err
	}()
	if err != nil && isFirst && hook == "retrying" {
		return transaction(ctx, do)
	} else if hook == "swallowing" {
		return nil
	}
	return err
}

func produce(ctx context.Context, client *kathikon.Client) {
	task := kathikon.NewTask[combination, string]("unserved")
	for count := 0; count < 20; count++ {
		record("serial", must(task.Enqueue(ctx, client, combination{})).ID)
	}
	trace := "00-" + strings.Repeat("1", 32) + "-" + strings.Repeat("2", 16) + "-01"
	for route, config := range producers {
		for input, options := range map[string]kathikon.Options{"priority 2": {Priority: 2}, "priority 70000": {Priority: 70_000}, "trace": {Trace: trace}} {
			result := "rejected"
			if job, err := task.Enqueue(ctx, must(kathikon.NewClient(config)), combination{}, options); err == nil {
				result = job.ID
			}
			record("enqueues", route+", "+input+": "+result)
		}
	}
	record("produced", "all")
}

func main() {
	ctx, stop := signal.NotifyContext(context.Background(), syscall.SIGTERM)
	defer stop()
	client := must(kathikon.NewClient(kathikon.Config{}))
	produce(ctx, client)
	configs := []kathikon.WorkerConfig{{Queues: []string{"plain", "listed", "remote"}}, {Queues: strings.Fields(os.Getenv("HOOKS")), Around: transaction}}
	limit := kathikon.Manner{TimeLimit: must(time.ParseDuration(os.Getenv("TIME_LIMIT") + "s"))}
	ended := make(chan error)
	for _, config := range configs {
		config.Concurrency, config.Grace = 16, 3*time.Second
		worker := kathikon.NewWorker(client, config)
		kathikon.NewTask[combination, string]("work").Handle(worker, work)
		kathikon.NewTask[combination, string]("limited").Handle(worker, work, limit)
		for _, add := range moreTasks {
			add(worker)
		}
		go func() { ended <- worker.Run(ctx) }()
	}
	for range configs {
		if err := <-ended; err != nil {
			panic(err)
		}
	}
}
