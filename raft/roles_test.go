package raft_test

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/driftless-raft/driftless/raft"
)

// inRole returns server 1 of three, in term 5 and in the given role. The other servers don't run, so the test writes
// their messages by hand.
func inRole(t *testing.T, role raft.Role) *server {
	t.Helper()
	tc := newTestCluster(t, 3)
	s := tc.server(1)
	term := raft.Term(5)
	if role == raft.Candidate || role == raft.Leader || role == raft.Stopped {
		term = 4
	}
	s.receive(raft.Message{Kind: raft.Heartbeat, From: memberOf(2), Term: term})
	if role != raft.Follower {
		tc.now = s.driver.Deadline()
		s.driver.Wake()
	}
	if term == 4 {
		s.receive(raft.Message{Kind: raft.PreVoteReply, From: memberOf(2), Term: 5})
	}
	if role == raft.Leader || role == raft.Stopped {
		s.receive(raft.Message{Kind: raft.VoteReply, From: memberOf(2), Term: 5})
	}
	if role == raft.Stopped {
		s.receive(raft.Message{Kind: raft.Heartbeat, From: memberOf(2), Term: 5})
	}
	if s.node().Role() != role || s.node().Term() != 5 {
		t.Fatalf("the server should be %s in term 5: %s", role, s)
	}
	return s
}

// from gives the server a message from member 3.
func from(s *server, m raft.Message) {
	p := &packet{Message: m}
	p.Cluster, p.From, p.To = clusterID, memberOf(3), s.member
	switch m.Kind {
	case raft.SnapshotChunk:
		p.Index, p.LogTerm, p.Bytes, p.chunk = 3, 4, 1, []byte{1}
		p.snapshot = &raft.Snapshot{Index: 3, Term: 4, Size: 2, Configuration: configurationOf(3)}
	case raft.FetchEntryReply:
		p.Index, p.LogTerm, p.Bytes, p.entries = 3, 4, 1, commands(3, 4, "x")
	}
	s.tc.deliverTo(s, p)
}

// A transition is an input, and the role and term that it leads to from each role.
type transition struct {
	name  string
	input func(*server)
	cells string
}

func receiving(m raft.Message) func(*server) { return func(s *server) { from(s, m) } }

// The table's columns are the roles that a server in term 5 has before the input: follower, pre-candidate, candidate,
// leader and stopped. Each cell gives the role and the term afterwards. The lower, same and higher terms are 4, 5 and
// 6.
//
// By §3.3, a message with a lower term changes nothing, and a higher term makes the server a follower. There are three
// exceptions. A pre-vote, and the reply that grants it, carry a term that has not begun (§9.6). A leader, or a server
// that has just heard from a leader, ignores a vote request unless the leader asked for that election (§4.2.3, §3.10).
// The repair of a damaged entry does not depend on terms.
//
// The other cells follow from Figure 3.1, except that a pre-candidate stands between follower and candidate (§9.6), and
// that a leader without a quorum steps down (§6.2). A term cannot have a second leader (§3.6.3), so a server that hears
// from a second leader stops.
var transitions = []transition{
	{"Tick before the deadline", func(s *server) { s.tc.now++; s.driver.Wake() }, "F5 P5 C5 L5 S5"},
	{"Tick at the deadline", func(s *server) {
		if s.node().Role() != raft.Stopped {
			s.tc.now = s.driver.Deadline()
		}
		s.driver.Wake()
	}, "P5 P5 P5 L5 S5"},
	{"Tick after an election timeout of silence", func(s *server) { s.tc.now += 2 * timeout; s.driver.Wake() }, "P5 P5 P5 F5 S5"},

	{"PreVote of a lower term", receiving(raft.Message{Kind: raft.PreVote, Term: 4}), "F5 P5 C5 L5 S5"},
	{"PreVote of the same term", receiving(raft.Message{Kind: raft.PreVote, Term: 5}), "F5 P5 C5 L5 S5"},
	{"PreVote of a higher term", receiving(raft.Message{Kind: raft.PreVote, Term: 6}), "F5 P5 C5 L5 S5"},
	{"PreVoteReply that grants a lower term", receiving(raft.Message{Kind: raft.PreVoteReply, Term: 4}), "F5 P5 C5 L5 S5"},
	{"PreVoteReply that grants the same term", receiving(raft.Message{Kind: raft.PreVoteReply, Term: 5}), "F5 P5 C5 L5 S5"},
	{"PreVoteReply that grants a higher term", receiving(raft.Message{Kind: raft.PreVoteReply, Term: 6}), "F5 C6 C5 L5 S5"},
	{"PreVoteReply that refuses in a lower term", receiving(raft.Message{Kind: raft.PreVoteReply, Term: 4, Reject: true}), "F5 P5 C5 L5 S5"},
	{"PreVoteReply that refuses in the same term", receiving(raft.Message{Kind: raft.PreVoteReply, Term: 5, Reject: true}), "F5 P5 C5 L5 S5"},
	{"PreVoteReply that refuses in a higher term", receiving(raft.Message{Kind: raft.PreVoteReply, Term: 6, Reject: true}), "F6 F6 F6 F6 S5"},
	{"Vote of a lower term", receiving(raft.Message{Kind: raft.Vote, Term: 4}), "F5 P5 C5 L5 S5"},
	{"Vote of the same term", receiving(raft.Message{Kind: raft.Vote, Term: 5}), "F5 F5 C5 L5 S5"},
	{"Vote of a higher term", receiving(raft.Message{Kind: raft.Vote, Term: 6}), "F5 F6 F6 L5 S5"},
	{"Vote of a lower term the leader asked for", receiving(raft.Message{Kind: raft.Vote, Term: 4, Force: true}), "F5 P5 C5 L5 S5"},
	{"Vote of the same term the leader asked for", receiving(raft.Message{Kind: raft.Vote, Term: 5, Force: true}), "F5 F5 C5 L5 S5"},
	{"Vote of a higher term the leader asked for", receiving(raft.Message{Kind: raft.Vote, Term: 6, Force: true}), "F6 F6 F6 F6 S5"},
	{"VoteReply that grants in a lower term", receiving(raft.Message{Kind: raft.VoteReply, Term: 4}), "F5 P5 C5 L5 S5"},
	{"VoteReply that grants in the same term", receiving(raft.Message{Kind: raft.VoteReply, Term: 5}), "F5 P5 L5 L5 S5"},
	{"VoteReply that grants in a higher term", receiving(raft.Message{Kind: raft.VoteReply, Term: 6}), "F6 F6 F6 F6 S5"},
	{"VoteReply that refuses in a lower term", receiving(raft.Message{Kind: raft.VoteReply, Term: 4, Reject: true}), "F5 P5 C5 L5 S5"},
	{"VoteReply that refuses in the same term", receiving(raft.Message{Kind: raft.VoteReply, Term: 5, Reject: true}), "F5 P5 C5 L5 S5"},
	{"VoteReply that refuses in a higher term", receiving(raft.Message{Kind: raft.VoteReply, Term: 6, Reject: true}), "F6 F6 F6 F6 S5"},

	{"Append of a lower term", receiving(raft.Message{Kind: raft.Append, Term: 4}), "F5 P5 C5 L5 S5"},
	{"Append of the same term", fromLeader(raft.Append), "F5 F5 F5 S5 S5"},
	{"Append of a higher term", receiving(raft.Message{Kind: raft.Append, Term: 6}), "F6 F6 F6 F6 S5"},
	{"AppendReply of a lower term", receiving(raft.Message{Kind: raft.AppendReply, Term: 4}), "F5 P5 C5 L5 S5"},
	{"AppendReply of the same term", receiving(raft.Message{Kind: raft.AppendReply, Term: 5}), "F5 P5 C5 L5 S5"},
	{"AppendReply of a higher term", receiving(raft.Message{Kind: raft.AppendReply, Term: 6}), "F6 F6 F6 F6 S5"},
	{"Heartbeat of a lower term", receiving(raft.Message{Kind: raft.Heartbeat, Term: 4}), "F5 P5 C5 L5 S5"},
	{"Heartbeat of the same term", fromLeader(raft.Heartbeat), "F5 F5 F5 S5 S5"},
	{"Heartbeat of a higher term", receiving(raft.Message{Kind: raft.Heartbeat, Term: 6}), "F6 F6 F6 F6 S5"},
	{"HeartbeatReply of a lower term", receiving(raft.Message{Kind: raft.HeartbeatReply, Term: 4}), "F5 P5 C5 L5 S5"},
	{"HeartbeatReply of the same term", receiving(raft.Message{Kind: raft.HeartbeatReply, Term: 5}), "F5 P5 C5 L5 S5"},
	{"HeartbeatReply of a higher term", receiving(raft.Message{Kind: raft.HeartbeatReply, Term: 6}), "F6 F6 F6 F6 S5"},
	{"SnapshotChunk of a lower term", receiving(raft.Message{Kind: raft.SnapshotChunk, Term: 4}), "F5 P5 C5 L5 S5"},
	{"SnapshotChunk of the same term", fromLeader(raft.SnapshotChunk), "F5 F5 F5 S5 S5"},
	{"SnapshotChunk of a higher term", receiving(raft.Message{Kind: raft.SnapshotChunk, Term: 6}), "F6 F6 F6 F6 S5"},
	{"SnapshotReply of a lower term", receiving(raft.Message{Kind: raft.SnapshotReply, Term: 4}), "F5 P5 C5 L5 S5"},
	{"SnapshotReply of the same term", receiving(raft.Message{Kind: raft.SnapshotReply, Term: 5}), "F5 P5 C5 L5 S5"},
	{"SnapshotReply of a higher term", receiving(raft.Message{Kind: raft.SnapshotReply, Term: 6}), "F6 F6 F6 F6 S5"},
	{"TimeoutNow of a lower term", receiving(raft.Message{Kind: raft.TimeoutNow, Term: 4}), "F5 P5 C5 L5 S5"},
	{"TimeoutNow of the same term", fromLeader(raft.TimeoutNow), "C6 C6 C6 S5 S5"},
	{"TimeoutNow of a higher term", receiving(raft.Message{Kind: raft.TimeoutNow, Term: 6}), "C7 C7 C7 C7 S5"},
	{"ReadIndex of a lower term", receiving(raft.Message{Kind: raft.ReadIndex, Term: 4}), "F5 P5 C5 L5 S5"},
	{"ReadIndex of the same term", receiving(raft.Message{Kind: raft.ReadIndex, Term: 5}), "F5 P5 C5 L5 S5"},
	{"ReadIndex of a higher term", receiving(raft.Message{Kind: raft.ReadIndex, Term: 6}), "F6 F6 F6 F6 S5"},
	{"ReadIndexReply of a lower term", receiving(raft.Message{Kind: raft.ReadIndexReply, Term: 4}), "F5 P5 C5 L5 S5"},
	{"ReadIndexReply of the same term", receiving(raft.Message{Kind: raft.ReadIndexReply, Term: 5}), "F5 P5 C5 L5 S5"},
	{"ReadIndexReply of a higher term", receiving(raft.Message{Kind: raft.ReadIndexReply, Term: 6}), "F6 F6 F6 F6 S5"},
	{"Fetch of a lower term", receiving(raft.Message{Kind: raft.FetchEntry, Term: 4}), "F5 P5 C5 L5 S5"},
	{"Fetch of the same term", receiving(raft.Message{Kind: raft.FetchEntry, Term: 5}), "F5 P5 C5 L5 S5"},
	{"Fetch of a higher term", receiving(raft.Message{Kind: raft.FetchEntry, Term: 6}), "F5 P5 C5 L5 S5"},
	{"FetchReply of a lower term", receiving(raft.Message{Kind: raft.FetchEntryReply, Term: 4}), "F5 P5 C5 L5 S5"},
	{"FetchReply of the same term", receiving(raft.Message{Kind: raft.FetchEntryReply, Term: 5}), "F5 P5 C5 L5 S5"},
	{"FetchReply of a higher term", receiving(raft.Message{Kind: raft.FetchEntryReply, Term: 6}), "F5 P5 C5 L5 S5"},

	{"Append of a second leader in the same term", receiving(raft.Message{Kind: raft.Append, Term: 5}), "S5 F5 F5 S5 S5"},
	{"Heartbeat of a second leader in the same term", receiving(raft.Message{Kind: raft.Heartbeat, Term: 5}), "S5 F5 F5 S5 S5"},
	{"SnapshotChunk of a second leader in the same term", receiving(raft.Message{Kind: raft.SnapshotChunk, Term: 5}), "S5 F5 F5 S5 S5"},
	{"TimeoutNow of a second leader in the same term", receiving(raft.Message{Kind: raft.TimeoutNow, Term: 5}), "S5 C6 C6 S5 S5"},
	{"A message of no kind", receiving(raft.Message{Term: 5}), "S5 S5 S5 S5 S5"},
	{"Propose", func(s *server) { s.tryPropose("x") }, "F5 P5 C5 L5 S5"},
	{"Read", func(s *server) { s.driver.Read(raft.Linearizable) }, "F5 P5 C5 L5 S5"},
	{"Transfer", func(s *server) { s.driver.Transfer(memberOf(2)) }, "F5 P5 C5 L5 S5"},
	{"Change", func(s *server) { c := configurationOf(2); s.driver.Change(&c) }, "F5 P5 C5 L5 S5"},
	{"Compact", func(s *server) { s.driver.Compact(&raft.Snapshot{}, 0) }, "F5 P5 C5 L5 S5"},
	{"Failed", func(s *server) { s.Fail(raft.StorageFailed); s.driver.Wake() }, "S5 S5 S5 S5 S5"},
	{"Persisted", stepNode(raft.Input{Kind: raft.Persisted}), "F5 P5 C5 L5 S5"},
	{"Sent", stepNode(raft.Input{Kind: raft.EntriesSent, Peer: memberOf(2)}), "F5 P5 C5 L5 S5"},
	{"Checked, intact", stepNode(raft.Input{Kind: raft.SnapshotChecked, Intact: true}), "F5 P5 C5 L5 S5"},
	{"Checked, damaged", stepNode(raft.Input{Kind: raft.SnapshotChecked}), "F5 P5 C5 L5 S5"},
}

func TestEveryInputInEveryRoleLeadsToTheRoleOfFigure31(t *testing.T) {
	columns := []raft.Role{raft.Follower, raft.PreCandidate, raft.Candidate, raft.Leader, raft.Stopped}
	letters := map[raft.Role]string{raft.Follower: "F", raft.PreCandidate: "P", raft.Candidate: "C", raft.Leader: "L", raft.Stopped: "S"}
	for _, kind := range kindNames {
		for _, term := range []string{"lower", "same", "higher"} {
			if !slices.ContainsFunc(transitions, func(r transition) bool {
				return strings.HasPrefix(r.name, kind+" ") && strings.Contains(r.name, term+" term")
			}) {
				t.Errorf("the table has no row for %s of the %s term", kind, term)
			}
		}
	}
	for _, row := range transitions {
		cells := strings.Fields(row.cells)
		for i, role := range columns {
			t.Run(fmt.Sprintf("%s/%s", row.name, role), func(t *testing.T) {
				s := inRole(t, role)
				row.input(s)
				if got := fmt.Sprint(letters[s.node().Role()], s.node().Term()); got != cells[i] {
					t.Errorf("got %s, want %s: %s", got, cells[i], s)
				}
			})
		}
	}
}

// stepNode steps the server's node with an input that normally comes only from its driver.
func stepNode(in raft.Input) func(*server) {
	return func(s *server) {
		in.Room = s.Room()
		s.node().Step(s.tc.now, &in, new(raft.Effects))
	}
}

// fromLeader gives the server a message of term 5 that only a leader sends. Member 2
// is the leader that the follower knows.
func fromLeader(k raft.MessageKind) func(*server) {
	return func(s *server) {
		p := &packet{Message: raft.Message{Kind: k, Cluster: clusterID, From: memberOf(2), To: s.member, Term: 5}}
		if k == raft.SnapshotChunk {
			p.Index, p.LogTerm, p.Bytes, p.chunk = 3, 4, 1, []byte{1}
			p.snapshot = &raft.Snapshot{Index: 3, Term: 4, Size: 2, Configuration: configurationOf(3)}
		}
		s.tc.deliverTo(s, p)
	}
}
