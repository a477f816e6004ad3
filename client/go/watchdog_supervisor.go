//go:build unix

package kathikon

import (
	"context"
	"encoding/json"
	"os"
	"os/exec"
	"reflect"
	"runtime"
	"sync"
	"syscall"
	"time"
)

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
