package server

import (
	"errors"
	"fmt"
	"io"
	"strings"
	"testing"
	"time"

	"github.com/driftless-raft/driftless/raft"
	"github.com/driftless-raft/driftless/server/internal/fixtures"
	"github.com/driftless-raft/driftless/storage/wal"
	"github.com/driftless-raft/driftless/wire"
)

type logCuts struct{ snapshot, base raft.Index }

// cuts returns the index of the log's snapshot, and up to where the log is cut.
func (s *steppedServer) cuts() logCuts {
	var stored raft.Stored
	s.log.Stored(&stored)
	return logCuts{snapshot: stored.Snapshot.Index, base: stored.Base}
}

// compactNow takes a snapshot of everything that is applied.
func (s *steppedServer) compactNow() {
	s.T.Helper()
	s.Equal("compact", s.snapshot.compact(), nil)
	s.finishSnapshot()
}

// overflowLog sends the server a command that does not fit, so that its core asks for a snapshot.
func (s *steppedServer) overflowLog() { s.replicate(0, commandsOf(1, 65<<10)...) }

func TestASnapshotCutsTheLogOnlyOnceItIsDurable(t *testing.T) {
	withSteppedServer(t, Config{}, func(s *steppedServer) {
		s.Equal("nothing is applied", s.snapshot.compact(), &Error{Err: ErrNothingToCompact})
		s.replicate(10, commandsOf(10, 1)...)
		s.Equal("compact", s.snapshot.compact(), nil)
		s.Equal("a second one", s.snapshot.compact(), &Error{Code: raft.SnapshotPending})
		for range 3 {
			s.snapshot.advance()
			s.sleep(10 * time.Millisecond)
		}
		s.Equal("the log before the snapshot is durable", s.cuts(), logCuts{})
		s.Equal("space will be freed", s.snapshot.willFreeSpace(), true)
		s.finishSnapshot()
		s.Equal("the log afterwards", s.cuts(), logCuts{snapshot: 10, base: 10})
		s.Equal("more space will be freed", s.snapshot.willFreeSpace(), false)
		s.Equal("snapshots taken", s.counters.SnapshotsTaken, 1)
		s.Expect("snapshot", fmt.Sprintf(`30ms INFO msg="took a snapshot" index=10 bytes=%d took=30ms`, len(fixtures.SnapshotOf(s.wholeState()))))
		s.Equal("nothing more is applied", s.snapshot.compact(), &Error{Err: ErrNothingToCompact})
	})
}

func TestSnapshotsStartAtLeastAnElectionTimeoutApart(t *testing.T) {
	withSteppedServer(t, Config{}, func(s *steppedServer) {
		s.replicate(10, commandsOf(10, 1)...)
		s.overflowLog()
		s.snapshot.advance()
		s.finishSnapshot()
		s.replicate(20, commandsOf(10, 1)...)
		s.overflowLog() // the core first cuts what the last snapshot covers
		s.overflowLog()
		s.sleep(s.config.ElectionTimeout - 1)
		for _, want := range []bool{false, true} {
			s.snapshot.advance()
			s.Equal("the next one has started", s.snapshot.active, want)
			s.sleep(1)
		}
	})
}

func TestAStateThatIsNotSavedWholeIsReportedAndCutsNothing(t *testing.T) {
	const event = `0s ERROR msg="the state machine has failed to save a snapshot" index=10 reason=`
	withSteppedServer(t, Config{}, func(s *steppedServer) {
		s.replicate(10, commandsOf(10, 1)...)
		save := func(write func(io.Writer) error, want ...string) {
			t.Helper()
			s.snapshot.retryAt = time.Time{}
			s.Equal("compact", s.snapshot.compact(), nil)
			s.snapshot.stream.stop()
			s.snapshot.stream = s.background.streamOf(s.snapshot.stream.length, write)
			s.finishSnapshot()
			s.Expect("save", want...)
			s.Equal("the log", s.cuts(), logCuts{})
			s.Equal("a snapshot is under way", s.snapshot.active, false)
		}
		save(func(io.Writer) error { return fixtures.ErrInjected }, event+"injected")
		save(func(io.Writer) error { return nil }, event+`"it wrote another length"`)
		var ended error
		save(func(to io.Writer) error {
			_, ended = to.Write(make([]byte, streamChunkBytes+1))
			return ended
		}) // The problem and its reason are the same.
		s.Equal("the writer of too much", ended, "context canceled")
		s.server.cancel()
		save(func(io.Writer) error { return fixtures.ErrInjected })
	})
}

func TestCompactSaysWhyTheStateWasNotSavedAndTriesAgainLater(t *testing.T) {
	withSteppedServer(t, Config{}, func(s *steppedServer) {
		s.replicate(10, commandsOf(10, 1)...)
		s.Equal("compact", s.snapshot.compact(), nil)
		s.snapshot.stream.stop()
		s.snapshot.stream = s.background.streamOf(s.snapshot.stream.length, func(io.Writer) error { return fixtures.ErrInjected })
		s.finishSnapshot()
		s.Equal("after the failure", s.snapshot.compact(), "refused: the state machine has not saved its state: injected")
		s.sleep(s.config.ElectionTimeout)
		s.compactNow()
		s.Equal("snapshots", s.counters.SnapshotsTaken, 1)
	})
}

func TestWithoutSpaceASnapshotIsReportedOnceAndTriedAgainLater(t *testing.T) {
	withSteppedServer(t, Config{}, func(s *steppedServer) {
		refused := func(when string) {
			t.Helper()
			err := s.snapshot.compact()
			if e, is := errors.AsType[*Error](err); !is || e.Code != raft.NoRoom || !errors.Is(err, wal.ErrNoSpace) {
				s.T.Fatalf("%s: %v", when, err)
			}
		}
		s.replicate(10, commandsOf(10, 1)...)
		s.device.full = true
		for _, try := range []struct{ takes, pause time.Duration }{
			{0, steppedTimeout}, {steppedTimeout / 2, 5 * steppedTimeout}, {time.Minute, 10 * steppedTimeout},
		} {
			mustSucceed(s.T, s.snapshot.compact())
			s.sleep(try.takes)
			s.finishSnapshot()
			s.sleep(try.pause - 1)
			refused("within the pause")
			s.sleep(1)
		}
		if got := s.Take("snapshot"); len(got) != 1 || !strings.HasPrefix(got[0], `0s WARN msg="there is no space for a snapshot" error=`) {
			s.T.Errorf("the log is %q", got)
		}
		s.snapshot.space.NoneForSnapshot = true
		refused("while too little is free")
		s.snapshot.space.NoneForSnapshot = false
		s.device.full = false
		s.Equal("compact", s.snapshot.compact(), nil)
		s.Equal("it will free space", s.snapshot.willFreeSpace(), false)
		s.finishSnapshot()
		s.Equal("the log with space", s.cuts(), logCuts{snapshot: 10, base: 10})
		s.Equal("another compaction", s.snapshot.compact(), &Error{Err: ErrNothingToCompact})
	})
}

func TestASnapshotWaitsWhileAPeerReceivesTheEarlierOne(t *testing.T) {
	withSteppedServer(t, Config{Storage: wal.Options{Entries: 256, SegmentBytes: 1280 << 10}}, func(s *steppedServer) {
		s.replicate(10, commandsOf(10, 1)...)
		s.compactNow()
		s.sender(3)
		s.electByTransfer()
		s.commitAll()
		answer := func(reply raft.Message) {
			frames, last := takeFrames(s.transport.linkTo(3)), new(wire.Frame)
			last.Decode(frames[len(frames)-1])
			reply.Kind, reply.Round = raft.AppendReply, last.Message.Round
			s.hear(3, reply, raft.Payload{})
		}
		answer(raft.Message{Reject: true, Index: 10})
		s.compactNow()
		answer(raft.Message{Index: 10})
		answer(raft.Message{Index: 11})
		s.sleep(s.config.Heartbeat - 1)
		for _, want := range []raft.Index{10, 11} {
			s.finishSnapshot()
			s.Equal("the snapshot", s.cuts().snapshot, want)
			s.sleep(1)
		}
	})
}

func TestTheLeadersSnapshotIsCountedAndTracedAndReplacesTheOwnOne(t *testing.T) {
	withSteppedServer(t, Config{}, func(s *steppedServer) {
		s.config.Tracer = timelineTracer{s.Timeline}
		s.replicate(10, commandsOf(10, 1)...)
		s.Equal("compact", s.snapshot.compact(), nil)
		s.snapshot.noSpace = wal.ErrNoSpace
		send, length := s.snapshotSender(20)
		s.sleep(time.Millisecond)
		send(0, 10)
		s.sleep(time.Millisecond)
		s.machine.LoadTime = time.Millisecond
		send(10, length)
		s.callBack()
		const rest = ", trace 0, server 1, term 1, index 20"
		s.Expect("span", "3ms span install snapshot from 1ms to 3ms"+rest, "3ms span receive from 1ms to 2ms"+rest, "3ms span load from 2ms to 3ms"+rest)
		s.Equal("the state", s.machine.Text, "the leader's")
		s.Equal("the lack of space", s.snapshot.noSpace, nil)
		s.Equal("no snapshot is arriving", s.snapshot.arrivingSince.IsZero(), true)
		s.finishSnapshot()
		s.Expect("snapshot", fmt.Sprintf(`3ms DEBUG msg="a snapshot was refused" index=10 reason=%q`, raft.SnapshotOutOfRange))
		s.Equal("snapshots installed", s.counters.SnapshotsInstalled, 1)
		s.Equal("snapshots taken", s.counters.SnapshotsTaken, 0)
		s.restart()
		s.Equal("applied after a restart", s.state.Applied, 20)
		s.Equal("snapshots installed after a restart", s.counters.SnapshotsInstalled, 0)
	})
}

func TestARefusedSnapshotLeavesNoFileThatARecoveryWouldTakeForTheNewest(t *testing.T) {
	withSteppedServer(t, Config{}, func(s *steppedServer) {
		s.replicate(10, commandsOf(10, 1)...)
		send, length := s.snapshotSender(20)
		send(0, 10)
		s.Equal("compact", s.snapshot.compact(), nil)
		send(10, length)
		s.finishSnapshot()
		files, err := s.files.glob(s.config.Directory, "snapshot-*")
		s.Equal("the error of the listing", err, nil)
		s.Equal("snapshot files", len(files), 1)
		s.Equal("the snapshot's index", s.status().Snapshot, 20)
	})
}
