package raft_test

import (
	"testing"

	"github.com/driftless-raft/driftless/raft"
)

// validPackets are messages to server 3 of three, whose log ends with entry 2 of term 1.
func validPackets() map[raft.MessageKind]*packet {
	three := configurationOf(3)
	packets := map[raft.MessageKind]*packet{
		raft.Append: {
			Message: raft.Message{Index: 2, LogTerm: 1, Last: 4, EntryTerm: 2, Bytes: 1, Configured: true},
			entries: append(commands(3, 2, "c"), raft.Entry{Index: 4, Term: 2, Kind: raft.ConfigurationChange, Configuration: &three}),
		},
		raft.SnapshotChunk: {
			Message:  raft.Message{Index: 9, LogTerm: 2, Bytes: 2},
			snapshot: &raft.Snapshot{Index: 9, Term: 2, Size: 4, ConfigurationIndex: 9, Configuration: three}, chunk: []byte("ab"),
		},
		raft.FetchEntryReply: {Message: raft.Message{Index: 2, LogTerm: 1}, entries: commands(2, 1, "b")},
		raft.Heartbeat:       {},
		raft.VoteReply:       {},
	}
	for kind, p := range packets {
		p.Kind, p.Cluster, p.From, p.To, p.Term = kind, clusterID, memberOf(2), memberOf(3), 2
	}
	return packets
}

const beyondAnyLog = 1<<62 + 1

// Each of the flaws turns a valid packet into a packet that no correct peer sends.
var flaws = map[raft.MessageKind]map[string]func(*packet){
	raft.Append: {
		"fewer entries":                func(p *packet) { p.Last++ },
		"other bytes":                  func(p *packet) { p.Bytes++ },
		"an entry of another index":    func(p *packet) { p.entries[0].Index++ },
		"an entry of an earlier term":  func(p *packet) { p.entries[0].Term-- },
		"an entry of a later term":     func(p *packet) { p.entries[0].Term++ },
		"an unannounced configuration": func(p *packet) { p.Configured = false },
		"a missing configuration":      func(p *packet) { p.entries[1].Configuration = nil },
		"a member without an id":       func(p *packet) { p.entries[1].Configuration.Members[0].ID = 0 },
		"a voter that is a learner":    func(p *packet) { p.entries[1].Configuration.Learners = 1 },
		"two lives of a voter":         func(p *packet) { p.entries[1].Configuration.Members[0] = raft.Member{ID: 2, Incarnation: 2} },
		"an end before the start":      func(p *packet) { p.Last, p.entries = 1, nil },
		"a previous entry yet to come": func(p *packet) { p.Last, p.LogTerm, p.entries = 2, 3, nil },
		"entries of term 0": func(p *packet) {
			p.Index, p.Last, p.LogTerm, p.EntryTerm, p.Configured, p.entries = 5, 6, 0, 0, false, commands(6, 0, "c")
		},
	},
	raft.SnapshotChunk: {
		"other bytes":            func(p *packet) { p.Bytes++ },
		"no snapshot":            func(p *packet) { p.snapshot = nil },
		"an end beyond the size": func(p *packet) { p.Offset = 3 },
		"a start beyond it":      func(p *packet) { p.Offset = 5 },
		"no bytes in the middle": func(p *packet) { p.Bytes, p.chunk = 0, nil },
		"another index":          func(p *packet) { p.Index++ },
		"an earlier term":        func(p *packet) { p.snapshot.Term-- },
		"a later term":           func(p *packet) { p.snapshot.Term++ },
		"a term yet to come":     func(p *packet) { p.LogTerm, p.snapshot.Term = 3, 3 },
		"index 0": func(p *packet) {
			p.Index, p.LogTerm, *p.snapshot = 0, 0, raft.Snapshot{Size: 4, Configuration: configurationOf(3)}
		},
		"a later configuration": func(p *packet) { p.snapshot.ConfigurationIndex++ },
		"no voters":             func(p *packet) { p.snapshot.Configuration.Voters = 0 },
	},
	raft.FetchEntryReply: {
		"no entry":        func(p *packet) { p.entries = nil },
		"another index":   func(p *packet) { p.entries[0].Index++ },
		"an earlier term": func(p *packet) { p.entries[0].Term-- },
		"a later term":    func(p *packet) { p.entries[0].Term++ },
	},
	raft.Heartbeat: {
		"no sender":       func(p *packet) { p.From.ID = 0 },
		"an unknown kind": func(p *packet) { p.Kind = 99 },
	},
	raft.VoteReply: {
		"a huge term":   func(p *packet) { p.Term = beyondAnyLog },
		"a huge index":  func(p *packet) { p.Index = beyondAnyLog },
		"a huge last":   func(p *packet) { p.Last = beyondAnyLog },
		"a huge commit": func(p *packet) { p.Commit = beyondAnyLog },
		"a huge offset": func(p *packet) { p.Offset = beyondAnyLog },
	},
}

func TestAMessageWithOneFlawStopsTheServerWithNothingWritten(t *testing.T) {
	for kind, byName := range flaws {
		try := func(name string, change func(*packet), want raft.Code) {
			tc := newTestCluster(t, 3)
			s, p := tc.server(3), validPackets()[kind]
			s.receiveAppend(1, 1, 0, 0, 0, commands(1, 1, "a", "b")...)
			var before, after raft.Stored
			s.Stored(&before)
			change(p)
			refusal := tc.deliverTo(s, p)
			s.Stored(&after)
			if refusal.Code != want || want != raft.OK && before != after {
				t.Errorf("%s with %s: %v, and the store holds %+v", kindNames[kind], name, refusal.Code, after)
			}
		}
		try("no flaw", func(*packet) {}, raft.OK)
		for name, flaw := range byName {
			try(name, flaw, raft.Diverged)
		}
	}
}

func TestAMessageWithoutItsPayloadStopsTheServer(t *testing.T) {
	for _, kind := range []raft.MessageKind{raft.Append, raft.SnapshotChunk, raft.FetchEntryReply} {
		tc := newTestCluster(t, 3)
		refusal := tc.server(3).driver.Receive(&validPackets()[kind].Message, nil)
		tc.check(refusal.Code == raft.Diverged, "%s: %v", kindNames[kind], refusal)
	}
}

func TestALeaderStopsAtAReplyToSomethingThatItNeverSent(t *testing.T) {
	for name, change := range map[string]func(*packet){
		"a later round":            func(p *packet) { p.Round++ },
		"a later time":             func(p *packet) { p.Stamp++ },
		"a longer log":             func(p *packet) { p.Last++ },
		"more that is on its disk": func(p *packet) { p.Index++ },
	} {
		tc := newTestCluster(t, 3)
		leader := tc.elect(1)
		tc.advance(heartbeat)
		tc.deliver(kind(raft.Heartbeat, 2))
		reply := tc.server(2).reply(raft.HeartbeatReply)
		change(reply)
		tc.check(tc.deliverTo(leader, reply).Code == raft.Diverged, "%s is accepted", name)
	}
}

func TestChunksOfTwoSnapshotsAreNotJoined(t *testing.T) {
	for name, change := range map[string]func(*packet){
		"index":  func(p *packet) { p.Index, p.snapshot.Index = 10, 10 },
		"term":   func(p *packet) { p.LogTerm, p.snapshot.Term = 1, 1 },
		"digest": func(p *packet) { p.snapshot.Digest++ },
		"size":   func(p *packet) { p.snapshot.Size++ },
	} {
		tc := newTestCluster(t, 3)
		s, first, second := tc.server(3), validPackets()[raft.SnapshotChunk], validPackets()[raft.SnapshotChunk]
		first.snapshot.Size, second.snapshot.Size, second.Offset = 8, 8, 2
		tc.deliverTo(s, first)
		tc.check(s.reply(raft.SnapshotReply).Offset == 2, "the first chunk is not stored")
		change(second)
		tc.deliverTo(s, second)
		tc.check(s.reply(raft.SnapshotReply).Offset == 0, "a chunk with another %s continues the transfer", name)
	}
}
