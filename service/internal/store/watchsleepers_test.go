package store

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
)

func TestAChangeWakesOnlyTheWatchersOfItsKey(t *testing.T) {
	var s sleepers
	prefixes, all := []string{"", "a", "ab", "ab", "abc", "b"}, []*sleeper(nil)
	for _, prefix := range prefixes {
		all = append(all, s.add(watchedKeys{text: prefix}, 0))
	}
	s.changed("x", 1)
	s.changed("ab", 2)
	var got []string
	for _, one := range all {
		if isClosed(one.woken) {
			got = append(got, fmt.Sprint(one.prefix.text, "@", one.revision))
		}
	}
	if want := []string{"@0", "a@1", "ab@1", "ab@1"}; !slices.Equal(got, want) {
		t.Errorf("got %q, want %q", got, want)
	}
}

func TestAChangeDoesNotWakeTheWatcherOfAShorterKey(t *testing.T) {
	var s sleepers
	one := s.add(watchedKeys{text: "a", isExact: true}, 0)
	s.changed("ab", 1)
	s.changed("ab", 2)
	s.changed("a", 3)
	if !isClosed(one.woken) || one.revision != 2 {
		t.Errorf("got woken %v after revision %d, want it woken after revision 2", isClosed(one.woken), one.revision)
	}
}

func TestEveryIdleWatcherIsWokenBeforeTheHistoryHasPassedIt(t *testing.T) {
	const history = 10_000
	s := sleepers{history: history}
	for range 10_000 {
		s.add(watchedKeys{text: "idle"}, 0)
	}
	for revision := range uint64(history - 1) {
		s.changed("other", revision+1)
	}
	if got := s.byAge.Len(); got != 0 {
		t.Errorf("%d still sleep, want none", got)
	}
}

func TestAWatcherSkipsExactlyToItsNextChangeIfThatIsRemembered(t *testing.T) {
	s, random, keys := sleepers{history: 8}, rand.New(rand.NewPCG(1, 1)), ""
	s.track(watchedKeys{text: "a"})
	for revision := uint64(1); revision < 500; revision++ {
		key := string("axxxx"[random.IntN(5)])
		keys += key
		s.changed(key, revision)
		for after := range revision {
			got, want := s.skip(watchedKeys{text: "a"}, after), after+uint64(strings.Index(keys[after:]+"a", "a"))
			if want+s.history < revision {
				want = after
			}
			if got != want {
				t.Fatalf("%s after %d: got %d, want %d", keys, after, got, want)
			}
		}
	}
}

func TestAWatcherDoesNotSkipTheChangesInASnapshot(t *testing.T) {
	s := sleepers{history: 8}
	s.track(watchedKeys{text: "a"})
	s.loaded(5)
	s.changed("a", 6)
	if got := s.skip(watchedKeys{text: "a"}, 0); got != 0 {
		t.Errorf("got revision %d, want 0", got)
	}
}
