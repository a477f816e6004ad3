package kathikon_test

import (
	"context"
	"errors"
	"fmt"
	"net"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	kathikon "kathikon.example/kathikon.git/client/go"
	"kathikon.example/kathikon.git/client/go/testing/kathikontest"
)

func expectEnding(t *testing.T, value any, ending string) {
	t.Helper()
	if text := fmt.Sprintf("%s", value); !strings.HasSuffix(text, ending) {
		t.Errorf("%q does not end in %q", text, ending)
	}
}

func TestJobsHideTheAccessTokenAndWaitsNameTheirCauses(t *testing.T) {
	ctx, stop := context.WithCancel(context.Background())
	defer stop()
	var polls atomic.Int32
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.URL.Path == "/v1/jobs/7" && polls.Add(1) == 2 {
			stop()
		}
		w.Header().Set("Content-Type", "application/json")
		fmt.Fprint(w, `{"id":"7","state":"available","outcome":"new","errors":[{"reason":"busy\n  mail.go:1"}]}`)
	}))
	defer server.Close()
	client := must(kathikon.NewClient(kathikon.Config{URL: server.URL, Token: "kth_secret"}))
	job := must(client.Enqueue(ctx, kathikon.NewJob{Task: "mail"}))
	batch := must(client.Batch(ctx, kathikon.NewBatch{}, func(*kathikon.Batch) error { return nil }))
	for _, verb := range []string{"%v", "%+v", "%#v", "%s", "%q"} {
		for _, value := range []any{job, batch} {
			if text := fmt.Sprintf(verb, value); strings.Contains(text, "kth_secret") {
				t.Errorf("%s shows the access token: %s", verb, text)
			}
			if _, ok := value.(fmt.Stringer); ok {
				t.Errorf("%T has a String method, which hides the other fields of a struct that embeds it", value)
			}
		}
	}
	for _, args := range []any{map[string]any{"To": 1, "Done": stop}, struct{ To, Done any }{1, stop}} {
		_, err := client.Enqueue(ctx, kathikon.NewJob{Task: "mail", Args: args})
		expectEnding(t, err, `in the argument "Done"`)
	}
	_, err := client.Wait(ctx, "7")
	expectEnding(t, err, "it is available; last error: busy")
	_, err = client.Wait(ctx, "8")
	expectEnding(t, err, "see `kathikon show 8`")
	expectEnding(t, batch.Wait(ctx), "see `kathikon batch show 7`")
}

func TestAnUnusableOptionIsRejectedBeforeAnythingIsSent(t *testing.T) {
	client, recorder := kathikontest.Recorded(t)
	ctx, task := soon(t), kathikon.NewTask[any, any]("import")
	keyed := task.Job(nil, kathikon.Options{Key: "a"})
	_, batchErr := client.Batch(ctx, kathikon.NewBatch{Then: &keyed}, nil)
	_, timeoutErr := kathikon.NewClient(kathikon.Config{Timeout: -1})
	failures := []error{batchErr, timeoutErr, client.Schedule(ctx, "daily", kathikon.Schedule{Cron: "0 6 * * *", Job: keyed})}
	for _, options := range []kathikon.Options{{Unique: "\xe8"}, {Group: "\xe8"}, {Tags: []string{"\xe8"}}, {Unique: "a", UniqueFor: time.Hour, UniqueUntil: "start"}} {
		_, err := task.Enqueue(ctx, client, nil, options)
		failures = append(failures, err)
	}
	for _, config := range []kathikon.WorkerConfig{{Concurrency: -1}, {Grace: -1}} {
		worker := kathikon.NewWorker(client, config)
		task.Handle(worker, returning(nil, nil))
		failures = append(failures, worker.Run(ctx))
	}
	worker := kathikon.NewWorker(client, kathikon.WorkerConfig{})
	task.Handle(worker, returning("email", nil))
	task.On(client).Handle(worker, returning("sms", nil))
	for i, err := range append(failures, worker.Run(ctx)) {
		expect(t, fmt.Sprint(i, " true"), i, errors.Is(err, kathikon.ErrInvalid))
	}
	expect(t, "0 0", len(recorder.Jobs()), len(recorder.Calls()))
}

func TestARecordedMemberFailsOnlyWhenItsDroppedResultIsRead(t *testing.T) {
	client, recorder := kathikontest.Recorded(t)
	ctx, task, worker := soon(t), kathikon.NewTask[any, any]("export"), kathikon.NewWorker(client, kathikon.WorkerConfig{})
	task.Handle(worker, returning(strings.Repeat("x", 70000), nil))
	batch := must(client.Batch(ctx, kathikon.NewBatch{}, nil))
	must(batch.Enqueue(ctx, task.Job(nil)))
	must(0, recorder.Run(ctx, worker))
	expectEnding(t, batch.Results(ctx, func(member *kathikon.Info) error {
		expect(t, "completed 0", member.State, len(member.Result))
		return member.DecodeResult(new(string))
	}), "its result was dropped: the result has 70002 bytes, but the limit is 65536")
}

func TestANodeThatNeverAnswersSuggestsTheAccessToken(t *testing.T) {
	silent := must(net.Listen("tcp", "127.0.0.1:0"))
	defer silent.Close()
	client := must(kathikon.NewClient(kathikon.Config{URL: "http://" + silent.Addr().String(), Timeout: scaled(time.Second / 2)}))
	_, err := client.Get(context.Background(), "7")
	expectEnding(t, err, "the access token may be missing or wrong")
}
