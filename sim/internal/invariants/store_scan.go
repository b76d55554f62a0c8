package invariants

import (
	"bytes"
	"hash/fnv"

	"github.com/driftless-raft/driftless/raft"
	"github.com/driftless-raft/driftless/sim/internal/cluster"
	"github.com/driftless-raft/driftless/sim/internal/machine"
	"github.com/driftless-raft/driftless/sim/internal/membership"
	"github.com/driftless-raft/driftless/sim/internal/rules"
	"github.com/driftless-raft/driftless/sim/internal/runhash"
	"github.com/driftless-raft/driftless/statemachine"
)

// scanEvery is the average number of events between scans.
const scanEvery = 100

// replayEvery says how often a scan also rebuilds one server's state machine from its store: once in this many scans.
const replayEvery = 8

// A StoreScan is a second, independent check of Raft's guarantees. It reads the entries from the stores themselves, and
// uses neither the hashes of package referencelog nor the [Checker], so it can find a violation that a bug in the
// Checker would hide. A scan is slow, so a normal run scans after only about one event in scanEvery.
type StoreScan struct {
	cluster *cluster.Cluster
	Count   uint64 // the number of scans so far
	Logs    []scannedLog
	batch   [raft.MaxBatch]raft.Entry

	// replayed is the state machine that Replay rebuilds. state and other are buffers for comparing two snapshots.
	replayed machine.Machine
	state    []byte
	other    []byte
}

// A scannedLog is a copy of the contents of one store.
type scannedLog struct {
	server  *cluster.Server
	stored  raft.Stored
	entries []scannedEntry // the entries after stored.Base
	bytes   []byte         // the data of all entries, concatenated
	changes []raft.Configuration
	size    uint64 // the total size of the entries' data in bytes, including damaged entries
}

// A scannedEntry is one entry of a scannedLog.
type scannedEntry struct {
	term          raft.Term
	kind          raft.EntryKind
	lost          bool   // the data is damaged or was not read, so it is not compared
	from, to      uint32 // the entry's data is scannedLog.bytes[from:to]
	configuration uint32 // a position in scannedLog.changes plus one, or 0 for no configuration
}

// Due reports whether a scan follows the event with the given number. It hashes the number instead of using the run's
// source of random choices, so that scans do not change the run.
func (s *StoreScan) Due(event uint64) bool { return runhash.Mix(event, 0x7363616e)%scanEvery == 0 }

// Run reads all stores. It checks that each store is consistent in itself, with the other stores, and with its server's
// node if the server is running.
func (s *StoreScan) Run(c *cluster.Cluster) {
	s.cluster = c
	s.Count++
	c.Evaluated[rules.AtScan]++
	for len(s.Logs) < c.Count {
		s.Logs = append(s.Logs, scannedLog{})
	}
	for i := range c.Count {
		s.Logs[i].read(s, c.Servers[i])
	}
	logs := s.Logs[:c.Count]
	for i := range logs {
		s.checkStore(&logs[i])
		if logs[i].server.Up {
			s.checkNode(&logs[i])
		}
		for j := range i {
			s.checkLogMatching(&logs[j], &logs[i])
		}
	}
	s.checkCommitted(logs)
	if s.Count%replayEvery == 0 {
		s.Replay(&logs[runhash.Mix(c.Events, 0x7265706c6179)%uint64(c.Count)])
	}
}

// read copies the contents of a server's store into l.
func (l *scannedLog) read(c *StoreScan, s *cluster.Server) {
	l.server = s
	s.Disk.Stored(&l.stored)
	l.entries = l.entries[:0]
	l.bytes = l.bytes[:0]
	l.changes = l.changes[:0]
	l.size = 0
	for index := l.stored.Base + 1; index <= l.stored.Last; {
		count := 0
		if s.Disk.ReadsHaveNoSideEffects() {
			count = s.Disk.Entries(index, l.stored.Last, 1<<32-1, c.batch[:])
		}
		for i := range c.batch[:count] {
			l.add(&c.batch[i])
		}
		// The entry is damaged, or reading its data would change the run.
		if count == 0 {
			l.addLost(index)
			count = 1
		}
		index += raft.Index(count)
	}
}

// addLost adds an entry of which only the header is available.
func (l *scannedLog) addLost(index raft.Index) {
	term, kind, size, _ := l.server.Disk.Header(index)
	entry := scannedEntry{term: term, kind: kind, lost: true}
	var change raft.Configuration
	if l.server.Disk.Configuration(index, &change) {
		l.changes = append(l.changes, change)
		entry.configuration = uint32(len(l.changes))
	}
	l.entries = append(l.entries, entry)
	l.size += uint64(size)
}

// corrupt reports whether bytes do not match the snapshot's digest.
func corrupt(s *raft.Snapshot, bytes []byte) bool {
	digest := fnv.New64a()
	digest.Write(bytes)
	return digest.Sum64() != s.Digest
}

// add copies an entry.
func (l *scannedLog) add(e *raft.Entry) {
	entry := scannedEntry{term: e.Term, kind: e.Kind, from: uint32(len(l.bytes))}
	l.bytes = append(l.bytes, e.Data...)
	entry.to = uint32(len(l.bytes))
	l.size += uint64(len(e.Data))
	if e.Configuration != nil {
		l.changes = append(l.changes, *e.Configuration)
		entry.configuration = uint32(len(l.changes))
	}
	l.entries = append(l.entries, entry)
}

// entry returns the entry at an index, or nil if the log has no such entry.
func (l *scannedLog) entry(index raft.Index) *scannedEntry {
	if index <= l.stored.Base || index > l.stored.Last {
		return nil
	}
	return &l.entries[index-l.stored.Base-1]
}

// term returns the term at an index, and false if the index is outside stored.Base to stored.Last.
func (l *scannedLog) term(index raft.Index) (raft.Term, bool) {
	if index == l.stored.Base {
		return l.stored.BaseTerm, true
	}
	if e := l.entry(index); e != nil {
		return e.term, true
	}
	return 0, false
}

// checkStore checks that a store is consistent in itself. Terms never decrease along the log and never exceed the
// server's current term (§3.5), the snapshot covers all compacted entries, and the used and the free space together do
// not exceed the capacity.
func (s *StoreScan) checkStore(l *scannedLog) {
	c := s.cluster
	o := &s.cluster.Options
	before := l.stored.BaseTerm
	for i := range l.entries {
		if term := l.entries[i].term; term < before || term > l.stored.HardState.Term {
			c.Fail("scan-terms", "server %d, in term %d, holds entry %d of term %d after an entry of term %d",
				l.server.ID, l.stored.HardState.Term, l.stored.Base+1+raft.Index(i), term, before)
		}
		before = l.entries[i].term
	}
	if snapshot := &l.stored.Snapshot; l.stored.Base > snapshot.Index || snapshot.Index > l.stored.Last {
		c.Fail("scan-snapshot", "server %d holds a snapshot at %d and the log from %d to %d",
			l.server.ID, snapshot.Index, l.stored.Base, l.stored.Last)
	} else if term, known := l.term(snapshot.Index); known && term != snapshot.Term {
		c.Fail("scan-snapshot", "server %d holds a snapshot at %d of term %d and an entry there of term %d",
			l.server.ID, snapshot.Index, snapshot.Term, term)
	}
	room := l.server.Disk.Room()
	if uint64(len(l.entries))+uint64(room.Entries) > uint64(o.StoreEntries) || l.size+uint64(room.Bytes) > uint64(o.StoreBytes) {
		c.Fail("scan-room",
			"the store of server %d reports room for %d entries and %d bytes and holds %d entries and %d bytes, "+
				"but its capacity is %d entries and %d bytes",
			l.server.ID, room.Entries, room.Bytes, len(l.entries), l.size, o.StoreEntries, o.StoreBytes)
	}
}

// checkNode compares a node's state in memory with its store: the term and vote, the last index, the commit index, and
// the configuration, which must be the latest configuration in the log (§4.1).
func (s *StoreScan) checkNode(l *scannedLog) {
	c := s.cluster
	n := l.server.Driver.Node()
	if n.Role() == raft.Stopped {
		return
	}
	if n.Term() != l.stored.HardState.Term || n.Vote() != l.stored.HardState.Vote || n.Last() != l.stored.Last {
		c.Fail("scan-node", "server %d is in term %d with vote %v and last index %d, but its store says %d, %v and %d",
			l.server.ID,
			n.Term(), n.Vote(), n.Last(), l.stored.HardState.Term, l.stored.HardState.Vote, l.stored.Last)
	}
	if n.Commit() > n.Last() || n.Durable() > n.Last() || n.Commit() < l.stored.Snapshot.Index ||
		l.server.Machine.Index > n.Commit() {
		c.Fail("scan-node",
			"server %d has inconsistent indexes: last %d, durable %d, commit %d, applied %d, snapshot %d",
			l.server.ID, n.Last(), n.Durable(), n.Commit(), l.server.Machine.Index, l.stored.Snapshot.Index)
	}
	found, at := l.configuration(l.stored.Last)
	if believed, index := n.Configuration(); index != at || *believed != *found {
		c.Fail("scan-configuration", "server %d uses the configuration %s of index %d, but the last in its log is %s of index %d",
			l.server.ID, membership.Describe(believed), index, membership.Describe(found), at)
	}
}

// configuration returns the latest configuration at or before an index, and the index of that configuration.
func (l *scannedLog) configuration(through raft.Index) (*raft.Configuration, raft.Index) {
	for index := through; index > max(l.stored.Base, l.stored.Snapshot.Index); index-- {
		if e := l.entry(index); e.configuration != 0 {
			return &l.changes[e.configuration-1], index
		}
	}
	return &l.stored.Snapshot.Configuration, l.stored.Snapshot.ConfigurationIndex
}

// snapshotConfiguration searches the snapshots of all stores for the latest configuration at or before an index. A
// bootstrapped store has a configuration at index 0. The result is nil if all snapshots have later configurations.
func snapshotConfiguration(logs []scannedLog, through raft.Index) (*raft.Configuration, raft.Index) {
	var found *raft.Snapshot
	for i := range logs {
		if s := &logs[i].stored.Snapshot; s.Configuration.Voters != 0 && s.ConfigurationIndex <= through &&
			(found == nil || s.ConfigurationIndex > found.ConfigurationIndex) {
			found = s
		}
	}
	if found == nil {
		return nil, 0
	}
	return &found.Configuration, found.ConfigurationIndex
}

// checkLogMatching checks Log Matching (§3.5): where two logs have an entry of the same index
// and term, that entry and all before it are the same.
func (s *StoreScan) checkLogMatching(a, b *scannedLog) {
	low := max(a.stored.Base, b.stored.Base)
	index := min(a.stored.Last, b.stored.Last)
	for index > low && a.entry(index).term != b.entry(index).term {
		index--
	}
	if index <= low {
		return
	}
	inA, _ := a.term(low)
	inB, _ := b.term(low)
	x := a.entries[low-a.stored.Base : index-a.stored.Base]
	y := b.entries[low-b.stored.Base : index-b.stored.Base]
	if differing := firstDifference(a, b, x, y); inA != inB || differing < len(x) {
		s.cluster.Fail("scan-log-matching",
			"servers %d and %d both have entry %d of term %d, but their logs differ at or before entry %d",
			a.server.ID, b.server.ID, index, a.entry(index).term, low+1+raft.Index(differing))
	}
}

// firstDifference returns the first position at which the entries x of log a differ from the entries y of log b, or
// len(x) if they are equal. The data of damaged entries is not compared.
func firstDifference(a, b *scannedLog, x, y []scannedEntry) int {
	lost := false
	for i := range x {
		l := &x[i]
		r := &y[i]
		lost = lost || l.lost || r.lost
		if l.term != r.term || l.kind != r.kind || (!l.lost && !r.lost && l.to-l.from != r.to-r.from) ||
			(l.configuration != 0 && r.configuration != 0 && a.changes[l.configuration-1] != b.changes[r.configuration-1]) {
			return i
		}
	}
	if !lost && bytes.Equal(a.bytes[x[0].from:x[len(x)-1].to], b.bytes[y[0].from:y[len(y)-1].to]) {
		return len(x)
	}
	for i := range x {
		if l, r := &x[i], &y[i]; !l.lost && !r.lost && !bytes.Equal(a.bytes[l.from:l.to], b.bytes[r.from:r.to]) {
			return i
		}
	}
	return len(x)
}

// checkCommitted takes the highest commit index of any running server, and checks that a quorum holds the entry at that
// index. If the highest term has a running leader, that leader must hold the entry too (§3.6.3).
func (s *StoreScan) checkCommitted(logs []scannedLog) {
	var ahead *scannedLog
	highest := raft.Term(0)
	for i := range logs {
		l := &logs[i]
		highest = max(highest, l.stored.HardState.Term)
		if l.server.Up && (ahead == nil || l.server.Driver.Node().Commit() > ahead.server.Driver.Node().Commit()) {
			ahead = l
		}
	}
	if ahead == nil || ahead.server.Driver.Node().Commit() == 0 {
		return
	}
	commit := ahead.server.Driver.Node().Commit()
	configuration, at := ahead.configuration(commit)
	// The server is joining, and its log has no configuration up to the commit index.
	if configuration.Voters == 0 {
		configuration, at = snapshotConfiguration(logs, commit)
		if configuration == nil {
			return
		}
	}
	for i := range logs {
		l := &logs[i]
		if n := l.server.Driver.Node(); l.server.Up && n.Role() == raft.Leader && n.Term() == highest && !l.has(ahead, commit) {
			s.cluster.Fail("scan-leader-completeness",
				"server %d leads in term %d without entry %d, which server %d considers committed",
				l.server.ID, highest, commit, ahead.server.ID)
		}
	}
	// Once a joint configuration is committed, a leader may leave it and commit later entries with the new voters
	// alone. The entry that left the joint configuration may since have been removed from every log, so the scan can't
	// rule this out. It therefore requires the outgoing voters to hold only the joint configuration's own entry.
	if !membership.Majority(holders(logs, ahead, commit, configuration), configuration.Voters) ||
		(configuration.Outgoing != 0 && at >= ahead.stored.Base &&
			!membership.Majority(holders(logs, ahead, at, configuration), configuration.Outgoing)) {
		s.cluster.Fail("scan-committed-quorum",
			"server %d considers entry %d committed, but the servers that hold it are not a quorum of %s",
			ahead.server.ID, commit, membership.Describe(configuration))
	}
}

// holders returns the set of c's members whose stores hold the same entry at index as ahead does. Members whose disks
// were wiped count as holders, because the scan can't know their earlier logs.
func holders(logs []scannedLog, ahead *scannedLog, index raft.Index, c *raft.Configuration) raft.MemberSet {
	set := raft.MemberSet(0)
	for i := range logs {
		l := &logs[i]
		if slot := c.Find(l.server.Member); slot == 0 || l.has(ahead, index) {
			set |= slot | wipedSlot(c, l.server)
		}
	}
	return set
}

// has reports whether l holds the entry that other has at an index. A compacted entry counts as held.
func (l *scannedLog) has(other *scannedLog, index raft.Index) bool {
	if index <= l.stored.Base {
		return true
	}
	mine, known := l.term(index)
	theirs, _ := other.term(index)
	return known && mine == theirs
}

// wipedSlot returns the set that holds the member which s was before its disk was wiped. The set is empty if c has no
// such member.
func wipedSlot(c *raft.Configuration, s *cluster.Server) raft.MemberSet {
	for rest := c.AllMembers(); rest != 0; rest &= rest - 1 {
		if m := c.Members[membership.FirstSlot(rest)]; m.ID == s.ID && m != s.Member {
			return c.Find(m)
		}
	}
	return 0
}

// Replay rebuilds a server's state machine from its snapshot and log, and compares the result with the running state
// machine (State Machine Safety, §3.6.3). It also compares the snapshot with other servers' snapshots at the same
// index.
func (s *StoreScan) Replay(l *scannedLog) {
	server := l.server
	c := s.cluster
	if !server.Up || server.Custom != nil || !server.Disk.ReadsHaveNoSideEffects() ||
		server.Machine.Index < l.stored.Snapshot.Index {
		return
	}
	c.Evaluated[rules.AtReplay]++
	s.replayed.Format(c.Options.Sessions)
	if snapshot := &l.stored.Snapshot; snapshot.Index > 0 {
		s.state = append(s.state[:0], server.Disk.Chunk(0, uint32(snapshot.Size))...)
		if uint64(len(s.state)) != snapshot.Size {
			return // Part of the snapshot is unreadable.
		}
		if server.Disk.MayCorruptSnapshots() && corrupt(snapshot, s.state) {
			return
		}
		if damage := s.replayed.Load(s.state); damage != statemachine.Intact || s.replayed.Index != snapshot.Index {
			c.Fail("scan-snapshot", "server %d holds a snapshot at %d that loads as index %d, with the result: %v",
				server.ID, snapshot.Index, s.replayed.Index, damage)
			return
		}
	}
	for index := l.stored.Snapshot.Index + 1; index <= server.Machine.Index; index++ {
		e := l.entry(index)
		if e == nil || e.lost {
			return
		}
		s.replayed.Apply(&raft.Entry{Index: index, Term: e.term, Kind: e.kind, Data: l.bytes[e.from:e.to]})
	}
	s.replayed.Index = server.Machine.Index
	s.state = s.replayed.Save(s.state[:0], 0)
	s.other = server.Machine.Save(s.other[:0], 0)
	if !bytes.Equal(s.state, s.other) {
		c.Fail("scan-state-machine", "server %d has a state at index %d that does not follow from its snapshot at %d and its log",
			server.ID, server.Machine.Index, l.stored.Snapshot.Index)
	}
	s.compareSnapshots(l)
}

// compareSnapshots checks that other servers' snapshots at the same index as l's snapshot have the same metadata. It
// also compares their bytes, unless faults may corrupt the snapshots of this kind of store.
func (s *StoreScan) compareSnapshots(l *scannedLog) {
	mine := &l.stored.Snapshot
	if mine.Index == 0 {
		return
	}
	s.state = append(s.state[:0], l.server.Disk.Chunk(0, uint32(mine.Size))...)
	for i := range s.cluster.Count {
		other := &s.Logs[i]
		theirs := &other.stored.Snapshot
		if other == l || !other.server.Disk.ReadsHaveNoSideEffects() || theirs.Index != mine.Index ||
			uint64(len(s.state)) != mine.Size {
			continue
		}
		s.other = append(s.other[:0], other.server.Disk.Chunk(0, uint32(theirs.Size))...)
		if *theirs != *mine ||
			(!l.server.Disk.MayCorruptSnapshots() && uint64(len(s.other)) == theirs.Size && !bytes.Equal(s.state, s.other)) {
			s.cluster.Fail("scan-snapshot", "servers %d and %d have different snapshots at %d",
				l.server.ID, other.server.ID, mine.Index)
		}
	}
}
