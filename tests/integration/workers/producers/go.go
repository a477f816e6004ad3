// The conformance producer for the Go package.
package main

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"log"
	"net"
	"os"
	"reflect"
	"strings"
	"sync"
	"time"

	kathikon "kathikon.example/kathikon.git/client/go"
)

type job struct {
	Task    string
	Args    any
	Options options
}

type options struct {
	kathikon.Options
	Lease, Delay float64
	At           int64
	MaxAttempts  int        `json:"max_attempts"`
	UniqueUntil  any        `json:"unique_until"`
	IfFailed     string     `json:"if_failed"`
	GroupLimit   int        `json:"group_limit"`
	GroupOrdered bool       `json:"group_ordered"`
	GroupRate    [2]float64 `json:"group_rate"`
	ExpiresIn    float64    `json:"expires_in"`
	ExpiresAt    int64      `json:"expires_at"`
}

func duration(seconds float64) time.Duration { return time.Duration(seconds*1000) * time.Millisecond }

func moment(seconds int64) time.Time {
	if seconds == 0 {
		return time.Time{}
	}
	return time.Unix(seconds, 0)
}

func (given options) converted() kathikon.Options {
	o := given.Options
	o.Lease, o.Delay, o.ExpiresIn = duration(given.Lease), duration(given.Delay), duration(given.ExpiresIn)
	o.At, o.ExpiresAt = moment(given.At), moment(given.ExpiresAt)
	o.MaxAttempts, o.IfFailed, o.GroupLimit, o.GroupOrdered = given.MaxAttempts, given.IfFailed, given.GroupLimit, given.GroupOrdered
	o.GroupRate = kathikon.Rate{Count: int(given.GroupRate[0]), Period: duration(given.GroupRate[1])}
	o.UniqueUntil, _ = given.UniqueUntil.(string)
	span, _ := given.UniqueUntil.(float64)
	o.UniqueFor = duration(span)
	return o
}

// traceKey is the context key for the trace headers of a command.
type traceKey struct{}

func inject(ctx context.Context, carrier kathikon.Carrier) {
	headers, _ := ctx.Value(traceKey{}).(map[string]string)
	for name, value := range headers {
		carrier.Set(name, value)
	}
}

func enqueue(ctx context.Context, client *kathikon.Client, do string, given []job) (any, error) {
	var jobs []kathikon.NewJob
	for _, one := range given {
		jobs = append(jobs, kathikon.NewJob{Task: one.Task, Args: one.Args, Options: one.Options.converted()})
	}
	if do == "bulk" {
		return client.EnqueueMany(ctx, jobs)
	}
	made, err := client.Enqueue(ctx, jobs[0])
	return made.Outcome, err
}

// arguments holds the arguments of all management calls.
type arguments struct {
	ID                              string
	Name, Reason, Unique, Prefix    string
	Queue, Task, Tag, Group, Batch  json.RawMessage
	States                          []string
	Schedules                       map[string]kathikon.Schedule
	Queues                          map[string]map[string]any
	DryRun                          bool `json:"dry_run"`
	Defaults, Options, Copy, Beside options
	Endless, IDs                    []string
}

func text(raw json.RawMessage) (value string) {
	_ = json.Unmarshal(raw, &value)
	return value
}

func (a arguments) selection(jobs kathikon.Selection) kathikon.Selection {
	type S = kathikon.Selection
	for raw, filter := range map[*json.RawMessage]func(S, string) S{&a.Queue: S.Queue, &a.Task: S.Task, &a.Tag: S.Tag, &a.Group: S.Group, &a.Batch: S.Batch} {
		if *raw != nil {
			jobs = filter(jobs, text(*raw))
		}
	}
	if a.States != nil {
		return jobs.States(a.States...)
	}
	return jobs
}

func settingsOf(given map[string]any) (settings kathikon.QueueSettings) {
	for key, value := range given {
		field := reflect.ValueOf(&settings).Elem().FieldByNameFunc(func(name string) bool { return strings.EqualFold(name, strings.ReplaceAll(key, "_", "")) })
		switch value := value.(type) {
		case string:
			field.SetString(value)
		case []any:
			settings.Rate = kathikon.Rate{Count: int(value[0].(float64)), Period: duration(value[1].(float64))}
		case float64:
			if field.SetInt(int64(value)); field.Kind() == reflect.Int64 {
				field.SetInt(int64(duration(value)))
			}
		case nil:
			if key == "rate" {
				settings.Rate.Count = kathikon.Reset
			} else if field.CanInt() {
				field.SetInt(kathikon.Reset)
			}
		}
	}
	return settings
}

func (a arguments) declaration() kathikon.Declaration {
	queues := map[string]kathikon.QueueSettings{}
	for name, given := range a.Queues {
		queues[name] = settingsOf(given)
	}
	for name, schedule := range a.Schedules {
		schedule.Job = kathikon.NewTask[any, any]("t").Job(nil)
		a.Schedules[name] = schedule
	}
	return kathikon.Declaration{Prefix: a.Prefix, Schedules: a.Schedules, Queues: queues, DryRun: a.DryRun}
}

func collect[Row any](each func(context.Context, func(*Row) error) error) (rows []*Row, err error) {
	err = each(context.Background(), func(row *Row) error { rows = append(rows, row); return nil })
	return rows, err
}

// submit builds a job, sets the later options in its fields, and enqueues it.
func (a arguments) submit(ctx context.Context, client *kathikon.Client) (string, error) {
	job := kathikon.NewTask[any, any]("t", a.Defaults.converted()).Job(nil, a.Options.converted())
	for _, later := range []kathikon.Options{{ID: a.ID}, a.Copy.converted(), a.Beside.converted()} {
		for from, i := reflect.ValueOf(later), 0; i < from.NumField(); i++ {
			if !from.Field(i).IsZero() {
				reflect.ValueOf(&job.Options).Elem().Field(i).Set(from.Field(i))
			}
		}
	}
	made, err := client.Enqueue(ctx, job)
	return made.ID, err
}

var anyTask = kathikon.NewTask[any, any]("t")

func (a arguments) results(ctx context.Context, client *kathikon.Client) ([]any, error) {
	for _, id := range a.Endless {
		go anyTask.Find(client, id).Wait(ctx)
	}
	var waits sync.WaitGroup
	results := make([]any, len(a.IDs))
	for i, id := range a.IDs {
		waits.Add(1)
		go func(i int, id string) {
			defer waits.Done()
			results[i], _ = anyTask.Find(client, id).Result(ctx)
		}(i, id)
	}
	_, err := anyTask.Enqueue(ctx, client, nil, kathikon.Options{Queue: text(a.Queue)})
	waits.Wait()
	return results, err
}

func manage(client *kathikon.Client, call string, a arguments) (result any, err error) {
	ctx, jobs := context.Background(), a.selection(client.Jobs())
	switch call {
	case "declare":
		return client.Declare(ctx, a.declaration())
	case "result":
		return anyTask.Find(client, a.ID).Result(ctx)
	case "wait":
		return nil, anyTask.Find(client, a.ID).Wait(ctx)
	case "submit":
		return a.submit(ctx, client)
	case "results":
		return a.results(ctx, client)
	case "find":
		return client.FindUnique(ctx, a.Unique, text(a.Queue))
	case "queue":
		return client.Queue(ctx, a.Name)
	case "queues":
		return collect(client.Queues)
	case "schedules":
		return collect(client.Schedules)
	case "workers":
		return client.Workers(ctx)
	case "list":
		return collect(jobs.Each)
	case "full":
		return collect(jobs.Full().Each)
	case "first":
		_ = jobs.Each(ctx, func(job *kathikon.Info) error { result = job; return errors.New("stop") })
		return result, nil
	case "count":
		return jobs.Count(ctx)
	case "cancel_all":
		return jobs.CancelAll(ctx)
	case "retry_all":
		return jobs.RetryAll(ctx)
	case "delete_all":
		return jobs.DeleteAll(ctx)
	case "pause_queue":
		return nil, client.PauseQueue(ctx, a.Name, a.Reason)
	}
	return nil, map[string]func(context.Context, string) error{"resume_queue": client.ResumeQueue, "pause_schedule": client.PauseSchedule,
		"resume_schedule": client.ResumeSchedule, "delete_schedule": client.DeleteSchedule}[call](ctx, a.Name)
}

func printResult(result any, err error) {
	if errors.Is(err, kathikon.ErrInvalid) {
		result = "invalid: " + err.Error()
	} else if errors.Is(err, kathikon.ErrResultDropped) {
		result = "dropped: " + strings.TrimPrefix(err.Error(), "kathikon: ")
	} else if errors.As(err, new(*kathikon.JobError)) {
		result = "failed: " + err.Error()
	} else if errors.Is(err, kathikon.ErrRefused) {
		result = "refused"
	} else if err != nil {
		result = err.Error()
	}
	_ = json.NewEncoder(os.Stdout).Encode(result)
}

func main() {
	net.DefaultResolver = &net.Resolver{PreferGo: true, Dial: func(context.Context, string, string) (net.Conn, error) {
		return net.Dial("udp", "127.0.0.1:"+os.Getenv("DNS_PORT"))
	}}
	client, err := kathikon.NewClient(kathikon.Config{Tracing: &kathikon.Tracing{Inject: inject}})
	if err != nil {
		log.Fatal(err)
	}
	for input := json.NewDecoder(os.Stdin); input.More(); {
		var command struct {
			Do    string
			Jobs  []job
			Trace map[string]string
			Call  string
			With  arguments
		}
		if err = input.Decode(&command); err != nil {
			log.Fatal(err)
		}
		if command.Call != "" {
			printResult(manage(client, command.Call, command.With))
			continue
		}
		ctx := context.WithValue(context.Background(), traceKey{}, command.Trace)
		switch outcome, err := enqueue(ctx, client, command.Do, command.Jobs); {
		case errors.Is(err, kathikon.ErrInvalid):
			fmt.Println("invalid")
		case errors.Is(err, kathikon.ErrOutcomeUnknown):
			fmt.Println("unknown:", err)
		case err != nil:
			fmt.Println(err)
		default:
			fmt.Println(outcome)
		}
	}
}
