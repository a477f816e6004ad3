package kathikon

import (
	"context"
	"errors"
	"net/http"
	"sync"
	"time"
)

const (
	maxInFlight    = 2                     // requests that a coalescer sends at once; further rows wait
	maxHold        = 50 * time.Millisecond // the longest time for which a row waits
	maxSharedRows  = 256
	maxSharedBytes = 1 << 20
	maxRowBytes    = 128 << 10 // a larger row gains nothing from sharing a request
)

// coalescer combines concurrent calls into requests to a bulk route. A call waits only while other
// requests are in flight, so a lone caller is never delayed. A call waits at most 1 ms for each of
// those requests, so a stalled cluster gets new connections ever more slowly.
//
// A shared request is tried once. If it gives a caller no definite result, that caller retries with
// its own request. So each caller keeps its own deadline, cancellation and error.
type coalescer struct {
	client *Client
	path   string
	carry  func() *cargo // returns a claim for the request that leaves now; nil except for completions

	mu       sync.Mutex
	inFlight int
	carriers int // requests in flight with a claim; at most one, so that a stalled download leaves a sender free
	pauses   int
	waiting  []*row
	hold     *time.Timer // ends the wait of those rows; nil if no row waits
}

// receipt is a node's response about one job.
type receipt struct{ ID, State, Outcome string }

// row is one caller's part of a shared request.
type row struct {
	body []byte
	done chan struct{} // closed when the fields below are set

	receipt   receipt
	err       error
	isFinal   bool // otherwise the caller must send its own request
	isLone    bool // the caller's own request already counts as in flight
	maybeDone bool
}

var errWaiting = errors.New("no response yet")

// call has the effect of [Client.call] with the single request. It may send body as a row of a bulk
// request instead.
func (s *coalescer) call(ctx context.Context, single request, body []byte, response *receipt) error {
	c := s.client
	if single.timeout != 0 || len(body) > maxRowBytes || c.config.HTTP != nil || ctx.Err() != nil {
		return c.call(ctx, single, response)
	}
	start := time.Now()
	own := &row{body: body, done: make(chan struct{}), err: errWaiting}
	s.mu.Lock()
	s.waiting = append(s.waiting, own)
	s.dispatch()
	s.mu.Unlock()
	select {
	case <-own.done:
	case <-ctx.Done():
		return gaveUp(ctx.Err(), !s.withdraw(own), ctx.Err())
	}
	if own.isLone {
		defer s.countDown(&s.inFlight)
	}
	needsLease := single.lease != "" && errors.Is(own.err, ErrFull) // a shared request carries no lease
	if own.isFinal && !needsLease {
		*response = own.receipt
		return own.err
	}
	if single.timeout = c.config.Timeout - time.Since(start); single.timeout <= 0 {
		return gaveUp(own.err, own.maybeDone, nil)
	}
	single.maybeDone = own.maybeDone
	return c.call(ctx, single, response)
}

// withdraw removes a row from the waiting list. It returns false if the row may have been sent.
func (s *coalescer) withdraw(own *row) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	for i, one := range s.waiting {
		if one == own {
			s.waiting = append(s.waiting[:i], s.waiting[i+1:]...)
			return true
		}
	}
	if own.isLone {
		s.inFlight--
	}
	return own.isLone
}

// pause makes all rows wait until the returned function is called, but for no longer than maxHold.
// A caller uses it when many rows are about to arrive.
func (s *coalescer) pause() (resume func()) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.pauses++
	proceed := func() { s.countDown(&s.pauses) }
	late := time.AfterFunc(maxHold, proceed)
	return func() {
		if late.Stop() {
			proceed()
		}
	}
}

// countDown decrements the counter, and sends the rows that need not wait anymore.
func (s *coalescer) countDown(counter *int) {
	s.mu.Lock()
	defer s.mu.Unlock()
	*counter--
	s.dispatch()
}

// dispatch sends waiting rows if there is room, and limits the wait of the others. The caller must
// hold the lock.
func (s *coalescer) dispatch() {
	for len(s.waiting) > 0 && s.inFlight < maxInFlight && s.pauses == 0 {
		s.sendWaiting()
	}
	if len(s.waiting) == 0 && s.hold != nil {
		s.hold.Stop()
		s.hold = nil
	} else if len(s.waiting) > 0 && s.hold == nil && s.pauses == 0 {
		s.hold = time.AfterFunc(shortest(time.Duration(s.inFlight)*time.Millisecond, maxHold), s.flush)
	}
}

// flush sends all waiting rows.
func (s *coalescer) flush() {
	s.mu.Lock()
	defer s.mu.Unlock()
	for len(s.waiting) > 0 {
		s.sendWaiting()
	}
	s.dispatch()
}

// sendWaiting starts a request for the rows that have waited longest. The caller must hold the lock.
func (s *coalescer) sendWaiting() {
	count, size := 0, 0
	for ; count < len(s.waiting) && count < maxSharedRows && size+len(s.waiting[count].body) <= maxSharedBytes; count++ {
		size += len(s.waiting[count].body)
	}
	rows := s.waiting[:count]
	s.waiting = append([]*row(nil), s.waiting[count:]...)
	var claim *cargo
	if s.carry != nil && s.carriers == 0 && size < maxCarrierBytes {
		claim = s.carry()
	}
	if s.inFlight++; claim != nil {
		s.carriers++
	} else if count == 1 {
		rows[0].isLone = true
		close(rows[0].done) // a lone row uses the single route
		return
	}
	go func() {
		claimed := s.send(rows, size, claim)
		for _, one := range rows {
			close(one.done)
		}
		if s.countDown(&s.inFlight); claim != nil {
			s.countDown(&s.carriers)
			claim.deliver(claimed)
		}
	}()
}

// send sends rows, whose bodies have size bytes in total, and stores their results. It returns the jobs of the
// claim, or nil.
func (s *coalescer) send(rows []*row, size int, claim *cargo) []jobRecord {
	body := append(make(rawJSON, 0, size+len(rows)+256), `{"jobs":[`...)
	for _, one := range rows {
		body = append(append(body, one.body...), ',')
	}
	if body[len(body)-1] = ']'; claim != nil {
		text, _ := encode(claim.body) // strings and numbers always encode
		body = append(append(body, `,"claim":`...), text...)
	}
	body = append(body, '}')
	var response struct {
		Jobs []struct {
			receipt
			problem
		}
		Claim struct{ Jobs []jobRecord }
	}
	c, at := s.client, s.client.firstNode()
	shared := request{method: http.MethodPost, path: s.path, body: body, once: true}
	err := c.call(context.Background(), shared, &response)
	if err == nil && len(response.Jobs) != len(rows) {
		err = errUndecodable
	}
	if err != nil {
		for _, one := range rows {
			one.err, one.maybeDone = err, asError(err).Kind == nil || errors.Is(err, ErrOutcomeUnknown)
		}
		return nil
	}
	for i, result := range response.Jobs {
		if result.Status == 0 {
			rows[i].receipt, rows[i].err, rows[i].isFinal = result.receipt, nil, true
			continue
		}
		rejection := result.error()
		rows[i].err, rows[i].isFinal, rows[i].maybeDone = rejection, !rejection.isRetryable(), rejection.Kind == ErrOutcomeUnknown
		if rejection.isRetryable() {
			c.moveOn(at)
		}
	}
	return response.Claim.Jobs
}
