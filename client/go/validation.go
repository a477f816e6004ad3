package kathikon

import (
	"encoding/json"
	"errors"
	"fmt"
	"regexp"
	"strconv"
	"strings"
	"time"
)

// rule is one of the cluster's rules for a field of a new job. Only the spool applies the rules,
// because a node checks every other job.
type rule struct {
	expected string
	allows   func(json.RawMessage) bool
}

// ruleFor returns a rule that tests the decoded value.
func ruleFor[T any](expected string, allows func(T) bool) rule {
	return rule{expected, func(text json.RawMessage) bool {
		var value T
		return json.Unmarshal(text, &value) == nil && allows(value)
	}}
}

func integerRule(low, high int64) rule {
	return ruleFor(fmt.Sprintf("an integer from %d to %d", low, high), func(n int64) bool { return n >= low && n <= high })
}

// timeRule returns the rule for a time. A node rejects milliseconds that look like seconds.
func timeRule(low int64) rule {
	return ruleFor("a time from 1974 to 9999", func(ms int64) bool { return ms >= low && ms < 1e9 || ms >= 1e11 && ms <= maxTimeMS })
}

func textRule(size int) rule {
	return ruleFor(fmt.Sprintf("1 to %d bytes of printable UTF-8", size), func(text string) bool {
		return text != "" && len(text) <= size && strings.IndexFunc(text, func(c rune) bool { return c < ' ' || c == 0x7f }) < 0
	})
}

func patternRule(expected, pattern string) rule {
	return ruleFor(expected, regexp.MustCompile("^("+pattern+")$").MatchString)
}

func jsonRule(size int) rule {
	return rule{fmt.Sprintf("at most %d bytes of JSON", size), func(text json.RawMessage) bool { return len(text) <= size }}
}

func listRule(count int, item rule) rule {
	return ruleFor(fmt.Sprintf("at most %d items, each %s", count, item.expected), func(items []json.RawMessage) bool {
		for _, one := range items {
			if !item.allows(one) {
				return false
			}
		}
		return len(items) <= count
	})
}

func either(a, b rule) rule {
	return rule{a.expected + " or " + b.expected, func(text json.RawMessage) bool { return a.allows(text) || b.allows(text) }}
}

const (
	dayMS     = 86_400_000
	maxTimeMS = 253_402_300_799_999
	blanks    = `[\s\v\x{a0}\x{200b}\x{feff}]*`
)

var (
	idPattern = regexp.MustCompile(`(?i)^([0-9a-f]{32}|[0-9a-f]{8}(-[0-9a-f]{4}){4}[0-9a-f]{8})$`)
	idRule    = ruleFor("32 hex digits or a UUID", func(id string) bool { return idPattern.MatchString(id) && strings.Trim(id, "0-") != "" })
	spanRule  = integerRule(1, maxDelay.Milliseconds())
)

var jobRules = []struct {
	field, needs, excludes string
	rule
}{
	{field: "id", rule: rule{idRule.expected + "; for any other value, use the option Key", idRule.allows}},
	{field: "worker", rule: textRule(255)},
	{field: "queue", rule: patternRule("at most 128 characters from A-Z a-z 0-9 . _ : / -", blanks+`[\w.:/-]{0,128}`+blanks)},
	{field: "args", rule: jsonRule(maxArgsBytes)},
	{field: "meta", rule: jsonRule(4096)},
	{field: "priority", rule: integerRule(0, 65535)},
	{field: "max_attempts", rule: integerRule(1, 65535)},
	{field: "lease_ms", rule: integerRule(1000, dayMS)},
	{field: "schedule_in_ms", rule: integerRule(0, maxDelay.Milliseconds())},
	{field: "schedule_at_ms", rule: timeRule(0)},
	{field: "tags", rule: listRule(16, textRule(64))},
	{field: "unique_key", rule: textRule(maxKeyBytes)},
	{field: "unique_until", needs: "unique_key",
		rule: either(patternRule(`"start", "done"`, `start|done|\s*0*[1-9]\d*\s*(ms|sec|min|[smhdw])\s*`), spanRule)},
	{field: "unique_replace", needs: "unique_key"},
	{field: "after", rule: listRule(64, idRule)},
	{field: "if_failed", needs: "after", rule: patternRule(`"cancel", "run" or "wait"`, "cancel|run|wait")},
	{field: "group", rule: textRule(128)},
	{field: "group_limit", needs: "group", excludes: "group_ordered", rule: integerRule(1, 65535)},
	{field: "group_ordered", needs: "group"},
	{field: "group_rate_count", needs: "group", rule: integerRule(1, 1_000_000)},
	{field: "group_rate_period_ms", rule: integerRule(1, 31*dayMS)},
	{field: "expires_in_ms", rule: spanRule},
	{field: "expires_at_ms", excludes: "expires_in_ms", rule: timeRule(1)},
}

// validate returns why a node would reject this request body, as "field: reason", or nil.
func validate(body map[string]json.RawMessage) error {
	for _, r := range jobRules {
		switch value := body[r.field]; {
		case value == nil:
		case r.allows != nil && !r.allows(value):
			return fmt.Errorf("%s: expected %s", r.field, r.expected)
		case r.needs != "" && body[r.needs] == nil && string(value) != `"done"`:
			return fmt.Errorf("%s: is required with %s", r.needs, r.field)
		case body[r.excludes] != nil:
			return fmt.Errorf("%s: cannot be combined with %s", r.field, r.excludes)
		}
	}
	if expiresFirst(body) {
		return errors.New("expires_in_ms: must be longer than the job's delay, because it counts from the enqueue")
	}
	return nil
}

// expiresFirst reports whether the job would expire before it is due.
func expiresFirst(body map[string]json.RawMessage) bool {
	number := func(field string) int64 {
		value, _ := strconv.ParseInt(string(body[field]), 10, 64) // an absent field counts as 0
		return value
	}
	delay, expiresIn := number("schedule_in_ms"), number("expires_in_ms")
	if at := number("schedule_at_ms"); at != 0 {
		delay = at - time.Now().UnixMilli()
	}
	return expiresIn != 0 && delay >= expiresIn
}
