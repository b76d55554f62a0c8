package kv

import (
	"fmt"
	"slices"
	"time"

	"github.com/driftless-raft/driftless/internal/protocol"
	"github.com/driftless-raft/driftless/raft"
)

// A transaction follows its first byte like this, with items as in a snapshot:
//
//	1 byte  the number of conditions
//	…       an item for each condition, without a value
//	…       an item for each change. In place of a revision it has a time to live in milliseconds, or one of these
const (
	keepsDeadline = 0
	dropsDeadline = 1<<64 - 2
	deletes       = 1<<64 - 1
)

// Forever is the time to live of a key that no longer expires.
const Forever time.Duration = -1

// A Condition holds if a key's item has a revision, or if there is no item and the revision is 0.
type Condition struct {
	Key      string
	Revision uint64
}

// A Change stores a value, or deletes a key.
type Change struct {
	Key    string
	Value  []byte
	Delete bool
	// TTL is the key's time to live from now on: a second to a year, or [Forever]. With 0 it keeps any deadline.
	TTL time.Duration
}

// AppendTransaction appends the command that makes all changes if all conditions hold, and otherwise none. It may have
// 128 of each, and as many bytes as the longest put. Each change takes a revision, unless it deletes a missing key.
//
// The response is [Done] with the store's revision, or [Mismatch] with the index of the first condition that fails.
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
