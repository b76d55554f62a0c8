package oldcopy_test

import (
	"math/rand/v2"
	"slices"
	"testing"

	"github.com/driftless-raft/driftless/internal/oldcopy"
	"github.com/driftless-raft/driftless/raft"
)

// A store is started, renewed, remembered by a peer, copied and put back at random. The peer must find it older
// exactly where the state that it remembers is not in the store's past.
func TestAStoreIsOlderWhereItLacksWhatAPeerRemembers(t *testing.T) {
	random := rand.New(rand.NewPCG(18, 4))
	found := 0
	for range 2000 {
		store := image{history: oldcopy.History{Boots: make([]oldcopy.Boot, 0, 64)}}
		var memory oldcopy.PeerRecord
		remembered := 0 // the state that the memory is of
		states := 0
		advance := func() {
			states++
			store.past = append(store.past, states)
		}
		store.history.Start(random.Uint64() | 1)
		advance()
		copied := store.clone()
		for range 30 {
			switch random.IntN(5) {
			case 0:
				store.history.Start(random.Uint64() | 1)
				advance()
			case 1:
				store.history.Advance()
				advance()
			case 2:
				copied = store.clone()
			case 3: // a copy does nothing before it is started
				store = copied.clone()
				store.history.Start(random.Uint64() | 1)
				advance()
			case 4:
				older := store.history.Older(memory, 0, 0)
				if want := remembered != 0 && !slices.Contains(store.past, remembered); older != want {
					t.Fatalf("older: %v, want %v: the peer remembers state %d, and the store has been in %v", older, want, remembered, store.past)
				}
				if older {
					found++
					store = image{history: oldcopy.History{Boots: make([]oldcopy.Boot, 0, 64)}}
					store.history.Start(random.Uint64() | 1)
					advance()
					memory = oldcopy.PeerRecord{}
				}
				if mark := store.history.Generation(); mark.Count > memory.Generation.Count {
					memory.Generation = mark
				}
				remembered = states
			}
		}
	}
	if found < 100 {
		t.Errorf("only %d old stores were met", found)
	}
}

// An image is a store's history, and the states that it has been in.
type image struct {
	history oldcopy.History
	past    []int
}

func (i image) clone() image {
	boots := append(make([]oldcopy.Boot, 0, cap(i.history.Boots)), i.history.Boots...)
	return image{oldcopy.History{Boots: boots, Count: i.history.Count}, slices.Clone(i.past)}
}

func TestAStoreIsOlderThatLacksATermOrAnEntry(t *testing.T) {
	history := oldcopy.History{Boots: make([]oldcopy.Boot, 0, 1)}
	history.Start(7)
	memory := oldcopy.PeerRecord{Generation: history.Generation(), Term: 4, Index: 100}
	for _, c := range []struct {
		term, last uint64
		older      bool
	}{{4, 100, false}, {5, 101, false}, {3, 100, true}, {4, 99, true}} {
		if older := history.Older(memory, raft.Term(c.term), raft.Index(c.last)); older != c.older {
			t.Errorf("term %d, last %d: older is %v", c.term, c.last, older)
		}
	}
}

func TestARunThatIsNoLongerKeptIsNotHeldAgainstAStore(t *testing.T) {
	history := oldcopy.History{Boots: make([]oldcopy.Boot, 0, 3)}
	history.Start(1)
	first := history.Generation()
	for number := uint64(2); number < 9; number++ {
		history.Start(number)
	}
	if history.Older(oldcopy.PeerRecord{Generation: first}, 0, 0) {
		t.Error("the first boot of this very store makes it older")
	}
	if !history.Older(oldcopy.PeerRecord{Generation: oldcopy.Generation{BootID: 99, Count: history.Count}}, 0, 0) {
		t.Error("an unknown boot within those that are kept does not make the store older")
	}
}

func TestAPeerIsHeardInItsLatestRunOnly(t *testing.T) {
	remembered := oldcopy.Generation{BootID: 1, Count: 5}
	for _, c := range []struct {
		told           oldcopy.Generation
		later, refused bool
	}{
		{oldcopy.Generation{}, false, false}, // of a program that has none
		{oldcopy.Generation{BootID: 1, Count: 5}, false, false},
		{oldcopy.Generation{BootID: 1, Count: 4}, false, false}, // it was overtaken
		{oldcopy.Generation{BootID: 1, Count: 6}, true, false},
		{oldcopy.Generation{BootID: 2, Count: 6}, true, false},
		{oldcopy.Generation{BootID: 2, Count: 5}, false, true},
	} {
		mark := remembered
		later, refused := mark.Observe(c.told)
		if later != c.later || refused != c.refused || later != (mark == c.told) && c.told != remembered {
			t.Errorf("%+v: later %v, refused %v, and then %+v is remembered", c.told, later, refused, mark)
		}
	}
}
