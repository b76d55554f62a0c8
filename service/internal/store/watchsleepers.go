package store

import (
	"container/list"
	"slices"
	"sort"
)

// sleepers holds the watchers that have seen every change, and are waiting for the next one. The mutex of the [Machine]
// guards it. It solves three problems.
//
// First, a write must not wake thousands of watchers that have no interest in it. So sleepers are indexed by prefix,
// and a change wakes only those whose prefix its key has. That costs one map lookup for each distinct prefix length, and
// one for all watches of single keys. Below, such a key counts as a prefix that no longer key has: see [watchedKeys].
//
// Second, a burst of changes to other keys must not end a watch by pushing its position out of the history. So a prefix
// is tracked for as long as it has a watch, even while the watcher is awake. Tracking records the gaps, which are the
// ranges of revisions in which the prefix did not change. A watcher skips the gaps, and so needs the history only for
// its own changes, however many others happen while it reads or sends:
//
//	revision   10  11  12  13  14  15  16  17  18
//	key        a/  b/  b/  b/  a/  b/  a/  b/  b/
//	for "a/"       <---gap-->      gap last
//
// Third, a client can resume at another server only from a revision that is still in that server's history. So a
// watcher that has slept through many changes is woken to send its client the present revision.
//
// The invariants are:
//
//   - revision is the store's revision, except while a snapshot is being loaded.
//   - Each sleeper is listed both under its prefix and in byAge, and no key with its prefix has changed during its
//     sleep.
//   - A prefix is in byPrefix exactly while it has users. Unless it is exact, it is also counted in lengths.
type sleepers struct {
	// revision is the revision of the store's last change.
	revision uint64
	// history is how many changes the store retains.
	history uint64
	// progressAt is the earliest revision at which another watcher is woken only to report its progress, unless that
	// watcher is about to fall out of the history. See [changesPerProgress].
	progressAt uint64
	byPrefix   map[watchedKeys]*trackedPrefix
	lengths    []prefixLength
	// byAge lists each *sleeper, beginning with the one that has slept longest.
	byAge list.List
}

// A prefixLength counts the tracked prefixes that have a given length in bytes.
type prefixLength struct{ bytes, prefixes int }

// A trackedPrefix holds the sleepers of one prefix, and records at which revisions no key with the prefix has changed.
type trackedPrefix struct {
	// users counts the watches and the sleeps that need the prefix to be tracked.
	users    int
	sleeping map[*sleeper]struct{}
	// last is a revision after which no key with the prefix has changed.
	last uint64
	// gaps are the ranges between the prefix's changes up to last, in order.
	gaps []unchangedRange
}

// A sleeper represents one sleep of one watcher.
type sleeper struct {
	prefix watchedKeys
	// revision is how far the watcher had read when the sleep began. The end of the sleep advances it to the latest
	// revision up to which no key with the prefix has changed.
	revision uint64
	// woken is closed when the sleep ends.
	woken chan struct{}
	// element is the sleeper's place in byAge, or nil once the sleep has ended.
	element *list.Element
}

// changesPerProgress limits how much idle watchers slow down writes. Normally, at most one of them is woken per so many
// changes to send its client the present revision.
const changesPerProgress = 32

// add begins a sleep for a watcher that has read all changes up to the revision seen. If the store is already past that
// revision, the sleep ends at once.
func (s *sleepers) add(prefix watchedKeys, seen uint64) *sleeper {
	one := &sleeper{prefix: prefix, revision: seen, woken: make(chan struct{})}
	if seen < s.revision {
		close(one.woken)
		return one
	}
	s.track(prefix).sleeping[one], one.element = struct{}{}, s.byAge.PushBack(one)
	return one
}

// track records the changes of a prefix from now until a matching call of untrack.
func (s *sleepers) track(prefix watchedKeys) *trackedPrefix {
	if s.byPrefix == nil {
		s.byPrefix = map[watchedKeys]*trackedPrefix{}
	}
	tracked := s.byPrefix[prefix]
	if tracked == nil {
		tracked = &trackedPrefix{sleeping: map[*sleeper]struct{}{}, last: s.revision}
		s.byPrefix[prefix] = tracked
		s.countLength(prefix, 1)
	}
	tracked.users++
	return tracked
}

func (s *sleepers) untrack(prefix watchedKeys) {
	tracked := s.byPrefix[prefix]
	tracked.users--
	if tracked.users == 0 {
		delete(s.byPrefix, prefix)
		s.countLength(prefix, -1)
	}
}

// skip returns the latest revision up to which a prefix is known not to have changed since the revision after. If
// nothing is known, it returns after itself.
func (s *sleepers) skip(prefix watchedKeys, after uint64) uint64 {
	tracked := s.byPrefix[prefix]
	if tracked == nil {
		return after
	}
	// Without this call, a prefix that no longer changes would keep its gaps in memory.
	s.trim(tracked)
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

// trim drops each gap that is followed by a change which the store no longer retains. Such a gap is useless, because a
// watcher that skipped it could not read that change.
func (s *sleepers) trim(tracked *trackedPrefix) {
	for len(tracked.gaps) > 0 && tracked.gaps[0].until+s.history < s.revision {
		tracked.gaps = tracked.gaps[1:]
	}
	if len(tracked.gaps) == 0 {
		tracked.gaps = nil
	}
}

// countLength adds change to the number of tracked prefixes that are as long as the given prefix.
func (s *sleepers) countLength(prefix watchedKeys, change int) {
	if prefix.isExact {
		return
	}
	bytes := len(prefix.text)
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

// wake ends a sleep, and advances the sleeper's revision past the changes that it has slept through. It does nothing if
// the sleep has already ended.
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

// changed records the store's next change. It wakes the watchers of the key, and watchers that are due to report their
// progress. It wakes the former before it advances s.revision, so that they don't skip the change.
func (s *sleepers) changed(key string, revision uint64) {
	// The loop runs backwards, because waking a sleeper may delete the present length from the slice.
	for _, length := range slices.Backward(s.lengths) {
		if length.bytes <= len(key) {
			s.matched(watchedKeys{text: key[:length.bytes]}, revision)
		}
	}
	s.matched(watchedKeys{text: key, isExact: true}, revision)
	s.revision = revision
	if revision >= s.progressAt && s.wakeOldest(unmatchedMax) {
		s.progressAt = revision + changesPerProgress
	}
	// A watcher that is about to fall out of the history is woken regardless of progressAt, because its client could
	// otherwise not resume at another server.
	s.wakeOlder(max(unmatchedMax, s.history/4*3))
}

// matched records that the store's next change is to a key with a prefix, and wakes the sleepers of that prefix.
func (s *sleepers) matched(prefix watchedKeys, revision uint64) {
	tracked := s.byPrefix[prefix]
	if tracked == nil {
		return
	}
	if tracked.last < s.revision {
		s.trim(tracked)
		tracked.gaps = append(tracked.gaps, unchangedRange{tracked.last, s.revision})
	}
	tracked.last = revision
	for one := range tracked.sleeping {
		s.wake(one)
	}
}

// loaded records that the store has loaded a snapshot. Because any key may have changed, it wakes all sleepers and
// forgets all gaps.
func (s *sleepers) loaded(revision uint64) {
	s.wakeAll()
	s.revision = revision
	for _, tracked := range s.byPrefix {
		tracked.last, tracked.gaps = revision, nil
	}
}

// wakeOldest ends the longest sleep if that sleep has lasted for at least the given number of changes. It reports
// whether it has ended a sleep.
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

// wakeOlder ends all sleeps that have lasted for at least the given number of changes.
func (s *sleepers) wakeOlder(changes uint64) {
	for s.wakeOldest(changes) {
	}
}

func (s *sleepers) wakeAll() { s.wakeOlder(0) }
