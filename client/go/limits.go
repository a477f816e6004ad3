package kathikon

import "time"

// The cluster's limits, from raft_fsm/base/limits.h. The package clamps the values that it computes
// to these limits, so that a node does not reject them.
const (
	maxCheckpointBytes = 32 << 10
	maxArgsBytes       = 1 << 20
	maxReasonBytes     = 4096
	maxTraceBytes      = 640
	maxKeyBytes        = 255
	maxClaimJobs       = 1000
	maxClaimQueues     = 64
	maxQueueWeight     = 1000
	maxSessionJobs     = 4096
	maxBulkJobs        = 1000 // per request, and per spool file
	maxNodeTimeout     = 10 * time.Minute
	maxDelay           = 10 * 365 * 24 * time.Hour
)

// clamp returns the value between low and high that is closest to value.
func clamp[T ~int | ~int64](value, low, high T) T {
	if value < low {
		return low
	} else if value > high {
		return high
	}
	return value
}

// delayMS returns a delay in milliseconds that the cluster accepts.
func delayMS(delay time.Duration) int64 { return clamp(delay, 0, maxDelay).Milliseconds() }
