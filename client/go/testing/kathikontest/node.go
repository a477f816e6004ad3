package kathikontest

import (
	"bufio"
	"io"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"time"

	"kathikon.example/kathikon.git/client/go/internal/setting"
)

// check fails the test if there is an error.
func check(t testing.TB, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// variable returns the setting in an environment variable, and fails the test if it is invalid.
func variable(t testing.TB, name string) string {
	t.Helper()
	value, err := setting.Clean(name, os.Getenv(name))
	check(t, err)
	return value
}

// Node starts a single-node cluster for this test and returns its URL. It runs $KATHIKOND, or
// kathikond from the PATH. The node exits when the test ends, even if the test process is killed.
// The test fails if the node is not ready within a minute.
//
// Node unsets KATHIKON_SPOOL for the rest of the process, because a relay would forward a test's
// spooled jobs to the real cluster. To test with a spool, set [kathikon.Config.Spool].
func Node(t testing.TB) string {
	t.Helper()
	os.Unsetenv("KATHIKON_SPOOL") // parallel tests cannot use t.Setenv
	program := variable(t, "KATHIKOND")
	if program == "" {
		program = "kathikond"
	}
	// The shell execs the node. A background subshell kills the node when our end of the pipe
	// closes.
	script := `exec 3<&0; (cat <&3; kill -KILL $$) >/dev/null 2>&1 & exec "$@" </dev/null 3<&-`
	node := exec.Command("/bin/sh", "-c", script, "sh", program, "--data", filepath.Join(t.TempDir(), "data"),
		"--election_timeout", "100", "--listen_client", "127.0.0.1:0", "--listen_http", "127.0.0.1:0")
	for _, one := range os.Environ() {
		if !strings.HasPrefix(one, "KATHIKON_") {
			node.Env = append(node.Env, one)
		}
	}
	input, alive := io.Pipe()
	node.Stdin = input
	stderr, err := node.StderrPipe()
	check(t, err)
	_, err = exec.LookPath(program)
	check(t, err)
	check(t, node.Start())
	t.Cleanup(func() {
		alive.Close()
		_ = node.Wait()
	})
	late := time.AfterFunc(time.Minute, func() { alive.Close() }) // closing the pipe kills the node
	port := regexp.MustCompile(` event=ready .*http_port=(\d+)`)
	url, last, isLeader := "", "", false
	for lines := bufio.NewScanner(stderr); lines.Scan(); {
		last = lines.Text()
		if found := port.FindStringSubmatch(last); found != nil {
			url = "http://127.0.0.1:" + found[1]
		}
		if isLeader = isLeader || strings.Contains(last, "event=leader_ready"); isLeader && url != "" && late.Stop() {
			go func() { _, _ = io.Copy(io.Discard, stderr) }() // drain the log so that the node never blocks
			return url
		}
	}
	if late.Stop() {
		t.Fatalf("%s exited: %s", program, last)
	}
	t.Fatalf("timed out waiting for %s to start", program)
	return ""
}

// SandboxOrNode is like [Node], but under "kathikon sandbox", it deletes the sandbox's data and
// returns the sandbox's URL. Such tests must run serially and uncached: go test -p 1 -count 1.
func SandboxOrNode(t testing.TB) string {
	t.Helper()
	sandbox := variable(t, "KATHIKON_SANDBOX")
	if sandbox == "" {
		return Node(t)
	}
	url := variable(t, "KATHIKON_URL")
	if url == "" {
		t.Fatal("KATHIKON_SANDBOX is set, but KATHIKON_URL is not")
	}
	os.Unsetenv("KATHIKON_SPOOL")
	direct := http.Client{Transport: &http.Transport{DisableKeepAlives: true}, Timeout: 5 * time.Minute}
	response, err := direct.Post(sandbox+"/reset", "", nil)
	check(t, err)
	response.Body.Close()
	if response.StatusCode != http.StatusOK {
		t.Fatalf("cannot reset the sandbox: %s", response.Status)
	}
	return url
}
