package kathikon

import "context"

type discardHook func(job *Running, cause error) error

// OnDiscard registers a hook for the task's final failure. Call it before the worker starts. The worker
// calls the hook after the cluster has discarded a job, because the last attempt failed or the handler
// returned [Discard]. The hook runs in the job's slot and outside Around, and [Current] returns the
// job. The worker logs the hook's error or panic.
func (t Task[A, R]) OnDiscard(worker *Worker, hook func(ctx context.Context, args A, cause error) error) {
	worker.discardHooks[taskKey{t.Name, nil}] = t.discardHook(hook)
}

func (t Task[A, R]) discardHook(hook func(context.Context, A, error) error) discardHook {
	return func(job *Running, cause error) error {
		args, err := t.decodeArgs(job.Args)
		if err != nil {
			return err
		}
		return hook(job.ctx, args, cause)
	}
}

// TryDiscard calls the job's [Task.OnDiscard] hook, if there is one, as if the cluster had discarded
// the job. Like [Worker.Try], it is intended for tests.
func (w *Worker) TryDiscard(ctx context.Context, job Info, cause error) {
	w.notifyDiscard(ctx, job, w.testClient(), cause)
}

// notifyDiscard calls the job's hook with a new context, because the attempt and its lease have ended.
func (w *Worker) notifyDiscard(ctx context.Context, job Info, client *Client, cause error) {
	hook, hasHook := forTask(w.discardHooks, job.Task, w.ownerOf(&job))
	if !hasHook {
		return
	}
	r := newRunning(ctx, job, nil)
	defer r.cancel()
	r.client, r.State, r.Token = client, "discarded", ""
	if err := guard(func() error { return hook(r, cause) }); err != nil {
		guardLogger(w.Log).Error("kathikon: OnDiscard failed", "job", r.ID, "task", r.Task, "error", explain(err))
	}
}
