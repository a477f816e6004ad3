package kathikon

import (
	"bufio"
	"context"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/url"
	"strings"
	"sync"
	"time"
)

// connectTimeout limits a dial and a TLS handshake. Since Go 1.23, both continue after their request
// was cancelled, so a frozen node would otherwise keep one socket open per request.
const connectTimeout = 10 * time.Second

// lookupPatience is how long a dial waits for DNS if the name's earlier addresses are known.
const lookupPatience = 100 * time.Millisecond

// plaintextToken is the context key that marks a request that sends an access token without TLS.
type plaintextToken struct{}

// dial opens a connection. If the request would send an access token in plain text, dial first
// sends a probe without the token. A TLS port fails the probe, so a mistyped http:// URL does not
// leak the token.
func (c *Client) dial(ctx context.Context, network, address string) (net.Conn, error) {
	conn, err := c.connect(ctx, network, address)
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
		return c.connect(ctx, network, address)
	}
	return conn, conn.SetDeadline(time.Time{})
}

// connect returns a TCP connection to the first of the host's IP addresses that accepts one.
func (c *Client) connect(ctx context.Context, network, address string) (net.Conn, error) {
	ctx, cancel := context.WithTimeout(ctx, connectTimeout)
	defer cancel()
	name, port, err := net.SplitHostPort(address)
	if err != nil {
		return nil, err
	}
	entry, _ := hosts.LoadOrStore(name, &host{name: name})
	ips, err := entry.(*host).resolve(ctx, c.cluster.get() != "")
	if err != nil {
		return nil, err
	}
	return firstSuccess(ctx, len(ips), func(ctx context.Context, i int) (net.Conn, error) {
		return new(net.Dialer).DialContext(ctx, network, net.JoinHostPort(ips[i], port))
	}, func(late net.Conn) { late.Close() })
}

// hosts maps each node's host name to its *host, for all clients of the process.
var hosts sync.Map

// host runs at most one DNS lookup at a time for a name. The system's resolver cannot be
// interrupted, so lookups that hang would otherwise use up the threads that other names need.
type host struct {
	name    string
	mu      sync.Mutex
	pending chan struct{} // closed when the running lookup ends; nil if none is running
	ips     []string      // from the latest successful lookup
	err     error         // from the latest lookup
	hung    string        // the IP address that most recently did not serve a request

	rejections map[string]string // the other cluster that each IP address last named
	confirmed  map[string]string // the rejections whose address a later lookup returned
}

// resolve returns the host's IP addresses. If the lookup fails or is slow, it returns the last known
// addresses. Another cluster may have taken those over, so only a caller that knows its cluster's id
// gets them.
func (h *host) resolve(ctx context.Context, knowsCluster bool) ([]string, error) {
	h.mu.Lock()
	if h.pending == nil {
		h.pending = make(chan struct{})
		go h.lookUp()
	}
	var impatience <-chan time.Time
	if h.ips != nil && knowsCluster {
		impatience = time.After(lookupPatience)
	}
	pending := h.pending
	h.mu.Unlock()
	select {
	case <-pending:
	case <-impatience:
	case <-ctx.Done():
		return nil, fmt.Errorf("cannot look up %s: %w", h.name, ctx.Err())
	}
	h.mu.Lock()
	defer h.mu.Unlock()
	if h.ips == nil || h.err != nil && !knowsCluster {
		return nil, h.err
	}
	for i, ip := range h.ips {
		if ip == h.hung {
			return append(append([]string{}, h.ips[i+1:]...), h.ips[:i+1]...), nil
		}
	}
	return h.ips, nil
}

// mayHaveSeveralAddresses reports whether the node's host is a name that has several IP addresses, or
// that has not been resolved yet. It returns false for a custom HTTP client, which dials by itself.
func (c *Client) mayHaveSeveralAddresses(n *node) bool {
	parsed, err := url.Parse(n.url)
	if err != nil || c.config.HTTP != nil {
		return false
	}
	if entry, isKnown := hosts.Load(parsed.Hostname()); isKnown {
		h := entry.(*host)
		h.mu.Lock()
		defer h.mu.Unlock()
		return !isOneMachine(h.ips)
	}
	return net.ParseIP(parsed.Hostname()) == nil
}

// isOneMachine reports whether ips has a single address, or one IPv4 and one IPv6 address.
func isOneMachine(ips []string) bool {
	byFamily := map[bool]string{}
	for _, ip := range ips {
		isIPv6 := strings.Contains(ip, ":")
		if other, isTaken := byFamily[isIPv6]; isTaken && other != ip {
			return false
		}
		byFamily[isIPv6] = ip
	}
	return len(ips) > 0
}

// tryLast makes new connections to the named host try the IP address in address after all others.
func tryLast(name, address string) {
	if entry, isKnown := hosts.Load(name); isKnown {
		h := entry.(*host)
		h.mu.Lock()
		defer h.mu.Unlock()
		h.hung, _, _ = net.SplitHostPort(address)
	}
}

// confirmRejection records that another cluster responded on the link, and reports whether the named
// host really leads there. The link's IP address may be outdated, so a lookup must have returned it
// again since it first named that cluster. A custom HTTP client has no last known addresses.
func (c *Client) confirmRejection(name string, rejected *link, cluster string) bool {
	entry, isKnown := hosts.Load(name)
	if !isKnown || c.config.HTTP != nil || net.ParseIP(name) != nil {
		return true
	}
	address, _ := rejected.address.Load().(string)
	ip, _, _ := net.SplitHostPort(address)
	h := entry.(*host)
	h.mu.Lock()
	defer h.mu.Unlock()
	h.rejections[ip] = cluster
	return h.confirmed[ip] == cluster
}

func (h *host) lookUp() {
	ips, err := net.LookupHost(h.name)
	h.mu.Lock()
	defer h.mu.Unlock()
	if h.err = err; err == nil {
		earlier := h.rejections
		h.ips, h.rejections, h.confirmed = ips, map[string]string{}, map[string]string{}
		for _, ip := range ips {
			h.rejections[ip], h.confirmed[ip] = earlier[ip], earlier[ip]
		}
	}
	close(h.pending)
	h.pending = nil
}
