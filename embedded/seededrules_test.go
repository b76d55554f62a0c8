package embedded_test

import (
	"github.com/driftless-raft/driftless/embedded"
	"github.com/driftless-raft/driftless/raft"
	"github.com/driftless-raft/driftless/wire"
)

// These rules apply only after certain faults, so a sweep counts how often each is evaluated.
const (
	oldCopyStops       = "an old copy stops for good"
	wornBoardSaysWhy   = "a worn-out board stops for its flash"
	stoppedIsSilent    = "a stopped board is silent"
	removedStaysOut    = "a removed board stays out"
	usedBoardIsRefused = "replace refuses a used board"
	onlyLostLeave      = "only lost boards leave"
	heardMemberStays   = "a spare displaces no member that is heard"
)

var countedRules = []string{
	oldCopyStops, wornBoardSaysWhy, stoppedIsSilent, removedStaysOut, usedBoardIsRefused, onlyLostLeave, heardMemberStays,
}

// check judges the status of a board that has power.
func (w *world) check(b *seededBoard) {
	s := b.status()
	b.hasStopped = s.Reason != embedded.OK && s.Reason != embedded.Reason(raft.EmptyStore)
	if b.hasStopped {
		w.events[stoppedIsSilent]++
	}
	life, isKnown := w.owners[s.Identity.Self]
	switch {
	case len(b.flash.Faults()) > 0 || b.Counts().Unsent > 0:
		w.fail("board %d misuses its flash or its frames: %v, %+v", b.number, b.flash.Faults(), b.Counts())
	case b.fate == setBack && (b.hasStopped || w.Now() >= b.stopsBy):
		w.checkReason(oldCopyStops, b, embedded.StoreOutdated)
	case b.fate == wornOut && s.Reason != embedded.OK:
		w.checkReason(wornBoardSaysWhy, b, embedded.Reason(raft.StorageFailed))
	case b.lost && b.fate == unharmed && s.Reason == embedded.Reason(raft.EmptyStore):
	case s.Reason != embedded.OK:
		w.fail("board %d has stopped: %v", b.number, s.Reason)
	case isKnown && life != b.life:
		w.fail("board %d has returned as its old self", b.number)
	case !isKnown:
		w.owners[s.Identity.Self] = b.life
		b.lost = b.lost && s.Identity.Self.Incarnation != 1
	case s.Settled && s.Commit > w.membersAt:
		w.checkMembers(s.Configuration)
		w.members, w.membersAt = *s.Configuration, s.Commit
	}
}

func (w *world) checkReason(rule string, b *seededBoard, want embedded.Reason) {
	w.events[rule]++
	got := b.status().Reason
	if got != want {
		w.fail("%s: got %q on board %d, want %q", rule, got, b.number, want)
	}
}

// checkMembers compares a committed configuration with the one that was seen before it.
func (w *world) checkMembers(next *raft.Configuration) {
	for member, life := range w.owners {
		b, isIn := w.boards[member.ID-1], next.Find(member) != 0
		switch {
		case w.gone[member]:
			w.events[removedStaysOut]++
			if isIn {
				w.fail("%s: got %v, want it without %v", removedStaysOut, *next, member)
			}
		case !isIn && w.members.Find(member) != 0:
			w.events[onlyLostLeave]++
			if life == b.life && !b.lost {
				w.fail("%s: got %v, want it with %v", onlyLostLeave, *next, member)
			}
			w.gone[member] = life == b.life && b.fate == removed
		}
	}
}

// checkSent judges a frame that a board sends. A stopped one still takes part in replace, to say why it can't join.
func (w *world) checkSent(b *seededBoard, frame []byte) {
	w.startOf[wire.BootID(frame)] = b.starts
	if !b.hasStopped {
		return
	}
	var f wire.Frame
	if f.Decode(frame) != wire.OldCopyCheckFrame || !f.Message.Force {
		w.fail("%s: got a frame of kind %d from board %d (%v), want none",
			stoppedIsSilent, f.Message.Kind, b.number, b.status().Reason)
	}
}

// deliver hands a frame to a board, and notes what the board has learned of the sender.
func (w *world) deliver(b *seededBoard, frame []byte) {
	damage, m := b.received.Decode(frame), &b.received.Message
	s, sent := b.status(), b.Counts().Sent
	before := *s.Configuration
	b.node.Receive(frame)
	isFromVoter := m.To == s.Identity.Self && before.Find(m.From)&before.Voters != 0
	switch {
	case m.Cluster != seededCluster || s.Reason != embedded.OK || b.flash.Off():
	case damage == wire.Intact && isFromVoter:
		b.heardAt[m.From] = b.Now()
	case damage == wire.OldCopyCheckFrame && m.Force && s.Role == raft.Leader:
		w.checkDisplaced(b, &before, m.From)
	case m.Kind == wire.OldCopyCheck && !m.Probe && isFromVoter && b.Counts().Sent == sent: // It has no objection.
		b.knownStarts[m.From] = w.startOf[wire.BootID(frame)]
	}
}

// checkDisplaced judges a leader after a message of replace. A new leader has had no time to miss anybody.
func (w *world) checkDisplaced(leader *seededBoard, before *raft.Configuration, sender raft.Member) {
	after := leader.status().Configuration
	for _, member := range before.Members {
		if member.ID != sender.ID || member == sender || before.Find(member)&before.Voters == 0 {
			continue
		}
		w.events[heardMemberStays]++
		missed := leader.Now() - max(leader.heardAt[member], leader.followedAt)
		if missed < timeout && after.Find(member)&after.Voters == 0 {
			w.fail("%s: got %v removed after %d ms, want at least %d",
				heardMemberStays, member, missed/millisecond, timeout/millisecond)
		}
	}
}
