//go:build unix && !linux

package kathikon

// waitForExit returns false, because only Linux can reliably wait for a child without reaping it.
func waitForExit(int) bool { return false }
