package kv

import "fmt"

// Event is a change: a value stored or, if Deleted, a key removed. Its revision is
// that of the change.
type Event struct {
	Item
	Deleted bool
	// More says that the next event belongs to the same transaction.
	More bool `json:",omitzero"`
}

// CompactedError is returned to a watcher that asks for events the store no longer
// remembers. It has to read what it watches again, and to continue from the revision of
// what it has read.
type CompactedError struct {
	Since  uint64 // what was asked for
	Oldest uint64 // events after this revision are remembered
}

// Error implements error.
func (e *CompactedError) Error() string {
	return fmt.Sprintf("kv: the events after revision %d are forgotten, those after %d are not: read again and continue from there", e.Since, e.Oldest)
}

// historyBytesMax is how many bytes of keys and values a store remembers for watchers, beside
// the last event, however many events it is to remember.
const historyBytesMax = 64 << 20

// A history is the last so many events, in a ring by revision.
type history struct {
	ring   []Event
	oldest uint64 // events after this revision are held
	last   uint64
	bytes  int // of their keys and values
}

func (h *history) add(e Event) {
	if h.last-h.oldest == uint64(len(h.ring)) {
		h.drop()
	}
	h.last = e.Revision
	h.ring[h.last%uint64(len(h.ring))] = e
	for h.bytes += e.bytes(); h.bytes > historyBytesMax && h.last-h.oldest > 1; {
		h.drop()
	}
}

// continueLast marks the last event as one whose transaction has more.
func (h *history) continueLast() { h.ring[h.last%uint64(len(h.ring))].More = true }

// drop forgets the oldest event.
func (h *history) drop() {
	h.oldest++
	e := &h.ring[h.oldest%uint64(len(h.ring))]
	h.bytes -= e.bytes()
	*e = Event{}
}

func (e *Event) bytes() int { return len(e.Key) + len(e.Value) }

// restartAfter begins anew after a revision.
func (h *history) restartAfter(revision uint64) {
	clear(h.ring)
	h.oldest, h.last, h.bytes = revision, revision, 0
}

// Events appends the events after a revision, in their order and without a gap, but
// at most so many, and returns the extended slice. It returns a [CompactedError] if
// the first of them is no longer remembered. A revision the store has not reached has
// no events after it.
func (s *Store) Events(into []Event, since uint64, most int) ([]Event, error) {
	h := &s.history
	if since < h.oldest {
		return into, &CompactedError{Since: since, Oldest: h.oldest}
	}
	for revision := since + 1; revision > since && revision <= h.last && most > 0; revision++ {
		into = append(into, h.ring[revision%uint64(len(h.ring))])
		most--
	}
	return into, nil
}

// OnChange sets a function that [Store.Apply] calls for each change, also if a command has more of them than the store
// remembers. The function runs in the middle of the command, and must not use the store. A load does not call it.
func (s *Store) OnChange(changed func(key string, revision uint64, deleted bool)) {
	s.changed = changed
}
