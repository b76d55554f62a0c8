package divergence

import (
	"testing"

	"github.com/driftless-raft/driftless/raft"
)

func TestDigestsAreKeptForRecentIndexesAndSomeEarlierOnes(t *testing.T) {
	const first, last = 5000, 3_000_000
	h := new(digestHistory)
	for index := raft.Index(first); index <= last; index++ {
		h.add(index, Digest{Commands: uint64(index)})
	}
	even := raft.Index(last - last%recentDigests)
	for index, expected := range map[raft.Index]bool{
		0: false, first - 1: false, first: false, last + 1: false, last: true, last - recentDigests + 1: true, last - recentDigests: false,
		even: true, even - recentDigests: true, even - recentDigests + 1: false, even - (sparseDigests-1)*recentDigests: true, even - sparseDigests*recentDigests: false,
	} {
		if d, known := h.at(index); known != expected || known && d.Commands != uint64(index) {
			t.Errorf("at %d: %+v, %t", index, d, known)
		}
	}
	for told, expected := range map[raft.Index]raft.Index{last - 1: last, last - recentDigests + 1: last, last - recentDigests: even, 0: even} {
		if index := h.nextToSend(told); index != expected {
			t.Errorf("after %d the digest of %d is sent, and not of %d", told, index, expected)
		}
	}
	h.add(last+100, Digest{}) // a snapshot
	if _, known := h.at(last); known || h.nextToSend(0) != last+100 {
		t.Error("after a snapshot what was before is still known")
	}
}

func TestADigestShowsEachDifference(t *testing.T) {
	of := func(index raft.Index, command, response string) Digest {
		var d Digest
		d.Add(index, []byte(command), []byte(response), true)
		d.Add(10, []byte("next"), nil, true)
		return d
	}
	same := of(1, "command", "response")
	if d := of(1, "command", "response"); d != same {
		t.Errorf("the same has the digests %+v and %+v", same, d)
	}
	for _, other := range []Digest{of(2, "command", "response"), of(1, "Command", "response"), of(1, "commandr", "esponse")} {
		if other.Commands == same.Commands {
			t.Errorf("other commands have the digest %+v, too", same)
		}
	}
	if other := of(1, "command", "Response"); other.Responses == same.Responses || other.Commands != same.Commands {
		t.Errorf("another response has the digest %+v instead of %+v", other, same)
	}
}

// BenchmarkDigest is what the comparison of data costs for each command.
func BenchmarkDigest(b *testing.B) {
	var d Digest
	h, command, response := new(digestHistory), make([]byte, 100), make([]byte, 9)
	index := raft.Index(0)
	for b.Loop() {
		index++
		d.Add(index, command, response, true)
		h.add(index, d)
	}
}

func TestNoDigestIsKnownOutsideOfThoseThatWereAdded(t *testing.T) {
	h := new(digestHistory)
	if d, known := h.at(0); known {
		t.Errorf("an empty history has %+v", d)
	}
	for _, first := range []raft.Index{1, 2 * recentDigests} {
		h.add(first, Digest{})
		h.add(first+1, Digest{})
		if d, known := h.at(^raft.Index(0)); known {
			t.Errorf("the highest index has %+v", d)
		}
		_, before := h.at(first - 1)
		if _, known := h.at(first); before || !known {
			t.Errorf("index %d is known: %t, and the one before: %t", first, known, before)
		}
	}
	if index := h.nextToSend(0); index != 2*recentDigests {
		t.Errorf("the digest of %d is sent, which a peer that lags does not keep", index)
	}
}
