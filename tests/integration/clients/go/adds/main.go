// Adds enqueues jobs for another language and runs its own jobs, until FILE exists. Usage: adds OWN_QUEUE OTHER_QUEUE FILE
//
// It prints the number of enqueued jobs once all have completed correctly on their first attempt. Then it keeps working until
// SIGTERM.
package main

import (
	"context"
	"fmt"
	"log"
	"os"
	"time"

	kathikon "kathikon.example/kathikon.git/client/go"
)

type number struct {
	N int `json:"n"`
}

func produce(client *kathikon.Client, add kathikon.Task[number, int]) error {
	ctx, cancel := context.WithTimeout(context.Background(), 10*time.Minute) // ends only what hangs
	defer cancel()
	var made []*kathikon.Job[int]
	for {
		if _, err := os.Stat(os.Args[3]); err == nil {
			break
		}
		job, err := add.Enqueue(ctx, client, number{len(made)})
		if err != nil {
			return err
		}
		made = append(made, job)
		time.Sleep(10 * time.Millisecond)
	}
	for n, job := range made {
		if result, err := job.Result(ctx); result != n+1 || err != nil {
			return fmt.Errorf("%d and 1 is %d: %w", n, result, err)
		}
		if info, err := client.Get(ctx, job.ID); err != nil || info.Attempts != 1 || len(info.Errors) > 0 {
			return fmt.Errorf("%+v: %w", info, err)
		}
	}
	fmt.Println(len(made))
	return nil
}

func main() {
	client, err := kathikon.NewClient(kathikon.Config{})
	if err != nil {
		log.Fatal(err)
	}
	worker := kathikon.NewWorker(client, kathikon.WorkerConfig{Concurrency: 8})
	kathikon.NewTask[number, int]("add", kathikon.Options{Queue: os.Args[1]}).Handle(worker, func(_ context.Context, one number) (int, error) {
		return one.N + 1, nil
	})
	go func() {
		if err := produce(client, kathikon.NewTask[number, int]("add", kathikon.Options{Queue: os.Args[2]})); err != nil {
			log.Fatal(err)
		}
	}()
	worker.Main()
}
