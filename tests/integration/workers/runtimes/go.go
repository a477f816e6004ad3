// The conformance handlers for the Go package.
package main

import (
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"os/signal"
	"strconv"
	"syscall"
	"time"

	kathikon "kathikon.example/kathikon.git/client/go"
)

type none struct{}

func seconds(variable string) time.Duration {
	count, err := strconv.Atoi(os.Getenv(variable))
	if err != nil {
		panic(err)
	}
	return time.Duration(count) * time.Second
}

func started(process int) {
	if err := os.WriteFile(os.Getenv("STARTED"), []byte(strconv.Itoa(process)), 0o600); err != nil {
		panic(err)
	}
}

func ends(ctx context.Context, _ none) (any, error) {
	started(os.Getpid())
	<-ctx.Done()
	return nil, ctx.Err()
}

func runs(script string) func(context.Context, none) (any, error) {
	return func(ctx context.Context, _ none) (any, error) {
		return nil, kathikon.Current(ctx).Run(exec.Command("sh", "-c", script))
	}
}

func main() {
	client, err := kathikon.NewClient(kathikon.Config{})
	if err != nil {
		panic(err)
	}
	worker := kathikon.NewWorker(client, kathikon.WorkerConfig{Concurrency: 2, Grace: seconds("GRACE")})
	handle := func(name string, do func(context.Context, none) (any, error), manner ...kathikon.Manner) {
		kathikon.NewTask[none, any](name, kathikon.Options{Queue: os.Getenv("QUEUE")}).Handle(worker, do, manner...)
	}
	handle("ok", func(context.Context, none) (any, error) { return "ok", nil })
	handle("odd", func(context.Context, none) (any, error) {
		return nil, kathikon.Discard(errors.New("no picture: caf\xe9"))
	})
	handle("hang", func(context.Context, none) (any, error) { select {} }, kathikon.Manner{TimeLimit: time.Second})
	handle("hog", func(context.Context, none) (any, error) {
		time.Sleep(seconds("LONG")) // goroutines are preempted, so none can hold up the others
		return nil, nil
	})
	handle("slow", func(context.Context, none) (any, error) {
		started(os.Getpid())
		for ; ; time.Sleep(100 * time.Millisecond) {
			if _, err := os.Stat(os.Getenv("STARTED") + ".go"); err == nil {
				return nil, nil
			}
		}
	})
	handle("wait", ends)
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
