package server

import (
	"bytes"
	"encoding/binary"
	"encoding/hex"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/driftless-raft/driftless/internal/datadir"
	"github.com/driftless-raft/driftless/raft"
	"github.com/driftless-raft/driftless/statemachine"
)

// storeWithDigests has ten entries, and digests from the second on.
func storeWithDigests(t *testing.T) *storeBuilder {
	t.Helper()
	return buildStore(t, membersOf("vvv")).letters("a").clusterVersion(digestClusterVersion).letters("cdefghij")
}

// digestFrom returns a peer's digest of an entry. It differs from the right one by an offset.
func (b *storeBuilder) digestFrom(from raft.ID, index raft.Index, offset digest) *peerDigest {
	d := b.stateAt(index).digest
	d = digest{d.commands + offset.commands, d.responses + offset.responses, d.state + offset.state}
	return &peerDigest{firstIncarnation(from), indexDigest{index, d}}
}

// expectComparison expects what the status says about the data of server 2.
func (s *steppedServer) expectComparison(when string, equal, differs raft.Index) {
	s.t.Helper()
	if peer := s.status().Members[1]; peer.Equal != equal || peer.Differs != differs {
		s.t.Errorf("%s: equal at %d and different at %d, want %d and %d", when, peer.Equal, peer.Differs, equal, differs)
	}
}

// expectDigestSent expects that the digest of an index is queued on a link, or none for index 0.
func (b *storeBuilder) expectDigestSent(when string, link *peerLink, index raft.Index) {
	b.t.Helper()
	var sent indexDigest
	for _, frame := range takeFrames(link) {
		if d := decodeIndexDigest(frame); d != nil {
			sent = *d
		}
	}
	if want := (indexDigest{index, b.stateAt(index).digest}); sent != want {
		b.t.Errorf("%s: sent %+v, want %+v", when, sent, want)
	}
}

func TestAPeersDigestIsComparedOnceItsEntryIsApplied(t *testing.T) {
	runInVirtualTime(t, func(t *testing.T) {
		b := storeWithDigests(t)
		s := b.startStepped()
		s.commitUpTo(5)
		s.receiveDigest(b.digestFrom(2, 1, digest{commands: 1}))
		s.receiveDigest(b.digestFrom(9, 5, digest{commands: 1}))
		s.expectLogged("from before the cluster version, and from a server that is no member")
		for _, index := range []raft.Index{5, 3, 7, 9} {
			s.receiveDigest(b.digestFrom(2, index, digest{}))
			s.expectComparison(fmt.Sprint("after the digest of ", index), 5, 0)
		}
		for _, step := range []struct{ applied, equal raft.Index }{{6, 5}, {7, 7}, {9, 7}} { // 9 has not replaced 7
			s.commitUpTo(step.applied)
			s.compareDigests()
			s.expectComparison(fmt.Sprint("after entry ", step.applied), step.equal, 0)
		}
		s.receiveDigest(b.digestFrom(2, 10, digest{}))
		s.commitUpTo(10)
		s.compareDigests()
		s.expectComparison("after the next digest that had to wait", 10, 0)
		s.expectLogged("with equal data")
	})
}

func TestTheBeginningAndTheEndOfADifferenceAreLoggedOnce(t *testing.T) {
	runInVirtualTime(t, func(t *testing.T) {
		b := storeWithDigests(t)
		s := b.startStepped()
		s.commitUpTo(10)
		link := s.idleLinkTo(3)
		s.receiveDigest(b.digestFrom(2, 3, digest{}))
		for _, index := range []raft.Index{4, 5} {
			s.receiveDigest(b.digestFrom(2, index, digest{state: 1}))
			s.expectComparison("after a different digest", 3, index)
			b.expectDigestSent("after a different digest", link, index)
		}
		s.expectLogged("after different digests", `ERROR msg="the data of a peer differs" peer=2 index=4 equal=3`)
		for range 2 * maxConflicting {
			s.receiveDigest(b.digestFrom(2, 4, digest{state: 1}))
			if len(s.divergence.conflicting) < maxConflicting {
				b.expectDigestSent("after the same digest again", link, 0)
			}
		}
		if kept := len(s.divergence.conflicting); kept != maxConflicting {
			t.Errorf("%d digests are kept", kept)
		}
		s.receiveDigest(b.digestFrom(2, 6, digest{}))
		s.receiveDigest(b.digestFrom(2, 7, digest{}))
		s.expectComparison("after equal digests", 7, 0)
		s.expectLogged("after equal digests", `INFO msg="the data of a peer is the same again" peer=2 index=6`)
	})
}

func TestADifferenceIsInTheStatusAlsoAfterARestartUntilAMajorityConfirmsTheData(t *testing.T) {
	runInVirtualTime(t, func(t *testing.T) {
		b := storeWithDigests(t)
		s := b.startStepped()
		s.commitUpTo(10)
		expectOwn := func(when string, want raft.Index) {
			if own := s.status().Members[0].Differs; own != want {
				t.Errorf("%s: it differs at %d, want %d", when, own, want)
			}
		}
		s.receiveDigest(b.digestFrom(2, 4, digest{state: 1}))
		expectOwn("before the third server is compared", 4)
		s.divergence.results = nil // a restart keeps only the history
		expectOwn("after a restart", 4)
		s.receiveDigest(b.digestFrom(3, 5, digest{}))
		expectOwn("with a majority", 0)
	})
}

func TestAServerStopsOnlyIfAMajorityAgreesOnAnIncompatibleDigest(t *testing.T) {
	runInVirtualTime(t, func(t *testing.T) {
		b := storeWithDigests(t)
		s := b.startStepped()
		s.commitUpTo(10)
		commands, responses, state := digest{commands: 1}, digest{responses: 1}, digest{state: 1}
		stale := b.digestFrom(3, 6, commands)
		stale.index = 5
		for name, c := range map[string]struct {
			digests []*peerDigest
			stable  bool
			want    string
		}{
			"commands":         {digests: []*peerDigest{b.digestFrom(2, 6, commands), b.digestFrom(3, 6, commands)}, want: "6"},
			"state":            {digests: []*peerDigest{b.digestFrom(2, 6, state), b.digestFrom(3, 6, state)}, want: "6"},
			"responses":        {digests: []*peerDigest{b.digestFrom(2, 6, responses), b.digestFrom(3, 6, responses)}},
			"stable responses": {digests: []*peerDigest{b.digestFrom(2, 6, responses), b.digestFrom(3, 6, responses)}, stable: true, want: "6"},
			"one peer twice":   {digests: []*peerDigest{b.digestFrom(2, 6, state), b.digestFrom(2, 6, state)}},
			"two digests":      {digests: []*peerDigest{b.digestFrom(2, 6, state), b.digestFrom(3, 6, commands)}},
			"two indexes":      {digests: []*peerDigest{stale, b.digestFrom(2, 6, commands)}},
			"equal before": {
				digests: []*peerDigest{b.digestFrom(3, 4, digest{}), b.digestFrom(2, 6, state), b.digestFrom(3, 6, state)},
				want:    "6, and was the same at index 4",
			},
		} {
			s.divergence, s.config.StableResponses = divergenceCheck{history: s.divergence.history}, c.stable
			for _, d := range c.digests {
				s.receiveDigest(d)
			}
			err, path := s.failure(), filepath.Join(b.path, datadir.Mismatch)
			stored, _ := os.ReadFile(path)
			mustSucceed(t, os.RemoveAll(path))
			if c.want == "" {
				if err != nil || stored != nil {
					t.Errorf("%s: the server stops with %v, and stores %x", name, err, stored)
				}
			} else if !errors.Is(err, ErrDiverged) || !strings.HasSuffix(err.Error(), " at index "+c.want+". "+howToReplace) ||
				!bytes.Equal(stored, c.digests[len(c.digests)-1].encode(nil)) {
				t.Errorf("%s: the server stops with %v, and stores %x", name, err, stored)
			}
		}
	})
}

func TestEqualDigestsAreCompatibleIfResponsesAreStable(t *testing.T) {
	if d := (digest{1, 2, 3}); (&Config{StableResponses: true}).incompatible(&d, &d) {
		t.Errorf("%+v is incompatible with itself", d)
	}
}

func TestANewDigestIsSentAtMostOnceASecond(t *testing.T) {
	runInVirtualTime(t, func(t *testing.T) {
		b := storeWithDigests(t)
		s := b.startStepped()
		link := s.idleLinkTo(3)
		for i, step := range []struct {
			sleep         time.Duration
			applied, sent raft.Index
			pause         time.Duration
		}{
			{0, 1, 0, time.Hour},
			{0, 3, 3, 0},
			{sendDigestInterval - 1, 4, 0, 1},
			{1, 5, 5, 0},
			{2 * sendDigestInterval, 5, 0, time.Hour},
			{0, 6, 6, 0},
		} {
			s.sleep(step.sleep)
			s.commitUpTo(step.applied)
			if pause := s.divergence.timeUntilNextDigest(s.now); pause != step.pause {
				t.Errorf("step %d: the next digest is due in %v, want %v", i, pause, step.pause)
			}
			s.compareDigests()
			b.expectDigestSent(fmt.Sprint("step ", i), link, step.sent)
		}
	})
}

func TestNoDigestMakesAServerDialAPeerThatIsNoMember(t *testing.T) {
	runInVirtualTime(t, func(t *testing.T) {
		b := storeWithDigests(t)
		s := b.startStepped()
		member, removed := s.idleLinkTo(3), s.idleLinkTo(4)
		s.commitUpTo(5)
		s.compareDigests()
		b.expectDigestSent("to a member", member, 5)
		b.expectDigestSent("to a removed member", removed, 0)
		if len(removed.wake) != 0 {
			t.Error("the link to a removed member is woken")
		}
	})
}

func TestADigestFrameHasItsFormatAndNoOtherFrameIsTakenForOne(t *testing.T) {
	d := indexDigest{1, digest{2, 3, 4}}
	body, _ := hex.DecodeString("4301290000" + "0100000000000000" + "0200000000000000" + "0300000000000000" + "0400000000000000")
	seal := func(body []byte) []byte {
		return binary.LittleEndian.AppendUint32(bytes.Clone(body), statemachine.Checksum(0, body))
	}
	frame := seal(body)
	if encoded, decoded := d.encode([]byte("old")), decodeIndexDigest(frame); !bytes.Equal(encoded, frame) || decoded == nil || *decoded != d {
		t.Errorf("encoded as %x, decoded as %+v", encoded, decoded)
	}
	for _, other := range [][]byte{nil, frame[:len(body)], append(seal(body), 0), slices.Concat(body, []byte("sum?")), seal(slices.Concat([]byte("D"), body[1:]))} {
		if decoded := decodeIndexDigest(other); decoded != nil {
			t.Errorf("%x is decoded as %+v", other, decoded)
		}
	}
}

func TestALinkSendsItsLatestDigestOnceToPeersThatKnowDigests(t *testing.T) {
	link := newLink(2, new(Config), nil, "")
	link.startProtocol(peerInfoProtocol - 1)
	var tasks sync.WaitGroup
	tasks.Go(func() { link.sendDigest(indexDigest{index: 1}) })
	frames := takeFrames(link)
	tasks.Wait()
	latest := indexDigest{index: 2}
	link.sendDigest(latest)
	if frames = append(frames, takeFrames(link)...); len(frames) != 0 || len(link.wake) != 1 {
		t.Errorf("an older program is sent %x; the link is woken %d times", frames, len(link.wake))
	}
	link.startProtocol(peerInfoProtocol)
	frames = append(takeFrames(link), takeFrames(link)...)
	if len(frames) != 1 || !bytes.Equal(frames[0], latest.encode(nil)) {
		t.Errorf("sent %x", frames)
	}
	link.recycle(frames)
	if waiting, _ := link.queueMetrics(); waiting != 0 {
		t.Errorf("%d bytes count as queued afterwards", waiting)
	}
}
