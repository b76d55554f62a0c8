package embedded_test

import (
	"errors"
	"fmt"
	"slices"

	"github.com/driftless-raft/driftless/contract"
	"github.com/driftless-raft/driftless/embedded"
	"github.com/driftless-raft/driftless/internal/sim/flash"
	"github.com/driftless-raft/driftless/raft"
)

// A fate is a fault that lasts until the board is erased. The board stays connected, and other faults go on meanwhile.
type fate string

const (
	unharmed fate = ""
	setBack  fate = "an old copy"
	wornOut  fate = "worn out"
	removed  fate = "asked to leave"
	doubled  fate = "beside a spare"
)

// A flashCopy is what a board's flash once held.
type flashCopy struct {
	flash   *flash.Device
	start   int // after which it was taken
	self    raft.Member
	members raft.Configuration
}

// mayBeOut reports whether the cluster may have removed the board while it has its log.
func (b *seededBoard) mayBeOut() bool { return b.fate == removed || b.fate == doubled }

// canLose reports whether a majority keeps its flashes without a board, as the manual demands.
func (w *world) canLose(b *seededBoard) bool {
	kept := 0
	for _, other := range w.boards {
		if other != b && !other.lost {
			kept++
		}
	}
	return 2*kept > len(w.boards) && w.count() > 0
}

// canHarm reports whether a board is a voter that the cluster can do without.
func (w *world) canHarm(b *seededBoard) bool { return !b.lost && w.canLose(b) }

// wearOut leaves bytes all over a flash that can't be programmed. The log skips a few of them, and fails at many.
func (w *world) wearOut(b *seededBoard) {
	if !w.canHarm(b) {
		return
	}
	b.fate, b.lost = wornOut, true
	gap := oneOf[uint64](w, 40, 40, 200, 2000)
	for at := int64(w.Draw(gap)); at < b.flash.Size(); at += 1 + int64(w.Draw(gap)) {
		b.flash.Stick(at, 0, 0xff)
	}
}

// copyFlash mostly keeps an earlier copy, so that copies are of all ages.
func (w *world) copyFlash(b *seededBoard) {
	if !b.lost && !b.flash.Off() && (b.copied == nil || w.Draw(4) == 0) {
		s := b.status()
		b.copied = &flashCopy{b.flash.Clone(w), b.starts, s.Identity.Self, *s.Configuration}
	}
}

// witnessOf returns a board that a copy will ask, and that knows of a later start, or nil.
func (w *world) witnessOf(c *flashCopy) *seededBoard {
	witnesses := slices.DeleteFunc(slices.Clone(w.boards), func(b *seededBoard) bool {
		return c == nil || b.lost || !b.on || b.flash.Off() || b.knownStarts[c.self] <= c.start ||
			c.members.Find(b.status().Identity.Self) == 0
	})
	if len(witnesses) == 0 {
		return nil
	}
	return oneOf(w, witnesses...)
}

// putBackOldCopy gives a board a copy of its flash from before a restart. The manual promises safety only if a board
// that knows more answers within an election timeout. So one such board can be reached, and the rest stay as they are.
func (w *world) putBackOldCopy(b *seededBoard) {
	if w.canHarm(b) && w.witnessOf(b.copied) == nil {
		w.switchOff(b)
		w.switchOn(b, false)
		w.pass(timeout)
	}
	witness := w.witnessOf(b.copied)
	if witness == nil || !w.canHarm(b) {
		return
	}
	b.fate, b.lost = setBack, true
	w.switchOff(b)
	if w.Draw(3) == 0 { // What the witness knows must be in its flash.
		w.switchOff(witness)
		w.switchOn(witness, false)
	}
	witness.flash.PowerOn()
	w.must(errors.Join(w.Heal(b.number, witness.number), w.Heal(witness.number, b.number), w.Resume(witness.number)))
	w.must(w.Disturb(contract.Disturbance{DuplicationPercent: oneOf(w, 0, 20), DelayMax: oneOf[contract.Span](w, 0, 2)}))
	b.flash, b.stopsBy = b.copied.flash, w.Now()+timeout
	w.switchOn(b, false)
	for !b.hasStopped {
		w.pass(millisecond)
	}
	b.stopsBy = w.Now()
}

// remove asks the leader once to remove a board. Other faults may delay or undo that.
func (w *world) remove(b *seededBoard) {
	leader := w.leader()
	if leader == nil || !w.canHarm(b) || !b.hasPower() || !b.status().Settled {
		return
	}
	rest := *leader.status().Configuration
	rest.Voters &^= rest.Find(b.status().Identity.Self)
	b.fate, b.lost = removed, true
	leader.Change(leader.expect(func(a *embedded.Answer) {
		if a.Outcome == embedded.Refused {
			b.fate, b.lost = unharmed, false
		}
	}), &rest)
	w.must(leader.Wake())
}

// plugInSpare adds an erased board with the ID of a voter. It may take the voter's place once the leader misses that.
func (w *world) plugInSpare(b *seededBoard) {
	if !w.canHarm(b) {
		return
	}
	b.fate, b.lost = doubled, true
	b.spare = &seededBoard{world: w, board: &board{cluster: w.Cluster, number: b.number, random: w.random}}
	w.must(errors.Join(b.spare.Wipe(), b.spare.Start(nil, nil)))
	w.replaceAny(b)
}

// runAsSpare gives a spare its turn, because the cluster runs only one board for each ID.
func (b *seededBoard) runAsSpare() {
	for _, frame := range b.inbox {
		b.Receive(frame)
	}
	b.inbox = nil
	b.world.must(b.Wake())
}

// endFates erases the harmed boards of a repaired cluster. Until then, replace must refuse those that are out for good.
func (w *world) endFates() {
	consoles := slices.DeleteFunc(slices.Clone(w.boards), func(b *seededBoard) bool { return b.lost })
	for _, b := range w.boards {
		if b.fate == setBack || b.fate == removed && w.gone[b.status().Identity.Self] {
			w.events[usedBoardIsRefused]++
			w.replace(b, oneOf(w, append(consoles, b)...))
			w.await(fmt.Sprint("the refusal of board ", b.number), func() bool { return b.mustBeErased })
		}
		if b.fate != unharmed {
			w.erase(b)
			w.repair()
		}
	}
}
