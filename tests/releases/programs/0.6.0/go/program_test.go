// A program for the API that release 0.6.0 added. It uses only the documented API, and must pass with every later package and node.
package program

import (
	"context"
	"testing"
	"time"

	kathikon "kathikon.example/kathikon.git/client/go"
	"kathikon.example/kathikon.git/client/go/testing/kathikontest"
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

func TestCleanupAfterACancellation(t *testing.T) {
	client := must(kathikon.NewClient(kathikon.Config{URL: kathikontest.Node(t)}))
	defer client.Close()
	checkout := kathikon.NewTask[int, int]("checkout", kathikon.Options{Lease: 15 * time.Second})
	worker := kathikon.NewWorker(client, kathikon.WorkerConfig{})
	running, stop := context.WithCancel(context.Background())
	defer stop()
	refunded := 0
	checkout.Handle(worker, func(ctx context.Context, cents int) (int, error) {
		defer stop()
		check(client.Cancel(running, kathikon.Current(ctx).ID))
		<-ctx.Done()
		refunded = must(kathikon.CleanupStep(ctx, "refund", func(ctx context.Context) (int, error) { return cents, ctx.Err() }))
		return 0, ctx.Err()
	})
	must(checkout.Enqueue(running, client, 700))
	check(worker.Run(running))
	if refunded != 700 {
		t.Fatalf("expected a refund of 700, got %d", refunded)
	}
}
