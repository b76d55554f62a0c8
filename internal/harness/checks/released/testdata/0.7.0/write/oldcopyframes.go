package main

import (
	"github.com/driftless-raft/driftless/internal/checks/released"
	"github.com/driftless-raft/driftless/raft"
	"github.com/driftless-raft/driftless/wire"
)

func init() { additions = append(additions, (*writer).oldCopyFrames) }

// oldCopyFrames makes the frames by which boards detect an old copy of a flash.
func (w *writer) oldCopyFrames() {
	var frames []released.Frame
	for _, kind := range []raft.MessageKind{wire.OldCopyCheck, wire.OldCopyCheckReply} {
		f := released.Frame{BootID: 0x01020304, Message: raft.Message{
			Kind: kind, Cluster: 7, From: raft.Member{ID: 1, Incarnation: 101}, To: raft.Member{ID: 2, Incarnation: 102},
			Term: 200, Commit: 299, Round: 0x01020304, Stamp: 12, Offset: 11,
		}}
		into := make([]byte, 256)
		f.Bytes = into[:wire.PutBootID(into, wire.Encode(&f.Message, &f.Payload, into), f.BootID)]
		frames = append(frames, f)
	}
	save(w.path("old-copy-frames.json"), frames)
}
