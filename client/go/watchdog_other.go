//go:build !unix

package kathikon

import "context"

// watchdog does nothing on non-Unix systems. If the worker process dies there, its jobs are retried
// only after their leases expire.
type watchdog struct{}

func (*watchdog) start(context.Context) error { return nil }
func (*watchdog) update(func(*watchdogState)) {}
