package kv

import (
	"bytes"
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"testing"

	"github.com/driftless-raft/driftless/statemachine"
)

// A large store is filled and emptied several times, with random keys and with rising ones.
func TestALargeStoreHoldsWhatWasPutAndItsViewsStayAsTheyWere(t *testing.T) {
	random := rand.New(rand.NewPCG(19, 1))
	store, want := New(1), map[string]uint64{}
	type kept struct {
		view View
		want map[string]uint64
	}
	var views []kept
	for round := range 8 {
		for i := range 6000 {
			key := fmt.Sprint(random.IntN(5000))
			if round == 2 {
				key = fmt.Sprintf("rising %06d", i)
			}
			command, err := Put(key, valueAt(store.view.revision+1))
			if round%2 == 1 && random.IntN(8) > 0 {
				command, err = Delete(key)
			}
			if err != nil {
				t.Fatal(err)
			}
			deletes := command[0] == remove
			outcome, revision := ParseResponse(store.Apply(0, command))
			switch _, found := want[key]; {
			case deletes && outcome == Done && found:
				delete(want, key)
			case !deletes && outcome == Done:
				want[key] = revision
			case !deletes || outcome != NotFound || found:
				t.Fatalf("key %q: %v, and it was there: %v", key, outcome, found)
			}
			if random.IntN(2000) == 0 {
				views = append(views, kept{store.View(), maps.Clone(want)})
			}
		}
		checkDensity(t, store.view.root)
		views = append(views, kept{store.View(), maps.Clone(want)})
		saved, other := make([]byte, store.SnapshotBytes()), New(1)
		if store.Save(saved) != len(saved) || other.Load(saved) != statemachine.Intact {
			t.Fatal("saved and not loaded")
		}
		store = other
	}
	for _, v := range views {
		checkView(t, v.view, v.want)
	}
}

// valueAt is the value of a revision. Its record may be small or large.
func valueAt(revision uint64) []byte {
	return bytes.Repeat([]byte{byte(revision)}, int(revision*37%(smallBytesMax*5/4)))
}

func checkView(t *testing.T, view View, want map[string]uint64) {
	t.Helper()
	keys := slices.Sorted(maps.Keys(want))
	if view.Items() != len(keys) {
		t.Fatalf("%d items, want %d", view.Items(), len(keys))
	}
	for item := range view.Range("", "") {
		if len(keys) == 0 || item.Key != keys[0] || item.Revision != want[item.Key] {
			t.Fatalf("%q at %d, want %q at %d", item.Key, item.Revision, keys[:min(1, len(keys))], want[item.Key])
		}
		if got, found := view.Get(item.Key); !found || got.Revision != item.Revision {
			t.Fatalf("%q is in the range and not found", item.Key)
		}
		if want := valueAt(item.Revision); !bytes.Equal(item.Value, want) || cap(item.Value) > len(want) {
			t.Fatalf("%q holds %v with capacity %d, want %v", item.Key, item.Value, cap(item.Value), want)
		}
		keys = keys[1:]
	}
	if len(keys) > 0 {
		t.Fatalf("%q and %d more are missing", keys[0], len(keys)-1)
	}
}

// checkDensity fails the test if neighbours could be one node, or a node has more or less memory than it needs.
func checkDensity(t *testing.T, n *node) {
	t.Helper()
	if n == nil {
		return
	}
	if n.branches != nil && cap(n.branches) != fanOut {
		t.Fatalf("a node has places for %d branches", cap(n.branches))
	}
	if needed := repack(n.appendRecords(nil)); len(n.large) != len(needed.large) || cap(n.packed) > fanOut*smallBytesMax*5/4 {
		t.Fatalf("a leaf keeps %d large records and %d bytes, and needs %d and %d", len(n.large), cap(n.packed), len(needed.large), len(needed.packed))
	}
	for i, b := range n.branches {
		if i > 0 && b.below.size() <= few/2 && n.branches[i-1].below.size()+b.below.size() <= fanOut/2 {
			t.Fatalf("neighbours of %d and %d", n.branches[i-1].below.size(), b.below.size())
		}
		checkDensity(t, b.below)
	}
}

func TestALeafThatIsFullOfReplacedRecordsAtEachInsertionKeepsItsValues(t *testing.T) {
	for _, size := range []int{200, 2 * smallBytesMax} {
		var l leaf
		revision := uint64(0)
		next := func(at int) record {
			revision++
			return recordOf(&Item{Key: string(rune('A' + at)), Value: make([]byte, size), Revision: revision})
		}
		for at := range fanOut {
			l.insert(at, next(at))
			for replaced := 0; replaced == 0 || size < smallBytesMax && l.hasRoomFor(l.at(at)); replaced++ {
				if l.replace(at, next(at)); l.at(at).revision() != revision {
					t.Fatalf("record %d, of %d bytes, is not replaced", at, size)
				}
			}
		}
	}
}
