package record

import (
	"hash/crc64"
	"testing"

	"github.com/driftless-raft/driftless/raft"
)

// lastPiece holds the last piece.
type lastPiece struct{ piece []byte }

// Record implements [Sink].
func (k *lastPiece) Record(_ Kind, piece []byte) { k.piece = append(k.piece[:0], piece...) }

// full returns an input of a kind and effects in which every number is as long as it can
// be.
func full(kind raft.InputKind) (*raft.Input, *raft.Effects) {
	most := raft.Message{
		Kind: raft.SnapshotChunk, Bytes: 1<<32 - 1, Cluster: 1<<64 - 1, Round: 1<<64 - 1, Offset: 1<<64 - 1, After: 1<<64 - 1,
		From: raft.Member{ID: 1<<32 - 1, Incarnation: 1<<32 - 1}, To: raft.Member{ID: 1<<32 - 1, Incarnation: 1<<32 - 1},
		Term: 1<<64 - 1, LogTerm: 1<<64 - 1, EntryTerm: 1<<64 - 1, Index: 1<<64 - 1, Last: 1<<64 - 1, Commit: 1<<64 - 1, Stamp: 1<<64 - 1,
	}
	in := &raft.Input{Kind: kind, Message: most, Jitter: 1<<64 - 1, Index: 1<<64 - 1}
	in.Room = raft.Room{Entries: 1<<32 - 1, Bytes: 1<<32 - 1, Damaged: 1<<64 - 1}
	in.Snapshot = raft.Snapshot{Index: 1<<64 - 1, ConfigurationIndex: 1<<64 - 1, Term: 1<<64 - 1, Digest: 1<<64 - 1, Size: 1<<64 - 1}
	out := &raft.Effects{Count: int32(len(raft.Effects{}.Messages))}
	for i := range in.Snapshot.Configuration.Members {
		in.Snapshot.Configuration.Members[i] = most.From
	}
	for i := range out.Messages {
		out.Messages[i] = most
	}
	return in, out
}

func TestTheLongestStepFitsAndIsReadAsItWas(t *testing.T) {
	for kind := raft.Tick; kind <= raft.PeersUnfit; kind++ {
		var r Recorder
		var sink lastPiece
		in, out := full(kind)
		r.Stepped(1<<64-1, in, out, &sink)
		var (
			reader Reader
			since  raft.Duration
			read   raft.Input
			hash   uint64
		)
		rest, ok := reader.Step(sink.piece, &since, &read, &hash)
		if !ok || len(rest) != 0 || since != 1<<64-1 || hash != r.Hash(out) || read.Jitter != in.Jitter {
			t.Errorf("kind %d: read %v, %d bytes left, %d ns, hash %x", kind, ok, len(rest), since, hash)
		}
		for end := range len(sink.piece) {
			if _, ok := reader.Step(sink.piece[:end], &since, &read, &hash); ok {
				t.Fatalf("kind %d: %d bytes of %d are taken for a step", kind, end, len(sink.piece))
			}
		}
	}
}

func TestTheHashIsTheOneOfTheStandard(t *testing.T) {
	bytes := []byte("the core of a journal")
	if got, want := hash(bytes), crc64.Checksum(bytes, crc64.MakeTable(crc64.ISO)); got != want {
		t.Errorf("hash %x, and not %x", got, want)
	}
}

func TestRecordingAllocatesNothing(t *testing.T) {
	var r Recorder
	var sink lastPiece
	in, out := full(raft.Receive)
	node := new(raft.Node)
	if n := testing.AllocsPerRun(100, func() { r.Started(node, &sink); r.Stepped(1, in, out, &sink) }); n != 0 {
		t.Errorf("%v allocations, want none", n)
	}
}

func BenchmarkStep(b *testing.B) {
	var r Recorder
	var sink lastPiece
	in, out := full(raft.Receive)
	out.Count = 1
	for b.Loop() {
		r.Stepped(1, in, out, &sink)
	}
}
