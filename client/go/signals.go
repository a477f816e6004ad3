package kathikon

import (
	"os"
	"os/signal"
	"sync"
	"sync/atomic"
	"syscall"
	"time"
)

// copyTime is the time within which npm forwards its copy of a signal.
const copyTime = 250 * time.Millisecond

// runningWorkers has each *engine of this process as a key, so that a signal can shut the workers
// down together.
var runningWorkers sync.Map

// stopOnSignals makes each shutdown signal stop all workers of this process. It returns a flag that
// is set by the first signal, and a function that stops catching the signals.
func stopOnSignals() (*atomic.Bool, func()) {
	signals, isSignalled := make(chan os.Signal, 8), &atomic.Bool{}
	for _, one := range []os.Signal{syscall.SIGTERM, syscall.SIGINT, syscall.SIGHUP} {
		if !signal.Ignored(one) { // respect nohup
			signal.Notify(signals, one)
		}
	}
	go func() {
		firstAt := map[os.Signal]time.Time{}
		for one := range signals {
			if isCopy(one, firstAt, time.Now()) {
				continue
			}
			// Closing a terminal can send SIGHUP more than once.
			skipsGrace := isSignalled.Swap(true) && one != syscall.SIGHUP
			runningWorkers.Range(func(key, _ any) bool {
				key.(*engine).setAll(func(p *pool) { p.stopping, p.forced = true, p.forced || skipsGrace })
				return true
			})
		}
	}()
	return isSignalled, func() { signal.Stop(signals); close(signals) }
}

// isCopy reports whether a signal is the copy that npm forwards when its process group is
// signalled. firstAt starts empty.
func isCopy(one os.Signal, firstAt map[os.Signal]time.Time, now time.Time) bool {
	first, isRepeated := firstAt[one]
	if !isRepeated {
		firstAt[one] = now
	}
	return isRepeated && os.Getenv("npm_lifecycle_event") != "" && now.Sub(first) < copyTime
}

// waitForWorkers blocks until the workers that are running now have finished. It also stops any
// worker that started after the signal.
func waitForWorkers() {
	var running []chan struct{}
	runningWorkers.Range(func(key, _ any) bool {
		e := key.(*engine)
		e.stop(nil)
		running = append(running, e.finished)
		return true
	})
	for _, finished := range running {
		<-finished
	}
}
