// Tests the parts of pools, bound tasks and the final-failure hook that the conformance rows cannot express.
package kathikon_test

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	kathikon "kathikon.example/kathikon.git/client/go"
	"kathikon.example/kathikon.git/client/go/testing/kathikontest"
)

func expectInvalid(t *testing.T, text string, err error) {
	t.Helper()
	if !errors.Is(err, kathikon.ErrInvalid) || !strings.Contains(err.Error(), text) {
		t.Errorf("expected an error with %q, got %v", text, err)
	}
}

func errorOf[T any](_ T, err error) error { return err }

// runBriefly starts a configured worker and stops it immediately.
func runBriefly(t *testing.T, configure func(*kathikon.Worker)) error {
	client, _ := kathikontest.Recorded(t)
	worker := kathikon.NewWorker(client, kathikon.WorkerConfig{Log: &lines{}})
	kathikon.NewTask[any, any]("w").Handle(worker, returning(nil, nil))
	worker.QueueConcurrency = map[string]int{"mail": 1}
	configure(worker)
	ctx, cancel := context.WithCancel(context.Background())
	cancel()
	return worker.Run(ctx)
}

func TestInvalidPoolsAndHealthFilesAreRejected(t *testing.T) {
	for text, configure := range map[string]func(*kathikon.Worker){
		"1 or more jobs":     func(w *kathikon.Worker) { w.QueueConcurrency["mail"] = 0 },
		"once in Queues":     func(w *kathikon.Worker) { w.Queues = []string{"mail", "mail"} },
		"not a regular file": func(w *kathikon.Worker) { w.HealthFile = t.TempDir() },
		"no such file":       func(w *kathikon.Worker) { w.HealthFile = filepath.Join(t.TempDir(), "missing", "health") },
		"need 65 pools": func(w *kathikon.Worker) {
			for i := 0; i < 63; i++ {
				w.QueueConcurrency[fmt.Sprint(i)] = 1
			}
		},
	} {
		expectInvalid(t, text, runBriefly(t, configure))
	}
}

func TestTheOtherQueuesShareAPoolInTheirOrder(t *testing.T) {
	log := &lines{}
	err := runBriefly(t, func(w *kathikon.Worker) { w.Queues, w.Log = []string{"b", "mail", "a"}, log })
	expect(t, "<nil> true", err, log.has("in strict order queues b,a"))
}

func TestAListedQueueIsNotServedOnAnUnservedCluster(t *testing.T) {
	log, other := &lines{}, httptest.NewServer(http.HandlerFunc(func(http.ResponseWriter, *http.Request) { t.Error("the worker used the other cluster") }))
	t.Cleanup(other.Close)
	client := clientOf(t, kathikon.Config{URL: kathikontest.Node(t)})
	worker := kathikon.NewWorker(client, kathikon.WorkerConfig{Queues: []string{"urgent"}, Log: log})
	task := kathikon.NewTask[any, any]("w")
	task.On(clientOf(t, kathikon.Config{URL: other.URL})).Handle(worker, returning("done", nil))
	works(t, worker)
	job := must(task.Enqueue(soon(t), client, nil, kathikon.Options{Queue: "urgent"}))
	expect(t, "done true", must(job.Result(soon(t))), log.has(`not serving the queue "urgent" at `+other.URL))
}

func TestTheJobOfABoundTaskReachesNoOtherCluster(t *testing.T) {
	ctx, directory := soon(t), t.TempDir()
	t.Setenv("KATHIKON_SPOOL", directory)
	down := kathikon.Config{URL: serve(t, refuses(503, "unavailable")).URL, Timeout: 50 * time.Millisecond}
	charge := kathikon.NewTask[any, any]("charge").On(clientOf(t, down))
	other, job := clientOf(t, kathikon.Config{URL: serve(t, made).URL}), charge.Job(nil)
	for _, err := range []error{
		errorOf(other.Enqueue(ctx, job)),
		errorOf(other.EnqueueMany(ctx, []kathikon.NewJob{job})),
		errorOf(other.Batch(ctx, kathikon.NewBatch{Then: &job}, nil)),
		other.Schedule(ctx, "daily", kathikon.Schedule{Job: job}),
		errorOf(other.Declare(ctx, kathikon.Declaration{Schedules: map[string]kathikon.Schedule{"daily": {Job: job}}})),
		errorOf(must(kathikon.NewSpool(directory)).Enqueue(job)),
	} {
		expectInvalid(t, "task charge", err)
	}
	expect(t, "true []", errorOf(charge.Enqueue(ctx, nil)) != nil, must(os.ReadDir(directory)))
	down.Spool = directory
	expect(t, "spooled", must(charge.Task.On(clientOf(t, down)).Enqueue(ctx, nil)).Outcome)
}

func TestOneTaskHasAHandlerForEachCluster(t *testing.T) {
	t.Parallel()
	ctx, worker := soon(t), kathikon.NewWorker(nil, kathikon.WorkerConfig{Log: &lines{}})
	jobs := map[string]*kathikon.Job[any]{}
	for _, region := range []string{"east", "west"} {
		task := kathikon.NewTask[any, any]("where").On(clientOf(t, kathikon.Config{URL: kathikontest.Node(t)}))
		task.Handle(worker, returning(region, nil))
		jobs[region] = task.Find(must(task.Enqueue(ctx, nil)).ID)
	}
	works(t, worker)
	for region, job := range jobs {
		expect(t, region, must(job.Result(ctx)))
	}
}

func TestTwoClientsOfOneClusterKeepTheirHandlers(t *testing.T) {
	t.Parallel()
	ctx, worker, url := soon(t), kathikon.NewWorker(nil, kathikon.WorkerConfig{Log: &lines{}}), kathikontest.Node(t)
	jobs := map[string]*kathikon.Job[any]{}
	for _, queue := range []string{"east", "west"} {
		task := kathikon.NewTask[any, any]("where", kathikon.Options{Queue: queue}).On(clientOf(t, kathikon.Config{URL: url}))
		task.Handle(worker, returning(queue, nil))
		jobs[queue] = must(task.Enqueue(ctx, nil))
	}
	works(t, worker)
	for queue, job := range jobs {
		expect(t, queue, must(job.Result(ctx)))
	}
}

// The second node either belongs to the first node's cluster, or forbids the queue that no task names.
func TestAPoolDropsAQueueThatIsAlreadyServedOrForbidden(t *testing.T) {
	for _, secondCluster := range []string{"1", "2"} {
		claims := &lines{}
		node := func(cluster string, isSecond bool) *kathikon.Client {
			server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
				body, _ := io.ReadAll(r.Body)
				w.Header().Set("Kathikon-Cluster", strings.Repeat(cluster, 16))
				time.Sleep(20 * time.Millisecond)
				if isSecond && !claims.has(`["a"]`) {
					refuses(503, "unavailable")(w, r)
				} else if cluster == "2" && strings.Contains(string(body), `["a"`) {
					says(403, "application/problem+json", `{"type":"urn:kathikon:refused","queue":"a"}`)(w, r)
				} else {
					claims.Info(string(body))
					says(200, "application/json", `{"number":1,"jobs":[]}`)(w, r)
				}
			}))
			t.Cleanup(server.Close)
			return clientOf(t, kathikon.Config{URL: server.URL})
		}
		worker := kathikon.NewWorker(node("1", false), kathikon.WorkerConfig{Queues: []string{"a", "b"}, Log: &lines{}})
		kathikon.NewTask[any, any]("w", kathikon.Options{Queue: "b"}).On(node(secondCluster, true)).Handle(worker, returning(nil, nil))
		works(t, worker)
		eventually(t, "the second pool claims only from its task's queue", func() bool { return claims.has(`["b"]`) })
	}
}

func TestTheRecorderCallsOnDiscardButNotForASnooze(t *testing.T) {
	client, recorder := kathikontest.Recorded(t)
	ctx, worker, task := soon(t), kathikon.NewWorker(client, kathikon.WorkerConfig{}), kathikon.NewTask[int, any]("w")
	var calls []any
	task.Handle(worker, func(_ context.Context, n int) (any, error) {
		return nil, []error{nil, kathikon.Snooze(0), errors.New("boom")}[n]
	})
	task.OnDiscard(worker, func(ctx context.Context, n int, cause error) error {
		calls = append(calls, n, kathikon.Current(ctx).State, cause)
		return nil
	})
	for n := 0; n < 3; n++ {
		must(task.Enqueue(ctx, client, n))
	}
	expect(t, "w: boom", errorOf(recorder.Drain(ctx, worker)))
	expect(t, "2 discarded boom", calls...)
}

func testShutdownWaitsForOnDiscard(t *testing.T, client *kathikon.Client) {
	ctx, stop := context.WithCancel(soon(t))
	defer stop()
	log, task := &lines{}, kathikon.NewTask[any, any]("w", kathikon.Options{Queue: "discard", MaxAttempts: 1})
	worker := kathikon.NewWorker(client, kathikon.WorkerConfig{Log: log, Grace: hang})
	task.Handle(worker, returning(nil, errors.New("boom")))
	task.OnDiscard(worker, func(ctx context.Context, _ any, _ error) error {
		stop()
		eventually(t, "the shutdown begins", func() bool { return log.has("shutting down") })
		return errors.New("the hook saw " + must(client.Get(ctx, kathikon.Current(ctx).ID)).State)
	})
	must(task.Enqueue(ctx, client, nil))
	expect(t, "<nil> true", worker.Run(ctx), log.has("the hook saw discarded"))
}
