// Steps and checkpoints.
package main

import (
	"context"
	"strings"

	"kathikon"
)

func step(size int) func(context.Context, string) error {
	return func(ctx context.Context, name string) error {
		_, err := kathikon.Step(ctx, name, func(context.Context) (string, error) {
			note(ctx, name)
			return strings.Repeat("x", size), nil
		})
		return err
	}
}

func init() {
	uses["step"], uses["large step"] = step(1), step(40_000)
	uses["handled large step"] = func(ctx context.Context, name string) error {
		if uses["large step"](ctx, name) != nil {
			note(ctx, "handled")
		}
		return nil
	}
	uses["checkpoint"] = func(ctx context.Context, name string) error {
		var saved string
		if _, err := kathikon.Current(ctx).LoadCheckpoint(&saved); err != nil || saved == name {
			return err
		}
		note(ctx, name)
		return kathikon.Current(ctx).SaveCheckpoint(name)
	}
}
