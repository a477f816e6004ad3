package kathikon

import (
	"context"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"os"
	"path"
	"strconv"
	"strings"
	"sync"
	"testing"
	"time"
)

// hookedLog calls a function for each warning.
type hookedLog func()

func (hook hookedLog) Info(string, ...any)  {}
func (hook hookedLog) Warn(string, ...any)  { hook() }
func (hook hookedLog) Error(string, ...any) {}

// backlog is a node that counts a worker's requests. Its fourth job has the task "odd", and the others have
// the task "quick". When no jobs are left, a claim waits until the worker cancels it.
type backlog struct {
	worker   *Worker
	oddLease time.Duration
	onOdd    func()        // called before the odd job is delivered
	ended    chan struct{} // closed before the worker's shutdown

	mu                               sync.Mutex
	jobs, served, completed, waiting int
	counts                           map[string]int   // by the request's kind and number of jobs, as in "claim 4"
	delivered                        map[int][]string // by the number of the claim, which a busy machine may retry
}

const testLease = time.Hour

func newBacklog(t *testing.T, jobs int) *backlog {
	for _, setting := range os.Environ() {
		if name, _, _ := strings.Cut(setting, "="); strings.HasPrefix(name, "KATHIKON_") {
			t.Setenv(name, "")
		}
	}
	t.Setenv("KATHIKON_SESSION_TTL_MS", fmt.Sprint(testLease.Milliseconds()))
	b := &backlog{jobs: jobs, oddLease: testLease, ended: make(chan struct{}), counts: map[string]int{}, delivered: map[int][]string{}}
	b.onOdd = func() {}
	node := httptest.NewServer(b)
	t.Cleanup(node.Close)
	client, err := NewClient(Config{URL: node.URL, Timeout: time.Hour})
	if err != nil {
		t.Fatal(err)
	}
	b.worker = NewWorker(client, WorkerConfig{Log: hookedLog(func() {})})
	NewTask[any, any]("quick").Handle(b.worker, doNothing[any])
	NewTask[any, any]("odd").Handle(b.worker, doNothing[any])
	return b
}

func doNothing[A any](context.Context, A) (any, error) { return nil, nil }

func (b *backlog) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	var body struct {
		Count, Number int
		Jobs          []any
	}
	text, _ := io.ReadAll(r.Body)
	_ = json.Unmarshal(text, &body) // some requests have no body
	var rows []string
	b.mu.Lock()
	switch path.Base(r.URL.Path) {
	case "complete":
		for range body.Jobs {
			rows = append(rows, `{"state":"completed"}`)
		}
		b.completed += or(len(rows), 1)
		b.counts[fmt.Sprint("complete ", or(len(rows), 1))]++
	case "claim":
		b.counts[fmt.Sprint("claim ", body.Count)]++
		for rows = b.delivered[body.Number]; len(rows) < body.Count && b.served < b.jobs; {
			task, lease := "quick", testLease
			if b.served++; b.served == 4 {
				task, lease = "odd", b.oddLease
				b.onOdd()
			}
			rows = append(rows, fmt.Sprintf(`{"id":"%d","token":"%[1]d","worker":%q,"queue":"default","args":1,"lease_ms":%d}`, b.served, task, lease.Milliseconds()))
		}
		if b.delivered[body.Number] = rows; rows == nil {
			b.waiting++
			b.mu.Unlock()
			<-r.Context().Done()
			return
		}
	}
	b.mu.Unlock()
	w.Header().Set("Content-Type", "application/json")
	fmt.Fprintf(w, `{"state":"completed","jobs":[%s]}`, strings.Join(rows, ","))
}

// runUntil runs the worker until the condition holds.
func (b *backlog) runUntil(t *testing.T, condition func() bool) {
	ctx, stop := context.WithCancel(context.Background())
	stopped := make(chan error)
	go func() { stopped <- b.worker.Run(ctx) }()
	factor, _ := strconv.ParseFloat(os.Getenv("KTH_TIME_FACTOR"), 64)
	deadline := time.Now().Add(time.Duration(or(factor, 1) * float64(time.Minute)))
	for holds := false; !holds && !t.Failed(); time.Sleep(time.Millisecond) {
		b.mu.Lock()
		if holds = condition(); !holds && time.Now().After(deadline) {
			t.Errorf("the worker hangs after the requests %v", b.counts)
		}
		b.mu.Unlock()
	}
	close(b.ended)
	stop()
	if err := <-stopped; err != nil {
		t.Error(err)
	}
}

// The odd job is late, because ownerOf waits for the lock of a client that has a task of the same name.
func TestTheNextClaimWaitsUntilEveryJobHasReachedItsHandler(t *testing.T) {
	b := newBacklog(t, 4)
	other, err := NewClient(Config{URL: strings.Replace(b.worker.client.config.URL, "127.0.0.1", "localhost", 1)})
	if err != nil {
		t.Fatal(err)
	}
	NewTask[any, any]("odd", Options{Queue: "unserved"}).On(other).Handle(b.worker, doNothing[any])
	b.worker.Queues, b.onOdd = []string{"default"}, other.cluster.mu.Lock
	checks := 0
	b.runUntil(t, func() bool {
		if b.completed == 3 && checks < 100 { // these checks give an early claim the time to arrive
			if checks++; checks == 100 {
				if len(b.delivered) != 1 {
					t.Errorf("the worker sent a claim before the last job had started: %v", b.counts)
				}
				other.cluster.mu.Unlock()
			}
		}
		return b.completed >= 4 && b.waiting > 0
	})
}

// blockingArgs waits in UnmarshalJSON for the channel in decoding.
type blockingArgs struct{}

var decoding <-chan struct{}

func (*blockingArgs) UnmarshalJSON([]byte) error { <-decoding; return nil }

func TestBlockedApplicationCodeHoldsBackNeitherClaimsNorCompletions(t *testing.T) {
	for name, prepare := range map[string]func(b *backlog, block func()){
		"handler": func(b *backlog, block func()) {
			delete(b.worker.handlers, taskKey{"odd", nil})
			NewTask[any, any]("odd").Handle(b.worker, func(context.Context, any) (any, error) { block(); return nil, nil })
		},
		"UnmarshalJSON": func(b *backlog, _ func()) {
			decoding = b.ended
			delete(b.worker.handlers, taskKey{"odd", nil})
			NewTask[*blockingArgs, any]("odd").Handle(b.worker, doNothing[*blockingArgs])
		},
		"Around": func(b *backlog, block func()) {
			b.worker.Around = func(ctx context.Context, do func(context.Context) error) error {
				if Current(ctx).Task == "odd" {
					block()
				}
				return do(ctx)
			}
		},
		"tracing": func(b *backlog, block func()) {
			b.worker.client.config.Tracing = &Tracing{Start: func(ctx context.Context, span Span) (context.Context, func(error, string)) {
				if span.Name == "odd" {
					block()
				}
				return ctx, nil
			}}
		},
		"warning of an unknown task": func(b *backlog, block func()) {
			delete(b.worker.handlers, taskKey{name: "odd"})
			b.worker.Log = hookedLog(block)
		},
	} {
		t.Run(name, func(t *testing.T) {
			b := newBacklog(t, 100)
			prepare(b, func() { <-b.ended })
			b.runUntil(t, func() bool { return b.completed >= 99 })
		})
	}
}

func TestAJobThatArrivesAfterItsLeaseHoldsBackNoClaims(t *testing.T) {
	b := newBacklog(t, 100)
	b.oddLease = 0
	b.runUntil(t, func() bool { return b.completed >= 99 })
}
