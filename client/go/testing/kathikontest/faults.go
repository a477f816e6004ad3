package kathikontest

import (
	"context"

	kathikon "kathikon.example/kathikon.git/client/go"
)

// Twice makes all later calls of Run, Drain and RunBatch run each job with [kathikon.Worker.TryTwice].
// From then on the recorder keeps only one job for each id, as a cluster does. Twice returns r.
func (r *Recorder) Twice() *Recorder {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.isTwice.Store(true)
	r.deduplicate()
	return r
}

// FailNext makes one more enqueue fail. With [kathikon.ErrUnavailable], the enqueue records nothing.
// With [kathikon.ErrOutcomeUnknown], it records its jobs first. FailNext panics for any other error.
// From then on the recorder keeps only one job for each id, as a cluster does.
func (r *Recorder) FailNext(kind error) {
	name := map[error]string{kathikon.ErrUnavailable: "unavailable", kathikon.ErrOutcomeUnknown: "unknown"}[kind]
	if name == "" {
		panic("kathikontest: FailNext needs ErrUnavailable or ErrOutcomeUnknown")
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	r.failures = append(r.failures, &kathikon.Error{Kind: kind, Type: name, Detail: "the test made this enqueue fail"})
	r.deduplicate()
}

// deduplicate drops the repeated jobs, now and later. The caller must hold the lock.
func (r *Recorder) deduplicate() {
	jobs := r.jobs
	r.jobs, r.ids = nil, map[string]bool{}
	for _, job := range jobs {
		r.add(job)
	}
}

// add records a job, unless it is a duplicate to drop. The caller must hold the lock.
func (r *Recorder) add(job kathikon.Info) (outcome string) {
	if r.ids[job.ID] {
		return "exists"
	} else if r.ids != nil {
		r.ids[job.ID] = true
	}
	r.jobs = append(r.jobs, job)
	return "new"
}

func (r *Recorder) try(ctx context.Context, worker *kathikon.Worker, job kathikon.Info) (any, error) {
	try := worker.Try
	if r.isTwice.Load() {
		try = worker.TryTwice
	}
	result, err := try(ctx, job)
	if err != nil && !kathikon.IsSnooze(err) {
		worker.TryDiscard(ctx, job, err)
	}
	return result, err
}
