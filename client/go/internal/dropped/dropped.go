// Package dropped handles the marker that a job stores instead of a result that is too large or not JSON.
package dropped

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
)

const key, maxResultBytes = "kathikon_dropped_result", 64 << 10

// Marker returns the marker for a cause, which must not contain the result.
func Marker(cause string) json.RawMessage {
	text, _ := json.Marshal(map[string]string{key: fmt.Sprintf("%.200s", cause)}) // encoding strings cannot fail
	return text
}

// Cause returns the cause in a stored result, and whether the result is a marker.
func Cause(result json.RawMessage) (cause string, isDropped bool) {
	var object map[string]any
	if bytes.Contains(result, []byte(key)) && json.Unmarshal(result, &object) == nil && len(object) == 1 {
		cause, isDropped = object[key].(string)
	}
	return cause, isDropped
}

// Check takes a result's encoding, and returns why the result cannot be stored, or "".
func Check(text []byte, err error) (cause string) {
	switch {
	case errors.As(err, new(*json.MarshalerError)): // the method's error can contain the result
	case errors.As(err, new(*json.UnsupportedTypeError)) || errors.As(err, new(*json.UnsupportedValueError)):
		return "the result is not JSON: " + err.Error()
	case err == nil && len(text) > maxResultBytes:
		return fmt.Sprintf("the result has %d bytes, but the limit is %d", len(text), maxResultBytes)
	case err == nil:
		return ""
	}
	return "the result is not JSON: its encoding method failed"
}
