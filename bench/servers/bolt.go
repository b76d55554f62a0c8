package servers

import (
	"fmt"
	"io"
	"math/rand/v2"

	"github.com/hashicorp/raft"

	boltstore "github.com/driftless-raft/driftless/examples/database/store"
	"github.com/driftless-raft/driftless/statemachine"
)

// onBolt are libraries with the machine of examples/database, called in the leader's own process.
func onBolt() []system {
	return []system{{name: "driftless, bbolt", serve: serveBolt}, {name: "hashicorp/raft, bbolt", serve: serveHashicorpBolt}}
}

func boltCommand(value []byte) []byte { return append([]byte(keyOf(rand.IntN(100_000))+"="), value...) }

func serveBolt(s *nodeConfig) (func() error, error) {
	machine, err := boltstore.Open(s.directory + "-database")
	if err != nil {
		return nil, err
	}
	return serveMachine(s, statemachine.Adapt(machine), boltCommand)
}

func serveHashicorpBolt(s *nodeConfig) (func() error, error) {
	machine, err := boltstore.Open(s.directory + "-database")
	if err != nil {
		return nil, err
	}
	node, end, err := startHashicorp(s, boltFSM{machine})
	s.answer = func(question string) (string, error) {
		return callInProcess(question, node.State() == raft.Leader, func(value []byte) error {
			return node.Apply(boltCommand(value), 0).Error()
		})
	}
	return end, err
}

// A boltFSM commits each batch with its index, as programs on hashicorp/raft do. It takes no snapshots.
type boltFSM struct{ store *boltstore.Store }

// Apply implements [raft.FSM].
func (f boltFSM) Apply(l *raft.Log) any { return f.ApplyBatch([]*raft.Log{l})[0] }

// ApplyBatch implements [raft.BatchingFSM].
func (f boltFSM) ApplyBatch(logs []*raft.Log) []any {
	responses := make([]any, len(logs))
	for i, l := range logs {
		if l.Type == raft.LogCommand {
			responses[i] = f.store.Apply(0, l.Data)
		}
	}
	if err := f.store.Commit("index", fmt.Append(nil, logs[len(logs)-1].Index)); err != nil {
		panic(err)
	}
	return responses
}

// Snapshot implements [raft.FSM].
func (boltFSM) Snapshot() (raft.FSMSnapshot, error) { return nil, raft.ErrNothingNewToSnapshot }

// Restore implements [raft.FSM].
func (f boltFSM) Restore(from io.ReadCloser) error { return f.store.Restore(from) }
