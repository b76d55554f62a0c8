package kv

import (
	"sync/atomic"

	"github.com/driftless-raft/driftless/internal/checksum"
	"github.com/driftless-raft/driftless/internal/probe"
	"github.com/driftless-raft/driftless/raft"
)

// A Store is the key-value store as a state machine. Create it with [New]. It implements [statemachine.Machine],
// [statemachine.Freezer] and [statemachine.Digester].
//
// A Store is not safe for concurrent use. To read from other goroutines, give them a [View]. Responses and query
// results share one buffer, so each is valid only until the next call of Apply or Query.
type Store struct {
	view View
	// epoch marks the tree nodes that no view shares. It is atomic because applications may call View under a read
	// lock.
	epoch   atomic.Uint64
	history history
	answer  []byte
	// changed is the function that was passed to OnChange, or nil.
	changed func(key string, revision uint64, deleted bool)
}

// New returns an empty store at revision 0. The store retains the given number of recent events for [Store.Events], but
// always at least one event. The events take memory only once they exist, and the store discards them sooner
// if they take more than 64 MiB.
func New(events int) *Store {
	return &Store{history: history{most: max(events, 1)}}
}

// View returns the store's current contents, which later commands don't affect. The call itself copies nothing, but
// later commands have to copy the parts of the store that they change, so take a view only when you need it.
//
// Several goroutines may call View at once, for example under a read lock, as long as nothing changes the store
// meanwhile.
func (s *Store) View() View {
	s.epoch.Add(1)
	return s.view
}

// Apply executes a command that a function of this package has encoded, such as [Put] or [AppendTransaction], and
// returns a response for [ParseResponse]. An invalid command changes nothing, and has the outcome [Malformed] or
// [TooLarge].
func (s *Store) Apply(index raft.Index, command []byte) []byte {
	if probe.Enabled {
		defer s.probeInvariants(false)
	}
	switch {
	case len(command) > 0 && command[0] == transact:
		return s.transact(index, command[1:])
	case len(command) == tickBytes && command[0] == tick:
		return s.tick(command[1:])
	}
	c, outcome := parse(command)
	if outcome != Done {
		return s.respond(outcome, 0)
	}
	old, found := s.view.root.find(c.key)
	revision := uint64(0)
	if found {
		revision = old.revision()
	}
	switch {
	case c.what == renew:
		return s.renew(index, &c, revision)
	case c.what == compareAndSwap && c.expected != revision:
		return s.respond(Mismatch, revision)
	case c.what == remove && !found:
		return s.respond(NotFound, 0)
	}
	s.change(old, &Change{Key: c.key, Value: c.value, Delete: c.what == remove})
	return s.respond(Done, s.view.revision)
}

// change stores or deletes a key at the next revision. The argument old is the key's current record, or empty if the
// key does not exist.
func (s *Store) change(old record, c *Change) {
	if old != "" {
		s.view.items--
		s.view.bytes -= old.size()
		// The old record is hashed again, so that corrupted memory shows in the digest.
		s.view.digest -= old.digest()
	}
	s.view.revision++
	if s.changed != nil {
		s.changed(c.Key, s.view.revision, c.Delete)
	}
	if c.Delete {
		s.view.root = s.view.root.without(c.Key, s.epoch.Load())
		s.view.expiry.clear(c.Key, s.epoch.Load())
		s.history.add(Event{Deleted: true, Item: Item{Key: c.Key, Revision: s.view.revision}})
	} else {
		s.put(&Item{Key: c.Key, Value: c.Value, Revision: s.view.revision})
	}
}

func (s *Store) put(item *Item) {
	r := recordOf(item)
	s.view.root = s.view.root.with(r, s.epoch.Load())
	s.view.items++
	s.view.bytes += r.size()
	s.view.digest += r.digest()
	s.history.add(Event{Item: r.item()})
}

// Digest returns a hash of the replicated state: the items, their deadlines, the store's clock and its revision. It
// takes constant time.
func (s *Store) Digest() uint64 {
	return checksum.Mix(s.view.digest+s.view.expiry.digest+s.view.expiry.clock, s.view.revision)
}
