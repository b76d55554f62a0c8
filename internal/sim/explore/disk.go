package explore

import (
	"github.com/driftless-raft/driftless/raft"
)

// versionsMax is how many versions of its contents a disk can hold: the durable version, and one for each pending
// write.
const versionsMax = 16

// A storedEntry is a log entry in compact form.
type storedEntry struct {
	term          raft.Term
	kind          raft.EntryKind
	value         uint8      // the single byte of data of a Command
	configuration membership // set only in a ConfigurationChange
}

// A membership is a configuration in compact form. Server i always has slot i-1, so the
// members need not be stored.
type membership struct{ voters, outgoing, learners raft.MemberSet }

func membershipOf(c *raft.Configuration) membership {
	return membership{c.Voters, c.Outgoing, c.Learners}
}

// memberOf returns the member that occupies a slot.
func memberOf(slot int) raft.Member { return raft.Member{ID: raft.ID(slot + 1), Incarnation: 1} }

// expand converts the compact form to a [raft.Configuration].
func (m membership) expand(into *raft.Configuration) {
	*into = raft.Configuration{Voters: m.voters, Outgoing: m.outgoing, Learners: m.learners}
	for slot := range nodesMax {
		if into.AllMembers()>>slot&1 != 0 {
			into.Members[slot] = memberOf(slot)
		}
	}
}

// A storedSnapshot is a snapshot in compact form. Its data is the ID of the applied log
// prefix, which is the state machine's whole state.
type storedSnapshot struct {
	index, configurationIndex raft.Index
	term                      raft.Term
	state                     logPrefix
	received                  uint32 // how many bytes of the data are stored
	configuration             membership
	_                         uint16 // explicit padding, because states are compared as raw memory
}

const (
	snapshotBytes = 4
	chunkBytes    = 2 // half of snapshotBytes, so that a snapshot is sent in two chunks
)

// expand converts the compact form to a [raft.Snapshot].
func (s *storedSnapshot) expand(into *raft.Snapshot) {
	*into = raft.Snapshot{Index: s.index, Term: s.term, ConfigurationIndex: s.configurationIndex}
	if s.index > 0 {
		into.Digest = uint64(s.state)
		into.Size = snapshotBytes
	}
	s.configuration.expand(&into.Configuration)
}

// storedSnapshotOf converts a snapshot to its compact form.
func storedSnapshotOf(s *raft.Snapshot) storedSnapshot {
	return storedSnapshot{
		index: s.Index, configurationIndex: s.ConfigurationIndex, term: s.Term,
		state: logPrefix(s.Digest), received: uint32(s.Size), configuration: membershipOf(&s.Configuration),
	}
}

// diskContents is one version of the hard state, the log and the snapshots on a disk. Entry i is at entries[i-1].
type diskContents struct {
	hard       raft.HardState
	base       raft.Index
	last       raft.Index
	baseTerm   raft.Term
	basePrefix logPrefix
	_          uint32
	entries    [logMax]storedEntry
	snapshot   storedSnapshot
	staged     storedSnapshot // the snapshot that is being received from the leader
}

// A disk is the model checker's abstract store, which holds entries and has no files or sectors. It keeps the durable
// version of its contents, followed by one version for each pending write. Reads see the last version, and a crash can
// leave any of the versions.
type disk struct {
	self     raft.Member
	cluster  uint64
	durable  uint64 // the number of the last durable write
	pending  uint32 // how many writes are not yet durable
	slow     bool   // new writes stay pending instead of becoming durable at once
	_        [3]uint8
	versions [versionsMax]diskContents
}

func (d *disk) latest() *diskContents    { return &d.versions[d.pending] }
func (d *disk) persisted() *diskContents { return &d.versions[0] }

// complete makes the oldest pending write durable.
func (d *disk) complete() {
	copy(d.versions[:d.pending], d.versions[1:d.pending+1])
	d.pending--
	d.durable++
}

// crash loses the pending writes, except for the given number of oldest writes, which become durable.
func (d *disk) crash(keep uint32) {
	d.versions[0] = d.versions[keep]
	d.durable += uint64(keep)
	d.pending = 0
}

// storage implements [raft.Storage] on a disk. Its buffers hold the configurations and snapshot chunks that its methods
// return.
type storage struct {
	*disk
	prefixes       *logPrefixes
	configurations [logMax]raft.Configuration
	chunk          [snapshotBytes]byte
}

// Stored implements [raft.Storage].
func (s *storage) Stored(into *raft.Stored) {
	c := s.latest()
	into.HardState = c.hard
	into.Base = c.base
	into.BaseTerm = c.baseTerm
	into.Last = c.last
	into.Identity = raft.Identity{}
	if s.cluster != 0 {
		into.Identity = raft.Identity{Cluster: s.cluster, Self: s.self}
	}
	c.snapshot.expand(&into.Snapshot)
	into.Written = s.durable + uint64(s.pending)
}

func (c *diskContents) at(index raft.Index) *storedEntry {
	if index <= c.base || index > c.last {
		return nil
	}
	return &c.entries[index-1]
}

// Header implements [raft.Storage].
func (s *storage) Header(index raft.Index) (raft.Term, raft.EntryKind, uint32, bool) {
	r := s.latest().at(index)
	if r == nil {
		return 0, 0, 0, false
	}
	return r.term, r.kind, r.size(), true
}

// size returns the length of the entry's data in bytes.
func (e *storedEntry) size() uint32 {
	if e.kind == raft.Command {
		return 1
	}
	return 0
}

// Configuration implements [raft.Storage].
func (s *storage) Configuration(index raft.Index, into *raft.Configuration) bool {
	r := s.latest().at(index)
	if r == nil || r.kind != raft.ConfigurationChange {
		return false
	}
	r.configuration.expand(into)
	return true
}

// Entries implements [raft.Storage].
func (s *storage) Entries(first, last raft.Index, _ uint32, into []raft.Entry) int {
	c := s.latest()
	count := 0
	for index := first; index <= last && count < len(into); index++ {
		r := c.at(index)
		if r == nil || r.term != c.at(first).term {
			break
		}
		r.entry(index, &into[count], &s.configurations[count])
		count++
		if r.kind == raft.ConfigurationChange {
			break
		}
	}
	return count
}

// values holds every byte value at its own index, so that a command's one byte of data can be sliced from it without
// allocation.
var values = func() (v [256]byte) {
	for i := range v {
		v[i] = byte(i)
	}
	return v
}()

// entry converts the compact form to a [raft.Entry]. For a configuration change, it fills in the given configuration
// and makes the entry point to it.
func (e *storedEntry) entry(index raft.Index, into *raft.Entry, configuration *raft.Configuration) {
	*into = raft.Entry{Index: index, Term: e.term, Kind: e.kind}
	switch e.kind {
	case raft.Command:
		into.Data = values[e.value : e.value+1]
	case raft.ConfigurationChange:
		e.configuration.expand(configuration)
		into.Configuration = configuration
	case raft.NoOp:
	}
}

// storedEntryOf converts an entry to its compact form.
func storedEntryOf(e *raft.Entry) storedEntry {
	r := storedEntry{term: e.Term, kind: e.Kind}
	switch e.Kind {
	case raft.Command:
		r.value = e.Data[0]
	case raft.ConfigurationChange:
		r.configuration = membershipOf(e.Configuration)
	case raft.NoOp:
	}
	return r
}

// Chunk implements [raft.Storage].
func (s *storage) Chunk(offset uint64, length uint32) []byte {
	state := s.latest().snapshot.state
	s.chunk = [snapshotBytes]byte{byte(state), byte(state >> 8), byte(state >> 16), byte(state >> 24)}
	return s.chunk[offset : offset+uint64(length)]
}

// Intact implements [raft.Storage].
func (s *storage) Intact(snapshot *raft.Snapshot) bool {
	staged := &s.latest().staged
	return staged.index == snapshot.Index && uint64(staged.received) == snapshot.Size && uint64(staged.state) == snapshot.Digest
}

// Room implements [raft.Storage]. It reports more free space than an exploration can use.
func (s *storage) Room() raft.Room { return raft.Room{Entries: 1 << 20, Bytes: 1 << 20} }

// Durable implements [raft.Storage].
func (s *storage) Durable() (uint64, raft.Code) { return s.durable, raft.OK }

// Write implements [raft.Storage].
func (s *storage) Write(w *raft.Write) {
	if s.slow {
		if s.pending+1 == versionsMax {
			panic("explore: too many writes are on their way to the disk")
		}
		s.versions[s.pending+1] = s.versions[s.pending]
		s.pending++
	} else {
		s.durable++
	}
	if w.Kind == raft.WriteIdentity {
		s.cluster = w.Identity.Cluster
		s.self = w.Identity.Self
	}
	s.latest().apply(w, s.prefixes)
}

// apply changes the contents as a write of the core requests.
func (c *diskContents) apply(w *raft.Write, prefixes *logPrefixes) {
	switch w.Kind {
	case raft.WriteIdentity, raft.WriteSnapshot:
		c.snapshot = storedSnapshotOf(w.Snapshot)
	case raft.WriteHardState:
		c.hard = w.HardState
	case raft.WriteTruncate:
		clear(c.entries[w.Index-1 : c.last])
		c.last = w.Index - 1
	case raft.WriteEntries:
		for i := range w.Entries {
			c.entries[c.last] = storedEntryOf(&w.Entries[i])
			c.last++
		}
	case raft.WriteCompact:
		c.basePrefix = prefixes.upTo(c.prefix(prefixes), uint32(w.Index))
		clear(c.entries[c.base:w.Index])
		c.base = w.Index
		c.baseTerm = w.Term
	case raft.WriteChunk:
		c.stage(w)
	case raft.WriteInstall:
		clear(c.entries[c.base:c.last])
		c.snapshot = storedSnapshotOf(w.Snapshot)
		c.staged = storedSnapshot{}
		c.base = w.Snapshot.Index
		c.last = w.Snapshot.Index
		c.baseTerm = w.Snapshot.Term
		c.basePrefix = c.snapshot.state
	case raft.WriteInstallKeepLog:
		c.snapshot = storedSnapshotOf(w.Snapshot)
		c.staged = storedSnapshot{}
	default:
		panic("explore: a kind of write that the explorer's disk does not know")
	}
}

// stage stores a chunk of an incoming snapshot.
func (c *diskContents) stage(w *raft.Write) {
	if w.Offset == 0 {
		c.staged = storedSnapshotOf(w.Snapshot)
		c.staged.state = 0
		c.staged.received = 0
	}
	for i, b := range w.Chunk {
		c.staged.state |= logPrefix(b) << (8 * (w.Offset + uint64(i)))
	}
	c.staged.received += uint32(len(w.Chunk))
}

// prefix returns the ID of the whole log, including the compacted part.
func (c *diskContents) prefix(prefixes *logPrefixes) logPrefix {
	at := c.basePrefix
	for index := c.base; index < c.last; index++ {
		at = prefixes.extend(at, &c.entries[index])
	}
	return at
}
