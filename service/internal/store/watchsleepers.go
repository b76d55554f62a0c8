package store

import (
	"container/list"
	"slices"
	"sort"
)

// sleepers are the watchers that have seen every change. A change wakes only those whose prefix it has, and costs one
// lookup for each length of a prefix.
//
// A prefix stays tracked while its watchers are awake. So a watcher needs the store's history only for its own changes,
// however many others happen while it reads or sends.
type sleepers struct {
	revision   uint64 // of the store
	history    uint64 // how many changes the store keeps
	progressAt uint64 // the revision before which no watcher is woken just to be on time
	byPrefix   map[string]*trackedPrefix
	lengths    []prefixLength
	byAge      list.List // of *sleeper
}

type prefixLength struct{ bytes, prefixes int }

// A trackedPrefix says at which revisions no key with a prefix has changed.
type trackedPrefix struct {
	users    int // watches and sleeps
	sleeping map[*sleeper]struct{}
	last     uint64           // no key has changed after this revision
	gaps     []unchangedRange // between the changes up to last, in order
}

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
	s.track(prefix).sleeping[one], one.element = struct{}{}, s.byAge.PushBack(one)
	return one
}

// track has the changes of a prefix noted until a matching call of untrack.
func (s *sleepers) track(prefix string) *trackedPrefix {
	if s.byPrefix == nil {
		s.byPrefix = map[string]*trackedPrefix{}
	}
	tracked := s.byPrefix[prefix]
	if tracked == nil {
		tracked = &trackedPrefix{sleeping: map[*sleeper]struct{}{}, last: s.revision}
		s.byPrefix[prefix] = tracked
		s.countLength(len(prefix), 1)
	}
	tracked.users++
	return tracked
}

func (s *sleepers) untrack(prefix string) {
	tracked := s.byPrefix[prefix]
	tracked.users--
	if tracked.users == 0 {
		delete(s.byPrefix, prefix)
		s.countLength(len(prefix), -1)
	}
}

// skip returns the latest revision up to which a prefix is known to have had no change after the given one.
func (s *sleepers) skip(prefix string, after uint64) uint64 {
	tracked := s.byPrefix[prefix]
	if tracked == nil {
		return after
	}
	s.trim(tracked) // Otherwise a prefix that has become quiet would keep its gaps.
	if after >= tracked.last {
		return max(after, s.revision)
	}
	gaps := tracked.gaps
	at := sort.Search(len(gaps), func(i int) bool { return gaps[i].until > after })
	if at < len(gaps) && gaps[at].after <= after {
		return gaps[at].until
	}
	return after
}

// trim drops the gaps that lead to a change which the store has forgotten.
func (s *sleepers) trim(tracked *trackedPrefix) {
	for len(tracked.gaps) > 0 && tracked.gaps[0].until+s.history < s.revision {
		tracked.gaps = tracked.gaps[1:]
	}
	if len(tracked.gaps) == 0 {
		tracked.gaps = nil
	}
}

func (s *sleepers) countLength(bytes, change int) {
	at := slices.IndexFunc(s.lengths, func(l prefixLength) bool { return l.bytes == bytes })
	if at < 0 {
		s.lengths = append(s.lengths, prefixLength{bytes, change})
		return
	}
	s.lengths[at].prefixes += change
	if s.lengths[at].prefixes == 0 {
		s.lengths = slices.Delete(s.lengths, at, at+1)
	}
}

// wake ends a sleep, unless it has ended.
func (s *sleepers) wake(one *sleeper) {
	if one.element == nil {
		return
	}
	s.byAge.Remove(one.element)
	delete(s.byPrefix[one.prefix].sleeping, one)
	s.untrack(one.prefix)
	one.element, one.revision = nil, max(one.revision, s.revision)
	close(one.woken)
}

// changed takes in the next change of the store.
func (s *sleepers) changed(key string, revision uint64) {
	for _, length := range slices.Backward(s.lengths) { // wake may delete the present one
		if length.bytes > len(key) {
			continue
		}
		if tracked := s.byPrefix[key[:length.bytes]]; tracked != nil {
			s.matched(tracked, revision)
		}
	}
	s.revision = revision
	if revision >= s.progressAt && s.wakeOldest(unmatchedMax) {
		s.progressAt = revision + changesPerProgress
	}
	s.wakeOlder(max(unmatchedMax, s.history/4*3)) // or its client could not resume at another server
}

// matched takes in the next change of the store for a prefix that its key has.
func (s *sleepers) matched(tracked *trackedPrefix, revision uint64) {
	if tracked.last < s.revision {
		s.trim(tracked)
		tracked.gaps = append(tracked.gaps, unchangedRange{tracked.last, s.revision})
	}
	tracked.last = revision
	for one := range tracked.sleeping {
		s.wake(one)
	}
}

// loaded takes in a snapshot, which may have changed any key.
func (s *sleepers) loaded(revision uint64) {
	s.wakeAll()
	s.revision = revision
	for _, tracked := range s.byPrefix {
		tracked.last, tracked.gaps = revision, nil
	}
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
