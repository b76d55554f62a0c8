package trace

import (
	"fmt"
	"strings"

	"github.com/driftless-raft/driftless/raft"
)

var messageNames = [...]string{
	raft.PreVote: "PreVote", raft.PreVoteReply: "PreVoteReply", raft.Vote: "Vote", raft.VoteReply: "VoteReply",
	raft.Append: "Append", raft.AppendReply: "AppendReply", raft.Heartbeat: "Heartbeat",
	raft.HeartbeatReply: "HeartbeatReply", raft.SnapshotChunk: "SnapshotChunk", raft.SnapshotReply: "SnapshotReply",
	raft.TimeoutNow: "TimeoutNow", raft.ReadIndex: "ReadIndex", raft.ReadIndexReply: "ReadIndexReply", raft.FetchEntry: "Fetch", raft.FetchEntryReply: "FetchReply",
}

var inputNames = [...]string{
	raft.Tick: "Tick", raft.Receive: "Receive", raft.Propose: "Propose", raft.Change: "Change",
	raft.Transfer: "Transfer", raft.Read: "Read", raft.Failed: "Failed", raft.Persisted: "Persisted",
	raft.EntriesSent: "Sent", raft.Compact: "Compact", raft.SnapshotChecked: "Checked", raft.PeerLost: "PeerLost",
	raft.PeersUnfit: "PeersUnfit",
}

var writeNames = [...]string{
	raft.WriteIdentity: "identity", raft.WriteHardState: "hard state", raft.WriteTruncate: "truncate",
	raft.WriteEntries: "entries", raft.WriteSnapshot: "snapshot", raft.WriteCompact: "compact",
	raft.WriteChunk: "chunk", raft.WriteInstall: "install", raft.WriteInstallKeepLog: "adopt", raft.WriteRepair: "repair",
}

var entryNames = [...]string{raft.Command: "command", raft.NoOp: "no-op", raft.ConfigurationChange: "configuration"}

// MessageOf converts a message to its trace form, with number as its ID.
func MessageOf(m *raft.Message, number uint64) Message {
	return Message{
		ID: number, Kind: messageNames[m.Kind], From: uint32(m.From.ID), To: uint32(m.To.ID), Term: uint64(m.Term),
		Reject: m.Reject, Full: m.Full, Force: m.Force, Probe: m.Probe, Configured: m.Configured,
		Index: uint64(m.Index), LogTerm: uint64(m.LogTerm), Last: uint64(m.Last), EntryTerm: uint64(m.EntryTerm),
		Commit: uint64(m.Commit), Round: m.Round, Stamp: uint64(m.Stamp), Offset: m.Offset, Bytes: m.Bytes,
	}
}

// StateOf returns the part of a server's state that its node holds.
func StateOf(n *raft.Node) State {
	configuration, _ := n.Configuration()
	return State{
		Role: n.Role().String(), Term: uint64(n.Term()), Vote: uint32(n.Vote().ID), Leader: uint32(n.Leader().ID),
		Commit: uint64(n.Commit()), Last: uint64(n.Last()), Durable: uint64(n.Durable()),
		Configuration: MembersOf(configuration),
	}
}

// MembersOf formats a configuration's voters, outgoing voters and learners.
func MembersOf(c *raft.Configuration) string {
	var b strings.Builder
	for _, part := range [...]struct {
		name  string
		slots raft.MemberSet
	}{{"voters", c.Voters}, {"outgoing", c.Outgoing}, {"learners", c.Learners}} {
		if part.slots == 0 {
			continue
		}
		fmt.Fprintf(&b, " %s", part.name)
		for slot := range c.Members {
			if part.slots>>slot&1 != 0 {
				fmt.Fprintf(&b, " %d", c.Members[slot].ID)
			}
		}
	}
	return strings.TrimSpace(b.String())
}

// StepOf converts a node's step to an event without State. If the input is a message, number is
// its ID.
func StepOf(in *raft.Input, out *raft.Effects, number uint64) Event {
	e := Event{Kind: Step, Input: inputNames[in.Kind]}
	if in.Kind == raft.Receive {
		m := MessageOf(&in.Message, number)
		e.Message = &m
	}
	if out.Refusal.Code != raft.OK {
		e.Refusal = out.Refusal.Code.String()
	}
	return e
}

// WriteOf converts a write to its trace form.
func WriteOf(w *raft.Write) StoredWrite {
	shown := StoredWrite{Number: w.Number, Kind: writeNames[w.Kind], Offset: w.Offset}
	switch w.Kind {
	case raft.WriteHardState:
		shown.Term, shown.Vote = uint64(w.HardState.Term), uint32(w.HardState.Vote.ID)
	case raft.WriteEntries, raft.WriteRepair:
		if len(w.Entries) == 0 {
			break // of a durable write only number and kind are known
		}
		first, last := &w.Entries[0], &w.Entries[len(w.Entries)-1]
		shown.First, shown.Last, shown.Term, shown.EntryKind = uint64(first.Index), uint64(last.Index), uint64(first.Term), entryNames[first.Kind]
	case raft.WriteTruncate:
		shown.First = uint64(w.Index)
	case raft.WriteCompact:
		shown.Last, shown.Term = uint64(w.Index), uint64(w.Term)
	case raft.WriteIdentity, raft.WriteSnapshot, raft.WriteChunk, raft.WriteInstall, raft.WriteInstallKeepLog:
		if w.Snapshot != nil {
			shown.Last, shown.Term = uint64(w.Snapshot.Index), uint64(w.Snapshot.Term)
		}
	}
	return shown
}
