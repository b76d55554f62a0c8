package kv

import (
	"sync/atomic"

	"github.com/driftless-raft/driftless/internal/digest"
	"github.com/driftless-raft/driftless/internal/probe"
	"github.com/driftless-raft/driftless/raft"
)

// Store is the replicated store. It implements
// [github.com/driftless-raft/driftless/statemachine.Machine].
type Store struct {
	view    View
	epoch   atomic.Uint64 // of the nodes that no view has; programs may call View under a read lock
	history history
	answer  []byte
	changed func(key string, revision uint64, deleted bool) // or nil
}

// New is an empty store that remembers a number of events for watchers, at least one, but no
// more than 64 MiB of their keys and values.
func New(events int) *Store {
	return &Store{history: history{ring: make([]Event, max(events, 1))}}
}

// View is the store as it is now. The next changes copy what they change, so it should be taken only where it
// is needed.
func (s *Store) View() View {
	s.epoch.Add(1)
	return s.view
}

// Apply implements [statemachine.Machine].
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

// change takes the next revision to replace a key's record, which is empty if there is none.
func (s *Store) change(old record, c *Change) {
	if old != "" {
		s.view.items--
		s.view.bytes -= old.size()
		s.view.digest -= old.digest() // anew, so that memory that has changed is noticed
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

// Digest implements [statemachine.Digester].
func (s *Store) Digest() uint64 {
	return digest.Mix(s.view.digest+s.view.expiry.digest+s.view.expiry.clock, s.view.revision)
}
