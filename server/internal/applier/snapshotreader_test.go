package applier

import (
	"bytes"
	"fmt"
	"io"
	"strings"
	"testing"
	"testing/iotest"
	"time"

	simdisk "github.com/driftless-raft/driftless/internal/sim/disk"
	"github.com/driftless-raft/driftless/raft"
	"github.com/driftless-raft/driftless/server/internal/fixtures"
	"github.com/driftless-raft/driftless/statemachine"
	"github.com/driftless-raft/driftless/storage/wal"
)

// twoChunks returns a state of a whole chunk and a part of another one.
func twoChunks() []byte { return bytes.Repeat([]byte("0123456"), readBytes*3/2/7) }

// A chunkWriter takes a number of writes, none longer than a chunk.
type chunkWriter struct {
	taken  []byte
	writes int
}

func (w *chunkWriter) Write(b []byte) (int, error) {
	if w.writes--; w.writes < 0 || len(b) > readBytes {
		return 0, fixtures.ErrInjected
	}
	w.taken = append(w.taken, b...)
	return len(b), nil
}

// A slowDisk is a simulated disk whose reads take time.
type slowDisk struct {
	*simdisk.Disk
	readTime time.Duration
}

func (*slowDisk) Draw(uint64) uint64 { return 0 }

func (d *slowDisk) ReadAt(file wal.File, into []byte, offset uint64) (int, error) {
	time.Sleep(d.readTime)
	return d.Disk.ReadAt(file, into, offset)
}

// storeSnapshot returns a disk whose log has a snapshot, and a function that opens the snapshot.
func storeSnapshot(t *testing.T, content []byte) (*slowDisk, func() *snapshotReader) {
	t.Helper()
	d := new(slowDisk)
	d.Disk = simdisk.New(simdisk.Options{}, d)
	log, _, err := wal.Open(wal.Options{SegmentBytes: 256 << 10}, d, d)
	if err != nil {
		t.Fatal(err)
	}
	write := func(w raft.Write) {
		log.Write(&w)
		for log.Flush(); len(d.Waiting()) > 0; log.Flush() {
			log.Complete(d.Perform(d.Waiting()[0].Number))
		}
	}
	self := raft.Member{ID: 1, Incarnation: 1}
	alone := raft.Configuration{Members: [raft.MaxMembers]raft.Member{self}, Voters: 1}
	taken := &raft.Snapshot{Configuration: alone}
	write(raft.Write{Number: 1, Kind: raft.WriteIdentity, Identity: raft.Identity{Cluster: 7, Self: self}, Snapshot: taken})
	write(raft.Write{Number: 2, Kind: raft.WriteEntries, Entries: []raft.Entry{{Index: 1, Term: 1, Kind: raft.NoOp}}})
	log.TakeSnapshot(1, content, taken)
	taken.Term, taken.Configuration = 1, alone
	write(raft.Write{Number: 3, Kind: raft.WriteSnapshot, Snapshot: taken})
	if err := log.Cause(); err != nil {
		t.Fatal(err)
	}
	return d, func() *snapshotReader { return &snapshotReader{log: log, bytesLeft: taken.Size} }
}

func TestASnapshotIsReadInChunksUntilItOrItsWriterEnds(t *testing.T) {
	fixtures.WithTimeline(t, func(l *fixtures.Timeline) {
		want := twoChunks()
		_, open := storeSnapshot(l.T, want)
		to := &chunkWriter{writes: 2}
		written, err := open().WriteTo(to)
		l.Equal("written", []any{written, err, bytes.Equal(to.taken, want)}, []any{len(want), nil, true})
		l.Equal("to a writer that fails", fmt.Sprint(open().WriteTo(&chunkWriter{writes: 1})), fmt.Sprint(readBytes, fixtures.ErrInjected))

		from, got := open(), make([]byte, len(want))
		_, err = io.ReadFull(iotest.HalfReader(from), got)
		l.Equal("read", []any{err, bytes.Equal(got, want)}, "[<nil> true]")
		l.Equal("at the end", fmt.Sprint(from.Read(got)), "0 EOF")
	})
}

func TestASnapshotOfANewerMachineIsRefusedWithTheVersionThatItNeeds(t *testing.T) {
	newer, older := NewState(new(fixtures.Letters)), NewState(new(fixtures.Letters))
	newer.HasDigest, newer.ClusterVersion, newer.MachineVersion, older.versionMax = true, 3, 2, 1
	_, open := storeSnapshot(t, fixtures.SnapshotOf(newer))
	stored := open()
	err := older.LoadSnapshot(stored.log, &raft.Snapshot{Index: 1, Size: stored.bytesLeft})
	if want := "requires version 2 of the state machine"; !strings.Contains(fmt.Sprint(err), want) {
		t.Errorf("got %v, want %q", err, want)
	}
}

func TestLoadingASnapshotEndsWithItsReaderAndReportsDamage(t *testing.T) {
	fixtures.WithTimeline(t, func(l *fixtures.Timeline) {
		device, open := storeSnapshot(l.T, twoChunks())
		device.readTime = time.Second
		damage := open().load(func(io.Reader) statemachine.Damage { return statemachine.WrongFormat })
		l.Equal("a refused one, after the read that was under way", []any{damage, time.Since(l.Begun)}, []any{statemachine.WrongFormat, time.Second})

		files, _ := device.List()
		for _, file := range files {
			if file.Kind == wal.SnapshotFile {
				device.FlipBits(file, readBytes+1, 1)
			}
		}
		var err error
		from := open()
		from.load(func(from io.Reader) statemachine.Damage {
			_, err = io.CopyN(io.Discard, from, 2*readBytes)
			return statemachine.Truncated
		})
		l.Equal("a damaged one", []any{err, from.failed}, []any{io.ErrUnexpectedEOF, true})
	})
}
