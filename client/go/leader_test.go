package kathikon

import (
	"testing"
	"time"
)

// leaderStep is a step in the table that all packages share.
type leaderStep struct {
	At, Every, Until, Searches int
	Event                      string
	Node, Starts               int32
	Invites                    bool
	MS                         float64
	HomeMS                     float64 `json:"home_ms"`
}

func (s leaderStep) apply(t *testing.T, l *leader) {
	searches := 0
	for at := s.At; at == s.At || at < s.Until; at += or(s.Every, 1) {
		switch now := time.Duration(at) * time.Millisecond; s.Event {
		case "response":
			if l.noteResponse(s.Node, s.Invites, now) {
				searches++
			}
		case "failure":
			l.leave(s.Node, now)
		case "found":
			l.found(s.Node, 0, time.Duration(s.MS*1e6), time.Duration(s.HomeMS*1e6))
		case "call":
			if node := l.start(0, now); node != s.Starts {
				t.Errorf("at %d ms: the call starts at node %d instead of %d", at, node, s.Starts)
			}
		default:
			t.Fatalf("unknown event %q", s.Event)
		}
	}
	if searches != s.Searches {
		t.Errorf("from %d ms: %d searches instead of %d", s.At, searches, s.Searches)
	}
}

func TestLeaderFollowsTheSharedTable(t *testing.T) {
	for _, row := range readTable[struct {
		Name   string
		Random float64
		Steps  []leaderStep
	}](t, "leader.json") {
		t.Run(row.Name, func(t *testing.T) {
			l := &leader{random: func() float64 { return row.Random }}
			for _, step := range row.Steps {
				step.apply(t, l)
			}
		})
	}
}
