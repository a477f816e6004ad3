package kathikon

import (
	"context"
	"fmt"
	"net/http"
	"net/http/httptrace"
	"sync"
	"sync/atomic"
	"time"
)

// A machine that is lost closes no connections. While a request waits for a silent node, the client
// therefore sends health checks, and leaves the node if another one responds first. The request
// itself never goes to two nodes at once, because that would double the load of a slow cluster.
const (
	maxSilence     = 250 * time.Millisecond // check a node that owes a response after this long
	maxPollSilence = time.Second            // the same during a long poll
	stagger        = 250 * time.Millisecond // delay before trying one more address, as in RFC 8305
	checkTimeout   = 2 * time.Second
)

// node is one of a client's addresses.
type node struct {
	url     string
	heardAt atomic.Int64 // the uptime at the node's latest response
}

// search is a round of health checks, which all requests that wait for a node share.
type search struct {
	once  sync.Once
	found int32 // index of the node to use
}

var errSilent = fmt.Errorf("is silent: %w", context.DeadlineExceeded)

var processStart = time.Now()

// uptime reads the monotonic clock.
func uptime() time.Duration { return time.Since(processStart) }

func (n *node) noteResponse() { n.heardAt.Store(int64(uptime())) }

func (n *node) silentFor() time.Duration { return uptime() - time.Duration(n.heardAt.Load()) }

// tryWatched returns the results of try, which sends a request to the node with this index. If that
// node is silent and another one responds, tryWatched interrupts try and selects the other node.
func (c *Client) tryWatched(ctx context.Context, at int32, isLongPoll, mustStay bool, try func(context.Context) (reply, bool, error)) (
	got reply, sent bool, err error) {
	if len(c.nodes) == 1 || mustStay {
		return try(ctx)
	}
	allowed := maxSilence
	if isLongPoll {
		allowed = maxPollSilence
	}
	watched, interrupt := context.WithCancel(ctx)
	defer interrupt()
	watch := time.AfterFunc(allowed, func() {
		for pause := time.Duration(0); sleep(watched, pause); {
			if pause = allowed - c.nodes[at].silentFor(); pause > 0 {
				continue
			} else if other := c.findReplacement(at); other != at {
				c.nodeIndex.CompareAndSwap(at, other)
				interrupt()
			}
			pause = allowed
		}
	})
	defer watch.Stop()
	got, sent, err = try(watched)
	if _, hasResponded := err.(*Error); err != nil && !hasResponded && watched.Err() != nil && ctx.Err() == nil {
		err = fmt.Errorf("%s %w", c.nodes[at].url, errSilent)
	}
	return got, sent, err
}

// findReplacement returns the index of a node that responds while the given node stays silent. If
// there is none, it returns the given index.
func (c *Client) findReplacement(at int32) int32 {
	entry, _ := c.rounds.LoadOrStore(at, &search{found: at})
	silent, shared := c.nodes[at], entry.(*search)
	shared.once.Do(func() {
		defer c.rounds.Delete(at)
		heardAt := silent.heardAt.Load()
		found, err := firstSuccess(context.Background(), len(c.nodes), func(ctx context.Context, i int) (int32, error) {
			index := (at + int32(i)) % int32(len(c.nodes))
			auth, _ := c.authorization() // NewClient has checked the access token
			check := request{method: http.MethodGet, path: "/healthz"}
			_, _, err := c.try(ctx, c.nodes[index], check, http.Header{"Authorization": auth}, nil, 0, checkTimeout)
			return index, err
		}, func(int32) {})
		if err == nil && silent.heardAt.Load() == heardAt {
			shared.found = found
		}
	})
	return shared.found
}

// link records the connection that one try of a request uses.
type link struct {
	isOpen  atomic.Bool  // the request may have been sent
	address atomic.Value // the IP address and port as a string; until TCP has connected, the first one dialed
}

// trace returns a context whose request records its connection in the link.
func (l *link) trace(ctx context.Context) context.Context {
	return httptrace.WithClientTrace(ctx, &httptrace.ClientTrace{
		ConnectStart: func(_, address string) { l.address.CompareAndSwap(nil, address) },
		ConnectDone: func(_, address string, err error) {
			if err == nil && !l.isOpen.Load() {
				l.address.Store(address)
			}
		},
		GotConn: func(got httptrace.GotConnInfo) {
			if l.isOpen.Store(true); got.Conn != nil {
				l.address.Store(fmt.Sprint(got.Conn.RemoteAddr()))
			}
		},
	})
}

// abandon steers later requests away from the IP address of a failed link. Each idle connection to
// that host could cost another timeout, and so could a new connection to the same IP address.
func (c *Client) abandon(name string, failed *link) {
	if address, isKnown := failed.address.Load().(string); isKnown && c.config.HTTP == nil {
		tryLast(name, address)
		c.http.CloseIdleConnections()
	}
}

// firstSuccess calls try for each index below count, and returns the first success or the first
// error. A call starts when an earlier one has failed or after the stagger, so calls can overlap.
// Later successes are passed to discard.
func firstSuccess[T any](ctx context.Context, count int, try func(context.Context, int) (T, error), discard func(T)) (none T, err error) {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	successes, failures, over := make(chan T), make(chan error, count), make(chan struct{})
	defer close(over)
	start := func(index int) {
		value, err := try(ctx, index)
		if err != nil {
			failures <- err
			return
		}
		select {
		case successes <- value:
		case <-over:
			discard(value)
		}
	}
	for started, failed := 0, 0; failed < count; {
		if started < count {
			go start(started)
			started++
		}
		select {
		case value := <-successes:
			return value, nil
		case failure := <-failures:
			if failed++; err == nil {
				err = failure
			}
		case <-time.After(stagger):
		}
	}
	return none, err
}
