package model

import (
	"cmp"
	"fmt"
	"math"
	"slices"
	"strings"
	"time"
)

// An Item is a key as a reader sees it. Value holds the [Fingerprint] of the value.
type Item struct {
	Key, Value string
	Revision   uint64
	TTL        time.Duration
}

// An Event is a change as a watcher sees it.
type Event struct {
	Item
	Deleted bool
	More    bool // More says that another event of the same transaction follows.
}

// A stored is an item with its expiry state. It is never modified in place, because the states of many steps share it.
type stored struct {
	Item
	renewed  uint64        // renewed is the index of the entry that last set or renewed the TTL.
	deadline time.Duration // deadline is a time on Store.clock, or 0 until a tick has started the TTL's countdown.
}

// A Store is the model's key-value store. Changes are copy-on-write, so a copy of a Store is a snapshot.
type Store struct {
	Revision uint64
	items    []*stored // The items are sorted by key.
	clock    time.Duration
}

// StoreOf returns a store with the revision and the items of a page. The items may be in any order.
func StoreOf(p Page) Store {
	s := Store{Revision: p.Revision}
	for _, item := range p.Items {
		s.items = append(s.items, &stored{Item: item})
	}
	slices.SortFunc(s.items, func(a, b *stored) int { return strings.Compare(a.Key, b.Key) })
	return s
}

func (s Store) find(key string) (int, bool) {
	return slices.BinarySearchFunc(s.items, key, func(record *stored, key string) int { return strings.Compare(record.Key, key) })
}

func (s Store) lookup(key string) stored {
	if at, found := s.find(key); found {
		return *s.items[at]
	}
	return stored{}
}

// Get returns the item of a key, or the zero Item if the key does not exist.
func (s Store) Get(key string) Item { return s.lookup(key).Item }

func (s *Store) set(record stored) {
	at, found := s.find(record.Key)
	if s.items = slices.Clone(s.items); found {
		s.items[at] = &record
	} else {
		s.items = slices.Insert(s.items, at, &record)
	}
}

// Apply executes any command other than a tick, and returns the response and the watch events.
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
	record := s.lookup(c.Key)
	record.Key, record.Value, record.Revision = c.Key, c.Value, s.Revision
	if c.TTL != 0 {
		record.TTL, record.renewed, record.deadline = max(0, c.TTL), index, 0
	}
	if at, _ := s.find(c.Key); c.Delete {
		s.items = slices.Concat(s.items[:at], s.items[at+1:])
	} else {
		s.set(record)
	}
	if !s.expires() {
		s.clock = 0
	}
	return Event{Item: Item{Key: c.Key, Value: c.Value, Revision: s.Revision}, Deleted: c.Delete}
}

func (s *Store) renew(index uint64, c Condition) Response {
	record := s.lookup(c.Key)
	switch {
	case record.TTL == 0:
		return Response{NotFound, record.Revision}
	case c.Revision != 0 && c.Revision != record.Revision:
		return Response{Mismatch, record.Revision}
	}
	record.renewed, record.deadline = index, 0
	s.set(record)
	return Response{Done, record.Revision}
}

func (s Store) expires() bool {
	return slices.ContainsFunc(s.items, func(record *stored) bool { return record.TTL > 0 })
}

// expiring returns the keys that have a TTL, in two lists. waiting has the keys whose countdown no tick has started yet, sorted by
// their last renewal. running has the other keys, sorted by deadline.
func (s Store) expiring() (waiting, running []stored) {
	for _, record := range s.items {
		if record.deadline > 0 {
			running = append(running, *record)
		} else if record.TTL > 0 {
			waiting = append(waiting, *record)
		}
	}
	slices.SortStableFunc(waiting, func(a, b stored) int { return cmp.Compare(a.renewed, b.renewed) })
	slices.SortStableFunc(running, func(a, b stored) int { return cmp.Compare(a.deadline, b.deadline) })
	return waiting, running
}

// tick advances the expiry clock, starts the countdown of waiting keys, and deletes expired keys, within the limits for one tick.
func (s *Store) tick(c *Command, settings *Settings) (_ Response, events []Event) {
	if s.expires() {
		s.clock = max(s.clock, c.Clock)
	}
	now := s.clock
	waiting, running := s.expiring()
	for _, record := range waiting[:min(len(waiting), settings.StartsPerTick)] {
		if record.renewed <= c.Seen {
			record.deadline = now + record.TTL
			s.set(record)
		}
	}
	for _, record := range running[:min(len(running), settings.DeletionsPerTick)] {
		if record.deadline <= now {
			events = append(events, s.change(0, Change{Key: record.Key, Delete: true}))
		}
	}
	return Response{Done, s.Revision}, events
}

// A Range selects the items of a read: a single key if Key is set, and otherwise the keys with Prefix that sort after After.
type Range struct {
	Key           string
	Prefix, After string
	Limit         int // A Limit of 0 means no limit.
	KeysOnly      bool
}

// A Page is the result of a read. When a single key is read, Revision is not set.
type Page struct {
	Items    []Item
	More     bool
	Revision uint64
	Cluster  uint64 // Cluster is the cluster ID in the response, or 0 if the response has no ID.
}

// Add appends an item to the page, and replaces its value with the value's [Fingerprint].
func (p *Page) Add(key string, value []byte, revision uint64, ttl time.Duration) {
	p.Items = append(p.Items, Item{key, Fingerprint(value), revision, ttl})
}

// Read returns the items in a range, up to the range's limit.
func (s Store) Read(r Range) (p Page) {
	if r.Key != "" {
		if item := s.Get(r.Key); item.Revision != 0 {
			p.Items = []Item{item}
		}
		return p
	}
	p.Revision = s.Revision
	for _, record := range s.items {
		if item := record.Item; item.Key > r.After && strings.HasPrefix(item.Key, r.Prefix) {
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

// shows reports whether a page is a correct response to a read of this state. A server may end a page early, after at least one item.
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

// difference describes the first difference between two pages.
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
