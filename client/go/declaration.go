package kathikon

import (
	"context"
	"net/http"
	"reflect"
	"time"
)

// Declaration holds an application's queue settings and schedules, for [Client.Declare].
type Declaration struct {
	_ struct{}
	// Prefix starts the name of each schedule, as in "shop.". All other schedules with this prefix are
	// deleted. Leave it empty to declare only queues.
	Prefix    string
	Schedules map[string]Schedule // must not be nil if there is a Prefix
	Queues    map[string]QueueSettings
	DryRun    bool // return the changes without applying them
}

// Reset restores the default of a number or duration in [QueueSettings]. As Rate.Count it removes the
// rate limit, and as DeadLetterAfter it removes the dead-letter queue.
const Reset = -1

// QueueSettings holds the settings of a queue. A zero field leaves its setting unchanged.
type QueueSettings struct {
	_                struct{}
	MaxAttempts      int           `api:"max_attempts"`
	Lease            time.Duration `api:"lease_ms"`
	Backoff          string        `api:"backoff"` // "quadratic", "exponential" or "fixed"
	BackoffBase      time.Duration `api:"backoff_base_ms"`
	BackoffCap       time.Duration `api:"backoff_cap_ms"`
	JitterPercent    int           `api:"jitter_percent"`
	ExecutingMax     int           `api:"executing_max"`
	WaitingMax       int           `api:"waiting_max"`
	Rate             Rate
	DeadLetterQueue  string        `api:"dead_letter_queue"`
	DeadLetterAfter  int           `api:"dead_letter_after"`
	KeepCompleted    int           `api:"completed_count"` // how many such jobs are retained
	KeepCancelled    int           `api:"cancelled_count"`
	KeepDiscarded    int           `api:"discarded_count"`
	KeepCompletedFor time.Duration `api:"completed_ms"` // how long such jobs are retained
	KeepCancelledFor time.Duration `api:"cancelled_ms"`
	KeepDiscardedFor time.Duration `api:"discarded_ms"`
}

func (s QueueSettings) body() fields {
	body, all := fields{}, reflect.ValueOf(s)
	for i := 0; i < all.NumField(); i++ {
		name, field := all.Type().Field(i).Tag.Get("api"), all.Field(i)
		if name == "" || field.IsZero() {
			continue
		}
		if field.CanInt() && field.Int() == Reset {
			body[name] = nil
		} else if span, isDuration := field.Interface().(time.Duration); isDuration {
			body[name] = span.Milliseconds()
		} else {
			body[name] = field.Interface()
		}
	}
	if s.Rate.Count == Reset {
		body["rate_count"], body["rate_period_ms"] = nil, nil
	} else if s.Rate != (Rate{}) {
		body["rate_count"], body["rate_period_ms"] = s.Rate.Count, s.Rate.Period.Milliseconds()
	}
	if s.DeadLetterAfter == Reset {
		body["dead_letter_queue"] = nil
	}
	return body
}

// Change describes a queue or schedule that differed from its declaration.
type Change struct {
	_      struct{}
	Action string // "created", "changed" or "deleted"
	Kind   string // "queue" or "schedule"
	Name   string
}

// Declare applies queue settings and schedules, and returns the changes. Call it once per deployment.
// Pauses are kept, and invalid input changes nothing.
func (c *Client) Declare(ctx context.Context, declaration Declaration) (_ []Change, err error) {
	queues, schedules := fields{}, fields{}
	for name, settings := range declaration.Queues {
		queues[name] = settings.body()
	}
	for name, schedule := range declaration.Schedules {
		if schedule.Job, err = c.template(schedule.Job); err != nil {
			return nil, err
		}
		schedules[name] = schedule
	}
	body := fields{"queues": queues, "dry": declaration.DryRun}
	if declaration.Prefix != "" {
		body["prefix"] = declaration.Prefix
	}
	if declaration.Schedules != nil {
		body["schedules"] = schedules
	}
	var response struct{ Changes []Change }
	err = c.Request(ctx, http.MethodPost, "/v1/declare", body, &response)
	return response.Changes, err
}
