package kathikon

import (
	"encoding/json"
	"os"
	"reflect"
	"sort"
	"strings"
	"testing"
	"time"
)

// leaseStep is a step in the table that all packages share.
type leaseStep struct {
	At                       int64
	Event, Token             string
	Jobs, Cancelled, Actions []string
	Stored                   bool
	LeaseMS                  int64 `json:"lease_ms"`
	LastClaim                int   `json:"last_claim"`
	OpenClaims               []int `json:"open_claims"`
}

func (s leaseStep) apply(t *testing.T, l *leases) []action {
	switch at := time.UnixMilli(s.At); s.Event {
	case "hold":
		l.hold(&Running{Info: Info{Token: s.Token, LeaseMS: s.LeaseMS}, claimSent: at, since: at})
	case "end":
		l.end(s.Token)
	case "forget":
		l.forget(s.Token, s.Stored, at)
	case "check":
		return l.check(at)
	case "lose_session":
		return l.loseSession()
	case "heartbeat":
		session, jobs := &claims{last: s.LastClaim}, []Info{}
		for _, number := range s.OpenClaims {
			session.open = append(session.open, &claim{number: number})
		}
		for _, token := range s.Jobs {
			jobs = append(jobs, Info{Token: token, CancelRequested: namesOf(s.Cancelled)[token]})
		}
		return l.heartbeat(at, jobs, session)
	default:
		t.Fatalf("unknown event %q", s.Event)
	}
	return nil
}

// readTable returns the rows of a table that all packages share.
func readTable[Row any](t *testing.T, name string) (rows []Row) {
	text, err := os.ReadFile("../../tests/integration/workers/" + name)
	if err != nil {
		t.Fatal(err)
	} else if err = json.Unmarshal(text, &rows); err != nil || len(rows) == 0 {
		t.Fatal("cannot read the rows:", err)
	}
	return rows
}

func TestLeasesFollowTheSharedTable(t *testing.T) {
	for _, row := range readTable[struct {
		Name  string
		Steps []leaseStep
	}](t, "leases.json") {
		l := newLeases()
		for i, step := range row.Steps {
			var got []string
			for _, one := range step.apply(t, &l) {
				got = append(got, strings.TrimSpace(one.verb+" "+or(one.job, &Running{}).Token+" "+one.reason))
			}
			if sort.Strings(got); !reflect.DeepEqual(got, step.Actions) {
				t.Errorf("%s: step %d: got %q, want %q", row.Name, i+1, got, step.Actions)
			}
		}
	}
}
