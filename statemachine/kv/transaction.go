package kv

import (
	"fmt"
	"slices"
	"time"

	"github.com/driftless-raft/driftless/internal/protocol"
	"github.com/driftless-raft/driftless/raft"
)

// After its first byte, a transaction has this layout, with items encoded as in a snapshot:
//
//	1 byte  the number of conditions
//	…       an item for each condition, without a value
//	…       an item for each change
//
// In place of a revision, the item of a change has a TTL in milliseconds, or one of these constants.
const (
	keepsDeadline = 0
	dropsDeadline = 1<<64 - 2
	deletes       = 1<<64 - 1
)

// Forever is the [Change.TTL] that removes a key's TTL, so that the key no longer expires.
const Forever time.Duration = -1

// A Condition is a requirement on one key that must hold for a transaction to take effect.
type Condition struct {
	// Key is the key to check.
	Key string
	// Revision is the revision that the key's item must have, or 0 if the key must not exist.
	Revision uint64
}

// A Change is one write of a transaction. It stores a value or deletes a key.
type Change struct {
	// Key is the key to change.
	Key string
	// Value is the value to store.
	Value []byte
	// Delete deletes the key instead of storing a value. Value must then be empty, and TTL must be 0.
	Delete bool
	// TTL is the key's new time to live, from one second to 366 days, and is rounded up to whole milliseconds.
	// [Forever] removes the key's TTL. With 0, the key keeps any deadline that it has.
	TTL time.Duration
}

// AppendTransaction appends a transaction command to the slice to, and returns the extended slice. If all conditions
// hold, the command makes all changes atomically, and otherwise it changes nothing. Each change gets its own revision,
// except that deleting a key that does not exist has no effect.
//
// The response is [Done] with the store's revision after the transaction, or [Mismatch] with the index in conditions of
// the first condition that fails.
//
// A transaction may have 128 conditions and 128 changes, and may change each key only once. Its keys and values, plus
// 14 bytes for each condition and change, may add up to [KeyBytesMax] + [ValueBytesMax] + 14 bytes, so the largest put
// just fits. AppendTransaction returns nil and an error if a limit is exceeded or a [Change] is invalid. For a key or a
// value of invalid length, the error is a [*KeySizeError] or a [*ValueSizeError].
func AppendTransaction(to []byte, conditions []Condition, changes []Change) ([]byte, error) {
	if err := checkTransaction(conditions, changes); err != nil {
		return nil, err
	}
	to = append(to, transact, byte(len(conditions)))
	for _, c := range conditions {
		to = appendItem(to, &Item{Key: c.Key, Revision: c.Revision})
	}
	for _, c := range changes {
		item := Item{Key: c.Key, Value: c.Value, Revision: uint64((c.TTL + time.Millisecond - 1) / time.Millisecond)}
		switch {
		case c.Delete:
			item.Revision = deletes
		case c.TTL == Forever:
			item.Revision = dropsDeadline
		}
		to = appendItem(to, &item)
	}
	return to, nil
}

func checkTransaction(conditions []Condition, changes []Change) error {
	if max(len(conditions), len(changes)) > protocol.TransactionPartsMax {
		return fmt.Errorf("kv: a transaction has at most %d conditions and as many changes, not %d and %d",
			protocol.TransactionPartsMax, len(conditions), len(changes))
	}
	bytes := 0
	for _, c := range conditions {
		if err := checkSizeLimits(c.Key, nil); err != nil {
			return err
		}
		bytes += itemBytes + len(c.Key)
	}
	for i, c := range changes {
		switch err := checkSizeLimits(c.Key, c.Value); {
		case err != nil:
			return err
		case c.Delete && (c.TTL != 0 || len(c.Value) > 0):
			return fmt.Errorf("kv: the deletion of %q has a value or a time to live", c.Key)
		case c.TTL != 0 && c.TTL != Forever && (c.TTL < protocol.MinTTL || c.TTL > protocol.MaxTTL):
			return fmt.Errorf("kv: a time to live is a second to a year, not %v", c.TTL)
		case slices.ContainsFunc(changes[:i], func(earlier Change) bool { return earlier.Key == c.Key }):
			return fmt.Errorf("kv: the transaction changes %q twice", c.Key)
		}
		bytes += itemBytes + len(c.Key) + len(c.Value)
	}
	if bytes > protocol.TransactionBytesMax {
		return fmt.Errorf("kv: a transaction has at most %d bytes, not %d", protocol.TransactionBytesMax, bytes)
	}
	return nil
}

func parseTransaction(body []byte) (conditions []Condition, changes []Change, valid bool) {
	if len(body) == 0 {
		return nil, nil, false
	}
	for rest := body[1:]; len(rest) > 0; {
		var item Item
		item, rest, valid = cutItem(rest)
		if !valid {
			return nil, nil, false
		}
		change := Change{Key: item.Key, Value: item.Value}
		switch {
		case len(conditions) < int(body[0]):
			conditions = append(conditions, Condition{item.Key, item.Revision})
			continue
		case item.Revision == deletes:
			change.Delete = true
		case item.Revision == dropsDeadline:
			change.TTL = Forever
		case item.Revision != keepsDeadline:
			change.TTL = time.Duration(min(item.Revision, 1<<40)) * time.Millisecond
		}
		changes = append(changes, change)
	}
	return conditions, changes, len(conditions) == int(body[0]) && checkTransaction(conditions, changes) == nil
}

func (s *Store) transact(index raft.Index, body []byte) []byte {
	conditions, changes, valid := parseTransaction(body)
	if !valid {
		return s.respond(Malformed, 0)
	}
	for i, c := range conditions {
		if item, _ := s.view.Get(c.Key); item.Revision != c.Revision {
			return s.respond(Mismatch, uint64(i))
		}
	}
	before := s.view.revision
	for _, c := range changes {
		old, found := s.view.root.find(c.Key)
		if c.Delete && !found {
			continue
		}
		if s.view.revision > before {
			s.history.continueLast()
		}
		s.change(old, &c)
		switch {
		case c.TTL == Forever:
			s.view.expiry.clear(c.Key, s.epoch.Load())
		case c.TTL > 0:
			s.view.expiry.set(c.Key, c.TTL, unstarted|uint64(index), s.epoch.Load())
		}
	}
	return s.respond(Done, s.view.revision)
}
