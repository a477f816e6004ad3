// The Go driver. tests/bench/README.md describes its arguments.
package main

import (
	"context"
	"fmt"
	"os"
	"strconv"
	"strings"
	"time"

	kathikon "kathikon.example/kathikon.git/client/go"
)

type args struct {
	T   int64  `json:"t"`
	Pad string `json:"pad"`
}

// quiet omits the log line for each job, as the other queues' drivers do.
type quiet struct{}

func (quiet) Info(string, ...any)             {}
func (quiet) Warn(text string, about ...any)  { fmt.Fprintln(os.Stderr, text, about) }
func (quiet) Error(text string, about ...any) { fmt.Fprintln(os.Stderr, text, about) }

func must[T any](value T, err error) T {
	if err != nil {
		panic(err)
	}
	return value
}

func number(position int) int { return must(strconv.Atoi(os.Args[position])) }

func main() {
	ctx, pad := context.Background(), strings.Repeat("x", 84)
	noop := kathikon.NewTask[args, any]("noop", kathikon.Options{Queue: "bench"})
	client := must(kathikon.NewClient(kathikon.Config{}))
	enqueue := func(t int64) { must(noop.Enqueue(ctx, client, args{t, pad})) }
	switch os.Args[2] {
	case "work":
		config := kathikon.WorkerConfig{Concurrency: number(3), Prefetch: number(4), Log: quiet{}}
		worker := kathikon.NewWorker(client, config)
		noop.Handle(worker, func(_ context.Context, given args) (any, error) {
			if given.T > 0 {
				fmt.Println(float64(time.Now().UnixNano()-given.T) / 1e6)
			}
			return nil, nil
		})
		must(0, worker.Run(ctx))
	case "enqueue":
		for i := 0; i < number(3); i++ {
			go func() {
				for {
					enqueue(0)
				}
			}()
		}
		select {}
	case "pace":
		for {
			enqueue(time.Now().UnixNano())
			time.Sleep(5 * time.Millisecond)
		}
	}
}
