// A program for the API that release 0.7.0 added. It uses only the documented API, and must pass with every later package and node.
package program

import (
	"context"
	"errors"
	"testing"

	kathikon "kathikon.example/kathikon.git/client/go"
	"kathikon.example/kathikon.git/client/go/testing/kathikontest"
)

func TestAMistypedArgumentFailsWithoutTheDeployWait(t *testing.T) {
	t.Setenv("KATHIKON_DEPLOY_WAIT_MS", "0")
	client, err := kathikon.NewClient(kathikon.Config{URL: kathikontest.Node(t)})
	if err != nil {
		t.Fatal(err)
	}
	ctx, stop := context.WithCancel(context.Background())
	defer stop()
	job, err := client.Enqueue(ctx, kathikon.NewJob{Task: "note", Args: "seven", Options: kathikon.Options{MaxAttempts: 1}})
	if err != nil {
		t.Fatal(err)
	}
	worker := kathikon.NewWorker(client, kathikon.WorkerConfig{})
	kathikon.NewTask[int, int]("note", kathikon.Options{}).Handle(worker, func(_ context.Context, number int) (int, error) { return number, nil })
	go func() {
		defer stop()
		if _, err := job.Result(ctx); !errors.As(err, new(*kathikon.JobError)) {
			t.Errorf("expected a failed job, got %v", err)
		}
	}()
	if err = worker.Run(ctx); err != nil {
		t.Fatal(err)
	}
}
