package raft_test

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/driftless-raft/driftless/raft"
	"github.com/driftless-raft/driftless/storage/memory"
)

const (
	millisecond = 1_000_000
	timeout     = 100 * millisecond // the least election timeout in a test cluster
	heartbeat   = 10 * millisecond
	stickiness  = timeout - heartbeat // how long a voter protects its leader
	clusterID   = 77
)

// A testCluster is a group of servers whose messages and writes the test controls by hand.
type testCluster struct {
	t        testing.TB
	now      raft.Instant
	servers  []*server
	inFlight []*packet // messages sent and neither delivered nor lost, in order
	settings raft.Settings
	entries  uint32        // the number of entries that fit into a new store
	sent     func(*packet) // if not nil, this is called for every message
	changed  func(*server) // if not nil, this is called whenever a server may have changed
}

// A packet is a message in flight, with a copy of its payload.
type packet struct {
	raft.Message
	entries  []raft.Entry
	snapshot *raft.Snapshot
	chunk    []byte
}

// defaultSettings are the same for all tests that do not say otherwise.
func defaultSettings() raft.Settings {
	return raft.Settings{
		ElectionTimeout: timeout, Heartbeat: heartbeat,
		MaxMessageBytes: 1024, MaxInflightBytes: 4096, MaxUncommittedBytes: 8192,
		ChunkBytes: 4, Reserve: 16,
	}
}

// newTestCluster bootstraps a cluster of voters with the IDs 1 to count. Their election timeouts differ, and server 1
// has the shortest.
func newTestCluster(t testing.TB, count int, adjust ...func(*testCluster)) *testCluster {
	t.Helper()
	tc := &testCluster{t: t, now: 1000 * millisecond, settings: defaultSettings(), entries: 256}
	for _, f := range adjust {
		f(tc)
	}
	initial := configurationOf(count)
	for id := 1; id <= count; id++ {
		s := tc.addServer(raft.ID(id), 1)
		if refusal := new(raft.Driver).Bootstrap(s, &raft.Identity{Cluster: clusterID, Self: s.member}, &initial); refusal.Code != raft.OK {
			t.Fatalf("bootstrap of %d: %v", id, refusal)
		}
		tc.start(s)
		t.Cleanup(s.expectEqualWhenReloaded)
	}
	return tc
}

// configurationOf returns a configuration whose voters are the members 1 to count, in their first incarnation.
func configurationOf(count int) raft.Configuration {
	c := raft.Configuration{Voters: 1<<count - 1}
	for i := range count {
		c.Members[i] = raft.Member{ID: raft.ID(i + 1), Incarnation: 1}
	}
	return c
}

// membersOf returns a configuration with the given voters and learners, in their first incarnation.
func membersOf(voters []raft.ID, learners ...raft.ID) raft.Configuration {
	c := raft.Configuration{}
	for i, id := range append(slices.Clone(voters), learners...) {
		c.Members[i] = raft.Member{ID: id, Incarnation: 1}
		if i < len(voters) {
			c.Voters |= 1 << i
		} else {
			c.Learners |= 1 << i
		}
	}
	return c
}

// addServer adds a server with an empty store, not started.
func (tc *testCluster) addServer(id raft.ID, incarnation uint32) *server {
	s := &server{
		Queue: memory.NewQueue(tc.entries, 1<<20), tc: tc, down: true,
		member: raft.Member{ID: id, Incarnation: incarnation},
		jitter: raft.Duration(id-1) * 15 * millisecond % timeout,
	}
	tc.servers = append(tc.servers, s)
	return s
}

// join adds a server that waits to be added to the cluster.
func (tc *testCluster) join(id raft.ID) *server {
	tc.t.Helper()
	s := tc.addServer(id, 1)
	if refusal := new(raft.Driver).Join(s, &raft.Identity{Cluster: clusterID, Self: s.member}); refusal.Code != raft.OK {
		tc.t.Fatalf("join of %d: %v", id, refusal)
	}
	tc.start(s)
	return s
}

func (tc *testCluster) start(s *server) {
	tc.t.Helper()
	if refusal := s.driver.Start(&tc.settings, s, s, s); refusal.Code != raft.OK {
		tc.t.Fatalf("start of %d: %v", s.member.ID, refusal)
	}
	s.driver.Observe(s)
	s.down, s.machine, s.applied = false, nil, 0
	s.applyCommitted()
}

// server returns the server with an id.
func (tc *testCluster) server(id raft.ID) *server {
	for _, s := range tc.servers {
		if s.member.ID == id {
			return s
		}
	}
	tc.t.Fatalf("there is no server %d", id)
	return nil
}

// wake lets all servers do what is due.
func (tc *testCluster) wake() {
	for _, s := range tc.servers {
		if !s.down && s.driver.Deadline() <= tc.now {
			s.driver.Wake()
			s.applyCommitted()
		}
	}
}

// advance lets time pass without delivering messages.
func (tc *testCluster) advance(d raft.Duration) {
	until := tc.now + raft.Instant(d)
	for {
		next := until
		for _, s := range tc.servers {
			if !s.down {
				next = min(next, s.driver.Deadline())
			}
		}
		tc.now = max(tc.now, next)
		tc.wake()
		if tc.now >= until {
			return
		}
	}
}

// run lets time pass and delivers every message at once.
func (tc *testCluster) run(d raft.Duration) {
	until := tc.now + raft.Instant(d)
	tc.deliverAll()
	for tc.now < until {
		tc.advance(min(millisecond, raft.Duration(until-tc.now)))
		tc.deliverAll()
	}
}

// deliverPacket delivers a message, whether or not it is in flight.
func (tc *testCluster) deliverPacket(p *packet) raft.Refusal {
	for _, s := range tc.servers {
		if s.member != p.To || s.down {
			continue
		}
		return tc.deliverTo(s, p)
	}
	return raft.Refusal{}
}

// deliverTo gives a message to a server, regardless of its address.
func (tc *testCluster) deliverTo(s *server, p *packet) raft.Refusal {
	refusal := s.driver.Receive(&p.Message, &raft.Payload{Entries: p.entries, Snapshot: p.snapshot, Chunk: p.chunk})
	s.applyCommitted()
	return refusal
}

// take removes the wanted messages from the network, and returns them.
func (tc *testCluster) take(wanted func(*packet) bool) []*packet {
	var taken []*packet
	rest := tc.inFlight[:0]
	for _, p := range tc.inFlight {
		if wanted(p) {
			taken = append(taken, p)
		} else {
			rest = append(rest, p)
		}
	}
	tc.inFlight = rest
	return taken
}

// deliver delivers the wanted messages that are in flight, and no others.
func (tc *testCluster) deliver(wanted func(*packet) bool) int {
	taken := tc.take(wanted)
	for _, p := range taken {
		tc.deliverPacket(p)
	}
	return len(taken)
}

// deliverAll delivers the messages in flight, and all messages that result from them.
func (tc *testCluster) deliverAll() { tc.deliverWhere(func(*packet) bool { return true }) }

// deliverWhere is like deliverAll, but drops the messages for which open returns false.
func (tc *testCluster) deliverWhere(open func(*packet) bool) {
	for rounds := 0; len(tc.inFlight) > 0; rounds++ {
		if rounds > 100_000 {
			tc.t.Fatalf("messages do not come to an end; the next is %s", tc.inFlight[0])
		}
		p := tc.inFlight[0]
		tc.inFlight = tc.inFlight[1:]
		if open(p) {
			tc.deliverPacket(p)
		}
	}
}

// cutOff is a network in which some servers are isolated in both directions.
func cutOff(ids ...raft.ID) func(*packet) bool {
	return func(p *packet) bool { return !slices.Contains(ids, p.From.ID) && !slices.Contains(ids, p.To.ID) }
}

// runWhere lets time pass, and delivers only the messages for which open returns true.
func (tc *testCluster) runWhere(d raft.Duration, open func(*packet) bool) {
	until := tc.now + raft.Instant(d)
	tc.deliverWhere(open)
	for tc.now < until {
		tc.advance(min(millisecond, raft.Duration(until-tc.now)))
		tc.deliverWhere(open)
	}
}

// kind returns a filter that selects the messages of a kind. If to is given, it selects only messages to those servers.
func kind(k raft.MessageKind, to ...raft.ID) func(*packet) bool {
	return func(p *packet) bool {
		return p.Kind == k && (len(to) == 0 || slices.Contains(to, p.To.ID))
	}
}

// elect makes a server the leader, with its first entry committed everywhere. It
// must be called while there is no leader.
func (tc *testCluster) elect(id raft.ID) *server {
	tc.t.Helper()
	s := tc.server(id)
	for range 1000 {
		tc.advance(millisecond)
		tc.deliverWhere(func(p *packet) bool {
			return p.From.ID == id || p.To.ID == id && p.Kind != raft.PreVote && p.Kind != raft.Vote
		})
		if s.node().Role() == raft.Leader {
			tc.run(2 * heartbeat)
			return s
		}
	}
	tc.t.Fatalf("server %d was not elected: %s", id, tc.describe())
	return nil
}

// describe summarizes the state of all servers, for failure messages.
func (tc *testCluster) describe() string {
	var text strings.Builder
	for _, s := range tc.servers {
		fmt.Fprintf(&text, "\n\t%s", s)
	}
	return text.String()
}

// memberOf is a member in its first incarnation.
func memberOf(id raft.ID) raft.Member { return raft.Member{ID: id, Incarnation: 1} }

// commands returns consecutive entries of one term, which begin at an index and hold the given data.
func commands(from raft.Index, term raft.Term, data ...string) []raft.Entry {
	var entries []raft.Entry
	for i, d := range data {
		entries = append(entries, raft.Entry{Index: from + raft.Index(i), Term: term, Data: []byte(d)})
	}
	return entries
}

// check fails the test unless something holds.
func (tc *testCluster) check(holds bool, format string, values ...any) {
	tc.t.Helper()
	if !holds {
		tc.t.Fatalf("%s; the servers:%s", fmt.Sprintf(format, values...), tc.describe())
	}
}

var kindNames = map[raft.MessageKind]string{
	raft.PreVote: "PreVote", raft.PreVoteReply: "PreVoteReply", raft.Vote: "Vote", raft.VoteReply: "VoteReply",
	raft.Append: "Append", raft.AppendReply: "AppendReply", raft.Heartbeat: "Heartbeat", raft.HeartbeatReply: "HeartbeatReply",
	raft.SnapshotChunk: "SnapshotChunk", raft.SnapshotReply: "SnapshotReply", raft.TimeoutNow: "TimeoutNow",
	raft.ReadIndex: "ReadIndex", raft.ReadIndexReply: "ReadIndexReply",
	raft.FetchEntry: "Fetch", raft.FetchEntryReply: "FetchReply",
}

// String formats the fields that matter for the message's kind.
func (p *packet) String() string {
	text := fmt.Sprintf("%d->%d %s term %d", p.From.ID, p.To.ID, kindNames[p.Kind], p.Term)
	switch p.Kind {
	case raft.PreVote, raft.Vote:
		text += fmt.Sprintf(" last %d/%d", p.Index, p.LogTerm)
	case raft.Append:
		text += fmt.Sprintf(" prev %d/%d", p.Index, p.LogTerm)
		if p.Last > p.Index {
			text += fmt.Sprintf(" entries %d-%d/%d", p.Index+1, p.Last, p.EntryTerm)
		}
		text += fmt.Sprintf(" commit %d", p.Commit)
	case raft.AppendReply:
		text += fmt.Sprintf(" index %d", p.Index)
		if p.Reject {
			text += fmt.Sprintf(" hint %d/%d", p.Last, p.LogTerm)
		}
	case raft.Heartbeat:
		text += fmt.Sprintf(" round %d commit %d", p.Round, p.Commit)
	case raft.HeartbeatReply:
		text += fmt.Sprintf(" round %d last %d", p.Round, p.Last)
	case raft.SnapshotChunk:
		text += fmt.Sprintf(" snapshot %d/%d offset %d bytes %d", p.Index, p.LogTerm, p.Offset, p.Bytes)
	case raft.SnapshotReply:
		text += fmt.Sprintf(" snapshot %d/%d offset %d", p.Index, p.LogTerm, p.Offset)
	case raft.FetchEntry, raft.FetchEntryReply:
		text += fmt.Sprintf(" entry %d/%d", p.Index, p.LogTerm)
	case raft.ReadIndex:
		text += fmt.Sprintf(" round %d", p.Round)
	case raft.ReadIndexReply:
		text += fmt.Sprintf(" round %d index %d", p.Round, p.Index)
	}
	for _, flag := range []struct {
		set  bool
		name string
	}{{p.Reject, "reject"}, {p.Full, "full"}, {p.Force, "force"}, {p.Probe, "probe"}, {p.Configured, "configuration"}} {
		if flag.set {
			text += " " + flag.name
		}
	}
	return text
}

// winAmong makes a server the leader, using only the messages for which open returns true. The messages that the new
// leader sends are lost.
func (tc *testCluster) winAmong(id raft.ID, open func(*packet) bool) *server {
	tc.t.Helper()
	s := tc.server(id)
	for range 2000 {
		tc.advance(millisecond)
		for len(tc.inFlight) > 0 && s.node().Role() != raft.Leader {
			p := tc.inFlight[0]
			tc.inFlight = tc.inFlight[1:]
			mine := p.From.ID == id || p.Kind == raft.PreVoteReply || p.Kind == raft.VoteReply
			if mine && open(p) {
				tc.deliverPacket(p)
			}
		}
		if s.node().Role() == raft.Leader {
			return s
		}
	}
	tc.t.Fatalf("server %d does not win: %s", id, tc.describe())
	return nil
}
