package embedded

import (
	"github.com/driftless-raft/driftless/raft"
	"github.com/driftless-raft/driftless/wire"
)

// These are the kinds of a [replacementMessage], in the order of a round. Their numbers are part of the protocol.
const (
	replaceRequest = 1 + iota
	replaceInvite
	replaceOffer
	replaceResult
)

// A replacementMessage travels through one round of a [replacement]. Each board fills in its fields, and passes the
// other fields on unchanged.
type replacementMessage struct {
	kind   uint64
	sender raft.Member

	// The newcomer sets these in the offer.
	wasUsed bool   // it may have been a member before
	reason  Reason // why it does not run; the leader overwrites OK with why the newcomer is no voter yet

	// The leader sets this in the result.
	isRefused bool // another round would not help

	// The requester sets these in the request.
	requester, newcomer raft.ID
	nonce               uint64 // tells this command's results from an earlier command's

	// The leader sets these in the invite.
	leaderTerm         raft.Term
	configurationIndex raft.Index
	leaderTime         raft.Instant
}

// isReplacementMessage reports whether a decoded frame holds a [replacementMessage].
func isReplacementMessage(damage wire.Damage, m *raft.Message) bool {
	return damage == wire.OldCopyCheckFrame && m.Force
}

// encode leaves the addresses to [Node.sendAs]. The message travels as an OldCopyCheckReply with Probe and Force,
// because releases without replacements ignore that. The names of the fields that it borrows mean nothing here.
func (m *replacementMessage) encode(into *raft.Message) {
	*into = raft.Message{}
	into.Kind, into.Probe, into.Force = wire.OldCopyCheckReply, true, true
	into.Round = m.kind
	into.Full = m.wasUsed
	into.LogTerm = raft.Term(m.reason)
	into.Reject = m.isRefused
	into.Last = raft.Index(m.requester)
	into.Index = raft.Index(m.newcomer)
	into.Offset = m.nonce
	into.Term = m.leaderTerm
	into.Commit = m.configurationIndex
	into.Stamp = m.leaderTime
}

func (m *replacementMessage) decode(from *raft.Message) {
	m.kind = from.Round
	m.sender = from.From
	m.wasUsed = from.Full
	m.reason = Reason(from.LogTerm)
	m.isRefused = from.Reject
	m.requester = raft.ID(from.Last)
	m.newcomer = raft.ID(from.Index)
	m.nonce = from.Offset
	m.leaderTerm = from.Term
	m.configurationIndex = from.Commit
	m.leaderTime = from.Stamp
}
