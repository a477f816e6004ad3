// Package billing is a library that defines tasks. It is a separate module, so its users get Kathikon as an indirect dependency.
package billing

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"

	kathikon "kathikon.example/kathikon.git/client/go"
)

// Item is one line of an order.
type Item struct {
	Name  string
	Cents int
}

var (
	queue = kathikon.Options{Queue: "billing"}
	// Checkout charges each item of an order, and returns the id of the batch of charges.
	Checkout = kathikon.NewTask[[]Item, string]("billing.checkout", queue)
	// Receipt runs after all charges of an order have finished.
	Receipt = kathikon.NewTask[any, string]("billing.receipt", queue)
	charge  = kathikon.NewTask[Item, int]("billing.charge", queue)
)

// Handle registers the library's handlers.
func Handle(worker *kathikon.Worker, client *kathikon.Client) {
	Checkout.Handle(worker, func(ctx context.Context, items []Item) (string, error) { return checkout(ctx, client, items) })
	Receipt.Handle(worker, receipt)
	charge.Handle(worker, func(_ context.Context, item Item) (int, error) {
		if item.Cents > 10_000 {
			return 0, kathikon.Discard(errors.New("card declined"))
		}
		return item.Cents, nil
	})
}

// checkout is interrupted after the first charge of its first attempt. The batch's key keeps the retry from charging twice.
func checkout(ctx context.Context, client *kathikon.Client, items []Item) (string, error) {
	job, then := kathikon.Current(ctx), Receipt.Job(nil)
	batch, err := client.Batch(ctx, kathikon.NewBatch{Key: job.ID, Then: &then, When: "ended"}, func(batch *kathikon.Batch) error {
		for i, item := range items {
			if i == 1 && job.Attempt == 1 {
				return kathikon.RetryAfter(0, errors.New("the database connection was reset"))
			}
			if _, err := batch.Enqueue(ctx, charge.Job(item)); err != nil {
				return err
			}
		}
		return nil
	})
	return batch.ID, err
}

func receipt(ctx context.Context, _ any) (string, error) {
	batch, err := kathikon.Current(ctx).UpstreamBatch()
	if err != nil {
		return "", err
	}
	total, declined := 0, []string{}
	err = batch.Results(ctx, func(member *kathikon.Info) error {
		var item Item
		err := json.Unmarshal(member.Args, &item)
		if member.State == "completed" {
			total += item.Cents
		} else {
			declined = append(declined, item.Name)
		}
		return err
	})
	return fmt.Sprintf("%d cents charged, declined: %v", total, declined), err
}
