package kathikon

import (
	"net/http"
	"sync"
	"sync/atomic"
	"time"
)

const progressDelay = 500 * time.Millisecond // an update waits this long for a newer one

// progress holds a job's progress updates. A job that reports no progress needs no timer.
type progress struct {
	unsent  atomic.Pointer[fields] // the latest update, or nil if it has been sent
	sending sync.Mutex             // keeps the requests in order, and guards isOver
	isOver  bool
}

// Progress reports how far the job has come, as a percentage and a note of up to 255 bytes. It
// never blocks or fails. The worker sends the latest update in the background.
func (r *Running) Progress(percent int, note string) {
	update := &fields{"token": r.Token, "percent": clamp(percent, 0, 100), "note": truncate(note, 255)}
	if r.progress.unsent.Swap(update) == nil && r.pool != nil {
		time.AfterFunc(progressDelay, func() { r.pool.sendProgress(r, false) })
	}
}

// sendProgress sends the job's latest update, if there is one. After a call with isLast, further
// calls send nothing.
func (p *pool) sendProgress(r *Running, isLast bool) {
	g := &r.progress
	g.sending.Lock()
	defer g.sending.Unlock()
	if g.isOver {
		return
	}
	g.isOver = isLast
	if update := g.unsent.Swap(nil); update != nil {
		post := request{method: http.MethodPost, path: jobPath(r.ID, "/progress"), body: update, timeout: bestEffortTimeout}
		if err := p.client.call(p.lifetime, post, nil); err != nil {
			p.log.Info("kathikon: progress was not stored", "job", r.ID, "error", err)
		}
	}
}
