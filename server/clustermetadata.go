package server

import "github.com/driftless-raft/driftless/raft"

// proposedMetadata is what this server has proposed for the replicated state while it leads in a term.
type proposedMetadata struct {
	term                   raft.Term
	addresses              map[raft.ID]addresses
	isFirstLeader          bool // the log had no addresses: no leader was before this one
	choosingClusterVersion bool // the first cluster version is not proposed yet
}

// proposeMetadata has a leader replicate addresses of members that the replicated state lacks, and in a new cluster the
// first cluster version.
func (m *mainLoop) proposeMetadata() {
	n, p := m.driver.Node(), &m.metadata
	if n.Role() != raft.Leader || m.state.applied < n.Commit() || n.Fate(m.state.applied, n.Term()) != raft.Committed {
		return // the proposals of earlier leaders may not be applied yet
	}
	if p.term != n.Term() {
		isFirst := len(m.state.addresses) == 0
		*p = proposedMetadata{term: n.Term(), addresses: map[raft.ID]addresses{}, isFirstLeader: isFirst, choosingClusterVersion: isFirst}
	}
	if p.choosingClusterVersion {
		m.chooseFirstClusterVersion()
	}
	configuration, _ := n.Configuration()
	for slot, member := range configuration.Members {
		if configuration.AllMembers()>>slot&1 == 0 {
			continue
		}
		latest, known := m.addresses.latest[member.ID]
		if known && m.state.addresses[member.ID] != latest && p.addresses[member.ID] != latest && m.proposeInternal(encodeAddressCommand(member.ID, latest)) {
			p.addresses[member.ID] = latest
		}
	}
}

// proposeInternal proposes a command of the server's own, and reports whether the core has accepted it.
func (m *mainLoop) proposeInternal(command []byte) bool {
	m.entries[0] = raft.Entry{Data: command}
	_, _, refusal := m.driver.Propose(m.entries[:1])
	return refusal.Code == raft.OK
}
