package kathikon

import (
	"errors"
	"strings"
)

// Kinds of errors, for use with errors.Is. The returned error is an *[Error], which holds the
// details.
var (
	ErrUnavailable    = errors.New("unavailable")         // no node responded in time and nothing changed; retry later
	ErrFull           = errors.New("full")                // the cluster accepts no new jobs; also matches ErrUnavailable
	ErrOutcomeUnknown = errors.New("outcome unknown")     // the call may have taken effect; Error.Job is safe to resend
	ErrInvalid        = errors.New("invalid")             // the request is invalid, so a retry will not help
	ErrRefused        = errors.New("refused")             // the access token is invalid or lacks a permission
	ErrNotFound       = errors.New("not found")           // the job, batch or other object does not exist
	ErrConflict       = errors.New("conflict")            // the current state forbids the call; see Error.Type
	ErrResultsGone    = errors.New("results are missing") // jobs were removed, are running again, or are hidden
	ErrResultDropped  = errors.New("result was dropped")  // the job has completed, but its result was too large or not JSON
	ErrNotEnded       = errors.New("not finished yet")    // the context was done before the job or batch finished
)

// Error describes a failed call. Extract it with errors.As.
type Error struct {
	Kind   error  // one of this package's Err values, or nil for an unexpected response
	Type   string // the API's error type, such as "duplicate"
	Status int    // HTTP status, or 0 if no node responded
	Detail string // human-readable message
	Field  string // name of the invalid field
	Holder string // id of the job holding the unique key
	Job    NewJob // the job whose enqueue failed; safe to pass to [Client.Enqueue] again
	cause  error
	member string // id of a duplicate that waits for the holder in its batch
	queue  string // from which the user may not claim
}

func (e *Error) Error() string { return "kathikon: " + e.Detail }

// Is reports whether the error is of the target kind, as in errors.Is(err, ErrInvalid).
func (e *Error) Is(target error) bool {
	return e.Kind == target || e.Kind == ErrFull && target == ErrUnavailable
}

// Unwrap returns the client-side cause, such as context.Canceled, or nil.
func (e *Error) Unwrap() error { return e.cause }

// asError returns the *Error that err wraps, or an empty one.
func asError(err error) *Error {
	found := &Error{}
	errors.As(err, &found)
	return found
}

// problem is the body of an error response.
type problem struct {
	Type, Title, Detail, Field, Holder, Member, Queue string
	Status, Line                                      int
}

func (p problem) error() *Error {
	kind := map[int]error{401: ErrRefused, 403: ErrRefused, 404: ErrNotFound, 409: ErrConflict,
		503: ErrUnavailable, 504: ErrOutcomeUnknown, 507: ErrFull}[p.Status]
	if kind == nil && p.Status < 500 {
		kind = ErrInvalid
	}
	return &Error{Kind: kind, Type: strings.TrimPrefix(p.Type, "urn:kathikon:"), Status: p.Status, Detail: or(p.Detail, p.Title),
		Field: p.Field, Holder: p.Holder, member: p.Member, queue: p.Queue}
}

// isForeign reports whether the problem is a proxy's 404, which must not pass for a lost job or session.
func (p problem) isForeign() bool { return p.Status == 404 && p.Type != "urn:kathikon:not_found" }

// isRetryable reports whether another node, or a later try, may succeed.
func (e *Error) isRetryable() bool { return e.Status == 503 || e.Status == 504 || e.Type == "cluster" }

// gaveUp returns the error for a call that ended without a definite response. maybeDone tells
// whether the call may have taken effect, and cause is the error of the caller's context, or nil.
func gaveUp(last error, maybeDone bool, cause error) *Error {
	end := &Error{Kind: ErrUnavailable, Type: "unavailable", Detail: "request timed out; last error: " + last.Error(), cause: cause}
	if maybeDone {
		end.Kind, end.Type = ErrOutcomeUnknown, "unknown"
	}
	return end
}
