package store

import (
	"fmt"
	"sync"
	"testing"
)

func TestAWatchSkipsOnlyRevisionsAtWhichItsPrefixIsKnownToBeUnchanged(t *testing.T) {
	for _, c := range []struct {
		noted []unchangedRange
		want  string // where watches after the revisions 0 to 9 begin
	}{
		{nil, "0123456789"},
		{[]unchangedRange{{2, 5}}, "0155556789"},
		{[]unchangedRange{{2, 5}, {5, 7}}, "0177777789"},
		{[]unchangedRange{{5, 7}, {2, 5}}, "0177777789"},
		{[]unchangedRange{{2, 7}, {3, 4}}, "0177777789"},
		{[]unchangedRange{{1, 3}, {4, 7}}, "0123777789"}, // of two with a gap, the later one is kept
		{[]unchangedRange{{4, 7}, {1, 3}}, "0123777789"},
	} {
		var progress watchProgress
		progress.record(watchedKeys{text: "other"}, unchangedRange{0, 9})
		for _, unchanged := range c.noted {
			progress.record(watchedKeys{text: "prefix"}, unchanged)
		}
		var got []byte
		for after := range uint64(10) {
			got = fmt.Append(got, progress.skip(watchedKeys{text: "prefix"}, after))
		}
		if string(got) != c.want {
			t.Errorf("%v: got %s, want %s", c.noted, got, c.want)
		}
	}
}

func TestTheProgressOf4096PrefixesIsRemembered(t *testing.T) {
	var progress watchProgress
	for i := range watchedPrefixesMax + 2 {
		progress.record(watchedKeys{text: fmt.Sprint(i)}, unchangedRange{0, 2})
	}
	progress.record(watchedKeys{text: fmt.Sprint(watchedPrefixesMax + 1)}, unchangedRange{3, 4}) // it is known, and displaces none
	if len(progress.unchanged) != watchedPrefixesMax {
		t.Errorf("%d are remembered", len(progress.unchanged))
	}
}

func TestWatchersShareTheirProgressConcurrently(t *testing.T) {
	var progress watchProgress
	var watchers sync.WaitGroup
	for i := range 4 {
		watchers.Go(func() {
			progress.record(watchedKeys{text: fmt.Sprint(i)}, unchangedRange{1, 5})
			if after := progress.skip(watchedKeys{text: fmt.Sprint(i)}, 1); after != 5 {
				t.Errorf("watcher %d begins after %d", i, after)
			}
		})
	}
	watchers.Wait()
}
