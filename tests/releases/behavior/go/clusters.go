// A task in a second cluster.
package main

import (
	"os"

	"kathikon"
)

func init() {
	moreTasks = append(moreTasks, func(worker *kathikon.Worker) {
		second := must(kathikon.NewClient(kathikon.Config{URL: os.Getenv("SECOND_URL")}))
		kathikon.NewTask[combination, string]("remote", kathikon.Options{Queue: "remote"}).On(second).Handle(worker, work)
	})
}
