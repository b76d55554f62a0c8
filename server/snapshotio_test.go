package server

import (
	"bytes"
	"errors"
	"fmt"
	"hash/fnv"
	"io"
	"sync"
	"testing"
	"testing/iotest"
	"time"

	"github.com/driftless-raft/driftless/internal/machines"
	"github.com/driftless-raft/driftless/raft"
	"github.com/driftless-raft/driftless/server/internal/fixtures"
	simdisk "github.com/driftless-raft/driftless/sim/disk"
	"github.com/driftless-raft/driftless/statemachine"
	"github.com/driftless-raft/driftless/storage/wal"
)

func TestAStreamKeepsWhyItsStateWasNotWritten(t *testing.T) {
	var tasks sync.WaitGroup
	background := &backgroundTasks{context: t.Context(), tasks: &tasks, events: newEventQueue()}
	s := background.streamOf(1, func(io.Writer) error { return io.ErrShortWrite })
	defer s.stop()
	tasks.Wait()
	ended, complete := s.writeTo(nil, nil, 0)
	if failure := s.failure.Load(); !ended || complete || failure == nil || !errors.Is(*failure, io.ErrShortWrite) {
		t.Errorf("ended %t, complete %t, failure %v", ended, complete, failure)
	}
}

// twoChunks returns a state of a whole chunk and a part of another one.
func twoChunks() []byte { return bytes.Repeat([]byte("0123456"), streamChunkBytes*3/2/7) }

func TestAStateReachesTheLogInChunksAsFastAsPausesAndTheDiskAllow(t *testing.T) {
	withSteppedServer(t, Config{}, func(s *steppedServer) {
		const queued = 8 // writes that the disk has to do already
		state, result := twoChunks(), new(raft.Snapshot)
		s.log.BeginSnapshot(1, uint64(len(state)))
		for i := range queued {
			s.log.AddSnapshot(state[i:i+1], result)
		}
		last := uint64(len(state) - queued - streamChunkBytes)
		stream := s.background.streamOf(last+streamChunkBytes, func(to io.Writer) error {
			_, err := to.Write(state[queued:])
			return err
		})
		step := func(when string, after time.Duration, want ...any) {
			t.Helper()
			s.sleep(after)
			woken := len(s.server.events.wake) > 0
			if woken {
				<-s.server.events.wake
			}
			ended, complete := stream.writeTo(s.log, result, time.Second)
			s.Equal(when+": woken, bytes left, ended, complete", []any{woken, stream.bytesLeft, ended, complete}, want)
		}
		step("with a busy disk", 0, true, last+streamChunkBytes, false, false)
		s.completeWrites()
		step("with an idle disk", 0, false, last, false, false)
		step("during the pause", time.Second-1, false, last, false, false)
		step("after it", 1, true, 0, true, true)
		step("when the writer has ended", time.Second, true, 0, true, true)
		hash := fnv.New64a()
		hash.Write(state)
		s.Equal("the digest, and chunks left", []any{result.Digest, len(stream.chunks)}, []any{hash.Sum64(), 0})
	})
}

// A chunkWriter takes a number of writes, none longer than a chunk.
type chunkWriter struct {
	taken  []byte
	writes int
}

func (w *chunkWriter) Write(b []byte) (int, error) {
	if w.writes--; w.writes < 0 || len(b) > chunkBytes {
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

// storeTwoChunks returns a disk whose log has twoChunks as its snapshot, and a function that opens the snapshot.
func storeTwoChunks(t *testing.T) (*slowDisk, func() *snapshotReader) {
	t.Helper()
	d := new(slowDisk)
	d.Disk = simdisk.New(simdisk.Options{}, d)
	log, _, err := wal.Open(wal.Options{SegmentBytes: builtSegmentBytes}, d, d)
	mustSucceed(t, err)
	write := func(w raft.Write) {
		log.Write(&w)
		for log.Flush(); len(d.Waiting()) > 0; log.Flush() {
			log.Complete(d.Perform(d.Waiting()[0].Number))
		}
	}
	taken := &raft.Snapshot{Configuration: *membersOf("v")}
	write(raft.Write{Number: 1, Kind: raft.WriteIdentity, Identity: identityOfServer1, Snapshot: taken})
	write(raft.Write{Number: 2, Kind: raft.WriteEntries, Entries: []raft.Entry{{Index: 1, Term: 1, Kind: raft.NoOp}}})
	log.TakeSnapshot(1, twoChunks(), taken)
	taken.Term, taken.Configuration = 1, *membersOf("v")
	write(raft.Write{Number: 3, Kind: raft.WriteSnapshot, Snapshot: taken})
	mustSucceed(t, log.Cause())
	return d, func() *snapshotReader { return &snapshotReader{log: log, bytesLeft: taken.Size} }
}

func TestASnapshotIsReadInChunksUntilItOrItsWriterEnds(t *testing.T) {
	fixtures.WithTimeline(t, func(l *fixtures.Timeline) {
		want := twoChunks()
		_, open := storeTwoChunks(l.T)
		to := &chunkWriter{writes: 2}
		written, err := open().WriteTo(to)
		l.Equal("written", []any{written, err, bytes.Equal(to.taken, want)}, []any{len(want), nil, true})
		l.Equal("to a writer that fails", fmt.Sprint(open().WriteTo(&chunkWriter{writes: 1})), fmt.Sprint(chunkBytes, fixtures.ErrInjected))

		from, got := open(), make([]byte, len(want))
		_, err = io.ReadFull(iotest.HalfReader(from), got)
		l.Equal("read", []any{err, bytes.Equal(got, want)}, "[<nil> true]")
		l.Equal("at the end", fmt.Sprint(from.Read(got)), "0 EOF")
	})
}

func TestLoadingASnapshotEndsWithItsReaderAndReportsDamage(t *testing.T) {
	fixtures.WithTimeline(t, func(l *fixtures.Timeline) {
		device, open := storeTwoChunks(l.T)
		device.readTime = time.Second
		damage := open().load(func(io.Reader) statemachine.Damage { return statemachine.WrongFormat })
		l.Equal("a refused one, after the read that was under way", []any{damage, time.Since(l.Begun)}, []any{statemachine.WrongFormat, time.Second})

		files, _ := device.List()
		for _, file := range files {
			if file.Kind == wal.SnapshotFile {
				device.FlipBits(file, chunkBytes+1, 1)
			}
		}
		var err error
		from := open()
		from.load(func(from io.Reader) statemachine.Damage {
			_, err = io.CopyN(io.Discard, from, 2*chunkBytes)
			return statemachine.Truncated
		})
		l.Equal("a damaged one", []any{err, from.failed}, []any{io.ErrUnexpectedEOF, true})
	})
}

func (b *backgroundTasks) streamOf(length uint64, write func(io.Writer) error) *snapshotStream {
	return b.streamState(machines.Frozen{Bytes: length, Write: write, Release: func() {}})
}
