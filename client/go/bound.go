package kathikon

import "context"

// BoundTask is a task that names its client, for applications that use several clusters. Create one
// with [Task.On]. A client with other addresses rejects the task's jobs with [ErrInvalid].
type BoundTask[Args, Result any] struct {
	Task   Task[Args, Result] // the definition without a client
	client *Client
}

// On returns the task bound to a client, which must not be nil. If that client has its own
// [Config.URL], the task's jobs never use KATHIKON_SPOOL, whose relay may serve another cluster.
func (t Task[A, R]) On(client *Client) BoundTask[A, R] {
	client.isBound.Store(true)
	return BoundTask[A, R]{t, client}
}

// Job works like [Task.Job].
func (b BoundTask[A, R]) Job(args A, options ...Options) NewJob {
	job := b.Task.Job(args, options...)
	job.client = b.client
	return job
}

// Enqueue works like [Task.Enqueue] with the task's client.
func (b BoundTask[A, R]) Enqueue(ctx context.Context, args A, options ...Options) (*Job[R], error) {
	return enqueue[R](ctx, b.client, b.Job(args, options...), nil)
}

// Find works like [Task.Find] with the task's client.
func (b BoundTask[A, R]) Find(id string) *Job[R] { return b.Task.Find(b.client, id) }

// Handle works like [Task.Handle], but the worker serves the task's queue on the task's cluster. Each
// cluster gets the worker's full concurrency.
func (b BoundTask[A, R]) Handle(worker *Worker, do func(context.Context, A) (R, error), manner ...Manner) {
	worker.register(taskKey{b.Task.Name, b.client}, b.Task.handler(do, manner))
	for _, known := range worker.bound {
		if known == b.client {
			return
		}
	}
	worker.bound = append(worker.bound, b.client)
}

// OnDiscard works like [Task.OnDiscard].
func (b BoundTask[A, R]) OnDiscard(worker *Worker, hook func(ctx context.Context, args A, cause error) error) {
	worker.discardHooks[taskKey{b.Task.Name, b.client}] = b.Task.discardHook(hook)
}

// taskKey identifies a task in a worker. The client is nil unless the task is bound.
type taskKey struct {
	name   string
	client *Client
}

// forTask returns a task's entry, and prefers the entry for the given client.
func forTask[T any](entries map[taskKey]T, name string, client *Client) (found T, isKnown bool) {
	for _, key := range [...]taskKey{{name, client}, {name, nil}} {
		if found, isKnown = entries[key]; isKnown {
			return found, true
		}
	}
	for key, entry := range entries {
		if key.name == name {
			return entry, true
		}
	}
	return found, false
}

// ownerOf returns the client under which a job's handler is registered. A pool claims for several
// clients of its cluster, each of which can have its own handler for the task.
func (w *Worker) ownerOf(job *Info) *Client {
	owner := w.client
	if own, isKnown := w.handlers[taskKey{job.Task, owner}]; owner == nil || isKnown && own.queues[job.Queue] {
		return owner
	}
	for _, client := range w.bound {
		one, isKnown := w.handlers[taskKey{job.Task, client}]
		if !isKnown || client.access() != w.client.access() || !client.sharesAddress(w.client) && !client.sharesCluster(w.client) {
			continue
		} else if one.queues[job.Queue] {
			return client
		} else if _, hasUnbound := w.handlers[taskKey{job.Task, nil}]; !hasUnbound {
			owner = client
		}
	}
	return owner
}

// access has the settings in which two clients of one cluster must agree to share a pool.
type access struct {
	token, tokenFile, cert string
	tracing                *Tracing
	fake                   *Client // a client with a test's transport shares nothing
}

func (c *Client) access() access {
	found := access{c.fullConfig().Token, c.config.TokenFile, c.config.Cert, c.config.Tracing, nil}
	if c.config.HTTP != nil {
		found.fake = c
	}
	return found
}

func (c *Client) sharesAddress(other *Client) bool {
	for _, ours := range c.nodes {
		for _, theirs := range other.nodes {
			if ours.url == theirs.url {
				return true
			}
		}
	}
	return false
}

// checkCluster returns an error if the job belongs to another cluster, because no worker would look
// for it in this one. A test's recorder accepts every job.
func (c *Client) checkCluster(job *NewJob) error {
	if _, isRecorder := c.config.HTTP.(jobObserver); isRecorder || job.client == nil || job.client.config.URL == c.config.URL {
		return nil
	}
	return invalid("client", "task %s belongs to the cluster at %s, not %s; use the task's client", job.Task, job.client.config.URL, c.config.URL)
}

// spoolFor returns the spool that delivers to the job's cluster, or nil.
func (c *Client) spoolFor(job *NewJob) *Spool {
	if job.client != nil && !c.ownsSpool {
		return nil
	}
	return c.spool
}

// runningJob returns the job of a handler's context if it has a lease from this client's cluster, or nil.
func (c *Client) runningJob(ctx context.Context) *Running {
	if job, ok := ctx.Value(runningKey{}).(*Running); ok && job.Token != "" && c.sharesCluster(or(job.client, c)) {
		return job
	}
	return nil
}

// sharesCluster reports whether two clients use the same cluster. Until both know its id, different
// addresses mean different clusters only if a task is bound to one of the clients.
func (c *Client) sharesCluster(other *Client) bool {
	if c.config.URL == other.config.URL {
		return true
	} else if ours, theirs := c.cluster.get(), other.cluster.get(); ours != "" && theirs != "" {
		return ours == theirs
	}
	return !c.isBound.Load() && !other.isBound.Load()
}
