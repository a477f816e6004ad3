package kathikon

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"sync"
	"time"
)

// probeInterval is the time between tries of the cluster while jobs are being spooled. It is also
// the timeout of each try.
const probeInterval = time.Second

// outage is a circuit breaker. While the cluster is unreachable, one enqueue at a time probes the
// cluster, and the others go straight to the spool.
type outage struct {
	mu        sync.Mutex
	nextProbe time.Time // zero while the cluster responds
}

// admit reports whether an enqueue should try the cluster, and returns its timeout or 0 for the
// default.
func (o *outage) admit() (timeout time.Duration, isAdmitted bool) {
	o.mu.Lock()
	defer o.mu.Unlock()
	if o.nextProbe.IsZero() {
		return 0, true
	} else if time.Now().Before(o.nextProbe) {
		return 0, false
	}
	o.nextProbe = time.Now().Add(2 * probeInterval)
	return probeInterval, true
}

// record notes whether the cluster responded to an enqueue.
func (o *outage) record(hasResponded bool) {
	o.mu.Lock()
	defer o.mu.Unlock()
	if o.nextProbe = (time.Time{}); !hasResponded {
		o.nextProbe = time.Now().Add(probeInterval)
	}
}

// sendOrSpool calls send with the request that enqueues the jobs. If the cluster is unreachable or
// full, it writes the jobs to the spool instead, if there is one.
func (c *Client) sendOrSpool(ctx context.Context, call *fileNames, jobs []encodedJob, body any, send func(request) error) (isSpooled bool, err error) {
	r := request{method: http.MethodPost, path: "/v1/jobs", body: body, lease: c.leaseHeader(ctx)}
	if !c.canSpool(jobs) || ctx.Err() != nil {
		return false, send(r)
	}
	timeout, isAdmitted := c.outage.admit()
	if !isAdmitted {
		if isSpooled, err = c.trySpool(call, jobs); isSpooled || err != nil {
			return isSpooled, err
		}
	}
	r.timeout = shortest(timeout, c.config.Timeout)
	err = send(r)
	if errors.Is(ctx.Err(), context.Canceled) { // the caller gave up, which says nothing about the cluster
		return false, err
	}
	needsSpool := errors.Is(err, ErrUnavailable) || errors.Is(err, ErrOutcomeUnknown)
	c.outage.record(!needsSpool || errors.Is(err, ErrFull))
	if needsSpool {
		err = c.spoolAfter(err, call, jobs)
	}
	return needsSpool && err == nil, err
}

// trySpool writes unsent jobs to the spool. It returns false and no error if the spool is unusable,
// so that the caller tries the cluster after all.
func (c *Client) trySpool(call *fileNames, jobs []encodedJob) (isSpooled bool, err error) {
	failure := c.spool.write(call, jobs)
	if failure != nil && failure.Kind != ErrUnavailable {
		return false, failure
	}
	return failure == nil, nil
}

// canSpool reports whether the client has a spool for the jobs and none of them is a batch member.
func (c *Client) canSpool(jobs []encodedJob) bool {
	for _, job := range jobs {
		if job.Batch != "" || c.spoolFor(&job.NewJob) == nil {
			return false
		}
	}
	return c.spool != nil
}

// spoolAfter writes jobs to the spool after their enqueue has failed with err. If the write also
// fails, spoolAfter returns the error that tells the caller whether the jobs may run.
func (c *Client) spoolAfter(err error, call *fileNames, jobs []encodedJob) error {
	switch failure := c.spool.write(call, jobs); {
	case failure == nil:
		return nil
	case failure.Kind == ErrOutcomeUnknown || failure.Kind == ErrInvalid:
		return failure
	default:
		return fmt.Errorf("%w (%s)", err, failure.Detail)
	}
}
