// Runs the steps of ../test_defaults.py with the Go package.
package main

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"log"
	"os"
	"time"

	kathikon "kathikon.example/kathikon.git/client/go"
)

// options is the JSON form of a step's options. A null leaves its field at the zero value.
type options struct {
	kathikon.Options
	Lease, Delay time.Duration
	At           int64
	ExpiresIn    time.Duration `json:"expires_in"`
	ExpiresAt    int64         `json:"expires_at"`
	MaxAttempts  int           `json:"max_attempts"`
	UniqueUntil  any           `json:"unique_until"`
	GroupLimit   int           `json:"group_limit"`
	GroupOrdered bool          `json:"group_ordered"`
}

func timeOf(seconds int64) time.Time {
	if seconds == 0 {
		return time.Time{}
	}
	return time.Unix(seconds, 0)
}

func (o options) converted() kathikon.Options {
	to := o.Options
	to.Lease, to.Delay, to.ExpiresIn = o.Lease*time.Second, o.Delay*time.Second, o.ExpiresIn*time.Second
	to.At, to.ExpiresAt = timeOf(o.At), timeOf(o.ExpiresAt)
	to.MaxAttempts, to.GroupLimit, to.GroupOrdered = o.MaxAttempts, o.GroupLimit, o.GroupOrdered
	switch until := o.UniqueUntil.(type) {
	case string:
		to.UniqueUntil = until
	case float64:
		to.UniqueFor = time.Duration(until) * time.Second
	}
	return to
}

type step struct {
	Task, Path           string
	Defaults, Call, Late options
}

func (s step) send(ctx context.Context, client *kathikon.Client) (id string, err error) {
	job := kathikon.NewTask[struct{}, any](s.Task, s.Defaults.converted()).Job(struct{}{}, s.Call.converted())
	if s.Path == "set" {
		job.Options = kathikon.NewTask[any, any](s.Task, job.Options, s.Late.converted()).Options
	}
	switch s.Path {
	case "bulk":
		_, err = client.EnqueueMany(ctx, []kathikon.NewJob{job})
	case "schedule":
		err = client.Schedule(ctx, s.Task, kathikon.Schedule{Cron: "0 0 29 2 *", Job: job})
	default:
		stored, err := client.Enqueue(ctx, job)
		return stored.ID, err
	}
	return job.ID, err
}

func main() {
	client, err := kathikon.NewClient(kathikon.Config{})
	if err != nil {
		log.Fatal(err)
	}
	for steps := json.NewDecoder(os.Stdin); steps.More(); {
		var next step
		if err := steps.Decode(&next); err != nil {
			log.Fatal(err)
		}
		switch id, err := next.send(context.Background(), client); {
		case err == nil:
			fmt.Println("id", id)
		case errors.Is(err, kathikon.ErrInvalid):
			fmt.Println("raises")
		default:
			log.Fatal(err)
		}
	}
}
