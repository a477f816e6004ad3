//go:build unix

package kathikon

import (
	"context"
	"encoding/json"
	"io"
	"os"
	"os/exec"
	"os/signal"
	"reflect"
	"runtime"
	"sync"
	"syscall"
	"time"
)

// watchdogEnv is the environment variable that marks the watchdog process. The watchdog is a second
// copy of the worker's binary, which reports the worker's jobs as failed if the worker crashes. In
// that copy, the init function below never returns, so package main is neither initialized nor run.
const watchdogEnv = "KTH_GO_KEEPER"

func init() {
	if os.Getenv(watchdogEnv) == "1" {
		signal.Ignore(syscall.SIGTERM, syscall.SIGINT, syscall.SIGHUP)
		runWatchdog()
		os.Exit(0)
	}
}

// runWatchdog reads state updates until the worker process exits. After a crash, it kills the
// handlers' process groups, fails the worker's jobs and closes its sessions. If no node is
// reachable, the jobs are retried after their leases expire.
func runWatchdog() {
	var state watchdogState
	for lines := json.NewDecoder(os.Stdin); ; {
		var next watchdogState
		if err := lines.Decode(&next); err == io.EOF || err == io.ErrUnexpectedEOF {
			break
		} else if err != nil || next.Graceful { // a corrupt line is not a crash; the worker starts a new watchdog
			return
		}
		state = next
	}
	for group := range state.Groups {
		_ = syscall.Kill(-group, syscall.SIGKILL) // the group may already have exited
	}
	os.Unsetenv("KATHIKON_SPOOL") // the watchdog enqueues nothing, so an unusable spool must not stop it
	var reports sync.WaitGroup
	for _, session := range state.Sessions {
		reports.Add(1)
		go func(session watchedSession) { // an unreachable cluster must not delay the others
			defer reports.Done()
			session.reportCrash()
		}(session)
	}
	reports.Wait()
}

func (s watchedSession) reportCrash() {
	s.Config.Timeout = 30 * time.Second
	client, err := NewClient(s.Config)
	if err != nil {
		return
	}
	client.cluster.confirm(s.Cluster)
	ctx, cancel := context.WithTimeout(context.Background(), time.Minute)
	defer cancel()
	path := "/v1/sessions/" + s.ID
	// Closing the session would release its jobs without counting a crash, so it must hold none.
	for pause := time.Duration(0); sleep(ctx, pause); pause = time.Second {
		if err := failJobs(ctx, client, path); err == nil || !isTransient(err) {
			_ = client.Request(ctx, "DELETE", path, nil, nil)
			return
		}
	}
}

// failJobs reports a crash for every job of the session at path.
func failJobs(ctx context.Context, client *Client, path string) error {
	var held page[Info]
	if err := client.Request(ctx, "POST", path+"/heartbeat", nil, &held); err != nil {
		return err
	}
	var rows []fields
	for i, one := range held.Jobs {
		rows = append(rows, fields{"id": one.ID, "token": one.Token, "reason": "the worker's process ended"})
		if len(rows) < maxBulkJobs && i < len(held.Jobs)-1 {
			continue
		}
		var results struct{ Jobs []problem }
		if err := client.Request(ctx, "POST", "/v1/jobs/fail", fields{"jobs": rows}, &results); err != nil {
			return err
		}
		for _, result := range results.Jobs {
			if err := result.error(); err.isRetryable() {
				return err
			}
		}
		rows = nil
	}
	return nil
}

type watchdog struct {
	mu    sync.Mutex
	state watchdogState
	pipe  *os.File // nil until the watchdog has started
}

// start launches the watchdog process, and relaunches it 5 s after it dies.
func (k *watchdog) start(lifetime context.Context) error {
	self := "/proc/self/exe" // works even if a deploy has replaced the file
	if runtime.GOOS != "linux" {
		self, _ = os.Executable()
	}
	theirs, ours, err := os.Pipe()
	if err != nil {
		return err
	}
	defer theirs.Close()
	// A separate session keeps signals for the worker's process group away from the watchdog.
	one := &exec.Cmd{Path: self, Args: []string{"watchdog"}, Env: append(os.Environ(), watchdogEnv+"=1"), Stdin: theirs,
		SysProcAttr: &syscall.SysProcAttr{Setsid: true}}
	if err = one.Start(); err != nil {
		return err
	}
	k.update(func(*watchdogState) { k.pipe = ours })
	go func() {
		_ = one.Wait()
		ours.Close()
		if sleep(lifetime, 5*time.Second) {
			_ = k.start(lifetime)
		}
	}()
	return nil
}

func (k *watchdog) update(change func(*watchdogState)) {
	k.mu.Lock()
	defer k.mu.Unlock()
	if change(&k.state); k.pipe != nil {
		line, _ := json.Marshal(k.state)
		_ = k.pipe.SetWriteDeadline(time.Now().Add(time.Second)) // do not block on a suspended watchdog
		_, _ = k.pipe.Write(append(line, '\n'))                  // a dead watchdog is restarted elsewhere
	}
}

// Run runs a subprocess for this job in a new process group and returns the error from
// [exec.Cmd.Wait]. The whole group is killed when the subprocess exits, when the job is asked to
// stop, or when the worker process dies. Run is available only on Unix.
func (r *Running) Run(program *exec.Cmd) error {
	program.SysProcAttr = or(program.SysProcAttr, &syscall.SysProcAttr{})
	program.SysProcAttr.Setpgid = true
	// On Linux, Pdeathsig kills the subprocess when the thread that started it exits. This covers a
	// crash before the watchdog learns about the new process group.
	runtime.LockOSThread()
	defer runtime.UnlockOSThread()
	if field := reflect.ValueOf(program.SysProcAttr).Elem().FieldByName("Pdeathsig"); field.IsValid() {
		field.SetInt(int64(syscall.SIGKILL))
	}
	if err := program.Start(); err != nil {
		return err
	}
	group := program.Process.Pid
	kill := func() { _ = syscall.Kill(-group, syscall.SIGKILL) }
	if r.pool != nil {
		r.pool.engine.watchdog.update(func(state *watchdogState) { state.Groups[group] = true })
		defer r.pool.engine.watchdog.update(func(state *watchdogState) { delete(state.Groups, group) })
	}
	over, end := context.WithCancel(r.ctx)
	defer end()
	go func() { <-over.Done(); kill() }()
	if waitForExit(group) {
		kill() // Wait also waits for the output pipes, which leftover children keep open
	}
	err := program.Wait()
	kill() // kill leftover children; the process group id cannot have been reused this quickly
	return r.passOn(err)
}
