// Tests how the client handles responses from nodes, and missing or malformed responses.
package kathikon_test

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"log"
	"net"
	"net/http"
	"net/http/httptest"
	"net/http/httptrace"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	kathikon "kathikon.example/kathikon.git/client/go"
)

// server counts requests and responds with these functions in turn, repeating the last one. A client with an access token
// sends GET /v1 first.
type server struct {
	*httptest.Server
	mu        sync.Mutex
	bodies    []string
	greetings map[string][]string // by the client's address: the Authorization header of each GET /v1
}

func serve(t *testing.T, answers ...http.HandlerFunc) *server {
	s := &server{greetings: map[string][]string{}}
	s.Server = httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		body, _ := io.ReadAll(r.Body)
		s.mu.Lock()
		if r.URL.Path == "/v1" {
			s.greetings[r.RemoteAddr] = append(s.greetings[r.RemoteAddr], r.Header.Get("Authorization"))
			s.mu.Unlock()
			refuses(401, "not_signed_in")(w, r)
			return
		}
		s.bodies = append(s.bodies, string(body))
		turn := len(s.bodies) - 1
		s.mu.Unlock()
		if turn >= len(answers) {
			turn = len(answers) - 1
		}
		answers[turn](w, r)
	}))
	t.Cleanup(func() { s.CloseClientConnections(); s.Close() })
	return s
}

// received returns the bodies of the requests so far. It takes the lock, because a handler can outlive the client's call.
func (s *server) received() []string {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.bodies
}

func says(status int, kind, text string) http.HandlerFunc {
	return func(w http.ResponseWriter, _ *http.Request) {
		w.Header().Set("Content-Type", kind)
		w.WriteHeader(status)
		_, _ = io.WriteString(w, text)
	}
}

func refuses(status int, word string) http.HandlerFunc {
	return says(status, "application/problem+json", `{"type":"urn:kathikon:`+word+`","title":"why","field":"queue","holder":"abc"}`)
}

var made = says(201, "application/json", `{"id":"1","state":"available","outcome":"new"}`)

func clientOf(t *testing.T, config kathikon.Config) *kathikon.Client {
	t.Helper()
	client, err := kathikon.NewClient(config)
	if err != nil {
		t.Fatal(err)
	}
	return client
}

func enqueue(t *testing.T, config kathikon.Config) error {
	t.Helper()
	_, err := clientOf(t, config).Enqueue(context.Background(), kathikon.NewJob{Task: "w"})
	return err
}

func TestOnlyNodesAnswerAndTheSameJobIsSentAgain(t *testing.T) {
	t.Parallel()
	cut := func(w http.ResponseWriter, _ *http.Request) { panic(http.ErrAbortHandler) }
	there := serve(t, says(502, "text/html", "<h1>Bad Gateway</h1>"), says(404, "text/html", "<h1>Not Found</h1>"),
		says(200, "text/html", "<h1>Soon</h1>"), cut, refuses(503, "unavailable"), made)
	if err := enqueue(t, kathikon.Config{URL: there.URL, Timeout: hang}); err != nil {
		t.Fatal(err)
	}
	for _, body := range there.received() {
		if len(there.received()) < 6 || body != there.received()[0] {
			t.Fatalf("not the same job six times: %q", there.received())
		}
	}
}

func TestErrorsSayWhatWasDone(t *testing.T) {
	t.Parallel()
	short := scaled(time.Second)
	for name, one := range map[string]struct {
		url     string
		timeout time.Duration
		want    error
	}{
		"nobody listens":      {"http://127.0.0.1:1", short, kathikon.ErrUnavailable},
		"no answer":           {serve(t, says(502, "text/html", "")).URL, short, kathikon.ErrOutcomeUnknown},
		"a node gives up":     {serve(t, refuses(504, "unknown")).URL, short, kathikon.ErrOutcomeUnknown},
		"full":                {serve(t, refuses(507, "nospace")).URL, hang, kathikon.ErrFull},
		"full is unavailable": {serve(t, refuses(507, "nospace")).URL, hang, kathikon.ErrUnavailable},
		"invalid":             {serve(t, refuses(400, "invalid")).URL, hang, kathikon.ErrInvalid},
		"refused":             {serve(t, refuses(403, "refused")).URL, hang, kathikon.ErrRefused},
		"conflict":            {serve(t, refuses(409, "conflict")).URL, hang, kathikon.ErrConflict},
	} {
		one := one
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			if err := enqueue(t, kathikon.Config{URL: one.url, Timeout: one.timeout}); !errors.Is(err, one.want) {
				t.Error(err)
			}
		})
	}
	var why *kathikon.Error
	err := enqueue(t, kathikon.Config{URL: serve(t, refuses(400, "invalid")).URL})
	if !errors.As(err, &why) || why.Type != "invalid" || why.Field != "queue" || why.Status != 400 {
		t.Errorf("%#v", why)
	}
}

// inMemory is a node that responds at once. Over a network, the last try could time out, which would make the outcome unknown.
type inMemory http.HandlerFunc

func (handle inMemory) RoundTrip(r *http.Request) (*http.Response, error) {
	response := httptest.NewRecorder()
	handle(response, r)
	return response.Result(), nil
}

func TestABusyNodeHasDoneNothing(t *testing.T) {
	t.Parallel()
	err := enqueue(t, kathikon.Config{HTTP: inMemory(refuses(503, "overloaded")), Timeout: 200 * time.Millisecond})
	expect(t, "true", errors.Is(err, kathikon.ErrUnavailable))
}

func TestSilenceDoesNotHideWhatAnEarlierTryHeard(t *testing.T) {
	t.Parallel()
	there := serve(t, refuses(503, "unavailable"), func(_ http.ResponseWriter, r *http.Request) { <-r.Context().Done() })
	err := enqueue(t, kathikon.Config{URL: there.URL, Timeout: scaled(2 * time.Second)})
	if err == nil || !strings.HasSuffix(err.Error(), "last error: kathikon: why") {
		t.Fatal(err)
	}
}

func TestAHungNodeCostsLittleAndAContextEndsACall(t *testing.T) {
	t.Parallel()
	ctx, cancel := context.WithCancel(context.Background())
	hangs := func(_ http.ResponseWriter, r *http.Request) { <-r.Context().Done() }
	hung, good := serve(t, hangs), serve(t, made)
	for len(hung.received()) == 0 { // a client begins with any of them
		if err := enqueue(t, kathikon.Config{URL: hung.URL + "," + good.URL, Timeout: hang}); err != nil {
			t.Fatal(err)
		}
	}
	hung = serve(t, func(w http.ResponseWriter, r *http.Request) { cancel(); hangs(w, r) })
	_, err := clientOf(t, kathikon.Config{URL: hung.URL, Timeout: time.Hour}).Enqueue(ctx, kathikon.NewJob{Task: "w"})
	var why *kathikon.Error
	if !errors.Is(err, context.Canceled) || !errors.Is(err, kathikon.ErrOutcomeUnknown) || !errors.As(err, &why) {
		t.Fatal(err)
	}
	if _, err := clientOf(t, kathikon.Config{URL: good.URL}).Enqueue(context.Background(), why.Job); err != nil {
		t.Fatal(err)
	}
	if first, again := hung.received()[len(hung.received())-1], good.received()[len(good.received())-1]; first != again {
		t.Fatalf("another job: %s, and then %s", first, again)
	}
}

func TestATokenIsReadAnewAndNothingElseIsSent(t *testing.T) {
	var seen []string
	there := serve(t, func(w http.ResponseWriter, r *http.Request) {
		seen = append(seen, r.Header.Get("Authorization"))
		made(w, r)
	})
	file := filepath.Join(t.TempDir(), "token")
	client := func() (*kathikon.Client, error) {
		return kathikon.NewClient(kathikon.Config{URL: there.URL, TokenFile: file})
	}
	write := func(text string) {
		if err := os.WriteFile(file, []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	write("-----BEGIN PRIVATE KEY-----")
	if _, err := client(); !errors.Is(err, kathikon.ErrInvalid) || strings.Contains(err.Error(), "PRIVATE") {
		t.Fatal(err)
	}
	write("kth_one\n")
	asks, err := client()
	if err != nil {
		t.Fatal(err)
	}
	for _, text := range []string{"kth_one\n", "kth_two\n", ""} { // being replaced, it may be empty for a moment
		write(text)
		if _, err := asks.Enqueue(context.Background(), kathikon.NewJob{Task: "w"}); err != nil {
			t.Fatal(err)
		}
	}
	if got := strings.Join(seen, ","); got != "Bearer kth_one,Bearer kth_two,Bearer kth_two" {
		t.Fatal(got)
	}
}

// keeps has the bytes that came to a port.
type keeps struct {
	net.Listener
	mu   sync.Mutex
	seen string
}

type kept struct {
	net.Conn
	port *keeps
}

func (k *keeps) Accept() (net.Conn, error) {
	conn, err := k.Listener.Accept()
	return kept{conn, k}, err
}

func (k kept) Read(bytes []byte) (int, error) {
	count, err := k.Conn.Read(bytes)
	k.port.mu.Lock()
	defer k.port.mu.Unlock()
	k.port.seen += string(bytes[:count])
	return count, err
}

func TestATokenGoesToNoPortThatSpeaksTLS(t *testing.T) {
	secure := httptest.NewUnstartedServer(made)
	port := &keeps{Listener: secure.Listener}
	secure.Listener = port
	secure.Config.ErrorLog = log.New(io.Discard, "", 0)
	secure.StartTLS()
	t.Cleanup(secure.Close)
	plain := "http://" + port.Addr().String()
	err := enqueue(t, kathikon.Config{URL: plain, Token: "kth_s3cret", Timeout: scaled(2 * time.Second)})
	if !errors.Is(err, kathikon.ErrUnavailable) || !strings.Contains(err.Error(), "the access token was not sent; if it uses TLS, specify https://") {
		t.Fatal(err)
	}
	there := serve(t, made)
	for i := 0; i < 4; i++ { // some of these clients begin with the one, some with the other
		if err := enqueue(t, kathikon.Config{URL: plain + "," + there.URL, Token: "kth_s3cret", Timeout: hang}); err != nil {
			t.Fatal(err)
		}
	}
	port.mu.Lock()
	defer port.mu.Unlock()
	if !strings.HasPrefix(port.seen, "GET /v1 HTTP") || strings.Contains(port.seen, "kth_") {
		t.Fatal(port.seen)
	}
}

// The number of connections is not fixed, because net/http does not reuse a connection whose writing goroutine is 50 ms late.
func TestEachConnectionIsAskedOnceBeforeItGetsAToken(t *testing.T) {
	var there *server
	there = serve(t, func(w http.ResponseWriter, r *http.Request) {
		there.mu.Lock()
		defer there.mu.Unlock()
		wanted := `[""]`
		if r.Header.Get("Authorization") == "" { // without a token there is nothing to ask
			wanted = "[]"
		}
		expect(t, wanted, fmt.Sprintf("%q", there.greetings[r.RemoteAddr]))
		made(w, r)
	})
	asks := clientOf(t, kathikon.Config{URL: there.URL, Token: "kth_s3cret"})
	for i := 0; i < 4; i++ {
		if i == 2 {
			there.CloseClientConnections()
		}
		if _, err := asks.Enqueue(context.Background(), kathikon.NewJob{Task: "w"}); err != nil {
			t.Fatal(err)
		}
	}
	if err := enqueue(t, kathikon.Config{URL: there.URL}); err != nil {
		t.Fatal(err)
	}
	there.mu.Lock()
	defer there.mu.Unlock()
	expect(t, "true", len(there.greetings) >= 2)
}

func TestAStrayCharacterIsAnErrorInTheSettingsThatAClientUses(t *testing.T) {
	for _, end := range []string{"URL", "NODES", "TIMEOUT", "TOKEN", "TOKEN_FILE", "USER_TOKEN", "TLS_CA", "TLS_CERT", "TLS_KEY", "SPOOL"} {
		t.Run(end, func(t *testing.T) {
			t.Setenv("KATHIKON_"+end, "“a”")
			_, err := kathikon.NewClient(kathikon.Config{})
			expect(t, "true kathikon: KATHIKON_"+end+" starts with the typographic quote U+201C; remove it", errors.Is(err, kathikon.ErrInvalid), err)
		})
	}
	for _, blank := range []kathikon.Config{{URL: " "}, {Token: " "}} {
		_, err := kathikon.NewClient(blank)
		expect(t, "true", errors.Is(err, kathikon.ErrInvalid))
	}
	for _, unused := range []string{"GROUP", "URL", "NODES", "TOKEN", "TIMEOUT"} {
		t.Setenv("KATHIKON_"+unused, "«a»")
	}
	_, err := kathikon.NewClient(kathikon.Config{URL: "'127.0.0.1'", Token: " 'kth_a'\n", Timeout: time.Second})
	expect(t, "<nil>", err)
}

func TestTheEnvironmentNamesNodesAndTokens(t *testing.T) {
	there := serve(t, made)
	t.Setenv("KATHIKON_URL", there.URL)
	t.Setenv("KATHIKON_TOKEN", "4711") // the number of a lease
	if err := enqueue(t, kathikon.Config{}); err != nil {
		t.Fatal(err)
	}
	t.Setenv("KATHIKON_URL", "")
	t.Setenv("KATHIKON_NODES", "queue1:65500")
	if _, err := kathikon.NewClient(kathikon.Config{}); !errors.Is(err, kathikon.ErrInvalid) {
		t.Fatal(err)
	}
	t.Setenv("KATHIKON_NODES", strings.TrimPrefix(there.URL, "http://"))
	t.Setenv("KATHIKON_TIMEOUT", "soon")
	if _, err := kathikon.NewClient(kathikon.Config{}); !errors.Is(err, kathikon.ErrInvalid) {
		t.Fatal(err)
	}
	for _, url := range []string{"ftp://queue1", "http://queue1/kathikon", "http://:7680", ",", "http://user:s3cret@queue1"} {
		if _, err := kathikon.NewClient(kathikon.Config{URL: url, Timeout: time.Second}); !errors.Is(err, kathikon.ErrInvalid) ||
			strings.Contains(err.Error(), "s3cret") {
			t.Errorf("%s: %v", url, err)
		}
	}
}

func TestOptionsHaveTheirNamesInTheAPI(t *testing.T) {
	task := kathikon.NewTask[string, any]("w", kathikon.Options{Queue: "mail", Priority: 3})
	at := time.UnixMilli(1797740008014)
	job := task.Job("<a&b>", kathikon.Options{Priority: 4, Delay: time.Second, At: at, UniqueFor: time.Minute, Unique: "u", Tags: []string{"x"}, Key: "k"})
	text, err := json.Marshal(job)
	if err != nil {
		t.Fatal(err)
	}
	var got map[string]any
	if err := json.Unmarshal(text, &got); err != nil {
		t.Fatal(err)
	}
	want := map[string]any{"worker": "w", "args": "<a&b>", "queue": "mail", "priority": 4.0, "schedule_in_ms": 1000.0, "unique_key": "u",
		"schedule_at_ms": 1797740008014.0, "unique_until": 60000.0, "id": job.ID}
	for name, value := range want {
		if got[name] != value {
			t.Errorf("%s: %v, not %v", name, got[name], value)
		}
	}
	if len(got) != len(want)+1 {
		t.Errorf("%v", got)
	}
	if _, err := clientOf(t, kathikon.Config{}).Enqueue(context.Background(), kathikon.NewJob{Task: "w", Args: func() {}}); err == nil {
		t.Error("a function is no JSON")
	}
}

func TestAnIPv6AddressWorks(t *testing.T) {
	clientOf(t, kathikon.Config{URL: "fd00::ab"})
	listener, err := net.Listen("tcp", "[::1]:0")
	if err != nil {
		fmt.Println("SKIPPED: this machine has no IPv6 loopback address")
		t.Skip(err)
	}
	there := &httptest.Server{Listener: listener, Config: &http.Server{Handler: made}}
	there.Start()
	defer there.Close()
	expect(t, "<nil>", enqueue(t, kathikon.Config{URL: listener.Addr().String(), Token: "kth_s3cret"}))
}

func TestTheOutcomeIsUnknownIfANodeDiesAfterReadingFromAPooledConnection(t *testing.T) {
	there := serve(t, func(w http.ResponseWriter, r *http.Request) {
		if r.Method == http.MethodPost {
			panic(http.ErrAbortHandler)
		}
		made(w, r)
	})
	client := clientOf(t, kathikon.Config{URL: there.URL, Timeout: scaled(time.Second)})
	// net/http does not pool a connection whose writing goroutine is 50 ms late.
	var isPooled atomic.Bool
	traced := httptrace.WithClientTrace(soon(t), &httptrace.ClientTrace{PutIdleConn: func(err error) { isPooled.Store(err == nil) }})
	eventually(t, "a connection is in the pool", func() bool { return client.Request(traced, "GET", "/v1/x", nil, nil) == nil && isPooled.Load() })
	there.Listener.Close()
	_, err := client.Enqueue(soon(t), kathikon.NewJob{Task: "w"})
	expect(t, "true", errors.Is(err, kathikon.ErrOutcomeUnknown))
}
