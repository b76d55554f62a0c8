package server

import (
	"encoding/binary"
	"errors"
	"fmt"
	"net"
	"time"

	"github.com/driftless-raft/driftless/raft"
	"github.com/driftless-raft/driftless/statemachine"
)

// ErrDiverged says that a server has stopped because its data differs from that of a majority.
var ErrDiverged = errors.New("the data of this server differs from that of a majority")

// sendDigestInterval is the shortest time between two digests that a server sends to its peers. If nothing was applied
// since the last one, none is sent.
const sendDigestInterval = time.Second

// A divergenceCheck finds out whether this server's state machine is in the same state as the others'. Each server sends its
// peers the digest of an index now and then, and compares theirs with its own. When two servers find a difference, both
// send all peers their digests of that index, so that each server learns what a majority has.
type divergenceCheck struct {
	history     digestHistory
	lastSent    raft.Index
	lastSentAt  time.Time
	pending     map[raft.Member]indexDigest // of entries that are not applied here yet
	conflicting []peerDigest                // the latest that differ from this server's
	results     map[raft.Member]comparisonResult
	mismatch    error       // this server's data differs from that of a majority
	unverified  indexDigest // a majority's, from which this server's differed before it was restarted; index 0: none
}

// An indexDigest is the digest that a server has after the entry at an index.
type indexDigest struct {
	index  raft.Index
	digest digest
}

// A peerDigest is an indexDigest that a peer has sent.
type peerDigest struct {
	from raft.Member
	indexDigest
}

// A comparisonResult is the newest index at which a peer is known to have the same state, and the index at which it was
// found to have another one, or 0.
type comparisonResult struct{ equal, differs raft.Index }

// howToReplace is the way out for a server whose data is wrong.
const howToReplace = "To replace it, move its directory away, start it with an empty one, and run 'driftless cluster replace'"

// maxConflicting is how many digests are kept: those of all members for a few indexes.
const maxConflicting = 4 * raft.MaxMembers

// recordDigest records the digest after the entry or the snapshot that was applied last, once digestClusterVersion is in force.
func (m *mainLoop) recordDigest() {
	if m.state.hasDigest {
		m.divergence.history.add(m.state.applied, m.state.digest)
	}
	if index := m.divergence.unverified.index; index != 0 && m.state.applied >= index {
		m.verifyDigest()
	}
}

// receiveDigest compares a peer's digest, now or once its entry is applied here.
func (m *mainLoop) receiveDigest(s *peerDigest) {
	c := &m.divergence
	if members, _ := m.driver.Node().Configuration(); members.Find(s.from) == 0 {
		return
	}
	if s.index <= c.history.last {
		m.compare(s)
		return
	}
	if _, waits := c.pending[s.from]; !waits { // newer ones must not replace it for ever
		if c.pending == nil {
			c.pending = map[raft.Member]indexDigest{}
		}
		c.pending[s.from] = s.indexDigest
	}
}

// compareDigests compares pending digests whose entries are applied now, and sends this server's own if it is time.
func (m *mainLoop) compareDigests() {
	c := &m.divergence
	for from, d := range c.pending {
		if d.index <= c.history.last {
			delete(c.pending, from)
			m.compare(&peerDigest{from, d})
		}
	}
	if c.history.last > c.lastSent && m.now.Sub(c.lastSentAt) >= sendDigestInterval {
		c.lastSentAt = m.now
		c.lastSent = c.history.nextToSend(c.lastSent)
		m.sendDigest(c.lastSent)
	}
}

// timeUntilNextDigest returns how long there is no digest to send.
func (c *divergenceCheck) timeUntilNextDigest(now time.Time) time.Duration {
	if c.history.last > c.lastSent {
		return max(0, sendDigestInterval-now.Sub(c.lastSentAt))
	}
	return time.Hour
}

// sendDigest sends the other members this server's digest of an index. The link to a removed member gets none: it would
// dial a machine that may belong to another cluster by now.
func (m *mainLoop) sendDigest(index raft.Index) {
	own, known := m.divergence.history.at(index)
	if !known {
		return
	}
	members, _ := m.driver.Node().Configuration()
	for slot, member := range members.Members {
		if peer := m.transport.byPeer[member.ID]; peer != nil && members.AllMembers()>>slot&1 == 1 {
			peer.sendDigest(indexDigest{index, own})
		}
	}
}

// compare compares a peer's digest with this server's, and reports if they began or ceased to differ.
func (m *mainLoop) compare(s *peerDigest) {
	c := &m.divergence
	own, known := c.history.at(s.index)
	if !known {
		return
	}
	before := c.results[s.from]
	after := comparisonResult{equal: max(before.equal, s.index)}
	if own != s.digest {
		after = comparisonResult{equal: before.equal, differs: s.index}
	}
	if c.results == nil {
		c.results = map[raft.Member]comparisonResult{}
	}
	c.results[s.from] = after
	if m.config.incompatible(&own, &s.digest) {
		m.recordDispute(s.index)
	} else {
		m.recordDispute(0)
	}
	switch {
	case after.differs != 0:
		if before.differs == 0 {
			m.config.Logger.Error("the data of a peer differs", "peer", s.from.ID, "index", uint64(s.index), "equal", uint64(after.equal))
		}
		m.checkMajority(s, own)
	case before.differs != 0:
		m.config.Logger.Info("the data of a peer is the same again", "peer", s.from.ID, "index", uint64(s.index))
	}
}

// checkMajority stops this server if a majority has the digest that a peer has instead of this server's.
func (m *mainLoop) checkMajority(s *peerDigest, own digest) {
	c, self := &m.divergence, m.driver.Node().Self()
	members, _ := m.driver.Node().Configuration()
	sent, agreeing := false, members.Find(s.from)
	for i := range c.conflicting {
		other := &c.conflicting[i]
		switch {
		case other.index != s.index:
		case other.from == self:
			sent = true
		case other.digest == s.digest:
			agreeing |= members.Find(other.from)
		}
	}
	c.conflicting = append(c.conflicting, *s)
	if !sent {
		c.conflicting = append(c.conflicting, peerDigest{self, indexDigest{s.index, own}})
		m.sendDigest(s.index)
	}
	if excess := len(c.conflicting) - maxConflicting; excess > 0 {
		c.conflicting = c.conflicting[:copy(c.conflicting, c.conflicting[excess:])]
	}
	if !members.Quorum(agreeing) || !m.config.incompatible(&own, &s.digest) {
		return
	}
	since := ""
	if equal := c.results[s.from].equal; equal != 0 {
		since = fmt.Sprintf(", and was the same at index %d", equal)
	}
	c.mismatch = fmt.Errorf("server: %w at index %d%s. %s", ErrDiverged, s.index, since, howToReplace)
	m.storeMismatch(s.indexDigest)
}

// incompatible reports whether one of two servers with these digests must be wrong.
func (c *Config) incompatible(a, b *digest) bool {
	return a.commands != b.commands || a.state != b.state || c.StableResponses && a.responses != b.responses
}

// Digests are sent in frames of this package's own, to peers that speak [peerInfoProtocol]. Numbers are little
// endian:
//
//	0  'C', 1, and the length in three bytes, as frames of package wire have it
//	5  index
//	13 digests: of the commands, the responses and the state
//	37 CRC-32C of all before
const (
	digestMagic      = 'C'
	digestFrameBytes = frameHeadBytes + 8 + digestBytes + 4
)

func (c *indexDigest) encode(into []byte) []byte {
	into = append(into[:0], digestMagic, 1, digestFrameBytes, 0, 0)
	into = binary.LittleEndian.AppendUint64(into, uint64(c.index))
	into = binary.LittleEndian.AppendUint64(c.digest.encodeStored(into), c.digest.state)
	return binary.LittleEndian.AppendUint32(into, statemachine.Checksum(0, into))
}

// decodeIndexDigest returns nil if the frame is of another kind or damaged.
func decodeIndexDigest(frame []byte) *indexDigest {
	const end = digestFrameBytes - 4
	if len(frame) != digestFrameBytes || frame[0] != digestMagic || binary.LittleEndian.Uint32(frame[end:]) != statemachine.Checksum(0, frame[:end]) {
		return nil
	}
	c := &indexDigest{raft.Index(binary.LittleEndian.Uint64(frame[frameHeadBytes:])), decodeStoredDigest(frame[frameHeadBytes+8:])}
	c.digest.state = binary.LittleEndian.Uint64(frame[end-8:])
	return c
}

// A queuedDigest is the latest digest for a peer. It is sent again on each new connection, so that servers also compare
// their data if nothing was written since they were apart.
type queuedDigest struct {
	indexDigest
	queued bool // it must still be sent
}

// sendDigest queues a digest in place of the previous one.
func (l *peerLink) sendDigest(c indexDigest) {
	l.mutex.Lock()
	l.digest.indexDigest, l.digest.queued = c, true
	l.mutex.Unlock()
	l.signal()
}

// takeDigest appends the queued digest to the frames that are sent now. The caller holds the mutex.
func (l *peerLink) takeDigest(into net.Buffers) net.Buffers {
	if !l.digest.queued || l.protocol < peerInfoProtocol {
		return into
	}
	l.digest.queued = false
	l.queuedBytes += digestFrameBytes
	return append(into, l.digest.encode(l.newFrame(digestFrameBytes)))
}
