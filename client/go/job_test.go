package kathikon

import (
	"context"
	"strings"
	"testing"
	"time"
)

// warningCounter counts the warnings that name the remedy for an ignored key.
type warningCounter struct {
	Logger
	count int
}

func (w *warningCounter) Warn(text string, _ ...any) {
	if strings.Contains(text, "pass the Key in the options of Task.Job") {
		w.count++
	}
}

func TestOnlyAnIgnoredKeyCausesOneWarning(t *testing.T) {
	task, ownID := NewTask[int, any]("invoice"), newID()
	random := task.Job(1)
	withKey := func(job NewJob, key string) NewJob { job.Key = key; return job }
	withID := func(job NewJob, id string) NewJob { job.ID = id; return job }
	for name, test := range map[string]struct {
		job      NewJob
		id       string
		warnings int
	}{
		"a key after a random id": {withKey(random, "a"), random.ID, 1},
		"a changed key":           {withKey(task.Job(1, Options{Key: "a"}), "b"), idOfKey("a"), 1},
		"no key":                  {random, random.ID, 0},
		"a key in the options":    {task.Job(1, Options{Key: "a"}), idOfKey("a"), 0},
		"a key in a literal":      {NewJob{Task: "invoice", Options: Options{Key: "a"}}, idOfKey("a"), 0},
		"a key and a cleared id":  {withID(withKey(random, "a"), ""), idOfKey("a"), 0},
		"a key and a chosen id":   {withID(withKey(random, "a"), ownID), ownID, 1},
	} {
		for _, route := range []string{"request", "spool"} {
			hasWarnedOfKey.Store(false)
			log := &warningCounter{Logger: defaultLogger()}
			client, job := &Client{log: log, spool: &Spool{t.TempDir()}, ownsSpool: true}, test.job
			job.client = client
			for i := 0; i < 2; i++ {
				var sent encodedJob
				var err error
				if route == "spool" {
					sent.ID, err = client.spool.Enqueue(job)
				} else {
					sent, err = client.prepare(context.Background(), job, nil, fields{})
				}
				if err != nil || sent.ID != test.id || log.count != test.warnings {
					t.Errorf("%s, %s: id %s instead of %s, %d warnings, error %v", name, route, sent.ID, test.id, log.count, err)
				}
			}
		}
	}
}

func TestACallsUniqueUntilOverridesOnlyTheUniqueForOfItsTask(t *testing.T) {
	task, start := NewTask[int, any]("sync", Options{UniqueFor: time.Hour}), Options{UniqueUntil: "start"}
	for _, test := range []struct {
		job  NewJob
		want string
	}{
		{task.Job(1, start), `"start"`},
		{task.Job(1, start, Options{Priority: 1}), `"start"`},
		{task.Job(1), "3600000"},
		{task.Job(1, Options{UniqueFor: time.Second, UniqueUntil: "start"}), "1000"},
		{task.Job(1, Options{UniqueFor: time.Second}, start), "1000"},
		{NewTask[int, any]("sync", task.Options, start).Job(1), "3600000"},
	} {
		if body, err := test.job.MarshalJSON(); err != nil || !strings.Contains(string(body), `"unique_until":`+test.want+",") {
			t.Errorf("unique_until is not %s in %s; error %v", test.want, body, err)
		}
	}
}
