package kvjson

import (
	"errors"
	"fmt"
	"unicode/utf8"

	"github.com/driftless-raft/driftless/api"
)

// An Item is a key as the commands print it, as HTTP answers it, and as an import reads it. All three use these types, so
// an import knows every field that a script may have saved.
type Item struct {
	Key      string  `json:"key"`               // the key
	Value    *string `json:"value,omitempty"`   // the value, if it is UTF-8
	Base64   []byte  `json:"base64,omitempty"`  // the value in base64, if it is not UTF-8
	Revision uint64  `json:"revision"`          // the revision of the key's last change
	Deleted  bool    `json:"deleted,omitempty"` // only in a watch: true if the key was deleted
	TTL      string  `json:"ttl,omitempty"`     // the key's full TTL
	More     bool    `json:"more,omitempty"`    // only in a watch: its transaction has another change
}

// A Reading is the answer to a read of one key.
type Reading struct {
	Item
	Remaining string `json:"remaining,omitempty"` // the approximate time until the key expires, if the server reports it
	// only over HTTP, in a stale read without a leader: the entries of the log that are not applied
	Unapplied uint64 `json:"unapplied,omitempty"`
}

// ItemOf returns the JSON of a key, with or without its value.
func ItemOf(from *api.Item, withValue bool) Item {
	item := Item{Key: from.GetKey(), Revision: from.GetRevision(), TTL: FormatTTL(from.GetTtlMs())}
	switch {
	case !withValue:
	case utf8.Valid(from.GetValue()):
		item.Value = new(string(from.GetValue()))
	default:
		item.Base64 = from.GetValue()
	}
	return item
}

// A Progress is a line of a list or watch which says that everything up to a revision has been sent. Watches and the command
// line send it only on request, because a simple client takes every line for a key.
type Progress struct {
	Revision uint64 `json:"revision"`
	Progress bool   `json:"progress"` // It is always true.
}

// An Ending is the last line of an export that could otherwise be misread: an export without keys would look like the
// output of a command that has failed, and an incomplete export would look complete.
type Ending struct {
	Progress   bool `json:"progress,omitempty"` // The export is complete. The output of /v1/list ends with the same field.
	Incomplete bool `json:"incomplete,omitempty"`
}

// ownEntry reads a key that Driftless has written. A key that expires gets its whole time to live again. It
// returns nil for the [Ending] of a complete list.
func ownEntry(text []byte) (*api.Change, error) {
	var line struct {
		Reading
		Ending
		Delete bool `json:"delete"` // The line may be a change of a transaction.
	}
	line.TTL = "forever"
	if err := Decode(text, &line); err != nil {
		return nil, err
	}
	if line.Incomplete {
		return nil, errors.New("the export has failed before its end: export the keys again")
	}
	if line.Progress && line.Key == "" {
		return nil, nil
	}
	if line.Delete || line.Deleted {
		return nil, fmt.Errorf("an import can't delete %q", line.Key)
	}
	change := Change{Key: line.Key, Value: line.Value, Base64: line.Base64, TTL: &line.TTL}
	return change.message()
}
