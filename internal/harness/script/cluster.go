package script

import "github.com/driftless-raft/driftless/raft"

const (
	serversMax  = 5
	millisecond = 1_000_000
	timeout     = 100 * millisecond // the least election timeout
	heartbeat   = 10 * millisecond
	chunkBytes  = 4
	clusterID   = 77
)

var settings = raft.Settings{
	ElectionTimeout: timeout, Heartbeat: heartbeat, StallTimeout: 20 * timeout,
	MaxMessageBytes: 1024, MaxInflightBytes: 4096, MaxUncommittedBytes: 8192,
	ChunkBytes: chunkBytes, Reserve: 4,
}

// A manualCluster holds servers whose every message and write is controlled by the script. The tests of package raft
// have their own cluster, which may allocate.
type manualCluster struct {
	network
	now          raft.Instant
	servers      [serversMax]server
	count        int
	pending      [pendingMax]pendingWrite // in the order they were made
	pendingCount int

	problem, about string // why the script failed, and the offending word

	// Memory that is lent to the driver for a call.
	identity      raft.Identity
	configuration raft.Configuration
	payload       raft.Payload
	unpacked      [packetEntriesMax]raft.Entry
	batch         [packetEntriesMax]raft.Entry
	snapshot      raft.Snapshot
}

// A server is a driver with its ports, its disk and its state machine. The state is the list of applied commands,
// separated by commas.
type server struct {
	cluster *manualCluster
	member  raft.Member
	driver  raft.Driver
	jitter  raft.Duration // added to the least election timeout
	slow    bool          // its writes are durable only when completed by hand
	down    bool          // crashed, and not yet started again
	applied raft.Index
	state   [stateBytesMax]byte
	size    int // of the state

	durable         diskState
	taken, received stagedSnapshot
}

// Now implements [raft.Clock].
func (s *server) Now() raft.Instant { return s.cluster.now }

// Jitter implements [raft.Clock]. It differs between servers; server 1 has the smallest.
func (s *server) Jitter(raft.Duration) raft.Duration { return s.jitter }

// CountsSuspendedTime implements [raft.Clock].
func (s *server) CountsSuspendedTime() bool { return true }

// fail ends the script once the command is done, with the first reason given.
func (mc *manualCluster) fail(problem, about string) {
	if mc.problem == "" {
		mc.problem, mc.about = problem, about
	}
}

// bootstrap replaces the cluster by a new one, with voters 1 to count.
func (mc *manualCluster) bootstrap(count int) {
	clear(mc.servers[:])
	clear(mc.used[:])
	mc.count, mc.pendingCount, mc.flight.count = 0, 0, 0
	mc.problem, mc.about = "", ""
	mc.now = 1000 * millisecond
	initial := &mc.configuration
	*initial = raft.Configuration{Voters: 1<<count - 1}
	for i := range count {
		initial.Members[i] = memberOf(raft.ID(i + 1))
	}
	for i := range count {
		s := mc.add(raft.ID(i + 1))
		mc.checkStarted(s.driver.Bootstrap(s, &mc.identity, initial))
		s.start()
	}
}

// join adds a server that waits to be added to the cluster.
func (mc *manualCluster) join(id raft.ID) {
	if id == 0 || mc.find(id) != nil || mc.count == serversMax {
		mc.fail("no server of this id can join", "")
		return
	}
	s := mc.add(id)
	mc.checkStarted(s.driver.Join(s, &mc.identity))
	s.start()
}

// add adds a server with an empty disk, and prepares its identity.
func (mc *manualCluster) add(id raft.ID) *server {
	s := &mc.servers[mc.count]
	mc.count++
	s.cluster, s.member, s.down = mc, memberOf(id), true
	s.jitter = raft.Duration(id-1) * 15 * millisecond % timeout
	mc.identity = raft.Identity{Cluster: clusterID, Self: s.member}
	return s
}

// memberOf is a server's first incarnation.
func memberOf(id raft.ID) raft.Member { return raft.Member{ID: id, Incarnation: 1} }

// checkStarted fails the script if a server refused to start.
func (mc *manualCluster) checkStarted(refusal raft.Refusal) {
	if refusal.Code != raft.OK {
		mc.fail("a server does not start", refusal.Code.String())
	}
}

func (s *server) start() {
	s.cluster.checkStarted(s.driver.Start(&settings, s, s, s))
	s.down, s.size, s.applied = false, 0, 0
	s.applyCommitted()
}

func (s *server) crash() {
	s.dropPending()
	s.down = true
}

// persist makes everything written durable and says so to the driver.
func (s *server) persist() {
	s.completeAll()
	s.wake()
	s.completeAll()
	s.wake()
}

// wake lets the server do what is due.
func (s *server) wake() {
	if !s.down {
		s.driver.Wake()
		s.applyCommitted()
	}
}

// applyCommitted applies what is committed.
func (s *server) applyCommitted() {
	const few = 4
	for {
		count, snapshot := s.driver.Next(s.cluster.batch[:few])
		switch {
		case snapshot != nil:
			s.applied, s.size = snapshot.Index, copy(s.state[:], s.snapshotState())
		case count == 0:
			return
		}
		for i := range count {
			s.apply(&s.cluster.batch[i])
		}
		s.driver.Applied(s.applied)
	}
}

func (s *server) apply(e *raft.Entry) {
	if e.Index != s.applied+1 {
		s.cluster.fail("a server was given an entry to apply out of order", "")
	}
	s.applied = e.Index
	if e.Kind != raft.Command {
		return
	}
	if s.size+1+len(e.Data) > stateBytesMax {
		s.cluster.fail("a state machine is full", "")
		return
	}
	if s.size > 0 {
		s.state[s.size] = ','
		s.size++
	}
	s.size += copy(s.state[s.size:], e.Data)
}

// compact takes a snapshot of the applied state, labels it with the given index, and drops the log up to that index.
func (s *server) compact(index raft.Index) raft.Refusal {
	a := &s.taken
	a.drop()
	a.put(0, s.state[:s.size])
	a.snapshot.Index, a.snapshot.Digest, a.snapshot.Size = index, digest(s.state[:s.size]), a.size
	s.cluster.snapshot = a.snapshot
	refusal := s.driver.Compact(&s.cluster.snapshot, index)
	s.applyCommitted()
	return refusal
}

// find is the server with an id, or nil.
func (mc *manualCluster) find(id raft.ID) *server {
	for i := range mc.servers[:mc.count] {
		if s := &mc.servers[i]; s.member.ID == id {
			return s
		}
	}
	return nil
}

// passTime lets time pass without delivering messages.
func (mc *manualCluster) passTime(d raft.Duration) {
	until := mc.now + raft.Instant(d)
	for {
		next := until
		for i := range mc.servers[:mc.count] {
			if s := &mc.servers[i]; !s.down {
				next = min(next, s.driver.Deadline())
			}
		}
		mc.now = max(mc.now, next)
		for i := range mc.servers[:mc.count] {
			if s := &mc.servers[i]; !s.down && s.driver.Deadline() <= mc.now {
				s.wake()
			}
		}
		if mc.now >= until || mc.problem != "" {
			return
		}
	}
}

// run advances time. Messages that match the filter are delivered at once; the rest are
// lost.
func (mc *manualCluster) run(d raft.Duration, open filter) {
	until := mc.now + raft.Instant(d)
	mc.deliver(open)
	for mc.now < until && mc.problem == "" {
		mc.passTime(min(millisecond, raft.Duration(until-mc.now)))
		mc.deliver(open)
	}
}
