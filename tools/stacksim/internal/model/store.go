package model

import (
	"cmp"
	"fmt"
	"math"
	"slices"
	"strings"
	"time"
)

// An Item is a key as a reader sees it, with the label of its value.
type Item struct {
	Key, Value string
	Revision   uint64
	TTL        time.Duration
}

// An Event is a change as a watcher sees it.
type Event struct {
	Item
	Deleted bool
	More    bool // the transaction has a further event
}

// A stored item never changes.
type stored struct {
	Item
	renewed  uint64        // the entry that last gave it its whole time
	deadline time.Duration // on the store's clock; 0 until a tick has seen that entry
}

// A Store is the keys. A copy of it stays as it is.
type Store struct {
	Revision uint64
	items    []*stored // by key
	clock    time.Duration
}

// StoreOf returns the store that a page shows whole, in any order.
func StoreOf(p Page) Store {
	s := Store{Revision: p.Revision}
	for _, item := range p.Items {
		s.items = append(s.items, &stored{Item: item})
	}
	slices.SortFunc(s.items, func(a, b *stored) int { return strings.Compare(a.Key, b.Key) })
	return s
}

func (s Store) find(key string) (int, bool) {
	return slices.BinarySearchFunc(s.items, key, func(one *stored, key string) int { return strings.Compare(one.Key, key) })
}

func (s Store) lookup(key string) stored {
	if at, found := s.find(key); found {
		return *s.items[at]
	}
	return stored{}
}

// Get returns the item of a key, which is zero if there is none.
func (s Store) Get(key string) Item { return s.lookup(key).Item }

func (s *Store) set(one stored) {
	at, found := s.find(one.Key)
	if s.items = slices.Clone(s.items); found {
		s.items[at] = &one
	} else {
		s.items = slices.Insert(s.items, at, &one)
	}
}

// Apply carries out any command but a tick.
func (s *Store) Apply(index uint64, c *Command) (Response, []Event) {
	switch {
	case c.Kind == Invalid:
		return Response{Malformed, 0}, nil
	case c.Kind == Renew:
		return s.renew(index, c.If[0]), nil
	case c.Kind == Delete && s.Get(c.Then[0].Key).Revision == 0:
		return Response{NotFound, 0}, nil
	}
	for number, condition := range c.If {
		switch revision := s.Get(condition.Key).Revision; {
		case revision == condition.Revision:
		case c.Kind == Swap:
			return Response{Mismatch, revision}, nil
		default:
			return Response{Mismatch, uint64(number)}, nil
		}
	}
	var events []Event
	for _, change := range c.Then {
		if !change.Delete || s.Get(change.Key).Revision != 0 {
			events = append(events, s.change(index, change))
		}
	}
	for i := range events {
		events[i].More = i < len(events)-1
	}
	return Response{Done, s.Revision}, events
}

func (s *Store) change(index uint64, c Change) Event {
	s.Revision++
	one := s.lookup(c.Key)
	one.Key, one.Value, one.Revision = c.Key, c.Value, s.Revision
	if c.TTL != 0 {
		one.TTL, one.renewed, one.deadline = max(0, c.TTL), index, 0
	}
	if at, _ := s.find(c.Key); c.Delete {
		s.items = slices.Concat(s.items[:at], s.items[at+1:])
	} else {
		s.set(one)
	}
	if !s.expires() {
		s.clock = 0
	}
	return Event{Item: Item{Key: c.Key, Value: c.Value, Revision: s.Revision}, Deleted: c.Delete}
}

func (s *Store) renew(index uint64, c Condition) Response {
	one := s.lookup(c.Key)
	switch {
	case one.TTL == 0:
		return Response{NotFound, one.Revision}
	case c.Revision != 0 && c.Revision != one.Revision:
		return Response{Mismatch, one.Revision}
	}
	one.renewed, one.deadline = index, 0
	s.set(one)
	return Response{Done, one.Revision}
}

func (s Store) expires() bool {
	return slices.ContainsFunc(s.items, func(one *stored) bool { return one.TTL > 0 })
}

// expiring returns the keys whose time has yet to start, the oldest first, and the others, the most urgent first.
func (s Store) expiring() (waiting, running []stored) {
	for _, one := range s.items {
		if one.deadline > 0 {
			running = append(running, *one)
		} else if one.TTL > 0 {
			waiting = append(waiting, *one)
		}
	}
	slices.SortStableFunc(waiting, func(a, b stored) int { return cmp.Compare(a.renewed, b.renewed) })
	slices.SortStableFunc(running, func(a, b stored) int { return cmp.Compare(a.deadline, b.deadline) })
	return waiting, running
}

func (s *Store) tick(c *Command, settings *Settings) (_ Response, events []Event) {
	if s.expires() {
		s.clock = max(s.clock, c.Clock)
	}
	now := s.clock
	waiting, running := s.expiring()
	for _, one := range waiting[:min(len(waiting), settings.StartsPerTick)] {
		if one.renewed <= c.Seen {
			one.deadline = now + one.TTL
			s.set(one)
		}
	}
	for _, one := range running[:min(len(running), settings.DeletionsPerTick)] {
		if one.deadline <= now {
			events = append(events, s.change(0, Change{Key: one.Key, Delete: true}))
		}
	}
	return Response{Done, s.Revision}, events
}

// A Range selects the items of a read: that of one key, or else those with a prefix.
type Range struct {
	Key           string
	Prefix, After string
	Limit         int // 0: none
	KeysOnly      bool
}

// A Page is what a read shows. That of one key has no revision.
type Page struct {
	Items    []Item
	More     bool
	Revision uint64
	Cluster  uint64 // 0: not named
}

// Add adds an item.
func (p *Page) Add(key string, value []byte, revision uint64, ttl time.Duration) {
	p.Items = append(p.Items, Item{key, Label(value), revision, ttl})
}

// Read returns the longest page of a range.
func (s Store) Read(r Range) (p Page) {
	if r.Key != "" {
		if item := s.Get(r.Key); item.Revision != 0 {
			p.Items = []Item{item}
		}
		return p
	}
	p.Revision = s.Revision
	for _, one := range s.items {
		if item := one.Item; item.Key > r.After && strings.HasPrefix(item.Key, r.Prefix) {
			if p.More = r.Limit > 0 && len(p.Items) == r.Limit; p.More {
				break
			}
			if r.KeysOnly {
				item.Value = ""
			}
			p.Items = append(p.Items, item)
		}
	}
	return p
}

// shows reports whether a page is a right answer. A server may end one early, after its first item.
func (s Store) shows(r Range, got *Page) bool {
	if r.Key == "" && got.Revision != s.Revision {
		return false
	}
	if got.More && len(got.Items) > 0 {
		r.Limit = min(cmp.Or(r.Limit, math.MaxInt), len(got.Items))
	}
	want := s.Read(r)
	return got.More == want.More && slices.Equal(got.Items, want.Items)
}

// difference describes the first one between two pages.
func difference(got, want Page) string {
	same := 0
	for same < min(len(got.Items), len(want.Items)) && got.Items[same] == want.Items[same] {
		same++
	}
	describe := func(p Page) string {
		return fmt.Sprintf("%+v at revision %d (more: %t)", p.Items[same:min(same+1, len(p.Items))], p.Revision, p.More)
	}
	return fmt.Sprintf("after %d equal items it has %s, and the model %s", same, describe(got), describe(want))
}
