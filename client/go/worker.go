package kathikon

import (
	"context"
	"encoding/json"
	"os"
	"path/filepath"
	"reflect"
	"sync"
	"time"
)

// WorkerConfig configures a worker. Empty fields use their defaults.
type WorkerConfig struct {
	Queues      []string      // in strict order, or with weights such as "mail=5"; default: the tasks' queues, equally weighted
	Concurrency int           // maximum number of jobs running at once; default 4
	Grace       time.Duration // time for running jobs at shutdown; default 8 s (`docker stop` allows 10 s)
	Name        string        // name shown to operators; default: the program's name
	Log         Logger        // default slog.Default(), or package log before Go 1.21
	// Around is middleware that wraps each job, for example in a logging context or a span. It
	// must call do. The job fails if either Around or do returns an error, so a failed commit fails
	// the job. If the handler succeeds after its attempt has ended, do returns [context.Canceled].
	// If Around calls do again, the last call decides the outcome.
	Around func(ctx context.Context, do func(context.Context) error) error
	// OnError is called for each failed attempt, unless the handler returned Discard or RetryAfter.
	// For an error in the worker itself, job is nil. Without OnError, such attempts are logged at the
	// Error level, where error trackers collect them.
	OnError func(err error, job *Running)
	// Prefetch is the maximum number of extra jobs to claim before a slot is free; default 0. It speeds
	// up very short jobs.
	Prefetch int
}

// Worker claims and runs jobs. Register handlers with [Task.Handle], then call [Worker.Run] or
// [Worker.Main].
type Worker struct {
	WorkerConfig
	// QueueConcurrency gives each named queue its own limit on running jobs. The worker's other queues
	// share Concurrency.
	QueueConcurrency map[string]int
	// HealthFile is the path of a file for probes. The worker creates the file once it can claim jobs,
	// touches it every few seconds, and removes it when it stops.
	HealthFile string

	client       *Client
	bound        []*Client // the clients of the bound tasks, in the order of their registration
	optional     []string  // the queues that a pool serves only if its user may claim from them
	exclusive    []string  // the queues that only one of several equivalent clients serves
	handlers     map[taskKey]handler
	mistake      error // the latest invalid call of Handle
	discardHooks map[taskKey]discardHook
	tried        *sync.Map // maps the id of each job that Try has not completed to its *checkpoint
}

type handler struct {
	queues   map[string]bool
	function reflect.Value // the application's function; unlike code pointers, these values tell closures apart
	do       func(context.Context, json.RawMessage) (any, error)
	manner   Manner
}

// register adds a handler. A handler that is already registered gains the new queue.
func (w *Worker) register(key taskKey, one handler) {
	if one.manner.TimeLimit < 0 {
		w.mistake = invalid("TimeLimit", "expected a positive duration for task %s, not %s", key.name, one.manner.TimeLimit)
	}
	for _, client := range []*Client{key.client, nil, w.client} {
		old, isKnown := w.handlers[taskKey{key.name, client}]
		if !isKnown || or(client, w.client) != or(key.client, w.client) {
			continue
		} else if old.function != one.function || old.manner.TimeLimit != one.manner.TimeLimit || reflect.ValueOf(old.manner.Backoff) != reflect.ValueOf(one.manner.Backoff) {
			w.mistake = invalid("Handle", "task %s has two different handlers; rename one task, or pass the same function value and Manner", key.name)
		}
		for queue := range old.queues {
			one.queues[queue] = true
		}
	}
	w.handlers[key] = one
}

// NewWorker returns a worker without starting it. The client may be nil if every task is a [BoundTask].
func NewWorker(client *Client, config WorkerConfig) *Worker {
	config.Concurrency = or(config.Concurrency, 4)
	if config.Log == nil {
		config.Log = defaultLogger()
	}
	config.Grace = or(config.Grace, 8*time.Second)
	config.Name = or(config.Name, filepath.Base(os.Args[0]))
	return &Worker{WorkerConfig: config, client: client, handlers: map[taskKey]handler{}, discardHooks: map[taskKey]discardHook{}, tried: &sync.Map{}}
}

// Run processes jobs until the context is done, an operator stops the worker, or [Worker.Main]
// receives a signal in the same process. Use Run to embed a worker in a larger program. At shutdown,
// running jobs have the grace period to finish and are then requeued. Run returns an error only if
// the worker has no handlers, if a handler or setting is invalid, or if more handlers than it has slots are still
// running after their time limit.
func (w *Worker) Run(ctx context.Context) error {
	e, err := newEngine(ctx, w, true)
	if err != nil {
		return err
	}
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	go func() { <-ctx.Done(); e.stop(nil) }()
	return e.run()
}

// Main runs the worker as a standalone program. It shuts down gracefully on SIGTERM, SIGINT, SIGHUP
// or an operator's stop request. A signal also shuts down the process's other workers, and Main then
// waits for them. A second SIGTERM or SIGINT skips the grace period. If the worker's only cluster
// rejects it, or on any error that [Worker.Run] would return, the process exits with code 1. Once Main
// has returned, the signals have their previous effect again.
func (w *Worker) Main() {
	e, err := newEngine(context.Background(), w, false)
	isSignalled, restoreSignals := stopOnSignals()
	defer restoreSignals()
	if err == nil {
		err = e.run()
	}
	if isSignalled.Load() {
		waitForWorkers()
	}
	if err != nil {
		guardLogger(w.Log).Error("kathikon: the worker failed", "error", err)
		os.Exit(1)
	}
}

// detached is a context that keeps its parent's values but is never cancelled.
type detached struct{ context.Context }

func (detached) Deadline() (time.Time, bool) { return time.Time{}, false }
func (detached) Done() <-chan struct{}       { return nil }
func (detached) Err() error                  { return nil }
