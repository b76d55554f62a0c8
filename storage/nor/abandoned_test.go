package nor_test

import (
	"testing"

	"github.com/driftless-raft/driftless/internal/sim/flash"
	"github.com/driftless-raft/driftless/storage/nor"
)

// The log of filled is in its third sector, of five.
const nextSector, sectorAfterNext = 3, 4

// abandon has a start lose its power between the two headers of a sector. It skips the sectors before that one.
func (r *testLog) abandon(sector int64) {
	size := r.shape.SectorBytes
	r.tryOpenOn(scripted{Device: r.device, write: func(_ []byte, at int64) error {
		if at == sector*size {
			r.device.CutAfter(0)
		}
		if at/size < sector {
			return errChip
		}
		return nil
	}})
	r.device.PowerOn()
}

// hidingHeader is a flash on which a sector's first header is unstable, and reads wrong this time.
func hidingHeader(d *flash.Device, sector int64) scripted {
	return scripted{Device: d, read: func(p []byte, at int64) error {
		if at == sector*d.EraseBlockSize() {
			clear(p)
		}
		return nil
	}}
}

func TestAnAbandonedSectorDoesNotReplaceTheOneThatWasBegunInstead(t *testing.T) {
	for name, c := range map[string]struct {
		abandoned, worn int64
		corrupt         bool // the second header of the sector after it
	}{
		"it can't be erased":              {nextSector, nextSector, false},
		"both second headers are invalid": {nextSector, nextSector, true},
		"the skipped one before it works": {sectorAfterNext, -1, false},
	} {
		t.Run(name, func(t *testing.T) {
			r := filled(t)
			r.abandon(c.abandoned)
			r.openOn(&unerasable{hidingHeader(r.device, c.abandoned), c.worn})
			r.do(hardState(3, 1, 2))
			r.device.Fill((c.abandoned+1)*r.shape.SectorBytes-9, []byte{0xfe}) // in the place of its second header
			if c.corrupt {
				r.corrupt(uint32((c.abandoned+2)*r.shape.SectorBytes - 9))
			}
			r.open()
			r.agree("after a restart")
		})
	}
}

func TestASectorThatCannotBeErasedKeepsItsSequence(t *testing.T) {
	r := filled(t)
	r.abandon(nextSector)
	for range 2 { // the second start puts the first one's sector into the middle of the log
		r.openOn(&unerasable{hidingHeader(r.device, nextSector), nextSector})
		r.do(hardState(r.stored().HardState.Term+1, 1, 2))
	}
	r.open()
	r.agree("after a restart")
}

func TestASectorWithWritesOutranksAnAbandonedOneThoughBothSecondHeadersAreInvalid(t *testing.T) {
	r := filled(t)
	r.abandon(sectorAfterNext)
	r.openOn(hidingHeader(r.device, sectorAfterNext))
	r.do(hardState(3, 1, 2))
	for _, sector := range []int64{nextSector, sectorAfterNext} {
		r.corrupt(uint32((sector+1)*r.shape.SectorBytes - 9))
	}
	r.open()
	r.agree("after a restart")
}

func TestNoWriteDependsOnAnUnstableSecondHeader(t *testing.T) {
	r := filled(t)
	size := uint32(r.shape.SectorBytes)
	second := (nextSector+1)*size - 32
	r.openOn(scripted{Device: r.device, write: failingAt(second, 1)})
	r.do(hardState(3, 1, 2))
	r.unprogram(second, 32)
	r.unprogram(nextSector*size-64, 4) // the mark of the sector before it
	r.open()
	r.agree("after a restart")
}

func TestTheLossOfTheNewestSectorIsNoticedThoughAMarkIsWorn(t *testing.T) {
	r := filled(t)
	size := uint32(r.shape.SectorBytes)
	r.device.Stick(int64(nextSector*size-64), 0, 0xff)
	r.open()
	r.do(r.entries(2, "last"))
	r.device.EraseBlocks(int64(r.addressOf(t, "last")/size), 1)
	equal(t, "the reason", r.tryOpen().Reason, nor.SectorLost)
}

func TestAnAbandonedSectorWithOnlyAnUnstableSecondHeaderDoesNotOutrankOneWithWrites(t *testing.T) {
	r := filled(t)
	size := r.shape.SectorBytes
	second, stopped := (sectorAfterNext+1)*size-32, false
	r.tryOpenOn(scripted{Device: r.device, write: func(_ []byte, at int64) error {
		if stopped = at == second; at/size < sectorAfterNext {
			return errChip
		}
		return nil
	}, read: func([]byte, int64) error {
		if stopped {
			return errChip
		}
		return nil
	}})
	r.corrupt(uint32(sectorAfterNext*size + 9))
	r.openOn(scripted{Device: r.device, read: func(p []byte, at int64) error {
		if at == second {
			clear(p)
		}
		return nil
	}})
	r.do(hardState(3, 1, 2))
	r.open()
	r.agree("after a restart")
}

func TestAMisreadCopyDoesNotHideTheNextWrite(t *testing.T) {
	r := filled(t)
	lastCopy, started, misread := int64(-1), false, false
	d := scripted{Device: r.device, write: func(p []byte, at int64) error {
		if len(p) == 32 && p[7]&0xf0 == 64 { // the header of a relocated record
			lastCopy = at
		}
		started = started || lastCopy >= 0 && (at+32)%r.shape.SectorBytes == 0
		return nil
	}, read: func(p []byte, at int64) error {
		if started && at == lastCopy {
			clear(p)
			misread = true
		}
		return nil
	}}
	for range r.shape.Sectors {
		if !misread && r.tryOpenOn(d).Reason == nor.Opened && misread {
			r.do(r.entries(2, "last"))
		}
	}
	equal(t, "a copy was misread", misread, true)
	r.open()
	r.agree("after a restart")
}
