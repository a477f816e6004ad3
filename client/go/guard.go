package kathikon

import (
	"errors"
	"fmt"
	"runtime/debug"
)

// guard calls application code and returns its error. If the code panics or calls runtime.Goexit,
// guard returns an error with the stack trace. The code runs in a separate goroutine, because
// recover cannot stop Goexit.
func guard(code func() error) error {
	done := make(chan error, 1)
	go func() {
		err, hasReturned := errors.New("panic with a value that cannot be formatted"), false
		defer func() { done <- err }()
		defer func() {
			if hasReturned {
				return
			}
			cause := "runtime.Goexit or panic(nil) was called"
			if value := recover(); value != nil {
				defer func() { _ = recover() }() // formatting calls the value's methods
				cause = fmt.Sprintf("panic: %v", value)
			}
			err = fmt.Errorf("%s\n%s", cause, debug.Stack())
		}()
		err, hasReturned = code(), true
	}()
	return <-done
}

// callHook calls application code whose failure must not affect the job, and logs its panic.
func callHook(log Logger, name string, hook func()) {
	if crash := guard(func() error { hook(); return nil }); crash != nil {
		log.Error("kathikon: "+name+" panicked", "error", crash)
	}
}
