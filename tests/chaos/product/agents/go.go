// The producer and worker that use the Go package.
package main

import (
	"context"
	"crypto/md5"
	"encoding/json"
	"errors"
	"fmt"
	"log"
	"os"
	"strconv"
	"strings"
	"syscall"
	"time"

	kathikon "kathikon.example/kathikon.git/client/go"
)

type arguments struct {
	Data, Needs    string
	Step, Upstream bool
	Failures       int
}

var journal *os.File

func outcomeOf(err error) string {
	switch {
	case err == nil:
		return "stored"
	case errors.Is(err, kathikon.ErrFull):
		return "full"
	case errors.Is(err, kathikon.ErrUnavailable):
		return "unavailable"
	case errors.Is(err, kathikon.ErrOutcomeUnknown):
		return "unknown"
	}
	return fmt.Sprintf("%q", err)
}

func handle(ctx context.Context, args arguments) (string, error) {
	job := kathikon.Current(ctx)
	result := "go-" + job.Token
	run := map[string]any{"job": job.ID, "result": result, "checksum": fmt.Sprintf("%x", md5.Sum([]byte(args.Data)))}
	defer json.NewEncoder(journal).Encode(run)
	if args.Step {
		saved, err := kathikon.Step(ctx, "charge", func(context.Context) (string, error) { return result, nil })
		if err != nil {
			run["error"] = outcomeOf(err)
			return "", err
		}
		run["step"] = saved
	}
	if args.Upstream {
		pairs := [][]any{}
		err := job.Before(func(other *kathikon.Info) error {
			pairs = append(pairs, []any{other.ID, other.Result})
			return nil
		})
		if errors.Is(err, kathikon.ErrResultsGone) {
			pairs = nil
		} else if err != nil {
			return "", err
		}
		run["upstream"] = pairs
	}
	if _, err := os.Stat(args.Needs); err != nil || job.Attempt <= args.Failures {
		return "", errors.New("planned failure")
	}
	return result, nil
}

type timing struct {
	Ticks   int
	Hold    string
	Crashes bool
}

func timed(ctx context.Context, args timing) (any, error) {
	job := kathikon.Current(ctx)
	note := func(event string) { fmt.Fprintln(journal, job.ID, job.Token, event, time.Now().UnixMilli()) }
	note("starts")
	for tick := 0; tick < args.Ticks || syscall.Access(args.Hold, syscall.F_OK) == nil; tick++ {
		time.Sleep(200 * time.Millisecond)
		if ctx.Err() != nil {
			return nil, ctx.Err()
		}
		note("runs")
	}
	if args.Crashes {
		note("crashes")
		return nil, syscall.Kill(os.Getpid(), syscall.SIGKILL)
	}
	note("returns")
	return nil, nil
}

func joinFleet(worker *kathikon.Worker, slots int) {
	worker.Concurrency, worker.Prefetch, worker.Grace = slots, must(strconv.Atoi(os.Getenv("PREFETCH"))), 3*time.Second
	if os.Getenv("POOLS") != "" {
		worker.QueueConcurrency = map[string]int{worker.Queues[0]: slots, worker.Queues[1]: slots}
	}
	kathikon.NewTask[timing, any]("timed").Handle(worker, timed)
	worker.Main()
}

func enqueue(client *kathikon.Client, jobs []kathikon.NewJob) string {
	if len(jobs) > 1 {
		_, err := client.EnqueueMany(context.Background(), jobs)
		return outcomeOf(err)
	}
	job, err := client.Enqueue(context.Background(), jobs[0])
	if err != nil {
		return outcomeOf(err)
	}
	return job.Outcome
}

func must[T any](value T, err error) T {
	if err != nil {
		log.Fatal(err)
	}
	return value
}

func main() {
	journal = must(os.Create(os.Getenv("JOURNAL")))
	client := must(kathikon.NewClient(kathikon.Config{}))
	worker := kathikon.NewWorker(client, kathikon.WorkerConfig{Queues: strings.Split(os.Getenv("QUEUES"), ",")})
	if slots, err := strconv.Atoi(os.Getenv("SLOTS")); err == nil {
		joinFleet(worker, slots)
		return
	}
	kathikon.NewTask[arguments, string]("task").Handle(worker, handle)
	go func() { log.Fatal(worker.Run(context.Background())) }()
	input := json.NewDecoder(os.Stdin)
	input.DisallowUnknownFields()
	for input.More() {
		var rows []struct {
			Args    json.RawMessage
			Options kathikon.Options
		}
		if err := input.Decode(&rows); err != nil {
			log.Fatal(err)
		}
		var jobs []kathikon.NewJob
		for _, row := range rows {
			jobs = append(jobs, kathikon.NewJob{Task: "task", Args: row.Args, Options: row.Options})
		}
		fmt.Println(enqueue(client, jobs))
	}
}
