//go:build !unix

package kathikon

import "context"

// watchdog does nothing on non-Unix systems. If the worker process dies there, its jobs are retried
// only after their leases expire.
type keeper struct{}

func (*keeper) start(context.Context, Config) error { return nil }
func (*keeper) tell(func(*lastWill))                {}
