package behaviourhash

import "github.com/driftless-raft/driftless/raft"

// hashStarts hashes how servers start from various disks and settings, most of them invalid.
func hashStarts() string {
	r := newHasher()
	for _, alter := range diskFaults {
		s := restarted(r)
		alter(&s.latest)
		s.start()
		s.node(s.driver.Node())
	}
	for _, alter := range edgeSettings {
		s := restarted(r)
		alter(&s.settings)
		s.start()
	}
	unfit := restarted(r)
	unfit.clockStops = true
	unfit.start()
	failed := restarted(r)
	failed.failure = raft.StorageFailed
	failed.start()
	initial := raft.Configuration{Voters: 1, Members: [raft.MaxMembers]raft.Member{{ID: 1, Incarnation: 1}}}
	joint := initial
	joint.Outgoing = 1
	for _, configuration := range []*raft.Configuration{{}, &joint, &initial, &initial} {
		s := restarted(r)
		s.disk = disk{}
		for _, self := range []raft.ID{0, 2, 1, 1} { // the last finds the store already initialized
			identity := &raft.Identity{Cluster: cluster, Self: raft.Member{ID: self, Incarnation: 1}}
			r.refusal(s.driver.Bootstrap(s, identity, configuration))
			r.refusal(s.driver.Join(s, identity))
		}
	}
	return r.result()
}

// restarted is a server that is down. Its disk holds a snapshot and, after that, entries
// of three terms and a configuration.
func restarted(r *hasher) *server {
	p := &plan{snapshotOdds: 1 << 30}
	s := &server{simulation: &simulation{hasher: r, plan: p, settings: settings, now: 1000 * millisecond}}
	initial := raft.Configuration{Voters: 0b111, Members: [raft.MaxMembers]raft.Member{{ID: 1, Incarnation: 1}, {ID: 2, Incarnation: 1}, {ID: 3, Incarnation: 1}}}
	changed := initial
	changed.Learners = 0b1000
	changed.Members[3] = raft.Member{ID: 4, Incarnation: 1}
	c := &s.latest
	c.stored = raft.Stored{
		Identity:  raft.Identity{Cluster: cluster, Self: initial.Members[0]},
		HardState: raft.HardState{Term: 4, Vote: initial.Members[1], Commit: 7},
		Snapshot:  raft.Snapshot{Index: 5, Term: 2, ConfigurationIndex: 3, Configuration: initial},
		Base:      4, BaseTerm: 2, Last: 9, Written: 12,
	}
	c.entries = []raft.Entry{
		{Index: 5, Term: 2, Data: zeros[:3]},
		{Index: 6, Term: 2, Data: zeros[:3]},
		{Index: 7, Term: 3, Kind: raft.NoOp},
		{Index: 8, Term: 3, Kind: raft.ConfigurationChange, Configuration: &changed},
		{Index: 9, Term: 4, Data: zeros[:5]},
	}
	s.written, s.capacity = 12, raft.Room{Entries: 20, Bytes: 100}
	return s
}

// diskFaults are the ways to make a disk inconsistent.
var diskFaults = []func(*contents){
	func(*contents) {},
	func(c *contents) { c.stored.Identity = raft.Identity{} },
	func(c *contents) { c.stored.Identity.Self.ID = 0 },
	func(c *contents) { c.stored.Snapshot.Index = 3 },
	func(c *contents) { c.stored.Snapshot.Index = 10 },
	func(c *contents) { c.stored.Snapshot.Index = 4; c.stored.Snapshot.Term = 1 },
	func(c *contents) { c.stored.Snapshot.Term = 1 },
	func(c *contents) { c.stored.Snapshot.ConfigurationIndex = 6 },
	func(c *contents) { c.stored.Snapshot.Configuration.Members[1].ID = 1 },
	func(c *contents) { c.stored.Snapshot.Configuration = raft.Configuration{} },
	func(c *contents) { c.stored.HardState.Commit = 10 },
	func(c *contents) { c.stored.HardState.Commit = 0 },
	func(c *contents) { c.stored.HardState.Term = 3 },
	func(c *contents) { c.entries[2].Term = 0 },
	func(c *contents) { c.entries[3].Term = 2 },
	func(c *contents) { c.entries[3].Configuration = nil },
	func(c *contents) { c.entries[3].Configuration = &raft.Configuration{} },
	func(c *contents) { c.stored.Last = 11 },
	func(c *contents) {
		for term := range raft.Term(raft.MaxTermRuns + 4) { // more terms than a node remembers
			c.entries = append(c.entries, raft.Entry{Index: 10 + raft.Index(term), Term: 5 + term})
		}
		c.stored.Last, c.stored.HardState.Term = c.stored.Last+raft.MaxTermRuns+4, 1000
	},
}

// edgeSettings are settings at and beyond their ranges.
var edgeSettings = []func(*raft.Settings){
	func(s *raft.Settings) { s.Heartbeat = 0 },
	func(s *raft.Settings) { s.Heartbeat = s.ElectionTimeout / 3 },
	func(s *raft.Settings) { s.Heartbeat = s.ElectionTimeout/3 + 1 },
	func(s *raft.Settings) { s.ElectionTimeout = 1 << 50 },
	func(s *raft.Settings) { s.ElectionTimeout = 1<<50 + 1 },
	func(s *raft.Settings) { s.MaxMessageBytes = 0 },
	func(s *raft.Settings) { s.MaxInflightBytes = s.MaxMessageBytes },
	func(s *raft.Settings) { s.MaxInflightBytes = s.MaxMessageBytes - 1 },
	func(s *raft.Settings) { s.MaxUncommittedBytes = s.MaxMessageBytes },
	func(s *raft.Settings) { s.MaxUncommittedBytes = s.MaxMessageBytes - 1 },
	func(s *raft.Settings) { s.MaxUncommittedBytes = 1<<31 - 1 },
	func(s *raft.Settings) { s.MaxUncommittedBytes = 1 << 31 },
	func(s *raft.Settings) { s.ChunkBytes = 0 },
	func(s *raft.Settings) { s.Reserve = 0 },
	func(s *raft.Settings) { s.Reserve = raft.MaxTermRuns - 1 },
	func(s *raft.Settings) { s.Reserve = raft.MaxTermRuns },
	func(s *raft.Settings) { s.MaxClockErrorPPM = 999_999 },
	func(s *raft.Settings) { s.MaxClockErrorPPM = 1_000_000 },
	func(s *raft.Settings) { s.StallTimeout = s.ElectionTimeout - 1 },
	func(s *raft.Settings) { s.StallTimeout = s.ElectionTimeout },
	func(s *raft.Settings) { s.ChunksInFlight = 1 << 29 },
}
