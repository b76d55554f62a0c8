// Package clientprocess uses the client library from another process. Its source is compiled with the
// library of a released version, too: it may use only what every release has.
package clientprocess

import (
	"errors"

	"github.com/driftless-raft/driftless/client"
)

// A request asks the other process for one call of the library.
type request struct {
	Number    uint64 // Number is repeated in the answer.
	Call      string // put, delete, swap, get, range or watch
	Key       string // range: the key after which a page begins
	Value     []byte
	Revision  uint64 // Revision is the expected revision for swap, and the revision after which to begin for watch.
	Freshness string // linearizable, lease or stale
	TimeoutMs int64
}

// An answer is what the library has returned. A watch has an answer for each event.
type answer struct {
	Number   uint64
	Done     bool // Done means found or swapped. In an event, it means deleted.
	Items    []client.Item
	Revision uint64
	More     bool
	Failure  *failure
}

// A failure is a [client.Error].
type failure struct {
	Reason, Message string
	Unknown         bool
}

func failureOf(err error) *failure {
	var known *client.Error
	switch {
	case err == nil:
		return nil
	case errors.As(err, &known):
		return &failure{known.Reason, known.Error(), known.Unknown}
	}
	return &failure{Message: err.Error(), Unknown: true}
}

func (f *failure) err() error {
	if f == nil {
		return nil
	}
	return &client.Error{Reason: f.Reason, Message: f.Message, Unknown: f.Unknown}
}

// The kinds of reads, by their names in requests.
var freshness = map[string]client.Freshness{
	"linearizable": client.Linearizable, "lease": client.Lease, "stale": client.Stale(0),
}
