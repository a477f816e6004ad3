// Repeats an enqueue whose key another team has used, adds a dependent job, and cancels the first job.
package main

import (
	"context"
	"fmt"
	"log"

	"kathikon"
)

func check(err error) {
	if err != nil {
		log.Fatal(err)
	}
}

func main() {
	ctx := context.Background()
	client, err := kathikon.NewClient(kathikon.Config{})
	check(err)
	job := kathikon.NewJob{Task: "send", Options: kathikon.Options{Queue: "mail.go", Key: "go"}}
	first, err := client.Enqueue(ctx, job)
	check(err)
	again, err := client.Enqueue(ctx, job)
	check(err)
	job.Key, job.After = "", []string{first.ID}
	follower, err := client.Enqueue(ctx, job)
	check(err)
	check(client.Cancel(ctx, first.ID))
	fmt.Println(first.Outcome, again.Outcome, follower.Outcome)
}
