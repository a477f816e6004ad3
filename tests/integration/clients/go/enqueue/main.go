// Enqueues one job and prints the outcome.
package main

import (
	"context"
	"fmt"
	"log"

	kathikon "kathikon.example/kathikon.git/client/go"
)

func main() {
	client, err := kathikon.NewClient(kathikon.Config{})
	if err != nil {
		log.Fatal(err)
	}
	job, err := client.Enqueue(context.Background(), kathikon.NewJob{Task: "w"})
	if err != nil {
		log.Fatal(err)
	}
	fmt.Println(job.Outcome)
}
