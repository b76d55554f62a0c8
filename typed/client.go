package typed

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"reflect"

	"github.com/driftless-raft/driftless/client"
	"github.com/driftless-raft/driftless/internal/protocol"
)

// A RejectionError is an error that the Apply or Query method of a [State] has returned, as the client receives it.
// Only the error's text reaches the client, so [errors.Is] can't match the original error. A command or query that the
// server can't decode is also reported as a RejectionError.
//
// If the text takes more than 8,000 bytes as JSON, it is cut to 1,000 characters.
type RejectionError string

// Error returns the text of the original error.
func (r RejectionError) Error() string { return string(r) }

func init() { protocol.DeclareOutcomeType[RejectionError]() }

// A Cluster is the way to the servers that run a [Machine]. It is a [*client.Client], or, in a server's own process, its
// [*github.com/driftless-raft/driftless/service.Service].
type Cluster interface {
	Apply(ctx context.Context, command []byte) ([]byte, error)
	Query(ctx context.Context, query []byte, freshness client.Freshness) ([]byte, error)
}

// Apply sends a command to a cluster that runs a [Machine], and returns the response of the state's Apply method. It
// encodes the command as JSON and calls the Apply method of c, which retries until ctx is done and applies the command
// only once.
//
// The command must have the type that the state's Apply method takes, which the compiler can't check. For example, a
// []byte in place of a string arrives as base64. Response must be the type that the method returns. So that clients and
// servers can have different versions, fields that the response lacks stay zero, and fields that Response lacks are
// dropped.
//
// If the state's Apply method returns an error, Apply returns a [RejectionError]. Errors of c are returned
// unchanged. A command that JSON would alter is not sent. Any other error means that the command was applied, but its
// response could not be encoded or decoded.
func Apply[Response any](ctx context.Context, c Cluster, command any) (Response, error) {
	return call[Response](command, func(encoded []byte) ([]byte, error) { return c.Apply(ctx, encoded) })
}

// Query sends a read-only query to a cluster that runs a [Machine], and returns the result of the state's Query method.
// It encodes the query as JSON and calls the Query method of c with the given consistency mode. The rules for types and
// errors are the same as for [Apply].
func Query[Answer any](ctx context.Context, c Cluster, question any, freshness client.Freshness) (Answer, error) {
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

// pointerTo returns a pointer to a copy of a value. Without a pointer, package json would skip marshalling methods that
// have a pointer receiver.
func pointerTo(value any) any {
	if value == nil {
		return nil
	}
	return addressable(reflect.ValueOf(value)).Addr().Interface()
}

// Decode decodes the bytes with which a [Machine] has responded to a command or query. It returns the result of the
// state's method, or that method's error as a [RejectionError]. It returns another error if the bytes don't hold a
// Result. A number that is decoded into an interface becomes a [json.Number].
//
// A command or query that the server could not decode also gives a RejectionError. Any other error does not mean that a
// command was rejected: the command may have taken effect, and only its result could not be encoded or decoded.
//
// [Apply] and [Query] call Decode for you. Call it yourself if you get the bytes in another way, as in a test or from
// [github.com/driftless-raft/driftless/server.LeaderTerm.Propose].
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
	decoder.UseNumber() // A float64 would round large integers.
	if err := decoder.Decode(&result); err != nil {
		return none, fmt.Errorf("typed: the request was carried out, but its result is no %T: %w", none, err)
	}
	return result, nil
}
