// Package kathikontest helps test programs that use kathikon. It can record enqueued jobs without a
// cluster, or start a real node.
package kathikontest

import (
	"bufio"
	"context"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"sync"
	"testing"
	"time"

	"kathikon"
)

// Recorder collects the jobs and other requests that a program sends through a [Recorded] client.
type Recorder struct {
	mu    sync.Mutex
	jobs  []kathikon.Info
	calls []string
}

// Recorded returns a client that needs no cluster, and the Recorder that collects its jobs and
// other write requests. Calls that need a real response, such as reading a result, return
// [kathikon.ErrInvalid].
func Recorded(t testing.TB) (*kathikon.Client, *Recorder) {
	t.Helper()
	recorder := &Recorder{}
	client, err := kathikon.NewClient(kathikon.Config{URL: "http://recorded", HTTP: recorder})
	if err != nil {
		t.Fatal(err)
	}
	return client, recorder
}

// Jobs returns the enqueued jobs in order, as a worker would receive them.
func (r *Recorder) Jobs() []kathikon.Info {
	r.mu.Lock()
	defer r.mu.Unlock()
	return append([]kathikon.Info(nil), r.jobs...)
}

// Calls returns the recorded requests other than enqueues, such as "PUT /v1/schedules/daily".
func (r *Recorder) Calls() []string {
	r.mu.Lock()
	defer r.mu.Unlock()
	return append([]string(nil), r.calls...)
}

// Run processes the recorded jobs with the worker's handlers, including jobs that those handlers
// enqueue. It stops at the first failure and returns that error.
func (r *Recorder) Run(ctx context.Context, worker *kathikon.Worker) error {
	for i := 0; i < len(r.Jobs()); i++ {
		job := r.Jobs()[i]
		if _, err := worker.Try(ctx, job); err != nil {
			return fmt.Errorf("%s: %w", job.Task, err)
		}
	}
	return nil
}

var recordable = regexp.MustCompile(`^(POST /v1/batches(/[^/]+/(close|cancel))?|PUT /v1/schedules/[^/]+|POST /v1/jobs/[^/]+/(cancel|retry)|DELETE /v1/jobs/[^/]+)$`)

// RoundTrip implements [http.RoundTripper] by recording the request and faking a node's response.
func (r *Recorder) RoundTrip(request *http.Request) (*http.Response, error) {
	r.mu.Lock()
	defer r.mu.Unlock()
	call, response := request.Method+" "+request.URL.Path, httptest.NewRecorder()
	response.Header().Set("Content-Type", "application/json")
	if call == "POST /v1/jobs" {
		before := len(r.jobs)
		for lines := json.NewDecoder(request.Body); lines.More(); {
			job := kathikon.Info{Queue: "default", Attempt: 1, MaxAttempts: 1}
			if err := lines.Decode(&job); err != nil {
				return nil, err
			}
			r.jobs = append(r.jobs, job)
		}
		last := r.jobs[len(r.jobs)-1]
		fmt.Fprintf(response, `{"id":%q,"state":"available","outcome":"new","new":%d}`, last.ID, len(r.jobs)-before)
	} else if recordable.MatchString(call) {
		r.calls = append(r.calls, call)
		fmt.Fprint(response, "{}")
	} else {
		response.Header().Set("Content-Type", "application/problem+json")
		response.WriteHeader(http.StatusBadRequest)
		fmt.Fprintf(response, `{"title":%q}`, call+" needs a real response, which Recorded cannot provide; use Node")
	}
	return response.Result(), nil
}

// Node starts a single-node cluster for this test and returns its URL. It runs $KATHIKOND, or
// kathikond from the PATH. The node exits when the test ends, even if the test process is killed.
// The test fails if the node is not ready within a minute.
func Node(t testing.TB) string {
	t.Helper()
	program := os.Getenv("KATHIKOND")
	if program == "" {
		program = "kathikond"
	}
	// The shell execs the node. A background subshell kills the node when our end of the pipe
	// closes.
	script := `exec 3<&0; (cat <&3; kill -KILL $$) >/dev/null 2>&1 & exec "$@" </dev/null 3<&-`
	node := exec.Command("/bin/sh", "-c", script, "sh", program, "--data", filepath.Join(t.TempDir(), "data"),
		"--election_timeout", "100", "--listen_client", "127.0.0.1:0", "--listen_http", "127.0.0.1:0")
	for _, one := range os.Environ() {
		if !strings.HasPrefix(one, "KATHIKON_") {
			node.Env = append(node.Env, one)
		}
	}
	input, alive := io.Pipe()
	node.Stdin = input
	stderr, err := node.StderrPipe()
	if err != nil {
		t.Fatal(err)
	}
	if _, err = exec.LookPath(program); err == nil {
		err = node.Start()
	}
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		alive.Close()
		_ = node.Wait()
	})
	late := time.AfterFunc(time.Minute, func() { alive.Close() }) // closing the pipe kills the node
	port := regexp.MustCompile(` event=ready .*http_port=(\d+)`)
	url, last, isLeader := "", "", false
	for lines := bufio.NewScanner(stderr); lines.Scan(); {
		last = lines.Text()
		if found := port.FindStringSubmatch(last); found != nil {
			url = "http://127.0.0.1:" + found[1]
		}
		if isLeader = isLeader || strings.Contains(last, "event=leader_ready"); isLeader && url != "" && late.Stop() {
			go func() { _, _ = io.Copy(io.Discard, stderr) }() // drain the log so that the node never blocks
			return url
		}
	}
	if late.Stop() {
		t.Fatalf("%s exited: %s", program, last)
	}
	t.Fatalf("timed out waiting for %s to start", program)
	return ""
}
