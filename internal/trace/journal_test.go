package trace

import (
	"bytes"
	"errors"
	"os"
	"testing"

	"github.com/driftless-raft/driftless/raft"
	"github.com/driftless-raft/driftless/storage/memory"
)

// A recordedNode is the only member of its cluster. Its steps go into a journal.
type recordedNode struct {
	driver  raft.Driver
	store   *memory.Queue
	journal *Journal
	now     raft.Instant
	steps   int
	lie     int // the number of a step of which the journal tells something else
}

func (r *recordedNode) Now() raft.Instant                        { return r.now }
func (r *recordedNode) Jitter(limit raft.Duration) raft.Duration { return limit / 2 }
func (r *recordedNode) CountsSuspendedTime() bool                { return true }
func (r *recordedNode) Send(_ *raft.Message, _ *raft.Payload)    {}
func (r *recordedNode) Stepped(now raft.Instant, in *raft.Input, out *raft.Effects) {
	r.steps++
	told := *out
	if r.steps == r.lie {
		told.AppendLast++
	}
	r.journal.Stepped(r.driver.Node(), now, in, &told)
}

// journalOf is the journal of a node that campaigns, leads and takes proposals.
func journalOf(t testing.TB, beats, lie int) (*recordedNode, *bytes.Buffer) {
	t.Helper()
	var file bytes.Buffer
	store := memory.NewQueue(1024, 65536)
	r := &recordedNode{journal: NewJournal(&file, "test"), store: store, lie: lie}
	self := raft.Member{ID: 1, Incarnation: 7}
	founding := raft.Configuration{Voters: 1}
	founding.Members[0] = self
	if refusal := r.driver.Bootstrap(store, &raft.Identity{Cluster: 1, Self: self}, &founding); refusal.Code != raft.OK {
		t.Fatal(refusal)
	}
	settings := raft.Settings{
		ElectionTimeout: 1000, Heartbeat: 100, MaxMessageBytes: 64, MaxInflightBytes: 64, MaxUncommittedBytes: 64, ChunkBytes: 16, Reserve: 16,
	}
	if refusal := r.driver.Start(&settings, r, store, r); refusal.Code != raft.OK {
		t.Fatal(refusal)
	}
	r.driver.Observe(r)
	r.journal.Begin(r.driver.Node())
	r.run(beats)
	return r, &file
}

// run steps the node for a number of beats.
func (r *recordedNode) run(beats int) {
	for range beats {
		for _, number := range r.store.Pending() {
			r.store.Complete(number)
		}
		r.now = max(r.now+1, min(r.driver.Deadline(), r.now+10_000))
		r.driver.Wake()
		if r.steps%64 == 0 {
			r.driver.Propose([]raft.Entry{{Data: []byte("x")}}) // refused or not, it is an input
		}
	}
}

func TestAJournalOfManySegmentsReplaysToTheSameNode(t *testing.T) {
	r, file := journalOf(t, 3*segmentInputs, 0)
	if err := r.journal.Close(); err != nil {
		t.Fatal(err)
	}
	replayed, err := ReplayJournal(bytes.NewReader(file.Bytes()), nil)
	if err != nil || replayed.Inputs != uint64(r.steps) || replayed.Segments < 3 || replayed.Cut {
		t.Fatalf("%d of %d inputs in %d segments, %v", replayed.Inputs, r.steps, replayed.Segments, err)
	}
	if !stateOf(&replayed.Node).equals(stateOf(r.driver.Node())) || replayed.Node.Commit() == 0 || replayed.Unlike > 0 {
		t.Error("the node is another after the replay")
	}
}

func TestAJournalKeepsAHintAndItsPeer(t *testing.T) {
	r, file := journalOf(t, 10, 0)
	got, want := raft.Member{}, raft.Member{ID: 2, Incarnation: 9}
	r.driver.PeerLost(want)
	if err := r.journal.Close(); err != nil {
		t.Fatal(err)
	}
	_, err := ReplayJournal(file, func(_ *Replayed, in *raft.Input, _ *raft.Effects) bool {
		if in.Kind == raft.PeerLost {
			got = in.Peer
		}
		return true
	})
	if err != nil || got != want {
		t.Errorf("got a hint about %v and error %v, want one about %v", got, err, want)
	}
}

func TestAJournalKeepsTheUnfitPeers(t *testing.T) {
	const want = raft.MemberSet(0b110)
	r, file := journalOf(t, 10, 0)
	r.driver.PeersUnfit(want)
	closeErr := r.journal.Close()
	sample, err := os.ReadFile("testdata/unfit-peers.journal")
	if err != nil || closeErr != nil {
		t.Fatal(err, closeErr)
	}
	for name, journal := range map[string]*bytes.Buffer{"new": file, "stored": bytes.NewBuffer(sample)} {
		var got raft.MemberSet
		_, err := ReplayJournal(journal, func(_ *Replayed, in *raft.Input, _ *raft.Effects) bool {
			got |= in.Unfit
			return true
		})
		if err != nil || got != want {
			t.Errorf("the %s journal: got the peers %b and error %v, want %b", name, got, err, want)
		}
	}
}

func TestAReplayNamesTheInputOfWhichSomethingElseComes(t *testing.T) {
	r, file := journalOf(t, 2*segmentInputs, segmentInputs+100)
	if err := r.journal.Close(); err != nil {
		t.Fatal(err)
	}
	var difference *DifferenceError
	_, err := ReplayJournal(bytes.NewReader(file.Bytes()), nil)
	if !errors.As(err, &difference) || difference.Input != segmentInputs+100 || difference.Segment != 2 {
		t.Errorf("%v", err)
	}
}

func TestAJournalWithoutItsEndIsReplayedAsFarAsItGoes(t *testing.T) {
	r, file := journalOf(t, 100, 0)
	if err := r.journal.Flush(); err != nil {
		t.Fatal(err)
	}
	replayed, err := ReplayJournal(bytes.NewReader(file.Bytes()), nil)
	if err != nil || !replayed.Cut || replayed.Inputs != uint64(r.steps) {
		t.Errorf("%d of %d inputs, %v", replayed.Inputs, r.steps, err)
	}
}

func TestAJournalCutAnywhereIsReplayedAsFarAsItGoes(t *testing.T) {
	r, file := journalOf(t, 100, 0)
	if err := r.journal.Flush(); err != nil {
		t.Fatal(err)
	}
	header, inputs := bytes.Index(file.Bytes(), []byte("members")), uint64(0)
	for length := header + 16; length < file.Len(); length++ {
		replayed, err := ReplayJournal(bytes.NewReader(file.Bytes()[:length]), nil)
		if err != nil || !replayed.Cut || replayed.Inputs < inputs {
			t.Fatalf("of %d bytes %d inputs are replayed, and of fewer %d: %v", length, replayed.Inputs, inputs, err)
		}
		inputs = replayed.Inputs
	}
}

// A length that has changed looks as if the rest were missing.
func TestAJournalWithAChangedByteIsRefusedOrCutOffThere(t *testing.T) {
	r, file := journalOf(t, 50, 0)
	if err := r.journal.Close(); err != nil {
		t.Fatal(err)
	}
	for i := range file.Bytes() {
		changed := bytes.Clone(file.Bytes())
		changed[i] ^= 0x10
		var broken *Error
		if replayed, err := ReplayJournal(bytes.NewReader(changed), nil); !errors.As(err, &broken) && !replayed.Cut {
			t.Errorf("byte %d: %v", i, err)
		}
	}
}

func TestAReplayStopsWhenAsked(t *testing.T) {
	r, file := journalOf(t, 100, 0)
	if err := r.journal.Close(); err != nil {
		t.Fatal(err)
	}
	replayed, err := ReplayJournal(file, func(p *Replayed, _ *raft.Input, _ *raft.Effects) bool { return p.Inputs < 30 })
	if err != nil || replayed.Inputs != 30 {
		t.Errorf("%d inputs, %v", replayed.Inputs, err)
	}
}

func TestAJournalWithAnUnknownInputIsRefused(t *testing.T) {
	for _, unknown := range []raft.Input{{Kind: 99}, {Kind: raft.Receive, Message: raft.Message{Kind: 99}}} {
		r, file := journalOf(t, 10, 0)
		var out raft.Effects
		node := *r.driver.Node()
		node.Step(r.now, &unknown, &out)
		r.journal.Stepped(&node, r.now, &unknown, &out)
		if err := r.journal.Close(); err != nil {
			t.Fatal(err)
		}
		var broken *Error
		if _, err := Merge(journalsIn(t, file), func(*Event) {}); !errors.As(err, &broken) || broken.Problem != Malformed {
			t.Errorf("%v", err)
		}
	}
}
