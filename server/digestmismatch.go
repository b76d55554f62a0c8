package server

import (
	"cmp"
	"errors"
	"fmt"

	"github.com/driftless-raft/driftless/internal/datadir"
	"github.com/driftless-raft/driftless/raft"
)

var errUnverified = errors.New("the data of this server differed from that of a majority, and it has not repeated its log yet")

// loadMismatch reads [datadir.Mismatch], if there is one.
func (m *mainLoop) loadMismatch() {
	frame, _ := m.directory.Read(datadir.Mismatch) // without the file the peers' digests show the same
	if c := decodeIndexDigest(frame); c != nil {
		m.divergence.unverified = *c
	}
}

// withholds reports whether a message would copy data that is still in doubt. A peer with that data would make it the
// majority's, and the correct server would stop. Later entries pass, so that a leader can commit, and then verify itself.
func (c *divergenceCheck) withholds(message *raft.Message) bool {
	doubted := c.unverified.index
	return doubted != 0 && (message.Kind == raft.SnapshotChunk || message.Kind == raft.Append && message.Index < doubted)
}

// transferIfUnverified has a peer lead that has the entry in doubt. A leader that withholds entries from too many voters
// commits nothing, so it would never verify itself, and its heartbeats would prevent an election.
func (m *mainLoop) transferIfUnverified() {
	n, doubted := m.driver.Node(), m.divergence.unverified.index
	if doubted == 0 || n.Role() != raft.Leader || m.now.Sub(m.lastRoleAt) < m.config.ElectionTimeout {
		return
	}
	m.warnings.Warn(m.config.Logger, "this leader withholds its data", "", errUnverified)
	members, _ := n.Configuration()
	for slot, peer := range members.Members {
		heard := m.now.Sub(m.lastContact[peer.ID]) < m.config.ElectionTimeout
		if heard && peer != n.Self() && n.Match(slot) >= doubted && m.driver.Transfer(peer).Code == raft.OK {
			return
		}
	}
}

// recordDispute stores a difference from a peer until a majority confirms this server's data, so that ReadForRecovery can
// warn of it.
func (m *mainLoop) recordDispute(differs raft.Index) {
	before := m.history.Disputed()
	disputed := cmp.Or(before, differs)
	if disputed == 0 {
		return
	}
	members, _ := m.driver.Node().Configuration()
	var agreeing raft.MemberSet
	for peer, result := range m.divergence.results {
		if result.differs == 0 && result.equal >= disputed {
			agreeing |= members.Find(peer)
		}
	}
	if agreeing != 0 && members.Quorum(agreeing|members.Find(m.driver.Node().Self())) {
		disputed = 0
	}
	if disputed != before {
		m.history.SetDisputed(disputed)
	}
}

// clearLeftoverMismatch removes the file from a directory without a log. It is about data that is gone.
func (m *mainLoop) clearLeftoverMismatch() {
	if m.loadMismatch(); m.divergence.unverified.index != 0 {
		m.clearMismatch()
	}
}

// storeMismatch writes the file.
func (m *mainLoop) storeMismatch(majority indexDigest) {
	m.warnOfMismatchFile(m.directory.Write(datadir.Mismatch, majority.encode(nil)))
}

// verifyDigest compares this server's digest with the majority's, once that entry or a later snapshot is applied.
func (m *mainLoop) verifyDigest() {
	if majority := &m.divergence.unverified; m.state.applied == majority.index && !m.config.incompatible(&m.state.digest, &majority.digest) {
		m.clearMismatch()
	} else {
		m.divergence.mismatch = fmt.Errorf("server: %w at index %d, as before it was started again. %s", ErrDiverged, majority.index, howToReplace)
	}
}

// clearMismatch lets the server continue normally. The removal must be durable: if the file came back after a power
// failure, together with a later snapshot, the server would be taken for one with wrong data.
func (m *mainLoop) clearMismatch() {
	m.divergence.unverified = indexDigest{}
	m.warnOfMismatchFile(m.directory.Remove(datadir.Mismatch))
}

// warnOfMismatchFile logs that the file could not be written. After a restart the server then needs its peers to find
// the difference.
func (m *mainLoop) warnOfMismatchFile(err error) {
	if err != nil {
		m.config.Logger.Warn("the result of comparing this server's data can't be stored", "error", err)
	}
}
