// Package divergence finds out whether a server's state machine is in the same state as those of its peers.
//
// Raft gives all servers the same commands, but a state machine that is not deterministic, or has a bug, can still end
// up with different data, and Raft would never notice. So each server keeps a [Digest], which is a hash of what it has
// applied. About once a second while it applies entries, it sends its peers its digest at some index, and it compares
// the digests that it receives with its own at the same index.
//
// One difference does not show which server is wrong. So when two servers find a difference, both send their digests at
// that index to all peers, and each learns what a majority has. Here x, y and z are incompatible:
//
//	server 1   server 2   server 3   outcome
//	x          x          y          server 3 stops
//	x          y          z          no server stops, and all report a dispute
//
// Two digests are incompatible if they prove that one of the two servers is wrong. Different responses alone prove that
// only with [Check.StableResponses]. A dispute is an incompatibility that no quorum has settled.
//
// The package does no I/O: a [Check] takes digests and the time, and returns what to send and what to store.
//
// # Invariants
//
//   - A server is stopped only by a quorum whose members all have the same digest at one index, and only if that digest
//     is incompatible with the server's own. After a restart it stops again unless it passes [Check.Verify].
//   - If such a server has stored the quorum's digest and is restarted, it gives no peer the data in doubt until it has
//     reproduced that digest, or has loaded a leader's snapshot.
//   - A dispute lasts until a quorum has confirmed the server's data, at the disputed index or a later one.
package divergence

import (
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/driftless-raft/driftless/raft"
)

// ErrDiverged is wrapped by the errors of [Check.Err]. Package server exports it, and explains it to users.
var ErrDiverged = errors.New("the data of this server differs from that of a majority")

const (
	// SendInterval is the shortest time between two digests from [Check.NextToSend]. The digest that a server sends
	// because it has found a difference does not wait.
	SendInterval = time.Second
	// maxConflicting is how many differing digests are kept: enough for all members at a few indexes.
	maxConflicting = 4 * raft.MaxMembers

	howToReplace = "To replace it, move its directory away, start it with an empty one, and run 'driftless cluster replace'"
)

// A Check compares one server's digests with those of its peers. The caller sets the exported fields before use. A
// Check is not safe for concurrent use.
type Check struct {
	// Self is the server whose digests are checked.
	Self raft.Member
	// StableResponses is set if the state machine's responses must be the same on all servers, so that different
	// responses prove that a server is wrong.
	StableResponses bool
	// Disputed is the index of an incompatibility that no quorum has settled, or 0. [Check.Receive] updates it, and the
	// caller keeps it across restarts.
	Disputed raft.Index
	// Unverified is the quorum's digest that stopped this server before its restart, or zero. The caller clears it once
	// [Check.Verify] has returned true.
	Unverified IndexDigest

	history  digestHistory
	lastSent raft.Index
	// sendAt is the earliest time at which NextToSend returns another digest.
	sendAt time.Time
	// pending holds the peers' digests at indexes that are not applied here yet, at most one for each peer.
	pending []PeerDigest
	// conflicting holds the latest digests of peers that differ from this server's.
	conflicting []PeerDigest
	results     map[raft.Member]Result
	err         error
}

// A Result sums up the comparisons with one peer. Equal is the highest index at which the peer had the same digest, or
// 0. Differs is the index of the latest comparison if that found a difference, and otherwise 0.
type Result struct{ Equal, Differs raft.Index }

// Effects are what the caller must do after [Check.Receive].
type Effects struct {
	// Send, unless it is zero, is a digest of this server's that must be sent to all members.
	Send IndexDigest
	// ReportChange is set if the peer's data has begun or ceased to differ from this server's.
	ReportChange bool
	// StoreDisputed is set if [Check.Disputed] has changed, and must be stored.
	StoreDisputed bool
	// StoreMajority is set if the received digest is a quorum's, and stops this server. The caller stores that digest,
	// and sets it as [Check.Unverified] after a restart.
	StoreMajority bool
}

// Err returns an error that wraps [ErrDiverged] if the server must stop, and otherwise nil.
func (c *Check) Err() error { return c.err }

// ResultOf returns the result of the comparisons with a peer. It is zero if there have been none.
func (c *Check) ResultOf(peer raft.Member) Result { return c.results[peer] }

// Record remembers this server's digest after it has applied an entry or loaded a snapshot.
func (c *Check) Record(own IndexDigest) { c.history.add(own.Index, own.Digest) }

// Verify is called with this server's digest after each entry or snapshot, and reports whether the server has just
// reproduced [Check.Unverified]. An incompatible digest at that index stops the server again, through [Check.Err]. So
// does a snapshot that skips the index.
func (c *Check) Verify(own IndexDigest) bool {
	majority := &c.Unverified
	switch {
	case majority.Index == 0 || own.Index < majority.Index:
		return false
	case own.Index == majority.Index && !c.incompatible(own.Digest, majority.Digest):
		return true
	}
	c.err = fmt.Errorf("server: %w at index %d, as before it was started again. %s",
		ErrDiverged, majority.Index, howToReplace)
	return false
}

// Withholds reports whether a message must not be sent, because it would copy data that is still in doubt. A peer that
// received the data could make it the majority's, and then the correct server would stop. Entries after the index in
// doubt may be sent, so that a leader can commit, apply its log, and so verify itself.
func (c *Check) Withholds(m *raft.Message) bool {
	doubted := c.Unverified.Index
	return doubted != 0 && (m.Kind == raft.SnapshotChunk || m.Kind == raft.Append && m.Index < doubted)
}

// NextToSend returns the digest to send to all members now, or zero if none is due. It counts the digest as sent.
func (c *Check) NextToSend(now time.Time) IndexDigest {
	if c.history.last <= c.lastSent || now.Before(c.sendAt) {
		return IndexDigest{}
	}
	c.lastSent, c.sendAt = c.history.nextToSend(c.lastSent), now.Add(SendInterval)
	own, _ := c.history.at(c.lastSent)
	return IndexDigest{c.lastSent, own}
}

// Deadline returns when [Check.NextToSend] must be called again, or the zero time if there is nothing to send until
// another entry has been applied.
func (c *Check) Deadline() time.Time {
	if c.history.last <= c.lastSent {
		return time.Time{}
	}
	return c.sendAt
}

// TakeDue removes and returns the peers' digests that were waiting for entries which have been applied since. The
// caller passes each of them to [Check.Receive] again.
func (c *Check) TakeDue() (due []PeerDigest) {
	waiting := c.pending[:0]
	for _, d := range c.pending {
		if d.Index <= c.history.last {
			due = append(due, d)
		} else {
			waiting = append(waiting, d)
		}
	}
	c.pending = waiting
	return due
}

// Receive compares a peer's digest with this server's digest at the same index. If that entry is not applied here yet,
// Receive keeps the digest for [Check.TakeDue], unless another digest of that peer is waiting. It ignores a digest
// whose sender is not a member, or whose index this server no longer remembers.
func (c *Check) Receive(d *PeerDigest, members *raft.Configuration) Effects {
	if members.Find(d.From) == 0 {
		return Effects{}
	}
	if own, known := c.history.at(d.Index); known {
		return c.compare(d, own, members)
	}
	// If newer digests replaced the one that waits, a server that lags would never compare any.
	waits := slices.ContainsFunc(c.pending, func(other PeerDigest) bool { return other.From == d.From })
	if d.Index > c.history.last && !waits {
		c.pending = append(c.pending, *d)
	}
	return Effects{}
}

func (c *Check) compare(d *PeerDigest, own Digest, members *raft.Configuration) (do Effects) {
	before, differs, incompatible := c.results[d.From], own != d.Digest, c.incompatible(own, d.Digest)
	after := Result{Equal: max(before.Equal, d.Index)}
	if differs {
		after = Result{Equal: before.Equal, Differs: d.Index}
	}
	if c.results == nil {
		c.results = map[raft.Member]Result{}
	}
	c.results[d.From] = after
	do.ReportChange = differs != (before.Differs != 0)

	disputed := c.Disputed
	if disputed == 0 && incompatible {
		disputed = d.Index
	}
	if c.isConfirmed(disputed, members) {
		disputed = 0
	}
	do.StoreDisputed, c.Disputed = disputed != c.Disputed, disputed
	if !differs {
		return do
	}

	agreeing, isNew := c.addConflict(d, members)
	if isNew {
		do.Send = IndexDigest{d.Index, own}
	}
	if incompatible && members.Quorum(agreeing) {
		since := ""
		if after.Equal != 0 {
			since = fmt.Sprintf(", and was the same at index %d", after.Equal)
		}
		c.err = fmt.Errorf("server: %w at index %d%s. %s", ErrDiverged, d.Index, since, howToReplace)
		do.StoreMajority = true
	}
	return do
}

// isConfirmed reports whether a quorum has the same data as this server, at the given index or a later one. The server
// itself counts, but at least one peer must agree.
func (c *Check) isConfirmed(index raft.Index, members *raft.Configuration) bool {
	var agreeing raft.MemberSet
	for peer, result := range c.results {
		if result.Differs == 0 && result.Equal >= index {
			agreeing |= members.Find(peer)
		}
	}
	return agreeing != 0 && members.Quorum(agreeing|members.Find(c.Self))
}

// addConflict keeps a peer's digest that differs from this server's. It returns the peers that have sent the same
// digest, and whether this is the first conflict at its index.
func (c *Check) addConflict(d *PeerDigest, members *raft.Configuration) (agreeing raft.MemberSet, isNew bool) {
	isNew = !slices.ContainsFunc(c.conflicting, func(other PeerDigest) bool { return other.Index == d.Index })
	c.conflicting = append(c.conflicting, *d)
	for _, other := range c.conflicting {
		if other.IndexDigest == d.IndexDigest {
			agreeing |= members.Find(other.From)
		}
	}
	c.conflicting = slices.Delete(c.conflicting, 0, max(0, len(c.conflicting)-maxConflicting))
	return agreeing, isNew
}

// incompatible reports whether one of two servers with these digests must be wrong.
func (c *Check) incompatible(a, b Digest) bool {
	return a.Commands != b.Commands || a.State != b.State || c.StableResponses && a.Responses != b.Responses
}
