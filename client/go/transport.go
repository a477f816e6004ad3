package kathikon

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"strings"
	"time"
)

// nodeTimeout is how long to wait for a response before trying another node. The time grows
// whenever all nodes have been tried.
const nodeTimeout = 4 * time.Second

// minNameTime is the remaining time up to which one try gets all of it, because the try may have to
// dial several addresses of a host name.
const minNameTime = 1500 * time.Millisecond

// A large request is an upload, which gets all of the remaining time because the link may be slow.
const minUploadBytes = 32 << 10

// freshTimeout is the idle timeout for an upload or a single node, whose try leaves no time to recover
// from a dead connection.
const freshTimeout = 2 * time.Second

// idleTimeout returns how long a client with this many nodes keeps an idle connection.
func idleTimeout(nodes int) time.Duration {
	if nodes == 1 {
		return freshTimeout
	}
	return time.Minute
}

// isJSON reports whether the response has the API's content type, which a proxy's error page does
// not.
func isJSON(response *http.Response) bool {
	kind, _, _ := strings.Cut(response.Header.Get("Content-Type"), ";")
	return response.StatusCode < 300 && kind == "application/json" || response.StatusCode >= 300 && kind == "application/problem+json"
}

// request is an idempotent API call. The cluster recognizes a repeated creation by its id, a
// repeated claim by its sequence number, and a repeated outcome by its lease token.
type request struct {
	method, path string
	body         any           // a value to encode as JSON, a rawJSON, or NDJSON as []byte
	wait         time.Duration // how long the node may hold a long poll
	timeout      time.Duration // time allowed in addition to wait; 0 uses Config.Timeout
	upload       time.Duration // for an upload, the time that call allows the current try
	key          string        // the Idempotency-Key header; default: random
	lease        string        // the Kathikon-Lease header, if any
	process      string        // the Kathikon-Process header, if any
	once         bool          // do not retry; the caller's own retry goes to the next node
	maybeDone    bool          // an earlier request with the same content may have taken effect
}

// rawJSON is a request body that is already encoded.
type rawJSON []byte

// call sends a request, retries until a node responds or time runs out, and decodes the body into
// response.
func (c *Client) call(ctx context.Context, r request, response any) (err error) {
	// The idempotency key covers objects that are created without an id. It also lets net/http
	// resend the request if the node has closed an idle connection.
	header := http.Header{"Content-Type": {"application/json"}, "Idempotency-Key": {or(r.key, newID())}}
	if r.lease != "" {
		header.Set("Kathikon-Lease", r.lease)
	}
	if r.process != "" {
		header.Set("Kathikon-Process", r.process)
	}
	body, isLines := r.body.([]byte)
	if isLines {
		header.Set("Content-Type", "application/x-ndjson")
	} else if raw, isRaw := r.body.(rawJSON); isRaw {
		body = raw
	} else if r.body != nil {
		if body, err = encode(r.body); err != nil {
			return err
		}
	}
	sharesTime := !r.once || r.timeout == 0 // a single try gets the whole of its own timeout
	isUpload, hasMoved, hasChangedToken := len(body) > minUploadBytes, false, false
	r.timeout = or(r.timeout, c.config.Timeout)
	until := time.Now().Add(r.wait + r.timeout)
	var last error
	first := c.nodeIndex.Load()
	for failed, at := 0, c.firstNode(); ; failed, at = failed+1, c.nodeIndex.Load() {
		left := time.Until(until)
		tryTimeout := shortest(left, r.timeout)
		held := left - tryTimeout
		tryTimeout = shortest(tryTimeout, maxNodeTimeout)
		if isUpload {
			r.upload = c.prepareUpload(c.nodes[at], tryTimeout)
		}
		if sharesTime {
			tryTimeout = c.timeForOneTry(tryTimeout, failed)
		}
		if header["Authorization"], err = c.authorization(); err != nil {
			return err
		}
		// An upload can delay the health checks of its own node, so they move it only once.
		got, sent, err := c.tryWatched(ctx, at, r.wait > 0, isUpload && hasMoved, func(ctx context.Context) (reply, bool, error) {
			return c.try(ctx, c.nodes[at], r, header, body, held, tryTimeout)
		})
		hasMoved = hasMoved || errors.Is(err, errSilent)
		var apiErr *Error
		if err == nil {
			c.noteSuccess(at, got.invites)
			return decode(got.text, response)
		} else if errors.As(err, &apiErr) && !apiErr.isRetryable() {
			if apiErr.Status != http.StatusUnauthorized || r.once || hasChangedToken || !c.hasNewToken(header) {
				return err
			}
			hasChangedToken = true
		}
		if last == nil || !errors.Is(err, context.DeadlineExceeded) { // an earlier error is more useful than a timeout
			last = err
		}
		if ctx.Err() != context.Canceled { // a cancellation says nothing about the node
			c.moveOn(at)
		}
		r.maybeDone = r.maybeDone || sent && (apiErr == nil || apiErr.Kind == ErrOutcomeUnknown)
		pause := c.pauseAfter(failed + 1)
		if r.once || !time.Now().Add(pause).Before(until) || !sleep(ctx, pause) {
			if failed+1 >= len(c.nodes) && ctx.Err() != context.Canceled { // the later nodes got little time in this call
				c.nodeIndex.Store((first + 1) % int32(len(c.nodes)))
			}
			if isUpload && r.maybeDone && ctx.Err() == nil {
				last = fmt.Errorf("%w; the request is large, so the link may be too slow: raise the timeout (KATHIKON_TIMEOUT)", last)
			}
			return gaveUp(last, r.maybeDone && r.method != http.MethodGet, ctx.Err())
		}
	}
}

// hasNewToken reports whether the token file now holds another valid token than the one in header.
func (c *Client) hasNewToken(header http.Header) bool {
	auth, _ := c.authorization()
	return auth != nil && auth[0] != header.Get("Authorization")
}

// firstNode returns the index of the node at which a call starts.
func (c *Client) firstNode() int32 { return c.leader.start(c.nodeIndex.Load(), uptime()) }

// moveOn makes all calls leave a node, unless another call has already done so. They go from the leader to the home,
// and from the home to the next node.
func (c *Client) moveOn(from int32) {
	c.leader.leave(from, uptime())
	c.nodeIndex.CompareAndSwap(from, (from+1)%int32(len(c.nodes)))
}

// timeForOneTry returns the part of the remaining time that a node gets, after the given number of
// failed tries. The node may hang, so the rest is left for any other node.
func (c *Client) timeForOneTry(left time.Duration, failed int) time.Duration {
	if len(c.nodes) > 1 || c.failsOverByName(left) {
		return shortest(left/2, nodeTimeout*time.Duration(1+failed/len(c.nodes)))
	}
	return left
}

// failsOverByName reports whether the only other nodes to try are further addresses of a host name.
func (c *Client) failsOverByName(left time.Duration) bool {
	return len(c.nodes) == 1 && left > minNameTime && c.mayHaveSeveralAddresses(c.nodes[0])
}

// prepareUpload closes the idle connections if they may be dead, and returns the upload's time. Health
// checks cannot detect a silent address of a name, so some time is left for another address.
func (c *Client) prepareUpload(to *node, left time.Duration) time.Duration {
	if to.silentFor() > freshTimeout && c.config.HTTP == nil {
		c.http.CloseIdleConnections()
	}
	if c.failsOverByName(left) {
		return left * 4 / 5
	}
	return left
}

// pauseAfter returns the backoff after a number of failed tries. It is 0 until all nodes have been
// tried.
func (c *Client) pauseAfter(failed int) time.Duration {
	if failed%len(c.nodes) != 0 {
		return 0
	}
	half := shortest(25*time.Millisecond<<clamp(failed/len(c.nodes)-1, 0, 5), time.Second/2)
	return half + time.Duration(jitter()*float64(half))
}

// jitter returns a number between 0 and 1 from the clock, because math/rand is unseeded before Go 1.20.
func jitter() float64 { return float64(time.Now().UnixMicro()%100) / 100 }

// reply is a node's successful response.
type reply struct {
	text    []byte
	invites bool // the node is the leader, and has capacity for busy clients
}

// try sends the request to one node and returns its reply. The node must respond within the
// long-poll time (held) plus tryTimeout. sent reports whether the node may have received the
// request. Any error other than an *Error means that no node responded.
func (c *Client) try(ctx context.Context, node *node, r request, header http.Header, body []byte, held, tryTimeout time.Duration) (
	got reply, sent bool, err error) {
	caller := ctx
	ctx, cancel := context.WithTimeout(ctx, held+or(r.upload, tryTimeout))
	defer cancel()
	link, heardAt := &link{}, node.heardAt.Load()
	ctx = link.trace(ctx)
	ctx = context.WithValue(ctx, plaintextToken{}, header["Authorization"] != nil && strings.HasPrefix(node.url, "http:"))
	// Give the node a slightly shorter timeout, so that it has time to report that the request had
	// no effect.
	query := fmt.Sprintf("?timeout_ms=%d", clamp(tryTimeout*7/8+time.Millisecond, time.Millisecond, maxNodeTimeout).Milliseconds())
	if held > 0 && r.method == http.MethodGet {
		query += fmt.Sprintf("&wait_ms=%d", held.Milliseconds())
	}
	path, own, _ := strings.Cut(r.path, "?")
	message, err := http.NewRequestWithContext(ctx, r.method, node.url+path+query+"&"+own, bytes.NewReader(body))
	if err != nil {
		return got, false, invalid("path", "%v", err)
	}
	message.Header = header.Clone()
	if r.upload > 0 {
		message.Header.Set("Kathikon-Timeout-Start", "body")
	}
	cluster := c.cluster.get()
	if cluster != "" {
		message.Header[clusterHeader] = []string{cluster}
	}
	var text []byte
	response, err := c.http.Do(message)
	if err == nil {
		defer response.Body.Close()
		text, err = readBody(response)
	}
	if err != nil {
		if strings.Contains(err.Error(), "malformed HTTP response") {
			err = fmt.Errorf("%w (this may be a node's client port; its HTTP port is %d higher by default)", err, httpPortOffset)
		}
		isSilent := ctx.Err() == context.DeadlineExceeded && (caller.Err() == nil || node.heardAt.Load() == heardAt)
		if isSilent || ctx.Err() != context.Canceled && c.mayHaveSeveralAddresses(node) {
			c.abandon(message.URL.Hostname(), link)
		}
		if isSilent && link.isOpen.Load() && cluster == "" { // a node delays its response to a failed login
			err = fmt.Errorf("%w; the access token may be missing or wrong", err)
		}
		return got, link.isOpen.Load(), err
	}
	// Use the content type to distinguish a node's response from a proxy's page. Every /v1 route
	// except the backup returns JSON. Metrics and health checks do not.
	rejection := problem{Status: response.StatusCode}
	if response.StatusCode >= 300 && isJSON(response) && json.Unmarshal(text, &rejection) == nil && !rejection.isForeign() {
		apiErr := rejection.error()
		if apiErr.Type == "cluster" {
			c.abandon(message.URL.Hostname(), link) // the next connection repeats the lookup
			if theirs := response.Header.Get(clusterHeader); c.confirmRejection(message.URL.Hostname(), link, theirs) {
				c.noteOtherCluster(node, cluster, theirs)
			}
		} else {
			node.noteResponse()
			if apiErr.isRetryable() && c.mayHaveSeveralAddresses(node) { // another address may reach the leader
				c.abandon(message.URL.Hostname(), link)
			}
		}
		return got, true, apiErr
	} else if response.StatusCode < 300 && (isJSON(response) || !strings.HasPrefix(path, "/v1/") || path == "/v1/cluster/backup") {
		node.noteResponse()
		c.cluster.confirm(response.Header.Get(clusterHeader))
		if response.StatusCode == http.StatusMultiStatus && c.mayHaveSeveralAddresses(node) && hasRetryableRow(text) {
			c.abandon(message.URL.Hostname(), link)
		}
		return reply{text, hasInvitation(response)}, true, nil
	}
	return got, true, fmt.Errorf("%s: HTTP status %s did not come from a node", node.url, response.Status)
}

// hasRetryableRow reports whether another node may be able to serve a failed row of a bulk response.
func hasRetryableRow(text []byte) bool {
	var response struct{ Jobs []problem }
	_ = json.Unmarshal(text, &response) // the caller of the request reports an undecodable response
	for _, row := range response.Jobs {
		if row.Status != 0 && row.error().isRetryable() {
			return true
		}
	}
	return false
}

// readBody returns up to 256 MiB of the response's body.
func readBody(response *http.Response) ([]byte, error) {
	var body bytes.Buffer
	body.Grow(int(clamp(response.ContentLength, 0, 4<<20)) + bytes.MinRead)
	_, err := body.ReadFrom(io.LimitReader(response.Body, 1<<28))
	return body.Bytes(), err
}

var errUndecodable = errors.New("cannot decode the response")

func decode(text []byte, response any) error {
	if raw, isRaw := response.(*[]byte); isRaw {
		*raw = text
	} else if response != nil {
		if err := json.Unmarshal(text, response); err != nil {
			return fmt.Errorf("kathikon: %w: %v", errUndecodable, err)
		}
	}
	return nil
}

// fields is a JSON object.
type fields map[string]any

// encode returns value as JSON without escaping HTML characters such as `<`.
func encode(value any) ([]byte, error) {
	var text bytes.Buffer
	encoder := json.NewEncoder(&text)
	encoder.SetEscapeHTML(false)
	err := encoder.Encode(value)
	return bytes.TrimSpace(text.Bytes()), err
}

// sleep waits for the duration and returns false if the context is done first.
func sleep(ctx context.Context, limit time.Duration) bool {
	over, cancel := context.WithTimeout(ctx, limit)
	defer cancel()
	<-over.Done()
	return ctx.Err() == nil
}

func shortest(a, b time.Duration) time.Duration {
	if a < b {
		return a
	}
	return b
}
