package service

import (
	"container/list"
	"slices"
)

// sleepers are the watchers that have seen every change. A change wakes only those whose prefix it has, and costs one
// lookup for each length of a prefix.
type sleepers struct {
	revision   uint64 // of the store
	history    uint64 // how many changes the store keeps
	progressAt uint64 // the revision before which no watcher is woken just to be on time
	byPrefix   map[string]map[*sleeper]struct{}
	lengths    []prefixLength
	byAge      list.List // of *sleeper
}

type prefixLength struct{ bytes, prefixes int }

// A sleeper is one watcher's sleep.
type sleeper struct {
	prefix string
	// revision is the store's when it begins. When it has ended, no key with the prefix has changed up to there.
	revision uint64
	woken    chan struct{}
	element  *list.Element // nil: it has ended
}

// changesPerProgress limits what idle watchers cost a write: after so many changes, one of them may be woken to tell its
// client the revision.
const changesPerProgress = 32

// add begins a sleep, which ends at once if the watcher has not seen every change.
func (s *sleepers) add(prefix string, seen uint64) *sleeper {
	one := &sleeper{prefix: prefix, revision: seen, woken: make(chan struct{})}
	if seen < s.revision {
		close(one.woken)
		return one
	}
	if s.byPrefix == nil {
		s.byPrefix = map[string]map[*sleeper]struct{}{}
	}
	if s.byPrefix[prefix] == nil {
		s.byPrefix[prefix] = map[*sleeper]struct{}{}
		s.countLength(len(prefix), 1)
	}
	s.byPrefix[prefix][one], one.element = struct{}{}, s.byAge.PushBack(one)
	return one
}

func (s *sleepers) countLength(bytes, change int) {
	at := slices.IndexFunc(s.lengths, func(l prefixLength) bool { return l.bytes == bytes })
	if at < 0 {
		s.lengths = append(s.lengths, prefixLength{bytes, change})
	} else if s.lengths[at].prefixes += change; s.lengths[at].prefixes == 0 {
		s.lengths = slices.Delete(s.lengths, at, at+1)
	}
}

// wake ends a sleep, unless it has ended.
func (s *sleepers) wake(one *sleeper) {
	if one.element == nil {
		return
	}
	s.byAge.Remove(one.element)
	if delete(s.byPrefix[one.prefix], one); len(s.byPrefix[one.prefix]) == 0 {
		delete(s.byPrefix, one.prefix)
		s.countLength(len(one.prefix), -1)
	}
	one.element, one.revision = nil, max(one.revision, s.revision)
	close(one.woken)
}

// changed takes in the next change of the store.
func (s *sleepers) changed(key string, revision uint64) {
	for _, length := range slices.Backward(s.lengths) { // wake may delete the present one
		if length.bytes <= len(key) {
			for one := range s.byPrefix[key[:length.bytes]] {
				s.wake(one)
			}
		}
	}
	if s.revision = revision; revision >= s.progressAt && s.wakeOldest(unmatchedMax) {
		s.progressAt = revision + changesPerProgress
	}
	s.wakeOlder(max(unmatchedMax, s.history/4*3)) // or its client could not resume at another server
}

// wakeOldest ends the longest sleep if it has lasted for some changes, and reports whether it has.
func (s *sleepers) wakeOldest(changes uint64) bool {
	if s.byAge.Len() == 0 {
		return false
	}
	oldest, _ := s.byAge.Front().Value.(*sleeper)
	if changes > 0 && oldest.revision+changes > s.revision {
		return false
	}
	s.wake(oldest)
	return true
}

// wakeOlder ends all sleeps that have lasted for some changes.
func (s *sleepers) wakeOlder(changes uint64) {
	for s.wakeOldest(changes) {
	}
}

func (s *sleepers) wakeAll() { s.wakeOlder(0) }
