package kathikon

import (
	"sync"
	"time"
)

const (
	// A leaky bucket measures the client's load, so only more than 25 responses a second make it busy.
	responseLoad = 40 * time.Millisecond
	busyLoad     = time.Second
	maxLoad      = 3 * time.Second

	minSearchPause = time.Second // doubles after each search
	maxSearchPause = time.Minute
)

// leader decides when a busy client bypasses its home node, and uses the leader that invites it. It does no I/O and reads
// no clock. client/README.md explains the rules. Nodes are indexes, and times are uptimes.
type leader struct {
	random func() float64 // returns a number between 0 and 1

	mu       sync.Mutex
	isKnown  bool
	node     int32
	home     int32         // the home that the leader was compared with
	emptyAt  time.Duration // when the bucket has drained
	searchAt time.Duration // the earliest time of the next search; 0 before the first response
	pause    time.Duration
}

// start returns the node at which a call starts.
func (l *leader) start(home int32, now time.Duration) int32 {
	l.mu.Lock()
	isKnown, node, isSameHome, isBusy := l.isKnown, l.node, l.home == home, l.emptyAt > now+busyLoad
	l.mu.Unlock()
	if isKnown && !isSameHome { // the new home may be in a nearer zone
		l.leave(node, now)
	} else if isKnown && isBusy {
		return node
	}
	return home
}

// noteResponse records a successful response, and reports whether the caller must search for the leader.
func (l *leader) noteResponse(from int32, invites bool, now time.Duration) bool {
	hasLeft := !invites && l.leave(from, now)
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.emptyAt = clamp(l.emptyAt+responseLoad, now+responseLoad, now+maxLoad); l.searchAt == 0 {
		l.searchAt, l.pause = now+minSearchPause, minSearchPause
	}
	if invites || hasLeft || l.isKnown || l.emptyAt <= now+busyLoad || now < l.searchAt {
		return false
	}
	l.searchAt, l.pause = now+l.pause+l.partOf(l.pause), shortest(2*l.pause, maxSearchPause)
	return true
}

// found remembers a node that invites the client, unless the home is much nearer.
func (l *leader) found(node, home int32, took, homeTook time.Duration) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if took < 2*homeTook+nearEnough {
		l.isKnown, l.node, l.home = true, node, home
	}
}

// leave forgets the leader if it is this node, and reports whether it was.
func (l *leader) leave(node int32, now time.Duration) bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	if !l.isKnown || l.node != node {
		return false
	}
	if l.isKnown = false; now > l.searchAt+maxSearchPause { // an earlier reset would let clients oscillate around a full leader
		l.pause = minSearchPause
	}
	if spread := now + l.partOf(minSearchPause); spread > l.searchAt {
		l.searchAt = spread
	}
	return true
}

func (l *leader) partOf(whole time.Duration) time.Duration {
	return time.Duration(l.random() * float64(whole))
}
