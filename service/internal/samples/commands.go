package samples

import (
	"github.com/driftless-raft/driftless/internal/harness/memhosts"
	"github.com/driftless-raft/driftless/raft"
	"github.com/driftless-raft/driftless/service/internal/hosted"
	"github.com/driftless-raft/driftless/statemachine"
	"github.com/driftless-raft/driftless/statemachine/kv"
)

// PutInto stores a value by applying a put directly to a store, without a server or a log.
func PutInto(store *kv.Store, key string, value []byte) {
	command, _ := kv.Put(key, value)
	store.Apply(1, command)
}

// SnapshotOf returns the state of a state machine, as its Save method writes it.
func SnapshotOf(m statemachine.Machine) []byte {
	into := make([]byte, m.SnapshotBytes())
	return into[:m.Save(into)]
}

// DirectPut returns the command, including its header, that stores an empty value under a key without a session.
func DirectPut(key string) []byte {
	command, _ := kv.AppendPut([]byte{hosted.DirectCommand}, key, nil)
	return command
}

// AddressesUpTo returns the client addresses of the in-memory test servers with the IDs 1 to size.
func AddressesUpTo(size raft.ID) (addresses []string) {
	for id := range size {
		addresses = append(addresses, memhosts.Address(id+1))
	}
	return addresses
}
