package server

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"

	"github.com/driftless-raft/driftless/internal/datadir"
	"github.com/driftless-raft/driftless/internal/oldcopy"
	"github.com/driftless-raft/driftless/raft"
	"github.com/driftless-raft/driftless/storage/wal"
)

// ErrOldCopy says that a server's data directory was replaced by an older copy. The server has forgotten votes and
// acknowledged entries that the others rely on (§3.8), and must not take part any more.
var ErrOldCopy = errors.New("the data directory of this server is an older copy")

// An oldCopyCheck keeps a server out of the cluster until its peers have confirmed that its data directory is no older
// copy.
type oldCopyCheck struct {
	oldcopy.Admission
	until    raft.Instant // when the server stops waiting for peers
	ledTerm  raft.Term    // the last term in which this process was the leader
	detected error        // the directory is an older copy
	removed  error        // the directory was removed
}

// startOldCopyCheck has a restarted server wait for its peers. A new one has nothing to forget.
func (m *mainLoop) startOldCopyCheck(isNew bool) {
	n := m.driver.Node()
	m.historySchedule = historySchedule{advancedFor: m.logEnd(), advancedAt: m.now}
	if members, _ := n.Configuration(); !isNew {
		m.oldCopyCheck.Begin(members.AllMembers() &^ members.Find(n.Self()))
	}
}

// pending reports whether the server must not take part yet, or at all.
func (a *oldCopyCheck) pending() bool { return a.detected != nil || a.Pending() }

// awaitOldCopyCheck does what a server may do before it takes part.
func (m *mainLoop) awaitOldCopyCheck() {
	m.apply() // first, since it may take long, and the wait for peers has a limit
	m.connectMembers()
	m.oldCopyCheck.until = m.oldCopyCheck.Wait(m.config.host.clock.Now(), raft.Duration(m.config.ElectionTimeout))
	m.log.Flush()
}

// dialBack connects to a peer that has dialled this server and is no member in its log. It may have joined after this
// directory was copied, and may send nothing that this server would answer.
func (m *mainLoop) dialBack(h *handshake) {
	peer := h.identity.Self
	switch members, _ := m.driver.Node().Configuration(); {
	case slotsOf(members, peer.ID) == 0:
		if link := m.linkTo(peer.ID); link != nil {
			link.signal()
		}
	case members.Find(peer) == 0:
		// The link of that ID belongs to the incarnation in the log, so this one gets a connection that only reads its
		// reply. The peer does not count that as a handshake, so it does not dial back in turn.
		link, compare := newLink(peer.ID, m.config, m.transport.handshake, h.addresses.peer), m.transport.comparePeerRecord
		link.checkPeerRecord = func(ctx context.Context, id raft.ID, reply *handshakeReply) (peerInfo, error) {
			return peerInfo{}, cmp.Or(compare(ctx, id, reply.remembered), io.EOF)
		}
		m.background.tasks.Go(func() { _, _ = link.connect(m.background.context) })
	}
}

// comparePeerRecord ends this server if its directory lacks what a peer remembers of it.
func (s *Server) comparePeerRecord(ctx context.Context, peer raft.ID, remembered oldcopy.PeerRecord) error {
	return s.inLoop(ctx, func(m *mainLoop) { m.checkNotOldCopy(peer, remembered) })
}

// checkPeerRecord is called by a link with what its peer remembers of this server's directory. It returns the peerInfo
// to send to the peer, or an error if nothing may be sent.
func (s *Server) checkPeerRecord(ctx context.Context, peer raft.ID, reply *handshakeReply) (own peerInfo, err error) {
	if reply.linkedProcess != 0 && reply.linkedProcess != s.loop.cloneDetector.process {
		// The link may lead to a machine that has died unnoticed, and outlast this server's wait for its peers.
		return own, cmp.Or(s.comparePeerRecord(ctx, peer, reply.remembered), errAlreadyRunning)
	}
	var oldCopy error
	err = s.inLoop(ctx, func(m *mainLoop) {
		m.checkNotOldCopy(peer, reply.remembered)
		members, _ := m.driver.Node().Configuration()
		m.oldCopyCheck.Answered(slotsOf(members, peer))
		oldCopy, own = m.oldCopyCheck.detected, m.ownPeerInfo()
	})
	return own, errors.Join(err, oldCopy)
}

// checkNotOldCopy ends this server if its directory lacks what a peer remembers of it.
func (m *mainLoop) checkNotOldCopy(peer raft.ID, remembered oldcopy.PeerRecord) {
	if m.oldCopyCheck.detected != nil {
		return
	}
	n := m.driver.Node()
	var why string
	switch found, lacked := m.history.lackedAtLaterBoot(remembered); {
	case remembered.Index > n.Last():
		why = fmt.Sprintf("server %d remembers that entry %d was acknowledged, and the log ends at %d", peer, remembered.Index, n.Last())
	case remembered.Term > n.Term():
		why = fmt.Sprintf("server %d remembers term %d, and this directory knows terms up to %d", peer, remembered.Term, n.Term())
	case m.history.older(remembered, n.Term(), n.Last()) || m.forgotOwnCommit(remembered):
		why = fmt.Sprintf("server %d remembers a later state of it", peer)
	case lacked:
		why = fmt.Sprintf("server %d remembers entry %d and term %d, and a later start found only entry %d and term %d",
			peer, remembered.Index, remembered.Term, found.Next-1, found.Term)
	default:
		return
	}
	m.history.refuse(why)
	m.oldCopyCheck.detected = oldCopyError(why, n.Self().ID)
}

// forgotOwnCommit reports whether a peer remembers a commit that only this process can have made, and that it does not know.
// A leader that is rolled back with its memory adds other entries of the same term, so its log may be long enough again.
// A later leader could have committed the entry, too, but then the peer would remember that leader's term.
func (m *mainLoop) forgotOwnCommit(remembered oldcopy.PeerRecord) bool {
	if remembered.Index <= m.driver.Node().Commit() {
		return false
	}
	term, _, _, found := m.log.Header(remembered.Index)
	return found && term == m.oldCopyCheck.ledTerm && remembered.Term <= term
}

// slotsOf returns the slots of a server. It has two while it is replaced.
func slotsOf(members *raft.Configuration, id raft.ID) (slots raft.MemberSet) {
	for slot, one := range members.Members {
		if one.ID == id {
			slots |= 1 << slot
		}
	}
	return slots
}

// openHistory adds this start to the history of the directory, or returns an error if a peer has refused the directory
// before.
func (m *mainLoop) openHistory(isNew bool) error {
	n := m.driver.Node()
	members, _ := n.Configuration()
	m.history.open(m.directory, m.config, &m.stored.Identity, members)
	if m.history.refused != "" {
		return oldCopyError(m.history.refused, n.Self().ID)
	}
	if isNew {
		m.history.committed.Store(0) // of a log that was removed
		m.history.disputed.Store(0)
	}
	if m.history.advance() == nil { // on a full disk the earlier generation serves as well, and the next advance tries again
		m.history.noteFound(n.Term(), n.Last())
	}
	return nil
}

// checkLogEnd returns an error if the log lacks entries that were committed here. It comes before anything is added to the log,
// so that missing files can be put back.
func (m *mainLoop) checkLogEnd() error {
	history, _ := new(directoryHistoryFile).load(m.directory) // openHistory warns if it can't be read
	_, err := m.directory.Stat(wal.File{Kind: wal.IdentityFile}.String())
	// A log of zeros opens as an empty one, like a creation that a crash has interrupted. A removed log leaves no identity file.
	wiped := m.stored.Identity == raft.Identity{} && err == nil
	if why := lostEnd(history.Committed, m.stored.Last); why != nil && (wiped || history.identity() == m.stored.Identity) {
		return oldCopyError(why.Error(), history.ID)
	}
	return nil
}

// lostEnd returns an error if a log ends before the committed entry that the history of its directory names.
func lostEnd(committed, last raft.Index) error {
	if committed <= last {
		return nil
	}
	return fmt.Errorf("its log has lost its end: %s says that it had the committed entry %d, and it ends at %d", datadir.History, committed, last)
}

// recordAcknowledged has a leader remember which committed entries its peers have acknowledged.
func (m *mainLoop) recordAcknowledged() {
	n := m.driver.Node()
	if n.Role() != raft.Leader {
		return
	}
	m.oldCopyCheck.ledTerm = n.Term()
	configuration, _ := n.Configuration()
	for slot, peer := range configuration.Members {
		if configuration.AllMembers()>>slot&1 == 0 {
			continue
		}
		if h := m.addresses.handshakeOf(peer); h != nil && h.directory != nil {
			h.directory.acknowledge(min(n.Match(slot), n.Commit()))
		}
	}
}

// oldCopyError returns the error with which the server ends.
func oldCopyError(why string, self raft.ID) error {
	return fmt.Errorf("server: %w: %s. It lacks votes or entries that the cluster relies on, so it takes part in nothing. "+
		"Unless it runs elsewhere, move the directory away, start this server with an empty one, and run driftless cluster replace %d=HOST:PORT. "+
		"If most servers report this, create a new cluster with driftless cluster recover or driftless cluster restore", ErrOldCopy, why, self)
}
