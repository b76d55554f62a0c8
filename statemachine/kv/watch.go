package kv

import "fmt"

// An Event describes one change to the store, for watchers. [Store.Events] returns the recent events.
type Event struct {
	// Item holds the key, its new value and the revision of the change. A deletion has no value.
	Item
	// Deleted is true if the key was deleted or has expired, and false if a value was stored.
	Deleted bool
	// More is true if the next event belongs to the same transaction.
	More bool `json:",omitzero"`
}

// A CompactedError reports that [Store.Events] was asked for events that the store no longer retains. The watcher must
// read the current state from a [View], and continue watching from the revision of that view.
type CompactedError struct {
	// Since is the revision after which events were requested.
	Since uint64
	// Oldest is the lowest revision that could have been requested. The store retains all events after it.
	Oldest uint64
}

// Error implements error.
func (e *CompactedError) Error() string {
	return fmt.Sprintf("kv: the events after revision %d are forgotten, those after %d are not: "+
		"list the keys again, and watch after the revision of the list, not that of a key", e.Since, e.Oldest)
}

const (
	// historyBytesMax limits the memory of a store's history, however many events the store was asked to retain. The
	// newest event is always retained.
	historyBytesMax = 64 << 20
	// eventBytes is what an event takes besides its key and value: the [Event] itself, the header of its record, and
	// the rounding of both allocations. It is a constant, so that all platforms retain the same events.
	eventBytes = 80
	// blockEvents is how many events the history allocates and frees at a time.
	blockEvents = 64
)

// A history holds the most recent events. It keeps them in blocks, so that its memory follows what it holds, and so that
// growing never copies the events.
type history struct {
	// most is how many events the history may hold.
	most int
	// blocks holds the events after revision oldest, up to and including revision last. Each block begins at a multiple
	// of blockEvents, and the first block has the place for revision oldest+1.
	blocks []*[blockEvents]Event
	oldest uint64
	last   uint64
	// bytes is the memory that the events take.
	bytes int
}

// at returns the place of the event with a revision after h.oldest. It allocates the next block if that is needed.
func (h *history) at(revision uint64) *Event {
	block := revision/blockEvents - (h.oldest+1)/blockEvents
	if block == uint64(len(h.blocks)) {
		h.blocks = append(h.blocks, new([blockEvents]Event))
	}
	return &h.blocks[block][revision%blockEvents]
}

func (h *history) add(e Event) {
	h.last = e.Revision
	*h.at(h.last) = e
	h.bytes += e.bytes()
	for h.last-h.oldest > uint64(h.most) || h.bytes > historyBytesMax && h.last-h.oldest > 1 {
		h.drop()
	}
}

// continueLast notes in the newest event that another event of the same transaction follows.
func (h *history) continueLast() { h.at(h.last).More = true }

// drop forgets the oldest event.
func (h *history) drop() {
	e := h.at(h.oldest + 1)
	h.bytes -= e.bytes()
	*e = Event{}
	h.oldest++
	if (h.oldest+1)%blockEvents == 0 {
		h.blocks[0] = nil
		h.blocks = h.blocks[1:]
	}
}

func (e *Event) bytes() int { return eventBytes + len(e.Key) + len(e.Value) }

// restartAfter discards all events, so that the history continues after the given revision.
func (h *history) restartAfter(revision uint64) {
	*h = history{most: h.most, oldest: revision, last: revision}
}

// Events appends the events after revision since to the slice into, and returns the extended slice. The events are in
// revision order and have no gaps. Events appends no more than most of them, so the result may end in the middle of a
// transaction, as [Event.More] shows.
//
// Events does not wait: if the store has no revision after since, it appends nothing. If the first requested event is
// no longer retained, it returns into unchanged and a [*CompactedError]. The caller must not modify the events' values.
func (s *Store) Events(into []Event, since uint64, most int) ([]Event, error) {
	h := &s.history
	if since < h.oldest {
		return into, &CompactedError{Since: since, Oldest: h.oldest}
	}
	for revision := since + 1; revision > since && revision <= h.last && most > 0; revision++ {
		into = append(into, *h.at(revision))
		most--
	}
	return into, nil
}

// OnChange sets the function that [Store.Apply] calls for each change, with the key, the revision of the change and
// whether the key is deleted. It replaces any earlier function, and nil removes the function.
//
// Unlike [Store.Events], the function sees every change, even if one command makes more changes than the store retains.
// It runs in the middle of the command, so it must not use the store. Loading a snapshot does not call it.
func (s *Store) OnChange(changed func(key string, revision uint64, deleted bool)) {
	s.changed = changed
}
