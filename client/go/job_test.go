package kathikon

import (
	"context"
	"errors"
	"strings"
	"testing"
	"time"
)

func TestAKeyReplacesOnlyAGeneratedID(t *testing.T) {
	task := NewTask[int, any]("invoice")
	random := task.Job(1)
	withKey := func(job NewJob, key string) NewJob { job.Key = key; return job }
	withID := func(job NewJob, id string) NewJob { job.ID = id; return job }
	for name, test := range map[string]struct {
		job NewJob
		id  string // empty if the job is invalid
	}{
		"a key after a random id": {withKey(random, "a"), idOfKey("a")},
		"a changed key":           {withKey(task.Job(1, Options{Key: "a"}), "b"), idOfKey("b")},
		"no key":                  {random, random.ID},
		"a key in a literal":      {NewJob{Task: "invoice", Options: Options{Key: "a"}}, idOfKey("a")},
		"a key and a cleared id":  {withID(withKey(random, "a"), ""), idOfKey("a")},
		"a key and its own id":    {withID(withKey(random, "a"), idOfKey("a")), idOfKey("a")},
		"a key and a chosen id":   {withID(withKey(random, "a"), newID()), ""},
	} {
		sent, sendErr := (&Client{}).prepare(context.Background(), test.job, nil, fields{})
		spooled, spoolErr := (&Spool{t.TempDir()}).Enqueue(test.job)
		outbox, outboxErr := test.job.MarshalJSON()
		for _, err := range []error{sendErr, spoolErr, outboxErr} {
			if errors.Is(err, ErrInvalid) != (test.id == "") {
				t.Errorf("%s: error %v", name, err)
			}
		}
		if test.id != "" && (sent.ID != test.id || spooled != test.id || !strings.Contains(string(outbox), test.id)) {
			t.Errorf("%s: %s, %s and %s instead of %s", name, sent.ID, spooled, outbox, test.id)
		}
	}
}

func TestEitherFormOfUniqueUntilReplacesTheOther(t *testing.T) {
	task, start := NewTask[int, any]("sync", Options{UniqueFor: time.Hour}), Options{UniqueUntil: "start"}
	for _, test := range []struct {
		job  NewJob
		want string
	}{
		{task.Job(1, start, Options{Priority: 1}), `"start"`},
		{task.Job(1), "3600000"},
		{task.Job(1, start, Options{UniqueFor: time.Second}), "1000"},
		{NewTask[int, any]("sync", task.Options, start).Job(1), `"start"`},
	} {
		if body, err := test.job.MarshalJSON(); err != nil || !strings.Contains(string(body), `"unique_until":`+test.want+",") {
			t.Errorf("unique_until is not %s in %s; error %v", test.want, body, err)
		}
	}
}
