package nor_test

import (
	"testing"

	"github.com/driftless-raft/driftless/internal/sim/flash"
	"github.com/driftless-raft/driftless/storage/nor"
)

// contentsOf is every byte of a device.
func contentsOf(t *testing.T, d *flash.Device) string {
	t.Helper()
	all := make([]byte, d.Size())
	if _, err := d.ReadAt(all, 0); err != nil {
		t.Fatal(err)
	}
	return string(all)
}

// restarts exceeds the number of sectors, so the log wraps around.
const restarts = 20

// atEveryPosition moves a log through its whole flash by restarts and writes,
// and passes a copy of each state to look.
func atEveryPosition(t *testing.T, look func(restart int, copied *flash.Device)) {
	t.Helper()
	s := small
	s.Sectors, s.entries = 8, 2*restarts
	r := newTestLog(t, s, always(0))
	r.do(founded())
	for restart := range restarts {
		copied := flash.New(flash.Options{Sectors: 16, SectorBytes: s.SectorBytes, BlockBytes: s.BlockBytes}, always(0))
		copied.Fill(0, []byte(contentsOf(t, r.device)))
		before := contentsOf(t, copied)
		look(restart, copied)
		if contentsOf(t, copied) != before {
			t.Errorf("after %d restarts: the flash was changed", restart)
		}
		r.do(r.entries(1, "entry"))
		r.Maintain()
		r.open()
		r.agree("after a restart")
	}
}

func TestALogIsRefusedUnchangedByAProgramWithOtherSectors(t *testing.T) {
	atEveryPosition(t, func(restart int, copied *flash.Device) {
		for _, sectors := range []int64{4, 5, 7, 9, 16} {
			other := &testLog{tb: t, shape: small}
			other.shape.Sectors = sectors
			if refusal := other.tryOpenOn(copied); refusal.Reason != nor.OtherFormat {
				t.Errorf("after %d restarts, with %d sectors: %v", restart, sectors, refusal.Reason)
			}
		}
	})
}

// shifted is the flash after a program that has grown or shrunk by some
// sectors.
type shifted struct {
	*flash.Device
	bytes int64
}

func (b shifted) ReadAt(p []byte, at int64) (int, error)  { return b.Device.ReadAt(p, at+b.bytes) }
func (b shifted) WriteAt(p []byte, at int64) (int, error) { return b.Device.WriteAt(p, at+b.bytes) }
func (b shifted) Size() int64                             { return b.Device.Size() - b.bytes }
func (b shifted) EraseBlocks(start, count int64) error {
	return b.Device.EraseBlocks(start+b.bytes/b.EraseBlockSize(), count)
}

func TestALogThatBeganElsewhereIsNotTakenForAnEmptyFlash(t *testing.T) {
	atEveryPosition(t, func(restart int, copied *flash.Device) {
		for _, sectors := range []int64{1, 2} {
			if int64(restart) < sectors {
				continue // nothing is left of the log
			}
			other := &testLog{tb: t, shape: small}
			other.shape.Sectors = 8
			if refusal := other.tryOpenOn(shifted{copied, sectors * copied.EraseBlockSize()}); refusal.Reason != nor.WrongOffset {
				t.Errorf("after %d restarts, behind %d sectors: %v", restart, sectors, refusal.Reason)
			}
		}
	})
	back := flash.New(flash.Options{Sectors: 16, SectorBytes: 4096, BlockBytes: 4}, always(0))
	r := &testLog{tb: t, shape: small}
	r.openOn(shifted{back, 4096})
	if refusal := r.tryOpenOn(back); refusal.Reason != nor.WrongOffset {
		t.Errorf("in front of it: %v", refusal.Reason)
	}
}

// Only what is held counts: a log may be given more memory later on, or less.
func TestALogOpensWithMemoryForWhatItHolds(t *testing.T) {
	s := small
	s.Sectors, s.SectorBytes = 8, 8192
	r := newTestLog(t, s, always(0))
	r.do(founded())
	for range 8 {
		r.do(r.entries(1, "0123456789"))
	}
	r.do(r.taken(4, "a snapshot of some bytes"))
	for _, c := range []struct {
		name                     string
		entries, bytes, snapshot uint32
		want                     nor.Reason
	}{
		{"more of everything", 64, 4000, 1000, nor.Opened},
		{"just enough", 8, 80, 24, nor.Opened},
		{"too few entries", 7, 400, 200, nor.TooLittleMemory},
		{"too few bytes", 16, 79, 200, nor.TooLittleMemory},
		{"too small snapshots", 16, 400, 23, nor.TooLittleMemory},
		{"as before", s.entries, s.bytes, s.snapshot, nor.Opened},
	} {
		before := contentsOf(t, r.device)
		r.shape.entries, r.shape.bytes, r.shape.snapshot = c.entries, c.bytes, c.snapshot
		refusal := r.tryOpen()
		if refusal.Reason != c.want {
			t.Errorf("%s: %v", c.name, refusal.Reason)
		}
		if refusal.Reason == nor.Opened {
			r.agree(c.name)
		} else if contentsOf(t, r.device) != before {
			t.Errorf("%s: the flash was changed", c.name)
		}
	}
}

// A device may come to say another size of its blocks or sectors, as by a new driver.
func TestALogOpensWholeOrIsRefusedUnchangedWhateverTheDeviceSaysOfItsSizes(t *testing.T) {
	outcomes := map[nor.Reason]int{}
	for _, written := range []flash.Options{{Sectors: 8, SectorBytes: 4096, BlockBytes: 4}, {Sectors: 8, SectorBytes: 8192, BlockBytes: 1}, {Sectors: 8, SectorBytes: 8192, BlockBytes: 32}} {
		s := small
		s.Options, s.entries, s.bytes = written, 60, 1000
		r := newTestLog(t, s, always(0))
		r.do(founded())
		r.open()
		for step := range 48 {
			for _, block := range []int64{1, 4, 8, 32} {
				for _, sector := range []int64{2048, 4096, 8192, 16384} {
					said := flash.Options{Sectors: 16 * 8192 / sector, SectorBytes: sector, BlockBytes: block}
					copied, other := flash.New(said, always(0)), &testLog{tb: t, shape: s}
					copied.Fill(0, []byte(contentsOf(t, r.device)))
					before := contentsOf(t, copied)
					refusal := other.tryOpenOn(copied)
					switch outcomes[refusal.Reason]++; {
					case refusal.Reason == nor.Opened && describe(other) != describe(r.twin):
						t.Errorf("%+v, step %d, opened with sectors of %d and blocks of %d bytes, and not whole", written, step, sector, block)
					case refusal.Reason == nor.Opened:
					case contentsOf(t, copied) != before:
						t.Errorf("%+v, step %d, refused with sectors of %d and blocks of %d bytes, and changed", written, step, sector, block)
					case sector == written.SectorBytes:
						t.Errorf("%+v, step %d, refused with blocks of %d bytes: %v", written, step, block, refusal.Reason)
					}
				}
			}
			if r.do(r.entries(1, "entry number"[:step%12])); step%5 == 4 {
				r.open()
			}
		}
	}
	if outcomes[nor.Opened] == 0 || outcomes[nor.OtherFormat] == 0 {
		t.Errorf("too little was tried: %v", outcomes)
	}
}
