package server

import (
	"fmt"
	"testing"

	"github.com/driftless-raft/driftless/internal/protocol"
	"github.com/driftless-raft/driftless/raft"
	"github.com/driftless-raft/driftless/server/internal/divergence"
	"github.com/driftless-raft/driftless/server/internal/fixtures"
	"github.com/driftless-raft/driftless/server/internal/peers"
)

// storeWithDigests has ten entries, and digests from the second on.
func storeWithDigests(t *testing.T) *storeBuilder {
	t.Helper()
	return buildStore(t, membersOf("vvv")).letters("a").clusterVersion(protocol.DigestsFeatureLevel).letters("cdefghij")
}

// digestFrom returns a peer's digest of an entry. It differs from the right one by an offset.
func (b *storeBuilder) digestFrom(from raft.ID, index raft.Index, offset divergence.Digest) *divergence.PeerDigest {
	d := b.stateAt(index).Digest
	d = divergence.Digest{Commands: d.Commands + offset.Commands, Responses: d.Responses, State: d.State + offset.State}
	return &divergence.PeerDigest{From: firstIncarnation(from), IndexDigest: divergence.IndexDigest{Index: index, Digest: d}}
}

// expectComparison expects what the status says about the data of server 2.
func (s *steppedServer) expectComparison(when string, equal, differs raft.Index) {
	s.T.Helper()
	if peer := s.status().Members[1]; peer.Equal != equal || peer.Differs != differs {
		s.T.Errorf("%s: equal at %d and different at %d, want %d and %d", when, peer.Equal, peer.Differs, equal, differs)
	}
}

// expectDigestSent expects that the digest of an index is queued on a link, or none for index 0.
func (b *storeBuilder) expectDigestSent(when string, link *peers.Link, index raft.Index) {
	b.t.Helper()
	var sent divergence.IndexDigest
	for _, frame := range takeFrames(link) {
		if d := divergence.DecodeFrame(frame); d != nil {
			sent = divergence.IndexDigest{Index: d.Index, Digest: d.Digest}
		}
	}
	if want := b.digestFrom(1, index, divergence.Digest{}).IndexDigest; sent != want {
		b.t.Errorf("%s: sent %+v, want %+v", when, sent, want)
	}
}

func TestAPeersDigestIsComparedOnceItsEntryIsApplied(t *testing.T) {
	fixtures.RunInVirtualTime(t, func(t *testing.T) {
		b := storeWithDigests(t)
		s := b.startStepped()
		s.commitUpTo(5)
		s.comparison.receiveDigest(b.digestFrom(2, 1, divergence.Digest{Commands: 1}))
		s.comparison.receiveDigest(b.digestFrom(9, 5, divergence.Digest{Commands: 1}))
		s.ExpectLogged("from before the cluster version, and from a server that is no member")
		for _, index := range []raft.Index{5, 3, 7, 9} {
			s.comparison.receiveDigest(b.digestFrom(2, index, divergence.Digest{}))
			s.expectComparison(fmt.Sprint("after the digest of ", index), 5, 0)
		}
		for _, step := range []struct{ applied, equal raft.Index }{{6, 5}, {7, 7}, {9, 7}} { // 9 has not replaced 7
			s.commitUpTo(step.applied)
			s.comparison.compareDigests()
			s.expectComparison(fmt.Sprint("after entry ", step.applied), step.equal, 0)
		}
		s.comparison.receiveDigest(b.digestFrom(2, 10, divergence.Digest{}))
		s.commitUpTo(10)
		s.comparison.compareDigests()
		s.expectComparison("after the next digest that had to wait", 10, 0)
		s.ExpectLogged("with equal data")
	})
}

func TestTheBeginningAndTheEndOfADifferenceAreLoggedOnce(t *testing.T) {
	fixtures.RunInVirtualTime(t, func(t *testing.T) {
		b := storeWithDigests(t)
		s := b.startStepped()
		s.commitUpTo(10)
		link := s.idleLinkTo(3)
		s.comparison.receiveDigest(b.digestFrom(2, 3, divergence.Digest{}))
		for _, index := range []raft.Index{4, 5} {
			s.comparison.receiveDigest(b.digestFrom(2, index, divergence.Digest{State: 1}))
			s.expectComparison("after a different digest", 3, index)
			b.expectDigestSent("after a different digest", link, index)
		}
		s.ExpectLogged("after different digests", `ERROR msg="the data of a peer differs" peer=2 index=4 equal=3`)
		s.comparison.receiveDigest(b.digestFrom(2, 6, divergence.Digest{}))
		s.comparison.receiveDigest(b.digestFrom(2, 7, divergence.Digest{}))
		s.expectComparison("after equal digests", 7, 0)
		s.ExpectLogged("after equal digests", `INFO msg="the data of a peer is the same again" peer=2 index=6`)
	})
}

func TestADifferenceIsInTheStatusAlsoAfterARestartUntilAMajorityConfirmsTheData(t *testing.T) {
	fixtures.RunInVirtualTime(t, func(t *testing.T) {
		b := storeWithDigests(t)
		s := b.startStepped()
		s.commitUpTo(10)
		expectOwn := func(when string, want raft.Index) {
			if own := s.status().Members[0].Differs; own != want {
				t.Errorf("%s: it differs at %d, want %d", when, own, want)
			}
		}
		s.comparison.receiveDigest(b.digestFrom(2, 4, divergence.Digest{State: 1}))
		expectOwn("before the third server is compared", 4)
		s.restart()
		s.commitUpTo(10)
		expectOwn("after a restart", 4)
		s.comparison.receiveDigest(b.digestFrom(3, 5, divergence.Digest{}))
		expectOwn("with a majority", 0)
	})
}

func TestNoDigestMakesAServerDialAPeerThatIsNoMember(t *testing.T) {
	fixtures.RunInVirtualTime(t, func(t *testing.T) {
		b := storeWithDigests(t)
		s := b.startStepped()
		member, removed := s.idleLinkTo(3), s.idleLinkTo(4)
		s.commitUpTo(5)
		s.comparison.compareDigests()
		b.expectDigestSent("to a member", member, 5)
		b.expectDigestSent("to a removed member", removed, 0)
	})
}
