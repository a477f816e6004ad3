package kathikon

import (
	"fmt"
	"reflect"
	"strings"
)

const maxCauses = 64 // errors that a failure's reason considers

// explained is an error whose message includes its causes. Unlike the error that it wraps, it is
// safe to format.
type explained struct {
	reason string
	cause  error
}

func (e explained) Error() string { return e.reason }
func (e explained) Unwrap() error { return e.cause }

// explain returns err with the message that becomes a failure's reason: the message of err,
// followed by a line for each wrapped or joined error whose message is not already included.
func explain(err error) error {
	reason := ""
	walk(err, maxCauses, func(one error) bool {
		if text := message(one); reason == "" {
			reason = text
		} else if !strings.Contains(reason, text) {
			reason += "\ncaused by: " + text
		}
		return len(reason) < maxReasonBytes
	})
	return explained{truncate(reason, maxReasonBytes), err}
}

// message returns the error's message, or describes the error if its Error method fails.
func message(err error) (text string) {
	crash := guard(func() error { text = err.Error(); return nil })
	if crash == nil {
		return or(text, fmt.Sprintf("%T with an empty message", err))
	} else if value := reflect.ValueOf(err); value.Kind() == reflect.Pointer && value.IsNil() {
		return fmt.Sprintf("a nil %T was returned as an error; return a plain nil for success", err)
	}
	return fmt.Sprintf("the Error method of %T failed: %v", err, crash)
}

// walk visits err and the errors that it wraps or joins, in the order of errors.As. It stops when
// visit returns false, after limit errors, or when one of their methods panics.
func walk(err error, limit int, visit func(error) bool) {
	var descend func(error) bool
	descend = func(one error) bool {
		if one == nil {
			return true
		} else if limit--; limit < 0 || !visit(one) {
			return false
		}
		switch wrapper := one.(type) {
		case interface{ Unwrap() error }:
			return descend(wrapper.Unwrap())
		case interface{ Unwrap() []error }:
			for _, member := range wrapper.Unwrap() {
				if !descend(member) {
					return false
				}
			}
		}
		return true
	}
	_ = guard(func() error { descend(err); return nil }) // the errors before the panic were visited
}

// truncate returns text as valid UTF-8 of at most the given number of bytes.
func truncate(text string, bytes int) string {
	if text = strings.ToValidUTF8(text, "\ufffd"); len(text) > bytes {
		text = strings.ToValidUTF8(text[:bytes], "")
	}
	return text
}
