package released

import (
	"encoding/json"

	"github.com/driftless-raft/driftless/raft"
)

// A Cluster records a cluster's answers to clients and operators. Later
// releases must give the same answers from its data.
type Cluster struct {
	Status json.RawMessage // the leader's api.StatusResponse
	Said   []Exchange
	// Opened is a session in which there was no command yet.
	Opened uint64
}

// An Exchange is a request and its answer, an api.Question and an api.Answer in protobuf's JSON.
type Exchange struct{ Question, Answer json.RawMessage }

// A Log is all that the log of a server or a board holds.
type Log struct {
	Stored   raft.Stored
	Entries  []raft.Entry
	Snapshot []byte
}

// A Frame is a message with its wire encoding.
type Frame struct {
	Message raft.Message
	Payload raft.Payload
	BootID  uint32 `json:",omitempty"` // that a board has appended
	Bytes   []byte
}

// A Source is what a log is read from.
type Source interface {
	Stored(into *raft.Stored)
	Entries(first, last raft.Index, maxBytes uint32, into []raft.Entry) int
	Chunk(offset uint64, length uint32) []byte
}

// ReadLog reads a log, up to the first entry whose body is lost.
func ReadLog(from Source) Log {
	var l Log
	from.Stored(&l.Stored)
	for index := l.Stored.Base + 1; index <= l.Stored.Last; index++ {
		var e [1]raft.Entry
		if from.Entries(index, index, 1<<31, e[:]) == 0 {
			break
		}
		e[0].Data = append([]byte{}, e[0].Data...) // the source reuses its buffer
		if c := e[0].Configuration; c != nil {
			own := *c
			e[0].Configuration = &own
		}
		l.Entries = append(l.Entries, e[0])
	}
	for uint64(len(l.Snapshot)) < l.Stored.Snapshot.Size {
		piece := from.Chunk(uint64(len(l.Snapshot)), 1<<18)
		if len(piece) == 0 {
			break
		}
		l.Snapshot = append(l.Snapshot, piece...)
	}
	return l
}
