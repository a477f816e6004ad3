//go:build unix

package kathikon

import (
	"context"
	"encoding/json"
	"io"
	"os"
	"os/signal"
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
