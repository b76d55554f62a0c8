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
// Two digests are incompatible if they prove that one of the two servers is wrong. An upgrade may reword a response, so
// different responses prove that only if they are [Recent], or with [Check.StableResponses]. A dispute is an
// incompatibility that no quorum has settled.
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

	howToReplace = "If a custom state machine depends on its host, such as on the time zone, fix that first. " +
		"To replace the server, move its directory away, start it with an empty one, and run 'driftless cluster replace'"
)

// A Check compares one server's digests with those of its peers. The caller sets the exported fields before use. A
// Check is not safe for concurrent use.
type Check struct {
	// Self is the server whose digests are checked.
	Self raft.Member
	// Build is this server's [Recent.Build].
	Build uint64
	// StableResponses is set if all builds must give the same responses.
	StableResponses bool
	// StateIsNew is set if releases up to 0.14.0 had 0 as the [Digest.State] of this state machine.
	StateIsNew bool
	// Disputed is the index of an incompatibility that no quorum has settled, or 0. [Check.Receive] updates it, and the
	// caller keeps it across restarts.
	Disputed raft.Index
	// Unverified is the quorum's digest that stopped this server before its restart, or zero. The caller clears it once
	// [Check.Verify] has returned true.
	Unverified IndexDigest

	history  digestHistory
	lastSent raft.Index
	// These are this server's fields of [Recent]. since never falls.
	since, hashedAt raft.Index
	hash            uint64
	// sendAt is the earliest time at which NextToSend returns another digest.
	sendAt time.Time
	// pending holds the peers' digests at indexes that are not applied here yet, at most one for each peer.
	pending []PeerDigest
	// conflicting holds the latest differences from peers, as [Check.objection] returns them.
	conflicting []PeerDigest
	results     map[raft.Member]Result
	err         error
}

// A Result sums up the comparisons with one peer. Equal is the highest index at which the peer had the same digest, or
// 0. Differs is the index of the latest comparison if that found a difference, and otherwise 0.
type Result struct {
	Equal, Differs raft.Index
	confirms       raft.Index // It is like Equal, but disregards responses from before an upgrade, and is 0 after a difference.
}

// Effects are what the caller must do after [Check.Receive].
type Effects struct {
	// Send, unless it is zero, is a digest of this server's that must be sent to all members.
	Send IndexDigest
	// ReportChange is set if the peer's data has begun or ceased to differ from this server's.
	ReportChange bool
	// StoreDisputed is set if [Check.Disputed] has changed, and must be stored.
	StoreDisputed bool
	// StoreMajority, unless it is zero, is a quorum's digest that stops this server. The caller stores that digest, and
	// sets it as [Check.Unverified] after a restart.
	StoreMajority IndexDigest
}

// Err returns an error that wraps [ErrDiverged] if the server must stop, and otherwise nil.
func (c *Check) Err() error { return c.err }

// ResultOf returns the result of the comparisons with a peer. It is zero if there have been none.
func (c *Check) ResultOf(peer raft.Member) Result { return c.results[peer] }

// Record remembers this server's digest after it has applied an entry or loaded a snapshot.
func (c *Check) Record(own IndexDigest) { c.history.add(own.Index, own.Digest) }

// RecordHash remembers a hash of this server's whole state after the last entry, and makes another digest due.
func (c *Check) RecordHash(hash uint64) {
	c.hashedAt, c.hash, c.lastSent = c.history.last, hash, min(c.lastSent, c.history.last-1)
}

// Skip notes that the responses up to an index are not [Recent], as after this server has loaded a snapshot there.
func (c *Check) Skip(index raft.Index) { c.since = max(c.since, index) }

// digestAt returns this server's digest at an index that it remembers.
func (c *Check) digestAt(index raft.Index) IndexDigest {
	c.since = c.history.rememberedFrom(c.since)
	d, _ := c.history.at(index)
	base, _ := c.history.at(min(c.since, index))
	recent := Recent{Build: c.Build, Since: min(c.since, index), Responses: d.Executed - base.Executed, HashedAt: c.hashedAt, Hash: c.hash}
	d.Executed = 0
	return IndexDigest{Index: index, Digest: d, Recent: recent, StateIsNew: c.StateIsNew}
}

// Verify is called with this server's digest after each entry or snapshot, and reports whether the server has just
// reproduced [Check.Unverified]. An incompatible digest at that index stops the server again, through [Check.Err]. So
// does a snapshot that skips the index.
func (c *Check) Verify(own IndexDigest) bool {
	majority := &c.Unverified
	switch {
	case majority.Index == 0 || own.Index < majority.Index:
		return false
	case own.Index == majority.Index && c.objection(&own, majority, majority.Digest.Responses != 0) == Digest{}:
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
	return c.digestAt(c.lastSent)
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
	if _, known := c.history.at(d.Index); known {
		if c.Build != 0 && d.Recent.Build == c.Build && d.Recent.Since != c.since {
			c.Skip(min(d.Recent.Since, d.Index))
			c.lastSent = min(c.lastSent, c.history.last-1) // The peer needs a digest with the same Since.
		}
		return c.compare(d, c.digestAt(d.Index), members)
	}
	// If newer digests replaced the one that waits, a server that lags would never compare any.
	waits := slices.ContainsFunc(c.pending, func(other PeerDigest) bool { return other.From == d.From })
	if d.Index > c.history.last && !waits {
		c.pending = append(c.pending, *d)
	}
	return Effects{}
}

func (c *Check) compare(d *PeerDigest, own IndexDigest, members *raft.Configuration) (do Effects) {
	before, objection := c.results[d.From], c.objection(&own, &d.IndexDigest, c.StableResponses)
	incompatible := objection != Digest{}
	differs := incompatible || own.Digest.Responses != d.Digest.Responses
	after := Result{Equal: max(before.Equal, d.Index)}
	if differs {
		after = Result{Equal: before.Equal, Differs: d.Index}
		if after.Equal == d.Index { // Only the hash of the whole state has shown the difference, which may be much older.
			after.Equal = 0
		}
	}
	if !differs || !incompatible && own.Recent.covers(&d.Recent) {
		after.confirms = max(before.confirms, d.Index)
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

	agreeing, isNew := c.addConflict(&PeerDigest{d.From, IndexDigest{Index: d.Index, Digest: objection}}, members)
	if isNew {
		do.Send = own
	}
	if incompatible && members.Quorum(agreeing) {
		since := ""
		if after.Equal != 0 {
			since = fmt.Sprintf(", and was the same at index %d", after.Equal)
		}
		c.err = fmt.Errorf("server: %w at index %d%s. %s", ErrDiverged, d.Index, since, howToReplace)
		do.StoreMajority = IndexDigest{Index: d.Index, Digest: d.Digest}
		// Verify has no hash of the whole state. If that hash differs, this makes sure that no replay acquits the server.
		do.StoreMajority.Digest.State = own.Digest.State + objection.State
		if objection.Responses == 0 && !c.StableResponses {
			do.StoreMajority.Digest.Responses = 0 // They may differ since an upgrade, so Verify must not demand them.
		}
	}
	return do
}

// isConfirmed reports whether a quorum has the same data as this server, at the given index or a later one. The server
// itself counts, but at least one peer must agree.
func (c *Check) isConfirmed(index raft.Index, members *raft.Configuration) bool {
	var agreeing raft.MemberSet
	for peer, result := range c.results {
		if result.confirms >= max(index, 1) {
			agreeing |= members.Find(peer)
		}
	}
	return agreeing != 0 && members.Quorum(agreeing|members.Find(c.Self))
}

// addConflict keeps a peer's objection. It returns the peers that have the same objection, and whether it is the first.
func (c *Check) addConflict(d *PeerDigest, members *raft.Configuration) (agreeing raft.MemberSet, isNew bool) {
	isNew = !slices.ContainsFunc(c.conflicting, func(other PeerDigest) bool { return other.IndexDigest == d.IndexDigest })
	c.conflicting = append(c.conflicting, *d)
	for _, other := range c.conflicting {
		if other.IndexDigest == d.IndexDigest {
			agreeing |= members.Find(other.From)
		}
	}
	c.conflicting = slices.Delete(c.conflicting, 0, max(0, len(c.conflicting)-maxConflicting))
	return agreeing, isNew
}

// objection returns how another digest differs from this server's in the parts that can be compared. It is zero unless
// the digests are incompatible. allResponses says that even responses from other builds must be equal.
func (c *Check) objection(own, other *IndexDigest, allResponses bool) Digest {
	by := Digest{Commands: other.Digest.Commands - own.Digest.Commands, State: other.Digest.State - own.Digest.State}
	if c.StateIsNew && other.Digest.State == 0 && other.Recent.Build == 0 {
		by.State = 0
	}
	switch {
	case allResponses:
		by.Responses = other.Digest.Responses - own.Digest.Responses
	case by == Digest{} && own.Recent.covers(&other.Recent):
		by.Responses = other.Recent.Responses - own.Recent.Responses
	}
	if a, b := &own.Recent, &other.Recent; by == (Digest{}) && a.Build != 0 && a.Build == b.Build && a.HashedAt == b.HashedAt {
		by.State = b.Hash - a.Hash
	}
	return by
}
