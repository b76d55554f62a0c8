package embedded_test

import (
	"fmt"

	"github.com/driftless-raft/driftless/contract"
	"github.com/driftless-raft/driftless/embedded"
	"github.com/driftless-raft/driftless/wire"
)

// cutPower switches a board off, and often on again at once.
func (w *world) cutPower(b *seededBoard) {
	if w.switchOff(b); w.Draw(2) == 0 {
		w.switchOn(b, w.Draw(4) == 0)
	}
}

func (w *world) switchOff(b *seededBoard) {
	if b.on {
		w.copyFlash(b)
		b.on = false
		w.events["power cuts"]++
		w.must(w.Crash(b.number))
	}
}

func (w *world) switchOn(b *seededBoard, failsSoon bool) {
	if b.flash.PowerOn(); failsSoon {
		w.cutPowerInFlash(b)
	}
	w.must(w.Restart(b.number))
}

func (w *world) cutPowerInFlash(b *seededBoard) {
	if !b.flash.Off() {
		b.flash.CutAfter(w.Draw(oneOf[uint64](w, 30, 300, 2000)))
	}
}

// cutLinks cuts a board off, in one direction or both, from some peers or all.
func (w *world) cutLinks(b *seededBoard) {
	directions, spared := oneOf(w, 1, 2, 3, 3), oneOf(w, 0, w.random.Uint64())
	for _, other := range w.boards {
		if spared>>other.number&1 == 0 && directions&1 != 0 {
			w.must(w.Cut(b.number, other.number))
		}
		if spared>>other.number&1 == 0 && directions&2 != 0 {
			w.must(w.Cut(other.number, b.number))
		}
	}
}

func (w *world) disturb(*seededBoard) {
	w.must(w.Disturb(contract.Disturbance{
		LossPercent: oneOf(w, 0, 5, 30), DuplicationPercent: oneOf(w, 0, 20), DelayMax: oneOf[contract.Span](w, 0, 2, 15),
	}))
}

// pause keeps frames and deadlines from a board, as an erase does. A request may still come first afterwards.
func (w *world) pause(b *seededBoard) {
	if b.on {
		w.must(w.Pause(b.number))
	}
}

func (w *world) transfer(b *seededBoard) {
	if leader := w.leader(); leader != nil && b.hasPower() {
		leader.Transfer(leader.expect(func(*embedded.Answer) {}), b.status().Identity.Self)
		w.must(leader.Wake())
	}
}

// replay delivers old frames again. Some come as those of another cluster on the same wire, with a command of its own.
func (w *world) replay(*seededBoard) {
	for range min(len(w.late), 60) {
		f := oneOf(w, w.late...)
		if w.Draw(4) == 0 {
			var foreign wire.Frame
			foreign.Decode(f.bytes)
			foreign.Message.Cluster++
			for i := range foreign.Payload.Entries {
				c := w.newCommand(0)
				c.barred, foreign.Payload.Entries[i].Data = "it is another cluster's", c.bytes
			}
			f.bytes = make([]byte, frameBytes)
			f.bytes = f.bytes[:wire.Encode(&foreign.Message, &foreign.Payload, f.bytes)]
		}
		w.Send(f.from, f.to, f.bytes)
	}
}

// erase takes a board's flash, as long as a majority keeps theirs. Its replacement mostly begins at once.
func (w *world) erase(b *seededBoard) {
	if !w.canLose(b) {
		return
	}
	w.switchOff(b)
	w.must(b.Wipe())
	b.life, b.lost, b.fate, b.earlier = b.life+1, true, unharmed, nil
	b.starts, b.mustBeErased, b.copied, b.spare = 0, false, nil, nil
	if w.switchOn(b, w.Draw(3) == 0); w.Draw(4) > 0 {
		w.replaceAny(b)
	}
}

// replaceAny also hits healthy boards, which must stay as they are.
func (w *world) replaceAny(b *seededBoard) { w.replace(b, oneOf(w, w.boards...)) }

// replace types the command at a console.
func (w *world) replace(b, console *seededBoard) {
	if !console.hasPower() {
		return
	}
	life := b.life
	tag := console.expect(func(a *embedded.Answer) {
		// A board can't tell a removal from an addition that was undone, if it has lost power since.
		isUsed := a.Reason == embedded.NotErased && (b.mayBeOut() || b.fate == unharmed && b.lost && b.starts > 1)
		isOutdated := a.Reason == embedded.StoreOutdated && b.fate == setBack
		if a.Outcome == embedded.Refused && (isUsed || isOutdated) && life == b.life {
			w.events["boards erased again"]++
			b.mustBeErased = true
		} else if a.Outcome == embedded.Refused && life == b.life {
			w.fail("the replacement of board %d is refused: %v", b.number, a.Reason)
		}
		if a.Outcome == embedded.Done && life == b.life && b.lost && b.fate == unharmed {
			w.events["replacements"]++
			b.lost = false
		}
	})
	for _, typed := range fmt.Appendf(nil, "#%d replace %d\n", tag, b.number) {
		console.shell.HandleByte(typed)
	}
	w.must(console.Wake())
}

// repair ends all faults but lost flashes and fates.
func (w *world) repair() {
	w.must(w.Disturb(contract.Disturbance{}))
	for _, b := range w.boards {
		for _, other := range w.boards {
			w.must(w.Heal(b.number, other.number))
		}
		if !b.on || b.flash.Off() {
			w.switchOff(b)
			w.switchOn(b, false)
		}
		b.flash.PowerOn()
		w.must(w.Resume(b.number))
	}
}
