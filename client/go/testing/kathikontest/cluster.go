package kathikontest

import (
	"encoding/json"
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
)

// Nodes controls the nodes of a temporary cluster, which are numbered from 1 to 3. Each method
// returns once the cluster has a leader again, unless a majority is down. An error fails the test,
// so call the methods from the test's goroutine.
type Nodes struct {
	URL string // the addresses of all nodes, for [kathikon.Config.URL]

	t         testing.TB
	commands  io.WriteCloser
	responses *json.Decoder
}

// Cluster starts a three-node cluster for this test. It runs `kathikon sandbox` from the directory of
// $KATHIKOND, or from the PATH. The cluster is removed when the test ends, even if the test process is
// killed. The settings are extra lines for each node's configuration file.
//
// Like [Node], Cluster unsets KATHIKON_SPOOL for the rest of the process.
func Cluster(t testing.TB, settings ...string) *Nodes {
	t.Helper()
	os.Unsetenv("KATHIKON_SPOOL")
	directory, _ := filepath.Split(variable(t, "KATHIKOND"))
	program, err := exec.LookPath(directory + "kathikon")
	if err != nil {
		program = "kathikon"
	}
	sandbox := exec.Command(program, "sandbox", "--json", "--settings", strings.Join(settings, "\n"))
	sandbox.Stderr = os.Stderr
	output, err := sandbox.StdoutPipe()
	check(t, err)
	commands, err := sandbox.StdinPipe()
	check(t, err)
	check(t, sandbox.Start())
	nodes := &Nodes{t: t, commands: commands, responses: json.NewDecoder(output)}
	t.Cleanup(func() {
		nodes.commands.Close()
		_ = sandbox.Wait()
	})
	nodes.URL = nodes.response().URL
	return nodes
}

// Leader returns the leader's number, or 0 if a majority is down.
func (n *Nodes) Leader() int { return n.send("status").Leader }

// KillLeader kills the leader with SIGKILL.
func (n *Nodes) KillLeader() { n.send("kill leader") }

// Kill kills the given nodes, or all nodes, with SIGKILL.
func (n *Nodes) Kill(nodes ...int) { n.change("kill", nodes) }

// Stop shuts down the given nodes, or all nodes, gracefully.
func (n *Nodes) Stop(nodes ...int) { n.change("stop", nodes) }

// Start restarts the given nodes, or all nodes that are down, with their data.
func (n *Nodes) Start(nodes ...int) { n.change("start", nodes) }

func (n *Nodes) change(verb string, nodes []int) {
	if len(nodes) == 0 {
		n.send(verb + " all")
	}
	for _, node := range nodes {
		n.send(fmt.Sprintf("%s %d", verb, node))
	}
}

type sandboxStatus struct {
	URL, Error string
	Leader     int
}

func (n *Nodes) send(command string) sandboxStatus {
	fmt.Fprintln(n.commands, command) // if the write fails, the response is missing
	return n.response()
}

func (n *Nodes) response() (status sandboxStatus) {
	if err := n.responses.Decode(&status); err != nil {
		n.t.Fatalf("kathikon sandbox: the command has exited: %v", err)
	} else if status.Error != "" {
		n.t.Fatalf("kathikon sandbox: %s", status.Error)
	}
	return status
}
