package hashicorp_test

import (
	"bytes"
	"fmt"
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
	m, loaded := hashicorp.New(hashicorp.Config{FSM: &hraft.MockFSM{}}), &hraft.MockFSM{}
	m.Apply(1, []byte("early"))
	write, release, _ := m.(statemachine.Streaming).Snapshot()
	defer release()
	m.Apply(2, []byte("late"))
	var saved bytes.Buffer
	err := write(&saved)
	damage := hashicorp.New(hashicorp.Config{FSM: loaded}).Load(saved.Bytes())
	if got := fmt.Sprintf("%s", loaded.Logs()); got != "[early]" {
		t.Errorf("got %s, %v and %v, want [early]", got, err, damage)
	}
}
