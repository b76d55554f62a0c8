package script

import "github.com/driftless-raft/driftless/raft"

// The capacities of a disk, the same on every machine.
const (
	entriesMax        = 16 // entriesMax limits the entries in a log.
	configurationsMax = 4  // configurationsMax limits the configuration entries in a log.
	commandBytesMax   = 6
	stateBytesMax     = 24 // stateBytesMax limits a state machine's state, and so a snapshot.
	pendingMax        = 10 // pendingMax limits the pending writes of all servers together.
)

// Scripts need a store that has pending writes and needs no heap. Each store in
// storage/memory offers only one of the two. So this one simply keeps a full disk image
// for every pending write.

// A diskState is all that a disk holds after some write.
type diskState struct {
	identity       raft.Identity
	hardState      raft.HardState
	base           raft.Index
	baseTerm       raft.Term
	last           raft.Index
	written        uint64
	snapshot       raft.Snapshot
	state          [stateBytesMax]byte // The first snapshot.Size bytes are the snapshot's state.
	entries        [entriesMax]entry   // An entry is stored at its index modulo entriesMax.
	configurations [configurationsMax]configurationAt
	damaged        raft.Index // the entry whose body is lost; at most one is
}

type entry struct {
	term raft.Term
	kind raft.EntryKind
	size uint8
	data [commandBytesMax]byte
}

// A configurationAt is a slot for a configuration in the log. Index 0 marks a free slot.
type configurationAt struct {
	index         raft.Index
	configuration raft.Configuration
}

// A stagedSnapshot is a snapshot being taken or received. It is lost in a crash.
type stagedSnapshot struct {
	snapshot raft.Snapshot
	state    [stateBytesMax]byte
	size     uint64
}

// A pendingWrite is not yet durable, because it or an earlier write is incomplete.
type pendingWrite struct {
	owner *server
	done  bool
	after diskState
}

// image is what the disk holds, durable or not.
func (s *server) image() *diskState {
	for i := s.cluster.pendingCount - 1; i >= 0; i-- {
		if w := &s.cluster.pending[i]; w.owner == s {
			return &w.after
		}
	}
	return &s.durable
}

// Stored implements [raft.Storage].
func (s *server) Stored(into *raft.Stored) {
	m := s.image()
	into.Identity, into.HardState, into.Snapshot = m.identity, m.hardState, m.snapshot
	into.Base, into.BaseTerm, into.Last, into.Written = m.base, m.baseTerm, m.last, m.written
}

// Header implements [raft.Storage].
func (s *server) Header(index raft.Index) (raft.Term, raft.EntryKind, uint32, bool) {
	m := s.image()
	if !m.holds(index) {
		return 0, 0, 0, false
	}
	e := m.at(index)
	return e.term, e.kind, uint32(e.size), true
}

// Configuration implements [raft.Storage].
func (s *server) Configuration(index raft.Index, into *raft.Configuration) bool {
	slot := s.image().configuration(index)
	if index == 0 || slot == nil {
		return false
	}
	*into = slot.configuration
	return true
}

// Entries implements [raft.Storage].
func (s *server) Entries(first, last raft.Index, maxBytes uint32, into []raft.Entry) int {
	m := s.image()
	count, bytes := 0, uint32(0)
	for index := first; index <= last && m.holds(index) && index != m.damaged && count < len(into); index++ {
		e := m.at(index)
		bytes += uint32(e.size)
		if count > 0 {
			before := &into[count-1]
			if bytes > maxBytes || before.Term != e.term || before.Kind == raft.ConfigurationChange {
				break
			}
		}
		to := &into[count]
		to.Index, to.Term, to.Kind, to.Data, to.Configuration = index, e.term, e.kind, e.data[:e.size], nil
		if e.kind == raft.ConfigurationChange {
			to.Configuration = &m.configuration(index).configuration
		}
		count++
	}
	return count
}

// Chunk implements [raft.Storage].
func (s *server) Chunk(offset uint64, length uint32) []byte {
	state := s.snapshotState()
	from := min(offset, uint64(len(state)))
	return state[from:min(from+uint64(length), uint64(len(state)))]
}

// snapshotState is the state that the disk's snapshot has.
func (s *server) snapshotState() []byte {
	m := s.image()
	return m.state[:m.snapshot.Size]
}

// Intact implements [raft.Storage].
func (s *server) Intact(wanted *raft.Snapshot) bool {
	a := &s.received
	return a.is(wanted) && digest(a.state[:a.size]) == wanted.Digest
}

// Room implements [raft.Storage].
func (s *server) Room() raft.Room {
	m := s.image()
	if m.configuration(0) == nil {
		return raft.Room{Damaged: m.damaged}
	}
	free := uint32(entriesMax - (m.last - m.base))
	return raft.Room{Entries: free, Bytes: free * commandBytesMax, Damaged: m.damaged}
}

// Durable implements [raft.Storage].
func (s *server) Durable() (uint64, raft.Code) { return s.durable.written, raft.OK }

// Write implements [raft.Storage].
func (s *server) Write(w *raft.Write) {
	cluster := s.cluster
	if cluster.pendingCount == pendingMax {
		cluster.fail("too many writes wait", "")
		cluster.makeDurable(0)
	}
	before, next := s.image(), &cluster.pending[cluster.pendingCount]
	cluster.pendingCount++
	next.owner, next.done, next.after = s, false, *before
	if w.Number != before.written+1 {
		cluster.fail("the driver numbers its writes wrongly", "")
	}
	next.after.written = w.Number
	s.applyWrite(&next.after, w)
	if !s.slow {
		s.completeAll()
	}
}

// applyWrite performs a write on a disk image.
func (s *server) applyWrite(m *diskState, w *raft.Write) {
	switch w.Kind {
	case raft.WriteIdentity:
		m.identity, m.snapshot = w.Identity, *w.Snapshot
	case raft.WriteHardState:
		m.hardState = w.HardState
	case raft.WriteTruncate:
		m.last = w.Index - 1
	case raft.WriteEntries:
		for i := range w.Entries {
			s.append(m, &w.Entries[i])
		}
	case raft.WriteSnapshot:
		s.installSnapshot(m, &s.taken, w.Snapshot)
	case raft.WriteCompact:
		m.base, m.baseTerm = w.Index, w.Term
	case raft.WriteChunk:
		if w.Offset == 0 {
			s.received.size = 0
			s.received.snapshot = *w.Snapshot
		}
		s.received.put(w.Offset, w.Chunk)
	case raft.WriteInstall:
		s.installSnapshot(m, &s.received, w.Snapshot)
		m.base, m.baseTerm, m.last = w.Snapshot.Index, w.Snapshot.Term, w.Snapshot.Index
	case raft.WriteInstallKeepLog:
		s.installSnapshot(m, &s.received, w.Snapshot)
	case raft.WriteRepair:
		if e := &w.Entries[0]; e.Index == m.damaged && e.Term == m.at(e.Index).term && len(e.Data) <= commandBytesMax {
			m.damaged = 0
			m.at(e.Index).set(e)
		}
	default:
		s.cluster.fail("the driver makes a write of an unknown kind", "")
	}
	for i := range m.configurations {
		if slot := &m.configurations[i]; !m.holds(slot.index) {
			slot.index = 0
		}
	}
	if !m.holds(m.damaged) {
		m.damaged = 0
	}
}

func (s *server) append(m *diskState, e *raft.Entry) {
	if e.Index != m.last+1 || m.last-m.base == entriesMax || len(e.Data) > commandBytesMax {
		s.cluster.fail("the driver appends what does not fit", "")
		return
	}
	m.last++
	m.at(m.last).set(e)
	if e.Kind == raft.ConfigurationChange {
		slot := m.configuration(0)
		if slot == nil {
			s.cluster.fail("the driver appends a configuration that does not fit", "")
			slot = &m.configurations[0]
		}
		slot.index, slot.configuration = e.Index, *e.Configuration
	}
}

func (to *entry) set(e *raft.Entry) {
	to.term, to.kind, to.size = e.Term, e.Kind, uint8(copy(to.data[:], e.Data))
}

// damage loses the body of a command, durable or not, and reports whether there
// was one.
func (s *server) damage(index raft.Index) bool {
	m := s.image()
	if !m.holds(index) || m.at(index).kind != raft.Command || m.damaged != 0 {
		return false
	}
	s.durable.loseBody(index)
	for i := range s.cluster.pending[:s.cluster.pendingCount] {
		if w := &s.cluster.pending[i]; w.owner == s {
			w.after.loseBody(index)
		}
	}
	return true
}

// loseBody forgets the body of the entry at an index, if there is one.
func (m *diskState) loseBody(index raft.Index) {
	if m.holds(index) {
		m.damaged = index
		clear(m.at(index).data[:])
	}
}

// installSnapshot makes a staged snapshot the current one.
func (s *server) installSnapshot(m *diskState, a *stagedSnapshot, snapshot *raft.Snapshot) {
	if !a.is(snapshot) {
		s.cluster.fail("the driver wants another snapshot than the staged one", "")
		return
	}
	m.snapshot, m.state = *snapshot, a.state
	a.drop()
}

// holds reports whether there is an entry at an index.
func (m *diskState) holds(index raft.Index) bool { return m.base < index && index <= m.last }

// at is the place of the entry at an index.
func (m *diskState) at(index raft.Index) *entry { return &m.entries[index%entriesMax] }

// configuration returns the slot of the configuration at an index, or a free slot for index 0. It returns nil if there
// is no such slot.
func (m *diskState) configuration(index raft.Index) *configurationAt {
	for i := range m.configurations {
		if slot := &m.configurations[i]; slot.index == index {
			return slot
		}
	}
	return nil
}

func (a *stagedSnapshot) drop() { a.snapshot, a.size = raft.Snapshot{}, 0 }

// put stores a chunk. It ignores one that would leave a gap or does not fit, so that
// Intact fails later.
func (a *stagedSnapshot) put(offset uint64, chunk []byte) {
	if offset > a.size || uint64(len(chunk)) > stateBytesMax-offset {
		return
	}
	a.size = offset + uint64(copy(a.state[offset:], chunk))
}

// is reports whether the staged snapshot is complete, and has the index, digest and size of s.
func (a *stagedSnapshot) is(s *raft.Snapshot) bool {
	return a.snapshot.Index == s.Index && a.snapshot.Digest == s.Digest && a.snapshot.Size == s.Size && a.size == s.Size
}

// digest is the 64-bit FNV-1a hash.
func digest(bytes []byte) uint64 {
	hash := uint64(14695981039346656037)
	for _, b := range bytes {
		hash = (hash ^ uint64(b)) * 1099511628211
	}
	return hash
}

// waits reports whether a write of a server waits to be completed.
func (s *server) waits(number uint64) bool {
	w := s.write(number)
	return w != nil && !w.done
}

// write returns the server's pending write with a number, or nil if that write is durable or was never made.
func (s *server) write(number uint64) *pendingWrite {
	for i := range s.cluster.pending[:s.cluster.pendingCount] {
		if w := &s.cluster.pending[i]; w.owner == s && w.after.written == number {
			return w
		}
	}
	return nil
}

// complete completes a write that waits. It is durable when all before it are
// complete as well.
func (s *server) complete(number uint64) {
	s.write(number).done = true
	for i := 0; i < s.cluster.pendingCount; {
		switch w := &s.cluster.pending[i]; {
		case w.owner != s:
			i++
		case w.done:
			s.cluster.makeDurable(i)
		default:
			return
		}
	}
}

// completeAll completes all writes that wait.
func (s *server) completeAll() {
	for s.image() != &s.durable {
		for i := range s.cluster.pending[:s.cluster.pendingCount] {
			if w := &s.cluster.pending[i]; w.owner == s {
				s.complete(w.after.written)
				break
			}
		}
	}
}

// makeDurable makes a write durable.
func (mc *manualCluster) makeDurable(at int) {
	w := &mc.pending[at]
	w.owner.durable = w.after
	mc.removePending(at)
}

// removePending removes a write from the pending list.
func (mc *manualCluster) removePending(at int) {
	copy(mc.pending[at:], mc.pending[at+1:mc.pendingCount])
	mc.pendingCount--
}

// dropPending discards everything that is not durable, as a crash does.
func (s *server) dropPending() {
	for i := s.cluster.pendingCount - 1; i >= 0; i-- {
		if s.cluster.pending[i].owner == s {
			s.cluster.removePending(i)
		}
	}
	s.taken.drop()
	s.received.drop()
}
