package server

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/driftless-raft/driftless/internal/datadir"
	"github.com/driftless-raft/driftless/internal/problems"
	"github.com/driftless-raft/driftless/internal/protocol"
	"github.com/driftless-raft/driftless/raft"
	"github.com/driftless-raft/driftless/server/internal/applier"
	"github.com/driftless-raft/driftless/server/internal/divergence"
	"github.com/driftless-raft/driftless/server/internal/fixtures"
	"github.com/driftless-raft/driftless/server/internal/history"
	"github.com/driftless-raft/driftless/storage/wal"
)

func TestAServerWhoseDiskFailsStopsAndSaysWhy(t *testing.T) {
	withCluster(t, 3, func(ctx context.Context, c *testCluster) error {
		s := c.leader(ctx)
		s.disk.fail()
		_, err := s.server.Propose(ctx, []byte{1})
		cause := s.server.Wait()
		s.up = false
		var failed *wal.OperationError
		if err == nil || !errors.As(cause, &failed) || !errors.Is(cause, errPower) {
			return fmt.Errorf("a command was answered with %w, and the server ended with %w", err, cause)
		}
		return nil
	})
}

func TestAnIdleServerWithoutADeadlineSleeps(t *testing.T) {
	withScriptedServer(t, nil, func(s *scriptedServer) {
		s.follow("lvv")
		s.Sleep(time.Minute)
		reads := s.clock.reads.Load()
		s.Sleep(10 * time.Minute)
		s.Equal("reads of the clock", s.clock.reads.Load(), reads)
	})
}

func TestADeadlineThatPassesWhileEntriesAreAppliedIsMetAtOnce(t *testing.T) {
	for _, delay := range []time.Duration{scriptedTimeout, scriptedTimeout + 1} {
		withScriptedServer(t, nil, func(s *scriptedServer) {
			s.follow("vvv")
			s.appendEntries(commandEntry("a"))
			s.Sleep(time.Second)
			s.machine.delay = delay
			s.heartbeat(1)
			s.Sleep(delay)
			s.Equal("pre-votes", len(s.sentTo(2, raft.PreVote)), 1)
		})
	}
}

func TestALogThatIsIdleFor100MillisecondsGetsAnEndMarker(t *testing.T) {
	withScriptedServer(t, nil, func(s *scriptedServer) {
		s.follow("lvv")
		for range 2 {
			s.Sleep(endMarkerAfter / 2)
			s.appendEntries(commandEntry("a"))
			syncs := s.disk.syncs()
			s.Sleep(endMarkerAfter - 1)
			s.heartbeat(0)
			s.Equal("syncs before", s.disk.syncs()-syncs, 0)
			s.Sleep(1)
			s.Equal("syncs then", s.disk.syncs()-syncs, 1)
		}
	})
}

func TestDamageToTheLastEntryOfAClosedServerIsLoggedOnceAndNotTakenForATornWrite(t *testing.T) {
	withSteppedServer(t, Config{}, func(s *steppedServer) {
		s.replicate(1, []byte{applier.ProgramCommand, 'a'})
		file, offset, _, _ := s.log.Body(1)
		s.stop()
		path := filepath.Join(s.config.Directory, file.String())
		segment, err := s.files.read(path)
		mustSucceed(t, err)
		segment[offset]++
		mustSucceed(t, s.files.write(path, segment))
		s.restart()
		s.Equal("the last entry", s.driver.Node().Last(), 1)
		s.Equal("the damaged entry", s.log.Room().Damaged, 1)
		s.maintain()
		s.maintain()
		s.ExpectCount(1, "a log entry is damaged")
	})
}

func TestTheLastBatchOfADamagedLogIsConfirmedBeforeTheCoreStarts(t *testing.T) {
	fixtures.RunInVirtualTime(t, func(t *testing.T) {
		b := buildStore(t, membersOf("vvv")).letters("a").letters("b")
		_, last, _, _ := b.log.Body(2)
		b.damageEntry(1).overwrite(last+2*4096, make([]byte, 2*4096)) // the end marker
		s := b.startStepped()
		afterCrash, err := b.files.read(filepath.Join(b.path, firstSegmentName))
		mustSucceed(t, err)
		s.stop()
		b.file(firstSegmentName, afterCrash).overwrite(last, []byte{0xff})
		s.restart()
		s.Equal("the last entry", s.driver.Node().Last(), 2)
		s.stop()
	})
}

func TestALoneServerServesAgainOnceItsEntriesCanBeRead(t *testing.T) {
	fixtures.RunInVirtualTime(t, func(t *testing.T) {
		s := newSteppedServer(t, inMemory(&Config{Storage: wal.Options{SegmentBytes: builtSegmentBytes}}))
		s.launch()
		mustSucceed(t, s.server.Bootstrap(t.Context(), &identityOfServer1, membersOf("v")))
		time.Sleep(3 * steppedTimeout)
		for _, command := range []string{"a", "b"} {
			_, err := s.server.Propose(t.Context(), []byte(command))
			mustSucceed(t, err)
		}
		s.restart()
		file, _, _, _ := s.log.Body(1)
		path := filepath.Join(s.config.Directory, file.String())
		segment, err := s.files.read(path)
		mustSucceed(t, err, s.files.truncate(path, 0)) // reads fail
		for index := range s.driver.Node().Last() {
			s.log.Entries(index+1, index+1, 0, s.entries[:])
		}
		s.resume()
		time.Sleep(10 * steppedTimeout)
		s.holdLoop()
		s.Equal("applied while reads fail", s.machine.Text, "")
		mustSucceed(t, s.files.write(path, segment))
		s.resume()
		time.Sleep(10 * steppedTimeout)
		s.holdLoop()
		s.Equal("applied then", s.machine.Text, "ab")
		s.ExpectCount(1, "a log entry is damaged")
	})
}

func TestAFullLogIsReportedWithoutAnyEvent(t *testing.T) {
	withScriptedServer(t, func(c *Config) { c.Storage.Entries = 1 }, func(s *scriptedServer) {
		s.follow("lvv")
		s.appendEntries(raft.Entry{Kind: raft.NoOp})
		s.Sleep(scriptedTimeout)
		s.ExpectCount(1, problems.FullLog.Event)
	})
}

func TestAnIdleServerReportsItsDurableIndexAfterASecond(t *testing.T) {
	withScriptedServer(t, nil, func(s *scriptedServer) {
		s.follow("lvv")
		s.commitEntries(commandEntry("a"))
		s.commitEntries(commandEntry("b"))
		s.Equal("at first", s.reportedIndex(), 1)
		s.Sleep(history.ReportInterval)
		s.Equal("then", s.reportedIndex(), 2)
	})
}

func TestAnIdleServerSendsItsDigestAfterASecond(t *testing.T) {
	withScriptedServer(t, nil, func(s *scriptedServer) {
		s.follow("lv")
		s.disk.hold() // so that there is nothing else to report
		s.commitEntries(raft.Entry{Data: applier.EncodeClusterVersion(protocol.DigestsFeatureLevel)})
		s.commitEntries(commandEntry("a"))
		s.Equal("at first", s.digestsSent(), 1)
		s.Sleep(divergence.SendInterval)
		s.Equal("then", s.digestsSent(), 2)
	})
}

func TestTheJournalIsWrittenWhileTheServerRuns(t *testing.T) {
	withScriptedServer(t, nil, func(s *scriptedServer) {
		s.follow("lvv")
		s.Sleep(journalFlush)
		s.heartbeat(0)
		s.Equal("messages", s.recorded(raft.Receive), 2)
	})
}

func TestEntriesThatALeaderAddsItselfAreWrittenAtOnce(t *testing.T) {
	withScriptedServer(t, nil, func(s *scriptedServer) {
		s.bootstrap("vvv")
		s.elect()
		s.acknowledge(2)
		f := s.currentMetrics()
		s.Equal("last and durable", []raft.Index{f.Last, f.Durable}, []raft.Index{5, 5})
	})
}

func TestDiskOperationsThatEndTogetherAreAllTakenIn(t *testing.T) {
	withScriptedServer(t, nil, func(s *scriptedServer) {
		s.follow("vvv")
		s.disk.hold()
		s.appendEntries(commandEntry("a"))
		s.together(s.disk.release)
		s.Equal("durable", s.currentMetrics().Durable, 1)
	})
}

func TestTheLeadersSnapshotIsLoadedReportedAndCompared(t *testing.T) {
	withScriptedServer(t, nil, func(s *scriptedServer) {
		s.follow("vvv")
		s.must(s.files.MkdirAll(filepath.Join(s.settings.Directory, datadir.Mismatch, "can't be written"), 0o700))
		same := s.sendSnapshot(5, raft.Entry{Data: applier.EncodeClusterVersion(protocol.DigestsFeatureLevel)}, commandEntry("a"))
		s.write(2, same.Encode(nil))
		f := s.currentMetrics()
		s.Equal("applied, installed, equal", []any{f.Applied, f.SnapshotsInstalled, f.Members[1].Equal}, []any{5, 1, 5})
		s.Equal("the state", s.machine.commands, []string{"a"})
		s.ExpectCount(1, `INFO msg="loaded a snapshot" index=5 bytes=`)
		s.ExpectCount(0, "WARN") // there is no mismatch to clear
	})
}

func TestAFullDiskIsReportedAndLeavesRoomForALeadersFirstEntry(t *testing.T) {
	withScriptedServer(t, nil, func(s *scriptedServer) {
		s.follow("vvv")
		s.commitEntries(raft.Entry{Kind: raft.NoOp})
		s.disk.volume = newVolume(0)
		for range 40 { // more than the two segments that there are
			s.appendEntries(commandEntry(strings.Repeat("a", 16<<10)))
			s.last.Index = s.currentMetrics().Last
		}
		for range 20 { // and what is left of them
			s.appendEntries(commandEntry("a"))
			s.last.Index = s.currentMetrics().Last
		}
		s.ExpectCount(1, `msg="there is no space for a snapshot" error="0 bytes are free, and it needs`)
		s.Equal("full", s.lastTo(2, raft.AppendReply).Full, true)
		s.depose()
		s.appendEntries(raft.Entry{Kind: raft.NoOp})
		s.Equal("the last entry", s.currentMetrics().Last, s.last.Index)
	})
}

func TestACloseRightAfterAStartWritesTheEndMarker(t *testing.T) {
	b := buildStore(t, membersOf("vvv")).letters("a")
	b.disk.Stop()
	mustSucceed(t, b.directory.Close())
	directory, err := datadir.Open(b.files.environment(), b.path)
	mustSucceed(t, err)
	options := wal.Options{SegmentBytes: builtSegmentBytes}
	b.log, _, err = wal.Open(options, directory.Log(), b.disk.attach(directory.Log())) // as after a crash: there is no marker
	mustSucceed(t, err)
	config := &Config{Directory: b.path, ElectionTimeout: time.Minute, Logger: slog.New(slog.DiscardHandler)}
	m := &mainLoop{replica: replica{config: config, directory: directory, log: b.log, disk: &b.disk, running: true}}
	m.history = history.NewKeeper(directory, config.ElectionTimeout, problems.New(config.Logger))
	mustSucceed(t, m.history.Start(0, identityOfServer1, m.driver.Node(), false))
	mustSucceed(t, m.close())

	b.directory, err = b.files.openLog(b.path)
	mustSucceed(t, err)
	b.log, _, err = wal.Open(options, b.directory, b.disk.attach(b.directory))
	mustSucceed(t, err)
	if b.log.NeedsEndMarker() {
		t.Error("the log has no end marker")
	}
}
