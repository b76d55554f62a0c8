package nor_test

import (
	"flag"
	"fmt"
	"slices"
	"testing"

	"github.com/driftless-raft/driftless/internal/sim/flash"
	"github.com/driftless-raft/driftless/raft"
	"github.com/driftless-raft/driftless/storage/nor"
)

var histories = flag.Uint64("nor.histories", 300, "how many flashes get all kinds of faults at once")

// erratic is a flash with every fault that storage/nor/README.md allows, but for corruption outside of second
// headers. Most faults are in the headers and marks of sectors, on which a restart depends.
type erratic struct {
	*flash.Device
	random
	// Of 64 operations, how many lose the power, fail, or find a bit stuck; of 64 headers, how many are damaged.
	cuts, programs, erases, stuck, reads, damage uint64

	unstable uint64   // how unstable bits read until the next start: as zeros, as ones, or at random
	next     *decided // the flash's choices during a call, or nil for random ones
}

func (u *erratic) Draw(bound uint64) uint64 {
	if u.next != nil {
		return u.next.Draw(bound)
	}
	return u.random.Draw(bound)
}

func (u *erratic) happens(rate, rarity uint64) bool { return u.random.Draw(64*rarity) < rate }

func (u *erratic) ReadAt(p []byte, at int64) (int, error) {
	if u.happens(u.reads, 64) {
		return 0, errChip
	}
	if u.unstable < 2 {
		u.next = &decided{then: 0xff * u.unstable}
	}
	defer func() { u.next = nil }()
	return u.Device.ReadAt(p, at)
}

func (u *erratic) WriteAt(p []byte, at int64) (int, error) {
	if u.Off() {
		return 0, flash.ErrOff
	}
	size, rarity := uint64(len(p)), uint64(8)
	if (at+64)%u.EraseBlockSize() <= 64 {
		rarity = 1
	}
	if u.happens(u.stuck, rarity) {
		u.Stick(at+int64(u.Draw(size)), 0, byte(u.Draw(256)))
	}
	switch {
	case u.happens(u.cuts, rarity):
		return u.tear(p, at)
	case !u.happens(u.programs, rarity):
		return u.Device.WriteAt(p, at)
	}
	switch u.Draw(4) {
	case 0:
		return len(p), nil
	case 1:
		u.Device.WriteAt(p, at)
	case 2:
		u.tear(p, at)
		u.PowerOn()
	}
	return 0, errChip
}

// tear cuts the power, often in the first or last byte, and often leaves all of that byte unstable.
func (u *erratic) tear(p []byte, at int64) (int, error) {
	last := uint64(len(p) - 1)
	u.CutAfter([]uint64{0, last, last, u.Draw(last + 1)}[u.Draw(4)])
	if u.Draw(2) == 0 {
		u.next = &decided{next: []uint64{0, 1, 0xff}}
	}
	defer func() { u.next = nil }()
	return u.Device.WriteAt(p, at)
}

func (u *erratic) EraseBlocks(sector, count int64) error {
	if u.Off() {
		return flash.ErrOff
	}
	if size := uint64(u.EraseBlockSize()); u.happens(u.stuck, 1) {
		offset := []uint64{u.Draw(size), size - 1 - u.Draw(32)}[u.Draw(2)]
		u.Stick(sector*int64(size)+int64(offset), 1<<u.Draw(8), 0)
	}
	if u.happens(u.erases, 4) {
		return u.eraseInPart(sector)
	}
	cut := u.happens(u.cuts, 2)
	if !cut && !u.happens(u.erases, 1) {
		return u.Device.EraseBlocks(sector, count)
	}
	if cut || u.Draw(4) == 0 {
		u.CutAfter(0)
		u.Device.EraseBlocks(sector, count)
	}
	if !cut {
		u.PowerOn()
	}
	return errChip
}

// eraseInPart reports success, but leaves a range of the sector as it was, or all of it.
func (u *erratic) eraseInPart(sector int64) error {
	size := uint64(u.EraseBlockSize())
	from := u.Draw(size) * u.Draw(2)
	old, at := make([]byte, size-from-u.Draw(size-from)*u.Draw(2)), sector*int64(size)+int64(from)
	u.Device.ReadAt(old, at)
	defer u.Fill(at, old)
	return u.Device.EraseBlocks(sector, 1)
}

// restart brings the power back, and may have damaged a sector's second header meanwhile.
func (u *erratic) restart() {
	u.PowerOn()
	u.unstable = u.Draw(3)
	for end := u.EraseBlockSize(); end <= u.Size(); end += u.EraseBlockSize() {
		if u.happens(u.damage, 1) {
			u.FlipBits(end-1-int64(u.Draw(32)), 3<<u.Draw(7))
		}
	}
}

// reportsFailure reports whether the log tells its user that something is wrong.
func (r *testLog) reportsFailure() bool {
	_, code := r.Durable()
	return code != raft.OK
}

// checkPrefix compares a log that has opened with a prefix of what was written, unless it reports a failure.
func (r *testLog) checkPrefix(when string) {
	var stored raft.Stored
	r.Stored(&stored)
	acknowledged, _ := r.twin.Durable()
	if written := r.stored().Written; stored.Written < acknowledged || stored.Written > written {
		r.tb.Fatalf("%s: %d writes are left of %d, of which %d were acknowledged", when, stored.Written, written, acknowledged)
	}
	r.twin.CrashKeeping(stored.Written)
	got, want, data := describe(r), describe(r.twin), r.userData()
	switch {
	case r.reportsFailure():
	case got != want:
		r.tb.Fatalf("%s: got\n%s\nwant\n%s", when, got, want)
	case r.written != nil && !slices.Contains(r.written, data):
		r.tb.Fatalf("%s: the user data is %q, and was %q", when, data, r.written)
	default:
		r.written = []string{data}
	}
}

func TestNoCombinationOfFaultsLosesOrInventsAWriteUnnoticed(t *testing.T) {
	results := map[nor.Reason]uint64{}
	for seed := range *histories {
		t.Run(fmt.Sprint(seed), func(t *testing.T) {
			u := &erratic{random: random(seed << 32)}
			for _, rate := range []*uint64{&u.cuts, &u.programs, &u.erases, &u.stuck, &u.reads, &u.damage} {
				*rate = []uint64{0, 2, 8, 16}[u.Draw(4)]
			}
			s := shape{flash.Options{Sectors: 9 + int64(u.Draw(8)), SectorBytes: 1024, BlockBytes: 1 << u.Draw(6)}, 6, 120, 40, 40, 20}
			u.Device = flash.New(s.Options, u)
			r := &testLog{tb: t, shape: s, device: u.Device, twin: newTwin(s)}
			for start, refusals := 0, 0; start < 40 && refusals < 8; start++ {
				u.restart()
				reason := r.tryOpenOn(u).Reason
				if results[reason]++; reason != nor.Opened {
					refusals++
					continue
				}
				refusals = 0
				r.checkPrefix(fmt.Sprint("start ", start))
				for writes := u.Draw(1 << u.Draw(6)); writes > 0 && !r.reportsFailure() && r.writeOne(u.Draw); writes-- {
				}
			}
			for _, fault := range u.Faults() { // an abandoned sector can get its mark after an interrupted erase
				var at int64
				if _, err := fmt.Sscanf(fault, "the block at %d", &at); err != nil || (at+64)%s.SectorBytes != 0 {
					t.Error(fault)
				}
			}
		})
	}
	t.Log(results)
}
