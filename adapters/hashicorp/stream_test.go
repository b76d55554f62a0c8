package hashicorp_test

import (
	"bytes"
	"fmt"
	"io"
	"testing"

	hraft "github.com/hashicorp/raft"

	"github.com/driftless-raft/driftless/adapters/hashicorp"
	"github.com/driftless-raft/driftless/raft"
	"github.com/driftless-raft/driftless/statemachine"
)

type batchCounter struct {
	hraft.MockFSM
	batches []int
}

func (b *batchCounter) ApplyBatch(logs []*hraft.Log) (responses []any) {
	b.batches = append(b.batches, len(logs))
	for _, l := range logs {
		responses = append(responses, l.Data)
	}
	return responses
}

func TestEachCommandOfABatchGetsItsOwnResponse(t *testing.T) {
	fsm, commands := &batchCounter{}, bytes.Fields([]byte("a b c"))
	m := hashicorp.New(hashicorp.Config{FSM: fsm})
	m.(interface{ ExpectBatch([]raft.Index, [][]byte) }).ExpectBatch([]raft.Index{1, 2}, commands[:2])
	var responses []byte
	for i, command := range commands {
		responses = append(responses, m.Apply(raft.Index(i+1), command)...)
	}
	if got, want := fmt.Sprintf("%s %v", responses, fsm.batches), "abc [2 1]"; got != want {
		t.Errorf("got %q, want %q", got, want)
	}
}

func TestAStreamedSnapshotHasTheStateOfItsBeginningAndLoadsFromMemory(t *testing.T) {
	for _, background := range []bool{false, true} {
		m := hashicorp.New(hashicorp.Config{FSM: &hraft.MockFSM{}, BackgroundPersist: background})
		loaded := &hraft.MockFSM{}
		m.Apply(1, []byte("early"))
		write, release, _ := m.(statemachine.Streaming).Snapshot()
		m.Apply(2, []byte("late"))
		var saved bytes.Buffer
		err := write(&saved)
		release()
		damage := hashicorp.New(hashicorp.Config{FSM: loaded}).Load(saved.Bytes())
		if got := fmt.Sprintf("%s", loaded.Logs()); got != "[early]" {
			t.Errorf("background %t: got %s, %v and %v, want [early]", background, got, err, damage)
		}
	}
}

// A callRecorder is an FSM, and its own snapshot.
type callRecorder struct {
	hraft.MockFSM
	calls []string
}

func (c *callRecorder) Snapshot() (hraft.FSMSnapshot, error) { return c, nil }

func (c *callRecorder) Release() { c.calls = append(c.calls, "Release") }

func (c *callRecorder) Apply(*hraft.Log) any {
	c.calls = append(c.calls, "Apply")
	return nil
}

func (c *callRecorder) Persist(sink hraft.SnapshotSink) error {
	c.calls = append(c.calls, "Persist")
	return sink.Close()
}

func TestApplyOvertakesPersistOnlyOnRequest(t *testing.T) {
	for background, want := range map[bool]string{false: "[Persist Release Apply]", true: "[Apply Persist Release]"} {
		fsm := &callRecorder{}
		m := hashicorp.New(hashicorp.Config{FSM: fsm, BackgroundPersist: background})
		write, release, _ := m.(statemachine.Streaming).Snapshot()
		m.Apply(1, nil)
		err := write(io.Discard)
		release()
		if got := fmt.Sprint(fsm.calls); err != nil || got != want {
			t.Errorf("background %t: got %s and %v, want %s", background, got, err, want)
		}
	}
}
