// Tests how the client chooses a node: the addresses of a name, hanging DNS lookups and renewed certificates.
package kathikon_test

import (
	"bytes"
	"context"
	"crypto/ed25519"
	"crypto/rand"
	"crypto/tls"
	"crypto/x509"
	"encoding/pem"
	"errors"
	"io"
	"log"
	"math/big"
	"net"
	"net/http"
	"net/http/httptest"
	"net/http/httptrace"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	kathikon "kathikon.example/kathikon.git/client/go"
)

var plainJob = kathikon.NewJob{Task: "w"}

func TestAHangingLookupBlocksNoOtherAddressAndIsNotRepeated(t *testing.T) {
	var queries atomic.Int32
	over, original := make(chan struct{}), net.DefaultResolver
	net.DefaultResolver = &net.Resolver{PreferGo: true, Dial: func(context.Context, string, string) (net.Conn, error) {
		queries.Add(1)
		<-over
		return nil, errors.New("this test has no DNS server")
	}}
	defer func() { close(over); net.DefaultResolver = original }()
	const name = "http://hangs.test.:7680"
	for i := 0; i < 4; i++ {
		expect(t, "true", errors.Is(enqueue(t, kathikon.Config{URL: name, Timeout: 20 * time.Millisecond}), kathikon.ErrUnavailable))
	}
	expect(t, "<nil>", enqueue(t, kathikon.Config{URL: name + "," + serve(t, made).URL, Timeout: hang}))
	expect(t, "true", queries.Load() <= 2) // one for IPv4 and one for IPv6
}

// answerDNS answers one query on a TCP connection. Every name has the given addresses.
func answerDNS(conn net.Conn, ips []string) {
	defer conn.Close()
	query := make([]byte, 512)
	if _, err := conn.Read(query); err != nil {
		return
	}
	const lengthBytes, headerBytes, typeA, typeAAAA = 2, 12, 1, 28
	nameEnd := lengthBytes + headerBytes + bytes.IndexByte(query[lengthBytes+headerBytes:], 0) + 1
	reply := query[lengthBytes : nameEnd+4]                     // the header and the question
	copy(reply[2:], []byte{0x81, 0x80, 0, 1, 0, 0, 0, 0, 0, 0}) // a successful response to one question
	for _, text := range ips {
		ip, kind := net.ParseIP(text), byte(typeAAAA)
		if ip.To4() != nil {
			ip, kind = ip.To4(), typeA
		}
		if query[nameEnd+1] == kind {
			reply = append(append(reply, 0xc0, headerBytes, 0, kind, 0, 1, 0, 0, 0, 0, 0, byte(len(ip))), ip...)
			reply[7]++ // the number of answers
		}
	}
	_, _ = conn.Write(append([]byte{0, byte(len(reply))}, reply...))
}

func TestACallLeavesTheAddressOfANameThatHasNoLeader(t *testing.T) {
	t.Run("no leader", func(t *testing.T) {
		leavesAddress(t, says(503, "application/problem+json", `{"type":"urn:kathikon:unavailable"}`))
	})
	t.Run("no leader for a row", func(t *testing.T) {
		leavesAddress(t, says(207, "application/json", `{"jobs":[{"id":"1"},{"status":503}]}`))
	})
}

func TestANameWithOneAddressOfEachFamilyIsASingleNode(t *testing.T) {
	resolveTo(t, "127.0.0.1", "::1")
	var timeoutMs atomic.Int64
	node := serve(t, func(w http.ResponseWriter, r *http.Request) {
		timeoutMs.Store(must(strconv.ParseInt(r.URL.Query().Get("timeout_ms"), 10, 64)))
		made(w, r)
	})
	client := clientOf(t, kathikon.Config{URL: strings.Replace(node.URL, "127.0.0.1", "dual.test.", 1), Timeout: 10 * time.Minute})
	for i := 0; i < 2; i++ {
		expect(t, "<nil>", client.Request(context.Background(), "GET", "/v1/x", nil, nil))
	}
	expect(t, "true", timeoutMs.Load() > 200_000)
}

// resolveTo gives every name these addresses until the test ends.
func resolveTo(t *testing.T, ips ...string) {
	original := net.DefaultResolver
	net.DefaultResolver = &net.Resolver{PreferGo: true, Dial: func(context.Context, string, string) (net.Conn, error) {
		ours, theirs := net.Pipe()
		go answerDNS(ours, ips)
		return theirs, nil
	}}
	t.Cleanup(func() { net.DefaultResolver = original })
}

// listenOnBothAddresses listens on the same port of 127.0.0.1 and 127.0.0.2, and returns the listeners and the port. It tries several
// ports, because a port that is free on the first address may be in use on the second.
func listenOnBothAddresses(t *testing.T) ([]net.Listener, string) {
	for tries := 1; ; tries++ {
		first := must(net.Listen("tcp", "127.0.0.1:0"))
		_, port, _ := net.SplitHostPort(first.Addr().String())
		second, err := net.Listen("tcp", "127.0.0.2:"+port)
		if err == nil {
			return []net.Listener{first, second}, port
		}
		_ = first.Close()
		if tries == 100 {
			t.Fatal(err)
		}
	}
}

// leavesAddress checks that two calls meet the fault only once, although its address has idle connections.
func leavesAddress(t *testing.T, fault http.HandlerFunc) {
	resolveTo(t, "127.0.0.1", "127.0.0.2")
	const connections = 3
	var warm sync.WaitGroup
	warm.Add(connections)
	var faulty atomic.Value // the address that received the first request for /v1/fault
	var faults atomic.Int32
	node := &http.Server{Handler: http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		address := r.Context().Value(http.LocalAddrContextKey).(net.Addr).String()
		switch r.URL.Path {
		case "/v1/warm":
			warm.Done()
			warm.Wait()
		case "/v1/fault":
			faulty.CompareAndSwap(nil, address)
		}
		if faulty.Load() == address {
			faults.Add(1)
			fault(w, r)
			return
		}
		made(w, r)
	})}
	defer node.Close()
	listeners, port := listenOnBothAddresses(t)
	for _, listener := range listeners {
		go func(listener net.Listener) { _ = node.Serve(listener) }(listener)
	}
	client := clientOf(t, kathikon.Config{URL: "http://two.test.:" + port, Timeout: hang})
	together(connections, func(int) { must(0, client.Request(soon(t), "GET", "/v1/warm", nil, nil)) })
	for i := 0; i < 2; i++ {
		expect(t, "<nil>", client.Request(withoutHedgedDials(soon(t), &faulty), "GET", "/v1/fault", nil, nil))
	}
	expect(t, "1", faults.Load())
}

// withoutHedgedDials returns a context that holds back a dial of the address if the dial starts late. The client starts such a dial
// when its first choice has not connected within 250 ms, and on a busy machine the second choice could win.
func withoutHedgedDials(ctx context.Context, address *atomic.Value) context.Context {
	var began atomic.Value
	return httptrace.WithClientTrace(ctx, &httptrace.ClientTrace{
		GetConn: func(string) { began.Store(time.Now()) },
		ConnectStart: func(_, dialed string) {
			if dialed == address.Load() && time.Since(began.Load().(time.Time)) >= 250*time.Millisecond {
				<-ctx.Done()
			}
		},
	})
}

// roundTripper lets a function stand in for the network.
type roundTripper func(*http.Request) (*http.Response, error)

func (f roundTripper) RoundTrip(r *http.Request) (*http.Response, error) { return f(r) }

func TestEachNodeGetsTheFirstAndLongestTryOfACallDuringAnOutage(t *testing.T) {
	t.Parallel()
	var firstHosts sync.Map // by the call's path
	down := roundTripper(func(r *http.Request) (*http.Response, error) {
		firstHosts.LoadOrStore(r.URL.Path, r.URL.Host)
		return nil, errors.New("down")
	})
	client := clientOf(t, kathikon.Config{URL: "http://a.test:1,http://b.test:1", Timeout: 200 * time.Millisecond, HTTP: down})
	firstHostOf := func(path string) any {
		expect(t, "true", errors.Is(client.Request(soon(t), "GET", path, nil, nil), kathikon.ErrUnavailable))
		host, _ := firstHosts.Load(path)
		return host
	}
	expect(t, "true", firstHostOf("/v1/one") != firstHostOf("/v1/two"))
}

// selfSigned returns a certificate and its key as PEM.
func selfSigned(serial int64) (cert, key []byte) {
	private := ed25519.NewKeyFromSeed(big.NewInt(serial).FillBytes(make([]byte, ed25519.SeedSize)))
	template := &x509.Certificate{SerialNumber: big.NewInt(serial), NotAfter: time.Now().Add(24 * time.Hour), DNSNames: []string{"node-1.kathikon"}}
	signed := must(x509.CreateCertificate(rand.Reader, template, template, private.Public(), private))
	return pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: signed}),
		pem.EncodeToMemory(&pem.Block{Type: "PRIVATE KEY", Bytes: must(x509.MarshalPKCS8PrivateKey(private))})
}

func TestRenewedCertificatesAreUsedOnceTheyAreComplete(t *testing.T) {
	t.Parallel()
	cert1, key1 := selfSigned(1)
	cert2, key2 := selfSigned(2)
	var presented atomic.Pointer[tls.Certificate]
	present := func(cert, key []byte) { pair := must(tls.X509KeyPair(cert, key)); presented.Store(&pair) }
	there := httptest.NewUnstartedServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		w.Header().Set("Connection", "close")
		says(200, "application/json", r.TLS.PeerCertificates[0].SerialNumber.String())(w, r)
	}))
	there.TLS = &tls.Config{GetConfigForClient: func(*tls.ClientHelloInfo) (*tls.Config, error) {
		return &tls.Config{Certificates: []tls.Certificate{*presented.Load()}, ClientAuth: tls.RequireAnyClientCert}, nil
	}}
	there.Config.ErrorLog = log.New(io.Discard, "", 0)
	there.StartTLS()
	defer there.Close()
	directory := t.TempDir()
	write := func(name string, text []byte) string {
		must(0, os.WriteFile(filepath.Join(directory, name), text, 0o600))
		return filepath.Join(directory, name)
	}
	present(cert1, key1)
	client := clientOf(t, kathikon.Config{URL: there.URL, CA: write("ca", cert1), Cert: write("cert", cert1), Key: write("key", key1), Timeout: hang})
	serial := func() (seen int) {
		must(0, client.Request(soon(t), "GET", "/v1/x", nil, &seen))
		return seen
	}
	expect(t, "1", serial())
	write("ca", []byte(string(cert2)+strings.TrimSuffix(string(cert1), "-----END CERTIFICATE-----\n")))
	write("cert", cert2)
	expect(t, "1", serial())
	write("ca", cert2)
	write("key", key2)
	present(cert2, key2)
	expect(t, "2", serial())
}
