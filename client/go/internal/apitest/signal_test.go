// Tests Worker.Main in a second copy of the test binary, because a signal affects the whole process.
package kathikon_test

import (
	"context"
	"os"
	"os/exec"
	"syscall"
	"testing"
	"time"

	kathikon "kathikon.example/kathikon.git/client/go"
	"kathikon.example/kathikon.git/client/go/testing/kathikontest"
)

var sendsSignal = kathikon.NewTask[any, string]("signal", kathikon.Options{Queue: "embedded"})

func TestASignalStopsEveryWorkerAndMainWaitsForThemAndRestoresTheSignals(t *testing.T) {
	if url := os.Getenv("SIGNALLED_WORKERS_URL"); url != "" {
		runSignalledWorkers(clientOf(t, kathikon.Config{URL: url}))
		_ = syscall.Kill(os.Getpid(), syscall.SIGTERM) // Main has returned, so this signal ends the process.
		<-soon(t).Done()
		return
	}
	t.Parallel()
	ctx, url := soon(t), kathikontest.Node(t)
	client := clientOf(t, kathikon.Config{URL: url})
	job := must(sendsSignal.Enqueue(ctx, client, nil))
	must(client.Enqueue(ctx, kathikon.NewJob{Task: "ready", Options: kathikon.Options{Queue: "main"}}))
	program := exec.CommandContext(ctx, must(os.Executable()), "-test.run=^"+t.Name()+"$")
	program.Env = append(os.Environ(), "SIGNALLED_WORKERS_URL="+url)
	if output, err := program.CombinedOutput(); err == nil || err.Error() != "signal: terminated" {
		t.Fatal(err, string(output))
	}
	finished := must(client.Get(ctx, job.ID))
	expect(t, `completed "saw the shutdown"`, finished.State, string(finished.Result))
}

// runSignalledWorkers runs an embedded worker whose job sends SIGTERM and outlasts the main worker.
func runSignalledWorkers(client *kathikon.Client) {
	log, ready := &lines{}, make(chan bool)
	main := kathikon.NewWorker(client, kathikon.WorkerConfig{Log: log})
	kathikon.NewTask[any, any]("ready", kathikon.Options{Queue: "main"}).Handle(main, func(context.Context, any) (any, error) {
		close(ready)
		return nil, nil
	})
	embedded := kathikon.NewWorker(client, kathikon.WorkerConfig{Grace: 24 * time.Hour})
	sendsSignal.Handle(embedded, func(ctx context.Context, _ any) (string, error) {
		<-ready
		err := syscall.Kill(os.Getpid(), syscall.SIGTERM)
		<-kathikon.Current(ctx).Stopping()
		for !log.has("kathikon: stopped") {
			time.Sleep(10 * time.Millisecond)
		}
		return "saw the shutdown", err
	})
	go embedded.Run(context.Background())
	main.Main()
}
