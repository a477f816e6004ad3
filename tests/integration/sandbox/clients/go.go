// The Go client of test_clients.py.
package main

import (
	"bufio"
	"context"
	"fmt"
	"log"
	"os"

	kathikon "kathikon.example/kathikon.git/client/go"
)

func main() {
	client, err := kathikon.NewClient(kathikon.Config{})
	if err != nil {
		log.Fatal(err)
	}
	mail := kathikon.NewTask[struct{}, int]("mail", kathikon.Options{Queue: os.Args[1]})
	for input := bufio.NewScanner(os.Stdin); input.Scan(); {
		if _, err := mail.Enqueue(context.Background(), client, struct{}{}); err != nil {
			log.Fatal(err)
		}
		fmt.Println("enqueued")
	}
	worker := kathikon.NewWorker(client, kathikon.WorkerConfig{})
	mail.Handle(worker, func(context.Context, struct{}) (int, error) { return fmt.Println("ran") })
	worker.Main()
}
