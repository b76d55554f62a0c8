package disk_test

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/driftless-raft/driftless/internal/sim/disk"
	"github.com/driftless-raft/driftless/storage/wal"
)

// A tape returns choices from a list, and zeros after the end of the list.
type tape struct{ choices []uint64 }

func (t *tape) Draw(bound uint64) uint64 {
	if len(t.choices) == 0 {
		return 0
	}
	choice := t.choices[0] % bound
	t.choices = t.choices[1:]
	return choice
}

// random is splitmix64.
type random uint64

func (r *random) Draw(bound uint64) uint64 {
	*r += 0x9e3779b97f4a7c15
	z := uint64(*r)
	z = (z ^ z>>30) * 0xbf58476d1ce4e5b9
	z = (z ^ z>>27) * 0x94d049bb133111eb
	return (z ^ z>>31) % bound
}

const sector = 4

var (
	one = wal.File{Kind: wal.SnapshotFile, Number: 1}
	two = wal.File{Kind: wal.SnapshotFile, Number: 2}
)

// A testDisk is a disk with test helpers.
type testDisk struct {
	*testing.T
	*disk.Disk
	number uint64
}

func newTestDisk(t *testing.T, o disk.Options, c disk.Choices) *testDisk {
	t.Helper()
	o.SectorBytes = sector
	return &testDisk{T: t, Disk: disk.New(o, c)}
}

func (d *testDisk) try(o wal.Operation) error {
	d.number++
	o.Number = d.number
	d.Submit(o)
	_, err := d.Perform(o.Number)
	return err
}

func (d *testDisk) do(operations ...wal.Operation) {
	d.Helper()
	for _, o := range operations {
		if err := d.try(o); err != nil {
			d.Fatal(err)
		}
	}
}

func create(file wal.File) wal.Operation { return wal.Operation{Kind: wal.Create, File: file} }
func sync(file wal.File) wal.Operation   { return wal.Operation{Kind: wal.Sync, File: file} }
func syncDirectory() wal.Operation       { return wal.Operation{Kind: wal.SyncDirectory} }

func write(file wal.File, offset uint64, text string) wal.Operation {
	return wal.Operation{Kind: wal.Write, File: file, Offset: offset, Bytes: []byte(text)}
}

// text returns a file's contents, or "no file" or "unreadable".
func (d *testDisk) text(file wal.File) string {
	size, err := d.Size(file)
	if err != nil {
		return "no file"
	}
	into := make([]byte, size)
	if _, err := d.ReadAt(file, into, 0); err != nil {
		return "unreadable"
	}
	return string(into)
}

func (d *testDisk) expect(file wal.File, want string) {
	d.Helper()
	if got := d.text(file); got != want {
		d.Errorf("%v: got %q, want %q", file, got, want)
	}
}

func TestWhatWasSyncedSurvivesAnyCrash(t *testing.T) {
	for seed := range random(200) {
		d := newTestDisk(t, disk.Options{Fates: disk.AnyFate}, &seed)
		d.do(create(one), write(one, 0, "abcdefgh"), sync(one), syncDirectory())
		d.Crash()
		d.expect(one, "abcdefgh")
	}
}

func TestACrashCanGiveAnUnsyncedSectorEachAllowedFate(t *testing.T) {
	for fates, want := range map[disk.Fate][]string{
		0:            {"ABCDEFGHij"},
		disk.Lost:    {"ABCDEFGHij", "ABCDefghij", "abcdEFGHij", "abcdefghij"},
		disk.Torn:    {"ABCDEFGHij", "ABcdEFGHij"},
		disk.Garbage: {"ABCDEFGHij"},
	} {
		seen := map[string]bool{}
		for seed := range random(400) {
			d := newTestDisk(t, disk.Options{Fates: fates}, &seed)
			d.do(create(one), write(one, 0, "abcdefghij"), sync(one), syncDirectory(), write(one, 0, "ABCDEFGH"))
			d.Crash()
			text := d.text(one)
			if text[8:] != "ij" {
				t.Errorf("fates %d: the synced sector is %q", fates, text[8:])
			}
			seen[text] = true
		}
		for _, text := range want {
			if !seen[text] {
				t.Errorf("fates %d: never saw %q", fates, text)
			}
		}
		if fates == 0 && len(seen) != 1 || fates == disk.Lost && len(seen) != 4 || fates == disk.Garbage && len(seen) < 100 {
			t.Errorf("fates %d: saw %d states", fates, len(seen))
		}
	}
}

func TestACrashMidWriteKeepsHalfOfEachSectorsChanges(t *testing.T) {
	var seed random
	d := newTestDisk(t, disk.Options{}, &seed)
	d.do(create(one), write(one, 0, "abcdefghijkl"), sync(one), write(one, 2, "CDEFGH"))
	d.Submit(wal.Operation{Kind: wal.Sync, File: one, Number: d.number + 1})
	d.CrashMidWrite()
	d.expect(one, "abCdEFghijkl")
}

func TestAFileNameNeedsADirectorySyncAndARenameIsAtomic(t *testing.T) {
	seen := map[string]int{}
	for seed := range random(200) {
		d := newTestDisk(t, disk.Options{}, &seed)
		d.do(create(one), write(one, 0, "new"), sync(one), create(two), write(two, 0, "old"), sync(two), syncDirectory())
		d.do(wal.Operation{Kind: wal.Rename, File: one, Target: two})
		d.expect(two, "new")
		d.Crash()
		seen[d.text(one)+", "+d.text(two)]++
	}
	if len(seen) != 2 || seen["new, old"] == 0 || seen["no file, new"] == 0 {
		t.Errorf("got %v", seen)
	}
	for seed := range random(50) {
		d := newTestDisk(t, disk.Options{}, &seed)
		d.do(create(one), write(one, 0, "a"), sync(one))
		d.Crash()
		seen[d.text(one)]++
	}
	if seen["no file"] == 0 || seen["a"] == 0 {
		t.Errorf("a file whose name was not synced: %v", seen)
	}
}

// As on Linux, the pages are clean after a failed sync, and reads keep returning data that is not on the disk.
func TestAFailedSyncLeavesTheCacheShowingWhatTheDiskMayNotHave(t *testing.T) {
	d := newTestDisk(t, disk.Options{Fates: disk.Lost}, &tape{})
	d.do(create(one), write(one, 0, "abcd"), sync(one), syncDirectory(), write(one, 0, "ABCD"))
	d.Fail(wal.Sync)
	d.Disk = d.Clone(&tape{[]uint64{1}})
	if err := d.try(sync(one)); err == nil {
		t.Fatal("the sync should have failed")
	}
	d.expect(one, "ABCD")
	d.do(sync(one)) // succeeds without writing, because the sector is marked clean
	d.expect(one, "ABCD")
	if err := d.Settle(); err != nil {
		t.Fatal(err)
	}
	d.expect(one, "abcd")

	d = newTestDisk(t, disk.Options{FailedSyncs: 1_000_000}, &tape{})
	d.do(create(one))
	if d.try(sync(one)) == nil || d.try(syncDirectory()) == nil {
		t.Error("with a million in a million every sync should fail")
	}
}

func TestAFullDiskSaysSoAndGivesSpaceBackForWhatIsRemoved(t *testing.T) {
	d := newTestDisk(t, disk.Options{CapacityBytes: 10}, &tape{})
	d.do(create(one), wal.Operation{Kind: wal.Allocate, File: one, Size: 6}, write(one, 0, "abcdef"), create(two))
	for _, o := range []wal.Operation{write(two, 0, "abcde"), {Kind: wal.Allocate, File: two, Size: 5}} {
		if err := d.try(o); !errors.Is(err, wal.ErrNoSpace) {
			t.Errorf("%v: got %v", o.Kind, err)
		}
	}
	d.do(write(two, 0, "abcd"), wal.Operation{Kind: wal.Remove, File: one}, write(two, 0, "abcdefghij"))
	d.expect(two, "abcdefghij")
}

func TestCorruptionLastsUntilTheSectorIsWritten(t *testing.T) {
	d := newTestDisk(t, disk.Options{}, &tape{})
	d.do(create(one), write(one, 0, "abcdefgh"), sync(one), syncDirectory())
	d.FlipBits(one, 1, 0x20)
	d.expect(one, "aBcdefgh")
	d.Crash()
	d.expect(one, "aBcdefgh")
	d.FailReads(one, 5)
	d.expect(one, "unreadable")
	into := make([]byte, 4)
	if n, err := d.ReadAt(one, into, 0); n != 4 || err != nil {
		t.Errorf("a good sector beside it: %d, %v", n, err)
	}
	d.do(write(one, 4, "EFGH"))
	d.expect(one, "aBcdEFGH")
	d.do(write(one, 0, "abcd"))
	d.expect(one, "abcdEFGH")
}

func TestAMisdirectedWriteMissesItsSectorAndCorruptsAnother(t *testing.T) {
	d := newTestDisk(t, disk.Options{MisdirectedWrites: 500_000}, &tape{})
	d.do(create(one), write(one, 0, "abcdefghijkl"))
	d.Disk = d.Clone(&tape{[]uint64{999_999, 1, 0, 0}}) // the write's second sector lands in the file's first sector
	d.do(write(one, 4, "EFGHIJKL"))
	d.expect(one, "IJKLEFGHijkl")
}

func TestMisdirectMovesASectorToTheGivenLocationOrLosesIt(t *testing.T) {
	for _, c := range []struct {
		to   *disk.Location
		want string
	}{
		{nil, "ABCDefghIJKL"},
		{&disk.Location{File: one, Offset: 1}, "EFGHefghIJKL"},
	} {
		d := newTestDisk(t, disk.Options{}, &tape{})
		d.do(create(one), write(one, 0, "abcdefghijkl"))
		d.Submit(wal.Operation{Number: 77, Kind: wal.Write, File: one, Bytes: []byte("ABCDEFGHIJKL")})
		if number, err := d.Misdirect(77, 5, c.to); number != 77 || err != nil {
			t.Fatal(number, err)
		}
		d.expect(one, c.want)
		if !d.IsCorrupt(one, 3, 2) || d.IsCorrupt(one, 8, 4) || d.IsCorrupt(two, 0, 1) {
			t.Error("another sector is spoilt than the one that went astray")
		}
		d.ClearCorruption(one, 4)
		d.expect(one, strings.Replace(c.want, "efgh", "EFGH", 1))
	}
}

func TestAStaleReadFindsZerosOnce(t *testing.T) {
	d := newTestDisk(t, disk.Options{}, &tape{})
	d.do(create(one), write(one, 0, "abcdefgh"))
	d.ReadZerosOnce(one, 5)
	into := make([]byte, 4)
	for _, want := range []string{"abcd", "abcd"} { // reads of the neighbouring sector do not use up the fault
		if _, err := d.ReadAt(one, into, 0); err != nil || string(into) != want {
			t.Errorf("got %q, %v", into, err)
		}
	}
	d.expect(one, "abcd\x00\x00\x00\x00")
	d.expect(one, "abcdefgh")
	d.FailReads(one, 5)
	d.ReadZerosOnce(one, 5)
	d.FlipBits(one, 5, 1) // has no effect on an unreadable sector
	d.expect(one, "unreadable")
}

func TestAFailedWriteTakesPartialEffect(t *testing.T) {
	d := newTestDisk(t, disk.Options{}, &tape{})
	d.do(create(one), write(one, 0, "abcd"))
	d.Disk = d.Clone(&tape{[]uint64{2}})
	d.Fail(wal.Write)
	if d.try(write(one, 0, "ABCD")) == nil {
		t.Error("the write should have failed")
	}
	d.expect(one, "ABcd")
	d.Fail(wal.Create)
	d.do(write(one, 0, "ABCD")) // succeeds, because only a Create is set to fail
	if d.try(create(two)) == nil || len(d.files()) != 1 {
		t.Error("nothing should have been created")
	}
}

func TestAProcessCrashKeepsTheCacheAndCompletesSomeWaitingWrites(t *testing.T) {
	seen := map[string]int{}
	for seed := range random(100) {
		d := newTestDisk(t, disk.Options{Fates: disk.AnyFate}, &seed)
		d.do(create(one), write(one, 0, "abcd"))
		for i, text := range []string{"A", "B"} {
			d.Submit(wal.Operation{Number: uint64(100 + i), Kind: wal.Write, File: one, Offset: uint64(i), Bytes: []byte(text)})
		}
		d.CrashProcess()
		if len(d.Waiting()) != 0 {
			t.Fatal("operations still wait")
		}
		seen[d.text(one)]++
	}
	if len(seen) != 3 || seen["abcd"] == 0 || seen["Abcd"] == 0 || seen["ABcd"] == 0 {
		t.Errorf("got %v", seen)
	}
}

func TestADiskThatWasResetIsLikeANewOne(t *testing.T) {
	seed := random(1)
	d := newTestDisk(t, disk.Options{Fates: disk.AnyFate}, &seed)
	d.do(create(one), write(one, 0, "abcdefgh"), sync(one), syncDirectory(), create(two), write(two, 0, "x"))
	d.FailReads(one, 0)
	d.Fail(wal.Sync)
	before := seed
	d.Reset(disk.Options{SectorBytes: sector, CapacityBytes: 8})
	if seed != before {
		t.Error("a decision was made")
	}
	if len(d.files()) != 0 || d.Used() != 0 || d.Losses() != (disk.Losses{}) {
		t.Errorf("left over: %v, %d bytes, %v", d.files(), d.Used(), d.Losses())
	}
	d.do(create(one), write(one, 4, "abcd"), sync(one))
	d.expect(one, "\x00\x00\x00\x00abcd")
	d.Limit(9)
	d.do(write(one, 8, "e"))
	if err := d.try(write(one, 9, "f")); !errors.Is(err, wal.ErrNoSpace) {
		t.Errorf("got %v", err)
	}
}

func TestTheSameChoicesGiveTheSameDisk(t *testing.T) {
	run := func(seed random) string {
		d := newTestDisk(t, disk.Options{Fates: disk.AnyFate, FailedSyncs: 200_000, MisdirectedWrites: 200_000}, &seed)
		for round := range 50 {
			file := wal.File{Kind: wal.SnapshotFile, Number: seed.Draw(4)}
			if !slices.Contains(d.files(), file) {
				d.do(create(file))
			}
			d.try(write(file, seed.Draw(20), strings.Repeat(string(rune('a'+round%26)), int(seed.Draw(9)))))
			switch seed.Draw(5) {
			case 0:
				d.try(sync(file))
			case 1:
				d.try(syncDirectory())
			case 2:
				d.Crash()
			}
		}
		text := ""
		for _, file := range d.files() {
			text += fmt.Sprintf("%v %q\n", file, d.text(file))
		}
		return text
	}
	different := map[string]bool{}
	for seed := range random(50) {
		got := run(seed)
		if got != run(seed) {
			t.Fatalf("seed %d gives two disks", seed)
		}
		different[got] = true
	}
	if len(different) < 25 {
		t.Errorf("50 seeds give %d disks", len(different))
	}
}

func (d *testDisk) files() []wal.File {
	files, err := d.List()
	if err != nil {
		d.Fatal(err)
	}
	return files
}
