package hashicorp_test

import (
	"bufio"
	"bytes"
	"encoding/json"
	"errors"
	"io"
	"log/slog"
	"maps"
	"math/rand/v2"
	"strings"
	"testing"

	hraft "github.com/hashicorp/raft"

	"github.com/driftless-raft/driftless/adapters/hashicorp"
	"github.com/driftless-raft/driftless/statemachine"
)

// A tally counts words. Its snapshots differ in length, as those with compression or a time do.
type tally struct {
	Counts    map[string]int
	Index     uint64
	last      []byte
	snapshots int
	restores  int
	failing   bool
}

func newTally() *tally { return &tally{Counts: map[string]int{}} }

func (f *tally) Apply(log *hraft.Log) any {
	if log.Index <= f.Index {
		return errors.New("an old index")
	}
	f.Counts[string(log.Data)]++
	f.Index, f.last = log.Index, log.Data
	return f.Counts[string(log.Data)]
}

func (f *tally) Snapshot() (hraft.FSMSnapshot, error) {
	f.snapshots++
	return &tally{Counts: maps.Clone(f.Counts), Index: f.Index, failing: f.failing}, nil
}

func (f *tally) Persist(sink hraft.SnapshotSink) error {
	if f.failing {
		return errors.New("not now")
	}
	err := json.NewEncoder(sink).Encode(f)
	_, padded := sink.Write(bytes.Repeat([]byte(" "), 5000+rand.IntN(5000)))
	return errors.Join(err, padded, sink.Close())
}

func (*tally) Release() {}

func (f *tally) Restore(from io.ReadCloser) error {
	f.restores++
	f.Counts = map[string]int{}
	return json.NewDecoder(from).Decode(f)
}

func TestTheFSMMayKeepItsData(t *testing.T) {
	fsm, command := newTally(), []byte("word")
	hashicorp.New(hashicorp.Config{FSM: fsm}).Apply(1, command)
	if clear(command); string(fsm.last) != "word" {
		t.Errorf("it has %q", fsm.last)
	}
}

// An echo is a BatchingFSM with a fixed response.
type echo struct {
	hraft.FSM
	response any
}

func (e echo) ApplyBatch([]*hraft.Log) []any { return []any{e.response} }

func TestResponsesBecomeBytes(t *testing.T) {
	for want, response := range map[string]any{
		"": nil, "bytes": []byte("bytes"), "text": "text", "refused": errors.New("refused"), `{"a":1}`: map[string]int{"a": 1},
	} {
		if got := hashicorp.New(hashicorp.Config{FSM: echo{response: response}}).Apply(1, nil); string(got) != want {
			t.Errorf("got %q, want %q", got, want)
		}
	}
	c := hashicorp.Config{FSM: echo{response: func() {}}}
	if got := hashicorp.New(c).Apply(1, nil); !strings.Contains(string(got), "Config.Encode") {
		t.Errorf("got %q", got)
	}
	c.Encode = func(any) []byte { return []byte("own") }
	c.Query = bytes.ToUpper
	if m := hashicorp.New(c); string(m.Apply(1, nil)) != "own" || string(m.Query([]byte("a"))) != "A" {
		t.Error("Encode or Query is not used")
	}
}

func TestFreezeTakesOneSnapshotAndLoadRefusesDamage(t *testing.T) {
	fsm, other := newTally(), newTally()
	m, loader := hashicorp.New(hashicorp.Config{FSM: fsm}), hashicorp.New(hashicorp.Config{FSM: other})
	m.Apply(1, []byte("word"))
	frozen := statemachine.Freeze(m)
	m.Apply(2, []byte("word"))
	saved := make([]byte, frozen.SnapshotBytes())
	if frozen.Save(saved) != len(saved) || m.SnapshotBytes() != len(saved) || fsm.snapshots != 1 {
		t.Fatalf("%d snapshots", fsm.snapshots)
	}
	if damage := loader.Load(saved[1:]); damage == statemachine.Intact || other.restores != 0 {
		t.Errorf("a cut snapshot reached Restore: %v", damage)
	}
	if damage := loader.Load(saved); damage != statemachine.Intact || other.Counts["word"] != 1 || loader.SnapshotBytes() != len(saved) {
		t.Errorf("%v: %v", damage, other.Counts)
	}
}

func TestAFailedPersistIsLoggedAndSavesNothing(t *testing.T) {
	var log bytes.Buffer
	m := hashicorp.New(hashicorp.Config{FSM: &tally{failing: true}, Logger: slog.New(slog.NewTextHandler(&log, nil))})
	if err := statemachine.WriteState(statemachine.Freeze(m), io.Discard); err == nil || m.Save(make([]byte, m.SnapshotBytes())) != 0 {
		t.Error("something was saved")
	}
	if !strings.Contains(log.String(), "FSMSnapshot.Persist: not now") {
		t.Errorf("the log is %q", &log)
	}
}

// A lateFlush closes the sink before its deferred Flush, whose error is dropped.
type lateFlush struct{ *tally }

func (f lateFlush) Snapshot() (hraft.FSMSnapshot, error) { return f, nil }

func (f lateFlush) Persist(sink hraft.SnapshotSink) error {
	buffered := bufio.NewWriter(sink)
	defer buffered.Flush()
	return errors.Join(json.NewEncoder(buffered).Encode(f.tally), sink.Close())
}

func TestASnapshotThatIsWrittenAfterItsSinkWasClosedIsNotSaved(t *testing.T) {
	m := hashicorp.New(hashicorp.Config{FSM: lateFlush{newTally()}, Logger: slog.New(slog.DiscardHandler)})
	if err := statemachine.WriteState(statemachine.Freeze(m), io.Discard); err == nil {
		t.Error("a snapshot without the state was saved")
	}
}

func TestAnotherIndexOffsetIsNoticedInSnapshotsAndDigests(t *testing.T) {
	with := func(offset uint64) statemachine.Digester {
		return hashicorp.New(hashicorp.Config{FSM: newTally(), IndexOffset: offset, Logger: slog.New(slog.DiscardHandler)}).(statemachine.Digester)
	}
	var saved bytes.Buffer
	if err := statemachine.WriteState(statemachine.Freeze(with(100)), &saved); err != nil {
		t.Fatal(err)
	}
	if same, other := with(100).Load(saved.Bytes()), with(0).Load(saved.Bytes()); same != statemachine.Intact || other != statemachine.WrongFormat {
		t.Errorf("with the same offset: %v; with another: %v", same, other)
	}
	if with(100).Digest() == with(0).Digest() {
		t.Error("the digests are equal")
	}
}
