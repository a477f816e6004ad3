package kathikon

import (
	"bufio"
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/http/httptrace"
	"strings"
	"sync/atomic"
	"time"
)

// nodeTimeout is how long to wait for a response before trying another node. The time grows
// whenever all nodes have been tried.
const nodeTimeout = 4 * time.Second

// connectTimeout limits a dial and a TLS handshake. Since Go 1.23, both continue after their request
// was cancelled, so a frozen node would otherwise keep one socket open per request.
const connectTimeout = 10 * time.Second

// Kinds of errors, for use with errors.Is. The returned error is an *[Error], which holds the
// details.
var (
	ErrUnavailable    = errors.New("unavailable")         // no node responded in time and nothing changed; retry later
	ErrFull           = errors.New("full")                // the cluster accepts no new jobs; also matches ErrUnavailable
	ErrOutcomeUnknown = errors.New("outcome unknown")     // the call may have taken effect; Error.Job is safe to resend
	ErrInvalid        = errors.New("invalid")             // the request is invalid, so a retry will not help
	ErrRefused        = errors.New("refused")             // the access token is invalid or lacks a permission
	ErrNotFound       = errors.New("not found")           // the job, batch or other object does not exist
	ErrConflict       = errors.New("conflict")            // the current state forbids the call; see Error.Type
	ErrResultsGone    = errors.New("results are missing") // jobs were removed, or the user may not inspect them
	ErrNotEnded       = errors.New("not finished yet")    // the context was done before the job or batch finished
)

// Error describes a failed call. Extract it with errors.As.
type Error struct {
	Kind   error  // one of this package's Err values, or nil for an unexpected response
	Type   string // the API's error type, such as "duplicate"
	Status int    // HTTP status, or 0 if no node responded
	Detail string // human-readable message
	Field  string // name of the invalid field
	Holder string // id of the job holding the unique key
	Job    NewJob // the job whose enqueue failed; safe to pass to [Client.Enqueue] again
	cause  error
}

func (e *Error) Error() string { return "kathikon: " + e.Detail }

// Is reports whether the error is of the target kind, as in errors.Is(err, ErrInvalid).
func (e *Error) Is(target error) bool {
	return e.Kind == target || e.Kind == ErrFull && target == ErrUnavailable
}

// Unwrap returns the client-side cause, such as context.Canceled, or nil.
func (e *Error) Unwrap() error { return e.cause }

type problem struct {
	Type, Title, Detail, Field, Holder string
	Status, Line                       int
}

func (p problem) error() *Error {
	kind := map[int]error{401: ErrRefused, 403: ErrRefused, 404: ErrNotFound, 409: ErrConflict,
		503: ErrUnavailable, 504: ErrOutcomeUnknown, 507: ErrFull}[p.Status]
	if kind == nil && p.Status < 500 {
		kind = ErrInvalid
	}
	return &Error{Kind: kind, Type: strings.TrimPrefix(p.Type, "urn:kathikon:"), Status: p.Status, Detail: or(p.Detail, p.Title),
		Field: p.Field, Holder: p.Holder}
}

// plaintextToken is the context key that marks a request that sends an access token without TLS.
type plaintextToken struct{}

// dial opens a connection. If the request would send an access token in plain text, dial first
// sends a probe without the token. A TLS port fails the probe, so a mistyped http:// URL does not
// leak the token.
func dial(ctx context.Context, network, address string) (net.Conn, error) {
	dialer := net.Dialer{Timeout: connectTimeout}
	conn, err := dialer.DialContext(ctx, network, address)
	if err != nil || ctx.Value(plaintextToken{}) != true {
		return conn, err
	}
	_ = conn.SetDeadline(time.Now().Add(nodeTimeout))
	_, _ = fmt.Fprintf(conn, "GET /v1 HTTP/1.1\r\nHost: %s\r\n\r\n", address)
	response, err := http.ReadResponse(bufio.NewReader(conn), nil)
	if err == nil && !isJSON(response) {
		err = fmt.Errorf("HTTP status %s", response.Status)
	} else if err == nil {
		_, err = io.Copy(io.Discard, response.Body)
	}
	if err != nil {
		conn.Close()
		return nil, fmt.Errorf("%s did not respond as a node over plain HTTP, so the access token was not sent; if it uses TLS, specify https:// (%w)", address, err)
	}
	if response.Close { // some proxies close the connection after each response
		conn.Close()
		return dialer.DialContext(ctx, network, address)
	}
	return conn, conn.SetDeadline(time.Time{})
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
	body         any           // a value to encode as JSON, or NDJSON as []byte
	wait         time.Duration // how long the node may hold a long poll
	timeout      time.Duration // time allowed in addition to wait; 0 uses Config.Timeout
	key          string        // the Idempotency-Key header; default: random
	once         bool          // do not retry; the caller's own retry goes to the next node
}

// call sends a request, retries until a node responds or time runs out, and decodes the body into
// response.
func (c *Client) call(ctx context.Context, r request, response any) (err error) {
	// The idempotency key covers objects that are created without an id. It also lets net/http
	// resend the request if the node has closed an idle connection.
	header := http.Header{"Content-Type": {"application/json"}, "Idempotency-Key": {or(r.key, newID())}}
	body, isLines := r.body.([]byte)
	if isLines {
		header.Set("Content-Type", "application/x-ndjson")
	} else if r.body != nil {
		if body, err = encode(r.body); err != nil {
			return err
		}
	}
	r.timeout = or(r.timeout, c.config.Timeout)
	until := time.Now().Add(r.wait + r.timeout)
	var last error
	maybeDone := false
	for failed, pause := 0, 50*time.Millisecond; ; failed, pause = failed+1, shortest(2*pause, time.Second) {
		at := c.nodeIndex.Load()
		left := time.Until(until)
		tryTimeout := shortest(left, r.timeout)
		held := left - tryTimeout
		tryTimeout = shortest(tryTimeout, maxNodeTimeout)
		if len(c.nodes) > 1 && !r.once { // this node may hang, so leave time for another
			tryTimeout = shortest(tryTimeout/2, nodeTimeout*time.Duration(1+failed/len(c.nodes)))
		}
		text, sent, err := c.try(ctx, c.nodes[at], r, header, body, held, tryTimeout)
		var apiErr *Error
		if err == nil {
			return decode(text, response)
		} else if errors.As(err, &apiErr) && apiErr.Status != 503 && apiErr.Status != 504 {
			return err
		}
		if last == nil || !errors.Is(err, context.DeadlineExceeded) { // an earlier error is more useful than a timeout
			last = err
		}
		c.nodeIndex.CompareAndSwap(at, (at+1)%int32(len(c.nodes)))
		maybeDone = maybeDone || sent && !errors.Is(err, ErrUnavailable)
		if !r.once && time.Now().Add(pause).Before(until) && sleep(ctx, pause) {
			continue
		}
		end := &Error{Kind: ErrUnavailable, Type: "unavailable", Detail: "request timed out; last error: " + last.Error(), cause: ctx.Err()}
		if maybeDone && r.method != http.MethodGet {
			end.Kind, end.Type = ErrOutcomeUnknown, "unknown"
		}
		return end
	}
}

// try sends the request to one node and returns the response body. The node must respond within the
// long-poll time (held) plus tryTimeout. sent reports whether the node may have received the
// request. Any error other than an *Error means that no node responded.
func (c *Client) try(ctx context.Context, node string, r request, header http.Header, body []byte, held, tryTimeout time.Duration) (
	text []byte, sent bool, err error) {
	auth, err := c.authorization()
	if err != nil {
		return nil, false, err
	}
	uploadTime := time.Duration(len(body)/1000) * time.Millisecond // allow for a large body on a slow link
	ctx, cancel := context.WithTimeout(ctx, held+tryTimeout+uploadTime)
	defer cancel()
	var connected atomic.Bool
	ctx = httptrace.WithClientTrace(ctx, &httptrace.ClientTrace{GotConn: func(httptrace.GotConnInfo) { connected.Store(true) }})
	ctx = context.WithValue(ctx, plaintextToken{}, auth != nil && strings.HasPrefix(node, "http:"))
	// Give the node a slightly shorter timeout, so that it has time to report that the request had
	// no effect.
	query := fmt.Sprintf("?timeout_ms=%d", clamp(tryTimeout*7/8+time.Millisecond, time.Millisecond, maxNodeTimeout).Milliseconds())
	if held > 0 && r.method == http.MethodGet {
		query += fmt.Sprintf("&wait_ms=%d", held.Milliseconds())
	}
	path, own, _ := strings.Cut(r.path, "?")
	message, err := http.NewRequestWithContext(ctx, r.method, node+path+query+"&"+own, bytes.NewReader(body))
	if err != nil {
		return nil, false, invalid("path", "%v", err)
	}
	message.Header = header.Clone()
	message.Header["Authorization"] = auth
	response, err := c.http.Do(message)
	if err == nil {
		defer response.Body.Close()
		text, err = io.ReadAll(io.LimitReader(response.Body, 1<<28)) // limit responses to 256 MiB
	}
	if err != nil {
		if strings.Contains(err.Error(), "malformed HTTP response") {
			err = fmt.Errorf("%w (this may be a node's client port; its HTTP port is %d higher by default)", err, httpPortOffset)
		}
		return nil, connected.Load(), err
	}
	// Use the content type to distinguish a node's response from a proxy's page. Every /v1 route
	// except the backup returns JSON. Metrics and health checks do not.
	if response.StatusCode >= 300 && isJSON(response) {
		apiErr := problem{Status: response.StatusCode}
		if err = json.Unmarshal(text, &apiErr); err == nil {
			err = apiErr.error()
		}
		return nil, true, err
	} else if response.StatusCode < 300 && (isJSON(response) || !strings.HasPrefix(path, "/v1/") || path == "/v1/cluster/backup") {
		return text, true, nil
	}
	return nil, true, fmt.Errorf("%s: HTTP status %s did not come from a node", node, response.Status)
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
