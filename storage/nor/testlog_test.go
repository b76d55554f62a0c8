package nor_test

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/driftless-raft/driftless/embedded"
	"github.com/driftless-raft/driftless/internal/sim/flash"
	"github.com/driftless-raft/driftless/raft"
	"github.com/driftless-raft/driftless/storage/memory"
	"github.com/driftless-raft/driftless/storage/nor"
)

// random is a flash's choices made up from a seed (splitmix64).
type random uint64

func (r *random) Draw(bound uint64) uint64 {
	*r += 0x9e3779b97f4a7c15
	z := uint64(*r)
	z = (z ^ z>>30) * 0xbf58476d1ce4e5b9
	z = (z ^ z>>27) * 0x94d049bb133111eb
	return (z ^ z>>31) % bound
}

// always is a flash's choices where the last possibility is always taken, or any other
// that a number names.
type always uint64

func (a always) Draw(bound uint64) uint64 { return min(uint64(a), bound-1) }

// A shape is that of a flash, and what a log on it can hold.
type shape struct {
	flash.Options
	entries, bytes, snapshot, buffer uint32
	userData                         uint32
}

// small is the least a log works on.
var small = shape{flash.Options{Sectors: 4, SectorBytes: 4096, BlockBytes: 4}, 16, 400, 200, 100, 0}

// A testLog is a log on a simulated flash, with a twin in memory that gets the
// same writes.
type testLog struct {
	nor.Log
	tb      testing.TB
	shape   shape
	device  *flash.Device
	twin    *memory.Queue
	written []string // the user data that is durable, and that may be
}

func newTestLog(tb testing.TB, s shape, choices flash.Choices) *testLog {
	tb.Helper()
	r := &testLog{tb: tb, shape: s, device: flash.New(s.Options, choices), twin: newTwin(s)}
	r.open()
	return r
}

func newTwin(s shape) *memory.Queue { return memory.NewQueue(s.entries, s.bytes) }

// tryOpen opens what is on the flash.
func (r *testLog) tryOpen() nor.Refusal { return r.tryOpenOn(r.device) }

func (r *testLog) tryOpenOn(d nor.Device) nor.Refusal {
	s := &r.shape
	pieces := s.snapshot/s.buffer + 2
	return r.Open(d, &nor.Memory{
		Sectors: make([]nor.Sector, s.Sectors),
		Entries: make([]nor.Address, s.entries), Bytes: s.bytes, Configurations: 4,
		SnapshotBytes: s.snapshot, Pieces: [2][]nor.Address{make([]nor.Address, pieces), make([]nor.Address, pieces)},
		Buffer: make([]byte, s.buffer), UserDataBytes: s.userData,
	})
}

func (r *testLog) open() {
	r.tb.Helper()
	r.openOn(r.device)
}

func (r *testLog) openOn(d nor.Device) {
	r.tb.Helper()
	if refusal := r.tryOpenOn(d); refusal != (nor.Refusal{}) {
		r.tb.Fatalf("refused: %v, at %d", refusal.Reason, refusal.At)
	}
}

func (r *testLog) stored() (stored raft.Stored) {
	r.twin.Stored(&stored)
	return stored
}

// try gives the log and its twin their next write, and reports whether the log has
// acknowledged it.
func (r *testLog) try(w raft.Write) bool {
	w.Number = r.stored().Written + 1
	r.twin.Write(&w)
	r.Write(&w)
	number, code := r.Durable()
	if code != raft.OK || number != w.Number {
		return false
	}
	r.twin.Complete(number)
	return true
}

// writeUserData writes user data, and reports whether it is durable.
func (r *testLog) writeUserData(text string) bool {
	if r.written == nil {
		r.written = []string{""}
	}
	r.written = append(r.written, text)
	r.WriteUserData([]byte(text))
	if r.device.Off() || r.reportsFailure() {
		return false
	}
	r.written = []string{text}
	return true
}

// userData is what the log has, or empty.
func (r *testLog) userData() string {
	into := make([]byte, r.shape.userData)
	if !r.ReadUserData(into) {
		return ""
	}
	return strings.TrimRight(string(into), "\x00")
}

// do gives the log its next write, which must become durable.
func (r *testLog) do(w raft.Write) {
	r.tb.Helper()
	if !r.try(w) {
		r.tb.Fatalf("a write of kind %d failed", w.Kind)
	}
}

// entries are commands that follow the last entry.
func (r *testLog) entries(term raft.Term, texts ...string) raft.Write {
	w := raft.Write{Kind: raft.WriteEntries}
	for _, text := range texts {
		w.Entries = append(w.Entries, raft.Entry{Index: r.stored().Last + 1 + raft.Index(len(w.Entries)), Term: term, Data: []byte(text)})
	}
	return w
}

// configured is a configuration change that follows the last entry.
func (r *testLog) configured(term raft.Term, c raft.Configuration) raft.Write {
	e := raft.Entry{Index: r.stored().Last + 1, Term: term, Kind: raft.ConfigurationChange, Configuration: &c}
	return raft.Write{Kind: raft.WriteEntries, Entries: []raft.Entry{e}}
}

// A node of package embedded can keep its log here.
var _ embedded.Store = (*nor.Log)(nil)

var identity = raft.Identity{Cluster: 5, Self: raft.Member{ID: 1, Incarnation: 10}}

func founded() raft.Write {
	return raft.Write{Kind: raft.WriteIdentity, Identity: identity, Snapshot: &raft.Snapshot{Configuration: members(1)}}
}

func members(id raft.ID) raft.Configuration {
	c := raft.Configuration{Voters: 1}
	c.Members[0] = raft.Member{ID: id, Incarnation: 10 * uint32(id)}
	return c
}

func hardState(term raft.Term, vote raft.ID, commit raft.Index) raft.Write {
	return raft.Write{Kind: raft.WriteHardState, HardState: raft.HardState{Term: term, Vote: raft.Member{ID: vote}, Commit: commit}}
}

// taken puts a snapshot aside and is the write that makes it the store's.
func (r *testLog) taken(index raft.Index, state string) raft.Write {
	var s raft.Snapshot
	r.twin.TakeSnapshot(index, []byte(state), &s)
	r.TakeSnapshot(index, []byte(state), &s)
	s.Term, _, _, _ = r.twin.Header(index)
	s.Configuration = members(1)
	return raft.Write{Kind: raft.WriteSnapshot, Snapshot: &s}
}

func (r *testLog) compaction(index raft.Index) raft.Write {
	term, _, _, _ := r.twin.Header(index)
	return raft.Write{Kind: raft.WriteCompact, Index: index, Term: term}
}

// leaderSnapshot describes a snapshot that some leader took.
func leaderSnapshot(index raft.Index, term raft.Term, state string) *raft.Snapshot {
	var s raft.Snapshot
	memory.NewQueue(1, 0).TakeSnapshot(index, []byte(state), &s)
	s.Term, s.ConfigurationIndex, s.Configuration = term, index-1, members(7)
	return &s
}

// A reader is what can be read of the log and of its twin.
type reader interface {
	Stored(*raft.Stored)
	Header(raft.Index) (raft.Term, raft.EntryKind, uint32, bool)
	Configuration(raft.Index, *raft.Configuration) bool
	Entries(first, last raft.Index, maxBytes uint32, into []raft.Entry) int
	Chunk(offset uint64, length uint32) []byte
}

// describe tells all that can be read, a line for each thing.
func describe(s reader) string {
	var text strings.Builder
	var stored raft.Stored
	s.Stored(&stored)
	fmt.Fprintf(&text, "%+v\nsnapshot", stored)
	for offset := uint64(0); offset < stored.Snapshot.Size; offset += 50 {
		fmt.Fprintf(&text, " %q", s.Chunk(offset, 50))
	}
	for index := stored.Base; index <= stored.Last+1; index++ {
		var into [1]raft.Entry
		term, kind, size, ok := s.Header(index)
		count := s.Entries(index, index, 1<<32-1, into[:])
		fmt.Fprint(&text, "\n", index, term, kind, size, ok, count, " ", string(into[0].Data))
		var c raft.Configuration
		if s.Configuration(index, &c) && count == 1 {
			fmt.Fprint(&text, c, *into[0].Configuration)
		}
	}
	return text.String()
}

// agree compares the log with its twin.
func (r *testLog) agree(when string) {
	r.tb.Helper()
	if got, want := describe(r), describe(r.twin); got != want {
		r.tb.Fatalf("%s: got\n%s\nwant\n%s", when, got, want)
	}
	if faults := r.device.Faults(); len(faults) > 0 {
		r.tb.Fatalf("%s: %q", when, faults)
	}
}

// recover opens the log after the power has failed, perhaps again and again while it is
// recovering, and compares what is left with a prefix of what was written.
func (r *testLog) recover(when string, again func() (steps uint64, cut bool)) {
	r.tb.Helper()
	acknowledged, _ := r.twin.Durable()
	for {
		r.device.PowerOn()
		steps, cut := again()
		if cut {
			r.device.CutAfter(steps)
		}
		refusal := r.tryOpen()
		if !r.device.Off() && refusal != (nor.Refusal{}) {
			r.tb.Fatalf("%s: refused: %v, at %d", when, refusal.Reason, refusal.At)
		}
		if !r.device.Off() {
			break
		}
	}
	r.device.PowerOn()
	var stored raft.Stored
	r.Stored(&stored)
	if written := r.stored().Written; stored.Written < acknowledged || stored.Written > written {
		r.tb.Fatalf("%s: %d writes are left of %d, of which %d were acknowledged", when, stored.Written, written, acknowledged)
	}
	r.twin.CrashKeeping(stored.Written)
	r.agree(when)
	if r.written == nil {
		return
	}
	has := r.userData()
	if !slices.Contains(r.written, has) {
		r.tb.Fatalf("%s: the user data is %q, and was %q", when, has, r.written)
	}
	r.written = []string{has}
}

func equal[T comparable](tb testing.TB, what string, got, want T) {
	tb.Helper()
	if got != want {
		tb.Errorf("%s: got %v, want %v", what, got, want)
	}
}
