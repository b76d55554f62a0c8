package typed

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"reflect"

	"github.com/driftless-raft/driftless/client"
	"github.com/driftless-raft/driftless/internal/outcome"
)

// A RejectionError is the text of an error that the state's Apply or Query has returned. A text whose JSON has
// more than 8,000 bytes is cut to 1,000 characters.
type RejectionError string

// Error implements error.
func (r RejectionError) Error() string { return string(r) }

func init() { outcome.DeclareType[RejectionError]() }

// Apply is [client.Client.Apply] for a [Machine]: it applies a command exactly once, and returns the response.
// A command that JSON would change is not sent. It must have the type that the state takes: a []byte in place of a string
// arrives as base64. Response must be the type that the state returns: so that versions can differ, its other fields stay
// zero, and what it has no place for is dropped.
func Apply[Response any](ctx context.Context, c *client.Client, command any) (Response, error) {
	return call[Response](command, func(encoded []byte) ([]byte, error) { return c.Apply(ctx, encoded) })
}

// Query is [client.Client.Query] for a [Machine].
func Query[Answer any](ctx context.Context, c *client.Client, question any, freshness client.Freshness) (Answer, error) {
	return call[Answer](question, func(encoded []byte) ([]byte, error) { return c.Query(ctx, encoded, freshness) })
}

func call[Out any](in any, send func([]byte) ([]byte, error)) (none Out, err error) {
	request, err := encode(pointerTo(in))
	if err != nil {
		return none, fmt.Errorf("typed: nothing was sent: %w", err)
	}
	reply, err := send(request)
	if err != nil {
		return none, err
	}
	return Decode[Out](reply)
}

// pointerTo returns a pointer to a copy of a value. Without one, JSON skips methods that have a pointer receiver.
func pointerTo(value any) any {
	if value == nil {
		return nil
	}
	return addressable(reflect.ValueOf(value)).Addr().Interface()
}

// Decode returns the result or the [RejectionError] that a [Machine] has answered with, for tests that see its bytes.
// In an interface, a number is a [json.Number].
func Decode[Result any](reply []byte) (none Result, err error) {
	var decoded struct {
		Result json.RawMessage `json:"result"`
		Error  *RejectionError `json:"error"`
		Done   bool            `json:"done"`
	}
	if json.Unmarshal(reply, &decoded) != nil || decoded.Result == nil && decoded.Error == nil {
		return none, fmt.Errorf("typed: the request was carried out, but its result is no %T: the servers do not run a typed.Machine", none)
	}
	if decoded.Error != nil && decoded.Done {
		return none, errors.New("typed: " + string(*decoded.Error))
	}
	if decoded.Error != nil {
		return none, *decoded.Error
	}
	var result Result
	decoder := json.NewDecoder(bytes.NewReader(decoded.Result))
	decoder.UseNumber() // a float64 would round large integers
	if err := decoder.Decode(&result); err != nil {
		return none, fmt.Errorf("typed: the request was carried out, but its result is no %T: %w", none, err)
	}
	return result, nil
}
