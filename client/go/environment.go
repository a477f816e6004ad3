package kathikon

import (
	"os"
	"regexp"
	"strconv"
	"strings"
	"time"
)

// The cluster's limits and its default for the lifetime of a session.
const minSessionMS, maxSessionMS, defaultSessionMS = 2000, 86_400_000, 60_000

var compatRelease = regexp.MustCompile(`^(0\.[45](\.0)?)?$`)

// environment has the worker's settings that only environment variables provide.
type environment struct {
	compat    string // the release whose behavior the worker keeps: "0.4", "0.5" or ""
	sessionMS int    // 0 for the cluster's default
}

func readEnvironment() (found environment, err error) {
	compat := strings.TrimSpace(os.Getenv("KATHIKON_COMPAT"))
	if !compatRelease.MatchString(compat) {
		return found, invalid("KATHIKON_COMPAT", "expected 0.4 or 0.5, not %q", compat)
	}
	found.compat = strings.TrimSuffix(compat, ".0")
	if text := strings.TrimSpace(os.Getenv("KATHIKON_SESSION_TTL_MS")); text != "" {
		if found.sessionMS, err = strconv.Atoi(text); err != nil || found.sessionMS < minSessionMS || found.sessionMS > maxSessionMS {
			return found, invalid("KATHIKON_SESSION_TTL_MS", "expected an integer from %d to %d, not %q", minSessionMS, maxSessionMS, text)
		}
	}
	return found, nil
}

func (v environment) sessionLifetime() time.Duration {
	return time.Duration(or(v.sessionMS, defaultSessionMS)) * time.Millisecond
}
