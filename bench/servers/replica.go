package servers

import (
	"fmt"
	"io"
	"sync/atomic"

	"github.com/driftless-raft/driftless/raft"
	"github.com/driftless-raft/driftless/statemachine"
	"github.com/driftless-raft/driftless/statemachine/kv"
	"github.com/driftless-raft/driftless/statemachine/session"
)

// A replica is our store behind another implementation of Raft, with the same table of sessions.
type replica struct {
	sessions session.Machine
	store    *kv.Store
	view     atomic.Pointer[kv.View] // of what is applied
}

func newReplica() *replica {
	const sessionsMost = 1 << 16 // as in our service
	r := &replica{store: kv.New(10_000)}
	r.sessions.Format(&session.Memory{
		Slots:     make([]session.TableEntry, sessionsMost),
		Responses: make([]byte, sessionsMost*session.CellBytes(kv.ResponseBytes)),
	}, r.store)
	r.publishView()
	return r
}

// publishView lets reads see what is applied.
func (r *replica) publishView() {
	view := r.store.View()
	r.view.Store(&view)
}

// apply applies one command of a batch and returns its response.
func (r *replica) apply(index uint64, command []byte) []byte {
	if id, _, wrapped, ok := session.ParseCommand(command); ok && id == 0 { // A unary call has no session.
		return append([]byte{byte(session.Done)}, r.store.Apply(raft.Index(index), wrapped)...)
	}
	return append([]byte(nil), r.sessions.Apply(raft.Index(index), command)...)
}

// load replaces the state by a saved one.
func (r *replica) load(from io.Reader) error {
	if damage := statemachine.LoadState(&r.sessions, from); damage != statemachine.Intact {
		return fmt.Errorf("a snapshot can't be loaded: %v", damage)
	}
	r.publishView()
	return nil
}
