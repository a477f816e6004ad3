// Tests groups, expiry, steps and checkpoints.
package kathikon_test

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	kathikon "kathikon.example/kathikon.git/client/go"
	"kathikon.example/kathikon.git/client/go/testing/kathikontest"
)

func testGroups(t *testing.T, client *kathikon.Client) {
	ctx, worker := soon(t), kathikon.NewWorker(client, kathikon.WorkerConfig{Log: &lines{}})
	post := kathikon.NewTask[any, string]("post", kathikon.Options{Queue: "groups", GroupOrdered: true})
	post.Handle(worker, func(ctx context.Context, _ any) (string, error) { return kathikon.Current(ctx).Group, nil })
	works(t, worker)
	expect(t, "alice", must(must(post.Enqueue(ctx, client, nil, kathikon.Options{Group: "alice"})).Result(ctx)))
	at := time.Now().Add(time.Hour)
	limited := kathikon.Options{Queue: "limited", Group: "bob", GroupLimit: 2, GroupRate: kathikon.Rate{Count: 100, Period: time.Minute}, ExpiresAt: at}
	id := must(client.Enqueue(ctx, kathikon.NewJob{Task: "w", Options: limited})).ID
	var stored map[string]any
	must(0, client.Request(ctx, "GET", "/v1/jobs/"+id, nil, &stored))
	expect(t, "bob 2 100 60000", stored["group"], stored["group_limit"], stored["group_rate_count"], stored["group_rate_period_ms"])
	expect(t, fmt.Sprint(at.UnixMilli()), must(client.Get(ctx, id)).ExpiresAtMS)
	_, err := post.Enqueue(ctx, client, nil)
	expect(t, "true", errors.Is(err, kathikon.ErrInvalid))
}

func testExpiry(t *testing.T, client *kathikon.Client) {
	job := must(client.Enqueue(soon(t), kathikon.NewJob{Task: "w", Options: kathikon.Options{Queue: "expiry", ExpiresIn: 50 * time.Millisecond}}))
	expect(t, "cancelled", must(client.Wait(soon(t), job.ID)).State)
}

// stepper returns a handler that runs eight concurrent steps and snoozes once. It counts the calls of the steps' functions.
func stepper(t *testing.T, calls *atomic.Int32) handlerFunc {
	var runs atomic.Int32
	return func(ctx context.Context, _ any) (any, error) {
		_, err := kathikon.Step(ctx, "0", returningStep(0, errors.New("declined")))
		expect(t, fmt.Sprint(runs.Load() == 0), err != nil)
		together(8, func(i int) {
			result, err := kathikon.Step(ctx, fmt.Sprint(i), func(context.Context) (any, error) { calls.Add(1); return i, nil })
			if i == 0 && runs.Load() > 0 { // the saved step has already been used above
				expect(t, "true", errors.Is(err, kathikon.ErrInvalid))
			} else {
				expect(t, fmt.Sprint("float64 ", i, " <nil>"), fmt.Sprintf("%T", result), result, err)
			}
		})
		_, err = kathikon.Step(ctx, "large", returningStep(strings.Repeat("x", 32<<10), nil))
		expect(t, "true", errors.Is(err, kathikon.ErrInvalid))
		if runs.Add(1) == 1 {
			return nil, kathikon.Snooze(0)
		}
		return nil, nil
	}
}

func returningStep(result any, err error) func(context.Context) (any, error) {
	return func(context.Context) (any, error) { return result, err }
}

func testSteps(t *testing.T, client *kathikon.Client) {
	var calls atomic.Int32
	ctx, worker := soon(t), kathikon.NewWorker(client, kathikon.WorkerConfig{Log: &lines{}})
	steps, pages := kathikon.NewTask[any, any]("steps", kathikon.Options{Queue: "steps"}), kathikon.NewTask[any, string]("pages", kathikon.Options{Queue: "steps"})
	steps.Handle(worker, stepper(t, &calls))
	pages.Handle(worker, func(ctx context.Context, _ any) (string, error) {
		job, page := kathikon.Current(ctx), 0
		if must(job.LoadCheckpoint(&page)); page < 2 {
			must(0, job.SaveCheckpoint(page+1))
			return "", kathikon.Snooze(0)
		}
		_, err := kathikon.Step(ctx, "mixed", returningStep(nil, nil))
		must(0, job.SaveCheckpoint(nil))
		return fmt.Sprint(page, errors.Is(err, kathikon.ErrInvalid), must(job.LoadCheckpoint(&page))), nil
	})
	works(t, worker)
	must(must(steps.Enqueue(ctx, client, nil, once)).Result(ctx))
	expect(t, "8 2 true false", calls.Load(), must(must(pages.Enqueue(ctx, client, nil, once)).Result(ctx)))
}

func testCheckpointAfterLostLease(t *testing.T, client *kathikon.Client) {
	seen, worker := make(chan string, 1), kathikon.NewWorker(client, kathikon.WorkerConfig{Log: &lines{}})
	task := kathikon.NewTask[any, any]("lost", kathikon.Options{Queue: "lost"})
	task.Handle(worker, func(ctx context.Context, _ any) (any, error) {
		job := kathikon.Current(ctx)
		must(0, client.Request(soon(t), "POST", "/v1/jobs/"+job.ID+"/fail", map[string]any{"token": job.Token, "reason": "taken"}, nil))
		saveErr := job.SaveCheckpoint(1)
		_, stepErr := kathikon.Step(ctx, "next", returningStep(nil, errors.New("the step ran")))
		seen <- fmt.Sprintln(errors.Is(saveErr, kathikon.ErrConflict), job.StopReason(), errors.Is(stepErr, context.Canceled))
		return nil, saveErr
	})
	works(t, worker)
	must(task.Enqueue(soon(t), client, nil, once))
	eventually(t, "the handler has run", func() bool { return len(seen) > 0 })
	expect(t, "true lost true", <-seen)
}

func TestARecordedJobKeepsItsOptionsAndSteps(t *testing.T) {
	var calls atomic.Int32
	client, recorder := kathikontest.Recorded(t)
	task, worker := kathikon.NewTask[any, any]("steps"), kathikon.NewWorker(client, kathikon.WorkerConfig{})
	task.Handle(worker, stepper(t, &calls))
	must(task.Enqueue(soon(t), client, nil, kathikon.Options{Group: "alice", ExpiresIn: time.Minute}))
	expect(t, "alice 1m0s", recorder.Jobs()[0].Group, recorder.Enqueued()[0].ExpiresIn)
	expect(t, "1 0", len(must(recorder.Drain(soon(t), worker))), len(must(recorder.Drain(soon(t), worker))))
	expect(t, "8", calls.Load())
}
