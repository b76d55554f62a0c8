package typed

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"reflect"

	"github.com/driftless-raft/driftless/client"
)

// A RejectionError is the text of an error that the state's Apply or Query has returned.
type RejectionError string

// Error implements error.
func (r RejectionError) Error() string { return string(r) }

// Apply is [client.Client.Apply] for a [Machine]: it applies a command exactly once, and returns the response.
func Apply[Response any](ctx context.Context, c *client.Client, command any) (Response, error) {
	return call[Response](command, func(encoded []byte) ([]byte, error) { return c.Apply(ctx, encoded) })
}

// Query is [client.Client.Query] for a [Machine].
func Query[Answer any](ctx context.Context, c *client.Client, question any, freshness client.Freshness) (Answer, error) {
	return call[Answer](question, func(encoded []byte) ([]byte, error) { return c.Query(ctx, encoded, freshness) })
}

func call[Out any](in any, send func([]byte) ([]byte, error)) (none Out, err error) {
	request, err := json.Marshal(pointerTo(in))
	if err == nil && hasReplacedBytes(request) {
		err = errors.New("a string is not UTF-8, and JSON would change it: use []byte")
	}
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
	pointer := reflect.New(reflect.TypeOf(value))
	pointer.Elem().Set(reflect.ValueOf(value))
	return pointer.Interface()
}

// hasReplacedBytes reports whether [json.Marshal] has replaced bytes of a string. It escapes U+FFFD only then. JSON that
// a value supplies itself, as a [json.RawMessage] does, is refused too if it has that escape.
func hasReplacedBytes(encoded []byte) bool {
	return bytes.Contains(bytes.ReplaceAll(encoded, []byte(`\\`), nil), []byte(`\ufffd`))
}

// Decode returns the result or the [RejectionError] that a [Machine] has answered with, for tests that see its bytes.
func Decode[Result any](reply []byte) (none Result, err error) {
	var decoded struct {
		Result Result          `json:"result"`
		Error  *RejectionError `json:"error"`
	}
	if err := json.Unmarshal(reply, &decoded); err != nil {
		return none, fmt.Errorf("typed: the request was carried out, but its result is no %T: %w", none, err)
	}
	if decoded.Error != nil {
		return none, *decoded.Error
	}
	return decoded.Result, nil
}
