// The conformance tester for the Go package.
package main

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"os"
	"regexp"
	"strings"
	"testing"

	kathikon "kathikon.example/kathikon.git/client/go"
	"kathikon.example/kathikon.git/client/go/testing/kathikontest"
)

var (
	charge   = kathikon.NewTask[string, any]("charge")
	client   *kathikon.Client
	recorder *kathikontest.Recorder
	nodes    *kathikontest.Nodes
	failure  *kathikon.Error
	batch    *kathikon.Batch
	kinds    = map[string]error{"unavailable": kathikon.ErrUnavailable, "unknown": kathikon.ErrOutcomeUnknown}
)

func handle(ctx context.Context, name string) (any, error) {
	job := kathikon.Current(ctx)
	step, err := kathikon.Step(ctx, "a", func(context.Context) (int, error) { return job.Attempt, nil })
	fmt.Printf("ran %s, attempt %d, step %d\n", name, job.Attempt, step)
	if name == "parent" {
		_, err = charge.Enqueue(ctx, client, "child", kathikon.Options{Key: job.ID})
	}
	return nil, err
}

func respond(ctx context.Context, line string) (response string, err error) {
	words := strings.Fields(line)
	var jobs []kathikon.NewJob
	for _, name := range words[1:] {
		jobs = append(jobs, charge.Job(name, kathikon.Options{Key: name}))
	}
	switch words[0] {
	case "resend":
		jobs = append(jobs, failure.Job)
		fallthrough
	case "enqueue":
		job, err := client.Enqueue(ctx, jobs[0])
		return job.Outcome, err
	case "bulk":
		made, err := client.EnqueueMany(ctx, jobs)
		return fmt.Sprintf("%d new, %d exist", made.New, made.Exists), err
	case "batch":
		callback := charge.Job("callback")
		batch, err = client.Batch(ctx, kathikon.NewBatch{Then: &callback}, func(open *kathikon.Batch) error {
			_, err := open.Enqueue(ctx, charge.Job("member"))
			return err
		})
		return "ok", err
	case "fail":
		recorder.FailNext(kinds[words[1]])
		return "ok", nil
	}
	change := map[string]func(...int){"kill": nodes.Kill, "stop": nodes.Stop, "start": nodes.Start}[words[0]]
	if len(words) == 1 {
		change()
	} else if words[1] == "leader" {
		nodes.KillLeader()
	} else {
		change(int(words[1][0] - '0'))
	}
	if nodes.Leader() == 0 {
		return "no leader", nil
	}
	return "a leader", nil
}

func serve(ctx context.Context) {
	for lines := bufio.NewScanner(os.Stdin); lines.Scan(); {
		response, err := respond(ctx, lines.Text())
		if errors.As(err, &failure) && errors.Is(err, kinds[failure.Type]) {
			response = failure.Type
		} else if err != nil {
			response = err.Error()
		}
		fmt.Println(response)
	}
}

func test(t *testing.T) {
	ctx := context.Background()
	var err error
	if os.Getenv("HELPER") == "cluster" {
		nodes = kathikontest.Cluster(t, os.Getenv("SETTINGS"))
		if client, err = kathikon.NewClient(kathikon.Config{URL: nodes.URL}); err != nil {
			t.Fatal(err)
		}
		serve(ctx)
		return
	}
	client, recorder = kathikontest.Recorded(t)
	serve(ctx)
	worker := kathikon.NewWorker(client, kathikon.WorkerConfig{})
	charge.Handle(worker, handle)
	if err = recorder.Twice().Run(ctx, worker); err == nil && batch != nil {
		_, err = recorder.RunBatch(ctx, worker, batch.ID)
	}
	if err != nil || len(recorder.Enqueued()) != len(recorder.Jobs()) {
		t.Fatal(err, recorder.Enqueued())
	}
}

func main() {
	testing.Main(regexp.MatchString, []testing.InternalTest{{Name: "Test", F: test}}, nil, nil)
}
