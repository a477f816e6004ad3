// Tests that concurrent calls share requests and keep their own outcomes, and tests prefetching.
package kathikon_test

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"path"
	"sort"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	kathikon "kathikon.example/kathikon.git/client/go"
)

// together calls do concurrently with each number below count.
func together(count int, do func(int)) {
	var all sync.WaitGroup
	for i := 0; i < count; i++ {
		all.Add(1)
		go func(i int) { defer all.Done(); do(i) }(i)
	}
	all.Wait()
}

func testConcurrentEnqueues(t *testing.T, client *kathikon.Client) {
	options := []kathikon.Options{{Queue: "shared"}, {Queue: "shared", Key: "shared"}, {Queue: "shared", Unique: "shared"}, {Queue: "not a name"}}
	var mu sync.Mutex
	counts := map[string]int{}
	together(40, func(i int) {
		job, err := client.Enqueue(soon(t), kathikon.NewJob{Task: "w", Options: options[i%4]})
		mu.Lock()
		defer mu.Unlock()
		counts[fmt.Sprintf("%d:%s:%t", i%4, job.Outcome, errors.Is(err, kathikon.ErrInvalid))]++
	})
	expect(t, "map[0:new:false:10 1:exists:false:9 1:new:false:1 2:duplicate:false:9 2:new:false:1 3::true:10]", counts)
}

// sharing is a node whose responses to single enqueues wait for the first bulk request, so that concurrent callers must share one.
type sharing struct {
	client *kathikon.Client
	mu     sync.Mutex
	rows   map[string]bool // by job id: the job was in a bulk request
	alone  map[string]bool // by job id: the job was sent in its own request
}

func share(t *testing.T, config kathikon.Config, single http.HandlerFunc, bulk func(http.ResponseWriter, *http.Request, []string)) *sharing {
	s := &sharing{rows: map[string]bool{}, alone: map[string]bool{}}
	hasShared, open := context.WithCancel(context.Background())
	there := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		var body struct {
			ID   string
			Jobs []struct{ ID string }
		}
		_ = json.Unmarshal(must(io.ReadAll(r.Body)), &body)
		var ids []string
		s.mu.Lock()
		s.alone[body.ID] = true
		for _, job := range body.Jobs {
			s.rows[job.ID], ids = true, append(ids, job.ID)
		}
		s.mu.Unlock()
		if ids != nil {
			open()
			bulk(w, r, ids)
		} else {
			<-hasShared.Done()
			single(w, r)
		}
	}))
	t.Cleanup(func() { open(); there.CloseClientConnections(); there.Close() })
	config.URL = there.URL
	s.client = clientOf(t, config)
	return s
}

// outcomes enqueues jobs concurrently. It returns the distinct descriptions of the jobs that were in a bulk request, which say
// whether the job was also sent alone.
func (s *sharing) outcomes(ctx context.Context, t *testing.T) (distinct []string) {
	seen := map[string]bool{}
	together(30, func(i int) {
		id := fmt.Sprintf("%032x", i+1)
		job, err := s.client.Enqueue(ctx, kathikon.NewJob{Task: "w", Options: kathikon.Options{ID: id}})
		var why *kathikon.Error
		if errors.As(err, &why) {
			expect(t, id, why.Job.ID)
			job.Outcome = why.Type
		}
		s.mu.Lock()
		defer s.mu.Unlock()
		if s.rows[id] {
			seen[fmt.Sprintf("%s:%t", job.Outcome, s.alone[id])] = true
		}
	})
	for one := range seen {
		distinct = append(distinct, one)
	}
	sort.Strings(distinct)
	return distinct
}

// alternating responds to a bulk request with the two rows in turn.
func alternating(even, odd string) func(http.ResponseWriter, *http.Request, []string) {
	return func(w http.ResponseWriter, r *http.Request, ids []string) {
		for i := range ids {
			ids[i] = []string{even, odd}[i%2]
		}
		says(207, "application/json", `{"jobs":[`+strings.Join(ids, ",")+`]}`)(w, r)
	}
}

func TestEachCallerOfASharedRequestGetsItsOwnOutcome(t *testing.T) {
	t.Parallel()
	const exists, full = `{"outcome":"exists"}`, `{"status":507,"type":"urn:kathikon:nospace"}`
	patient := kathikon.Config{Timeout: hang}
	expect(t, "[exists:false new:true]", share(t, patient, made, alternating(exists, `{"status":503}`)).outcomes(soon(t), t))
	expect(t, "[exists:false nospace:false]", share(t, patient, made, alternating(exists, full)).outcomes(soon(t), t))
	spooling := kathikon.Config{Timeout: hang, Spool: t.TempDir()}
	expect(t, "[exists:false spooled:false]", share(t, spooling, made, alternating(exists, full)).outcomes(soon(t), t))
}

func TestASharedRequestThatMayHaveArrivedGivesAnUnknownOutcome(t *testing.T) {
	t.Parallel()
	ctx, cancel := context.WithCancel(soon(t))
	hangs := func(_ http.ResponseWriter, r *http.Request, _ []string) { cancel(); <-r.Context().Done() }
	expect(t, "[unknown:false]", share(t, kathikon.Config{Timeout: hang}, made, hangs).outcomes(ctx, t))
	dies := func(http.ResponseWriter, *http.Request, []string) { panic(http.ErrAbortHandler) }
	expect(t, "[unknown:true]", share(t, kathikon.Config{Timeout: scaled(time.Second)}, refuses(503, "unavailable"), dies).outcomes(soon(t), t))
}

func TestJobsGoAloneIfTheirSharedRequestIsRejected(t *testing.T) {
	t.Parallel()
	rejects := func(w http.ResponseWriter, r *http.Request, _ []string) { refuses(400, "invalid")(w, r) }
	expect(t, "[new:true]", share(t, kathikon.Config{Timeout: hang}, made, rejects).outcomes(soon(t), t))
}

// Progress is sent on a best-effort basis, so the node hands out jobs until one has succeeded.
func TestTheLastProgressOfAShortJobPrecedesItsCompletion(t *testing.T) {
	t.Parallel()
	var served, inOrder atomic.Int32
	var reported sync.Map
	there := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		jobs := ""
		switch job, verb := path.Split(r.URL.Path); verb {
		case "claim":
			jobs = fmt.Sprintf(`{"id":"%d","worker":"w","token":"%[1]d","lease_ms":3600000}`, served.Add(1))
		case "progress":
			reported.Store(job, string(must(io.ReadAll(r.Body))))
		case "complete":
			if body, _ := reported.Load(job); strings.Contains(fmt.Sprint(body), "last") {
				inOrder.Add(1)
			}
		}
		says(200, "application/json", `{"jobs":[`+jobs+`]}`)(w, r)
	}))
	t.Cleanup(there.Close)
	worker := kathikon.NewWorker(clientOf(t, kathikon.Config{URL: there.URL}), kathikon.WorkerConfig{Concurrency: 1, Log: &lines{}})
	kathikon.NewTask[any, any]("w").Handle(worker, func(ctx context.Context, _ any) (any, error) {
		kathikon.Current(ctx).Progress(1, "first")
		kathikon.Current(ctx).Progress(100, "last")
		return nil, nil
	})
	works(t, worker)
	eventually(t, "a job's progress arrives before its completion", func() bool { return inOrder.Load() > 0 })
}

// Each round puts a job in the buffer behind a running one, and then one heartbeat cancels both. On a slow machine the buffer is
// released first, and another round follows.
func TestACancelledJobInThePrefetchBufferDoesNotStart(t *testing.T) {
	t.Parallel()
	var served, heartbeats, confirmed atomic.Int32
	running := make(chan string)
	job := func(task, token string) string {
		return fmt.Sprintf(`{"id":%q,"worker":%q,"token":"%s-%s","lease_ms":600,"cancel_requested":%t}`, task, task, task, token, task != "quick")
	}
	pair := func(token string) string { return job("running", token) + "," + job("buffered", token) }
	there := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		body, jobs := string(must(io.ReadAll(r.Body))), ""
		switch path := r.URL.Path; {
		case path == "/v1/jobs/claim" && strings.Contains(body, "prefetch") && heartbeats.Load() > 0:
			jobs = pair(fmt.Sprint(served.Add(1)))
		case path == "/v1/jobs/claim":
			jobs = job("quick", fmt.Sprint(served.Add(1)))
		case path == "/v1/jobs/quick/complete":
			time.Sleep(10 * time.Millisecond) // the worker sends heartbeats only while it holds a job
		case path == "/v1/jobs/buffered/fail" && strings.Contains(body, "confirm_cancel"):
			confirmed.Add(1)
		case strings.HasSuffix(path, "/heartbeat"):
			heartbeats.Add(1)
			select {
			case token := <-running:
				jobs = pair(token)
			case <-r.Context().Done():
			}
			heartbeats.Add(-1)
		}
		says(200, "application/json", `{"jobs":[`+jobs+`]}`)(w, r)
	}))
	t.Cleanup(there.Close)
	worker := kathikon.NewWorker(clientOf(t, kathikon.Config{URL: there.URL}), kathikon.WorkerConfig{Concurrency: 1, Prefetch: 1, Log: &lines{}})
	kathikon.NewTask[any, any]("quick").Handle(worker, returning(nil, nil))
	kathikon.NewTask[any, any]("running").Handle(worker, func(ctx context.Context, _ any) (any, error) {
		select {
		case running <- strings.TrimPrefix(kathikon.Current(ctx).Token, "running-"):
		case <-ctx.Done():
		}
		<-ctx.Done()
		return nil, ctx.Err()
	})
	kathikon.NewTask[any, any]("buffered").Handle(worker, func(context.Context, any) (any, error) {
		t.Error("the cancelled job has started")
		return nil, nil
	})
	works(t, worker)
	eventually(t, "the worker confirms the cancellation", func() bool { return confirmed.Load() > 0 })
}
