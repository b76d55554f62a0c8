package main

import (
	"github.com/driftless-raft/driftless/internal/checks/released"
	"github.com/driftless-raft/driftless/raft"
	"github.com/driftless-raft/driftless/wire"
)

// writeFrames makes a frame of each kind of message, with a number of its own in every field.
func writeFrames(out string) {
	configuration := raft.Configuration{Voters: 0b101, Outgoing: 0b100, Learners: 0b10}
	for i := range 3 {
		configuration.Members[i] = raft.Member{ID: raft.ID(i + 1), Incarnation: uint32(101 + i)}
	}
	var frames []released.Frame
	for kind := raft.PreVote; kind <= raft.FetchReply; kind++ {
		f := released.Frame{Message: raft.Message{
			Kind: kind, Reject: kind%2 == 0, Full: kind%3 == 0, Force: kind%5 == 0, Probe: kind%2 == 1, Configured: kind == raft.Append,
			Cluster: 1 << 60, From: configuration.Members[0], To: configuration.Members[1], Term: 200, Index: 300, LogTerm: 199, Last: 301,
			EntryTerm: 198, Commit: 299, Round: 1 << 40, Stamp: 1 << 50, Offset: 70_000, Bytes: 5,
		}}
		switch kind {
		case raft.Append:
			f.Message.Last = 303
			f.Payload.Entries = []raft.Entry{
				{Index: 301, Term: 198, Data: []byte("entry")},
				{Index: 302, Term: 198, Kind: raft.NoOp},
				{Index: 303, Term: 198, Kind: raft.ConfigurationChange, Configuration: &configuration},
			}
		case raft.FetchReply:
			f.Payload.Entries = []raft.Entry{{Index: 300, Term: 199, Data: []byte("entry")}}
		case raft.SnapshotChunk:
			f.Payload.Snapshot = &raft.Snapshot{Index: 300, Term: 199, Digest: 1 << 63, Size: 80_000, ConfigurationIndex: 250, Configuration: configuration}
			f.Payload.Chunk = []byte("chunk")
		}
		f.Bytes = make([]byte, 1024)
		f.Bytes = f.Bytes[:wire.Encode(&f.Message, &f.Payload, f.Bytes)]
		frames = append(frames, f)
	}
	save(out+"/frames.json", frames)
}
