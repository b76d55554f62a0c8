// Package divergence finds out whether a server's state machine is in the same state as the others'. It does no I/O:
// a [Check] takes digests and the time, and returns what to send and to store.
//
// Each server sends its peers the digest of an index now and then, and compares theirs with its own. When two servers
// find a difference, both send all peers their digests of that index, so that each learns what a majority has. With the
// digests x, x and y, the third server stops. With x, y and z none does, and all report a dispute.
//
// # Invariants
//
//   - A server is stopped only by a quorum that has one and the same incompatible digest at one index.
//   - After a restart it gives no peer the data in doubt, until it has reached the quorum's digest.
//   - A dispute lasts until a quorum has confirmed the server's data, at that index or a later one.
package divergence

import (
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/driftless-raft/driftless/raft"
)

// ErrDiverged is exported and explained by package server.
var ErrDiverged = errors.New("the data of this server differs from that of a majority")

const (
	// SendInterval is the shortest time between two digests that a server sends unasked.
	SendInterval = time.Second
	// maxConflicting is how many digests are kept: those of all members for a few indexes.
	maxConflicting = 4 * raft.MaxMembers

	howToReplace = "To replace it, move its directory away, start it with an empty one, and run 'driftless cluster replace'"
)

// A Check compares one server's digests with those of its peers. The caller sets the exported fields before its use.
type Check struct {
	Self            raft.Member
	StableResponses bool        // different responses prove that a server is wrong
	Disputed        raft.Index  // of a difference that no quorum has settled, or 0
	Unverified      IndexDigest // a quorum's, from which this server's differed before its restart, or zero

	history     digestHistory
	lastSent    raft.Index
	sendAt      time.Time    // no other digest before
	pending     []PeerDigest // of entries that are not applied here yet, one for each peer
	conflicting []PeerDigest // the latest that differ from this server's
	results     map[raft.Member]Result
	err         error
}

// A Result is the newest index at which a peer is known to have the same state, and the index at which it was found to
// have another one, or 0.
type Result struct{ Equal, Differs raft.Index }

// Effects are what the caller must do about a peer's digest.
type Effects struct {
	Send          IndexDigest // to all members, unless it is zero
	ReportChange  bool        // the peer has begun or ceased to differ
	StoreDisputed bool        // it has changed
	StoreMajority bool        // the peer's digest is a quorum's, and is Unverified after a restart
}

// Err returns why the server must stop, or nil.
func (c *Check) Err() error { return c.err }

// ResultOf returns what is known about a peer's state.
func (c *Check) ResultOf(peer raft.Member) Result { return c.results[peer] }

// Record takes in the digest after an entry or a snapshot.
func (c *Check) Record(own IndexDigest) { c.history.add(own.Index, own.Digest) }

// Verify takes in the state after an entry or a snapshot, and reports whether it has the digest that was Unverified.
// Another digest stops the server again, as does a snapshot that skips that index.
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

// Withholds reports whether a message would copy data that is still in doubt. A peer with that data would make it the
// majority's, and the correct server would stop. Later entries pass, so that a leader can commit, and verify itself.
func (c *Check) Withholds(m *raft.Message) bool {
	doubted := c.Unverified.Index
	return doubted != 0 && (m.Kind == raft.SnapshotChunk || m.Kind == raft.Append && m.Index < doubted)
}

// NextToSend returns the digest to send to all members now, or zero.
func (c *Check) NextToSend(now time.Time) IndexDigest {
	if c.history.last <= c.lastSent || now.Before(c.sendAt) {
		return IndexDigest{}
	}
	c.lastSent, c.sendAt = c.history.nextToSend(c.lastSent), now.Add(SendInterval)
	own, _ := c.history.at(c.lastSent)
	return IndexDigest{c.lastSent, own}
}

// Deadline returns when NextToSend must be called again, or zero if that takes another entry.
func (c *Check) Deadline() time.Time {
	if c.history.last <= c.lastSent {
		return time.Time{}
	}
	return c.sendAt
}

// TakeDue returns the digests that have waited for entries that are applied now, to be received again.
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

// Receive compares a member's digest with this server's, or keeps it until its entry is applied here.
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

// isConfirmed reports whether a quorum, with at least one peer, has this server's data at an index or a later one.
func (c *Check) isConfirmed(index raft.Index, members *raft.Configuration) bool {
	var agreeing raft.MemberSet
	for peer, result := range c.results {
		if result.Differs == 0 && result.Equal >= index {
			agreeing |= members.Find(peer)
		}
	}
	return agreeing != 0 && members.Quorum(agreeing|members.Find(c.Self))
}

// addConflict keeps a digest that differs from this server's. It returns the peers that have it, and whether it is the
// first conflict at its index.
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
