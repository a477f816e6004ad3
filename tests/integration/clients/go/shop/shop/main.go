// Shop is a web service with an embedded worker. POST /orders?key=KEY accepts an order, even while the cluster is down, and
// GET /receipt?key=KEY waits for the order's receipt. Usage: shop ADDRESS
package main

import (
	"context"
	"encoding/json"
	"fmt"
	"log"
	"net/http"
	"os"
	"os/signal"
	"sync"
	"syscall"

	"example.com/billing"
	kathikon "kathikon.example/kathikon.git/client/go"
)

type shop struct {
	client *kathikon.Client
	orders sync.Map // maps a key to its *kathikon.Job[string]
}

func (s *shop) order(r *http.Request) (string, error) {
	var items []billing.Item
	if err := json.NewDecoder(r.Body).Decode(&items); err != nil {
		return "", err
	}
	key := r.URL.Query().Get("key")
	job, err := billing.Checkout.Enqueue(r.Context(), s.client, items, kathikon.Options{Key: key, Meta: "<web>"})
	if err == nil {
		s.orders.Store(key, job)
	}
	return job.Outcome, err
}

func (s *shop) receipt(r *http.Request) (string, error) {
	job, isKnown := s.orders.Load(r.URL.Query().Get("key"))
	if !isKnown {
		return "", kathikon.ErrNotFound
	}
	id, err := job.(*kathikon.Job[string]).Result(r.Context())
	if err != nil {
		return "", err
	}
	batch := s.client.FindBatch(id)
	if err = batch.Wait(r.Context()); err != nil {
		return "", err
	}
	return billing.Receipt.Find(s.client, batch.JobID).Result(r.Context())
}

func route(path string, respond func(*http.Request) (string, error)) {
	http.HandleFunc(path, func(w http.ResponseWriter, r *http.Request) {
		if text, err := respond(r); err != nil {
			http.Error(w, err.Error(), http.StatusInternalServerError)
		} else {
			fmt.Fprintln(w, text)
		}
	})
}

func main() {
	client, err := kathikon.NewClient(kathikon.Config{})
	if err != nil {
		log.Fatal(err)
	}
	service := &shop{client: client}
	route("/orders", service.order)
	route("/receipt", service.receipt)
	go func() { log.Fatal(http.ListenAndServe(os.Args[1], nil)) }()

	ctx, stop := signal.NotifyContext(context.Background(), syscall.SIGTERM)
	defer stop()
	worker := kathikon.NewWorker(client, kathikon.WorkerConfig{})
	billing.Handle(worker, client)
	if err := worker.Run(ctx); err != nil {
		log.Fatal(err)
	}
}
