package kathikon

import (
	"os"
	"syscall"
	"testing"
	"time"
)

func TestAQuickRepetitionIsACopyOnlyUnderNpm(t *testing.T) {
	for _, script := range []string{"start", ""} {
		t.Setenv("npm_lifecycle_event", script)
		firstAt, start := map[os.Signal]time.Time{}, time.Now()
		got := [...]bool{
			isCopy(syscall.SIGTERM, firstAt, start),
			isCopy(syscall.SIGTERM, firstAt, start.Add(copyTime-1)),
			isCopy(syscall.SIGINT, firstAt, start.Add(copyTime-1)),
			isCopy(syscall.SIGTERM, firstAt, start.Add(copyTime)),
		}
		if want := [...]bool{false, script != "", false, false}; got != want {
			t.Errorf("in the script %q: got %v, want %v", script, got, want)
		}
	}
}
