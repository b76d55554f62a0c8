package server

import (
	"bytes"
	"context"
	"errors"
	"net"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/driftless-raft/driftless/internal/datadir"
	"github.com/driftless-raft/driftless/internal/harness/memnet"
	"github.com/driftless-raft/driftless/raft"
	"github.com/driftless-raft/driftless/server/internal/divergence"
	"github.com/driftless-raft/driftless/statemachine"
	"github.com/driftless-raft/driftless/storage/wal"
)

func (s *scriptedServer) memberAddresses() (all []string) {
	s.T.Helper()
	for _, m := range s.currentMetrics().Members {
		all = append(all, m.Address)
	}
	return all
}

func TestAServerThatDoesNotStartSaysWhyAndReleasesWhatItHolds(t *testing.T) {
	withScriptedServer(t, nil, func(s *scriptedServer) {
		valid := s.settings
		if err := s.launch(new(listMachine)); err == nil {
			s.T.Fatal("a second server runs in the directory")
		}
		s.must(s.stop())
		for want, adapt := range map[string]func(*Config){
			"server: ElectionTimeout is 2s": func(c *Config) { c.Heartbeat = time.Second },
			"SegmentBytes":                  func(c *Config) { c.Storage.SegmentBytes = 1 },
			`server: Advertise is ""`:       func(c *Config) { c.Listener = memnet.New().Listen("0.0.0.0:7300") },
			"server: MaxClockErrorPPM is":   func(c *Config) { c.MaxClockErrorPPM = 1_000_000 },
		} {
			s.settings = valid
			s.settings.Listener = memnet.New().Listen("peer-1")
			adapt(&s.settings)
			listener := s.settings.Listener
			if err := s.launch(new(listMachine)); err == nil || !strings.Contains(err.Error(), want) {
				s.T.Fatalf("got %v, want %s", err, want)
			}
			s.begin(func(context.Context) error { _, err := listener.Accept(); return err }).is(net.ErrClosed.Error())
		}
		s.settings = valid
		s.must(s.launch(new(listMachine)))
	})
}

func TestAServerListensAtItsAddressAndAdvertisesIt(t *testing.T) {
	s, err := New(&Config{Directory: t.TempDir(), Storage: wal.Options{SegmentBytes: 64 << 10}}, new(listMachine))
	if err != nil {
		t.Fatal(err)
	}
	defer s.Close(t.Context())
	if err := s.Bootstrap(t.Context(), &identityOfServer1, membersOf("v")); err != nil {
		t.Fatal(err)
	}
	if status, err := s.Status(t.Context()); err != nil || status.Members[0].Address != s.Address() {
		t.Errorf("it listens at %s, and says %+v, %v", s.Address(), status.Members, err)
	}
	_, err = New(&Config{Directory: t.TempDir(), Address: s.Address()}, new(listMachine))
	if err == nil || !strings.HasPrefix(err.Error(), "server: can't listen for peers: ") {
		t.Errorf("at the same address: %v", err)
	}
}

func TestTheLogsOfTwoServersHaveDifferentSalts(t *testing.T) {
	var segments [2][]byte
	for i := range segments {
		withScriptedServer(t, nil, func(s *scriptedServer) {
			s.bootstrap("v")
			var err error
			segments[i], err = s.files.read(filepath.Join(s.settings.Directory, wal.File{Kind: wal.SegmentFile, Number: 1}.String()))
			s.must(err)
		})
	}
	if bytes.Equal(segments[0], segments[1]) {
		t.Error("the blocks of one would pass for those of the other")
	}
}

func TestARestartedServerWaitsAnElectionTimeoutForSilentPeers(t *testing.T) {
	withScriptedServer(t, nil, func(s *scriptedServer) {
		s.follow("lvv")
		s.appendEntries(addressEntry(2, "peer-2"), addressEntry(3, "peer-3"))
		s.ExpectCount(0, "opened the log")
		s.down[3] = true
		s.restart()
		s.ExpectCount(1, `INFO msg="opened the log" entries=2 last=2 snapshot=0 torn=0 damaged=0`)
		s.read(raft.Stale).becomes("ok", scriptedTimeout)
		s.Equal("without a leader", s.currentMetrics().Leaderless, scriptedTimeout)

		s.down[3] = false
		s.restart()
		s.read(raft.Stale).is("ok")
	})
}

func TestOnlyEntriesAfterAStartOverrideConfiguredAddresses(t *testing.T) {
	withScriptedServer(t, nil, func(s *scriptedServer) {
		s.follow("vvvv")
		s.commitEntries(addressEntry(2, "peer-2"), addressEntry(3, "in the snapshot"))
		s.must(s.Compact(s.T.Context()))
		s.appendEntries(addressEntry(4, "in the log"))
		s.settings.Peers = map[raft.ID]string{3: "peer-3", 4: "peer-4"}
		s.restart()
		s.connect(2)
		s.heartbeat(3)
		s.Equal("addresses", s.memberAddresses(), []string{"peer-1", "peer-2", "peer-3", "peer-4"})
		s.commitEntries(addressEntry(1, "not its own"), addressEntry(3, "moved"))
		s.Equal("addresses", s.memberAddresses(), []string{"peer-1", "peer-2", "moved", "peer-4"})
	})
}

func TestAnOlderCopyStopsAndDoesNotStartAgain(t *testing.T) {
	withScriptedServer(t, func(c *Config) { c.Peers = map[raft.ID]string{2: "peer-2"} }, func(s *scriptedServer) {
		s.follow("vv")
		s.remembered.Index = 1
		s.restart()
		s.Equal("it has ended as an older copy", errors.Is(s.ending().err, ErrOldCopy), true)
		s.ExpectCount(1, `ERROR msg="the data directory is an older copy"`)
		s.Equal("it is refused as one", errors.Is(s.launch(new(listMachine)), ErrOldCopy), true)
	})
}

func TestASnapshotThatCannotBeLoadedEndsTheServer(t *testing.T) {
	withScriptedServer(t, nil, func(s *scriptedServer) {
		s.follow("vvv")
		s.sendSnapshot(5, commandEntry("a"))
		s.must(s.stop())
		s.must(s.launch(&listMachine{damage: statemachine.WrongShape}))
		ended := s.ending().outcome()
		s.Equal(ended, strings.HasPrefix(ended, "server: the snapshot at index 5, ") && strings.HasSuffix(ended, statemachine.WrongShape.String()), true)

		names, _ := s.files.glob(s.settings.Directory, "snapshot-*")
		image, err := s.files.read(names[0])
		s.must(err)
		image[len(image)-1]++
		s.must(s.files.write(names[0], image))
		s.must(s.launch(new(listMachine))) // it is read once, when it is loaded
		s.Sleep(time.Second)
		_, damaged := errors.AsType[*wal.DamageError](s.ending().err)
		s.Equal(s.ending().outcome(), damaged, true)
	})
}

// restartUnverified restarts a follower that has stopped because a majority had this digest.
func (s *scriptedServer) restartUnverified(majority divergence.IndexDigest) {
	s.T.Helper()
	s.settings.Peers = map[raft.ID]string{2: "peer-2", 3: "peer-3"}
	s.must(s.files.write(filepath.Join(s.settings.Directory, datadir.Mismatch), majority.Encode(nil)))
	s.restart()
	s.connect(2)
	s.read(raft.Stale).is("refused: no leader is known: " + errUnverified.Error())
}

func TestAServerWhoseDataStillDiffersAppliesNothingFurther(t *testing.T) {
	withScriptedServer(t, nil, func(s *scriptedServer) {
		s.follow("vvv")
		s.restartUnverified(divergence.IndexDigest{Index: 1, Digest: divergence.Digest{Commands: 1}})
		s.commitEntries(commandEntry("differs"), commandEntry("later"))
		s.Equal("it has ended for that", errors.Is(s.Wait(), ErrDiverged), true)
		s.Equal("applied", s.machine.commands, []string{"differs"})
	})
}

func TestOnlyTheLeadersSnapshotReplacesDataThatDiffered(t *testing.T) {
	withScriptedServer(t, nil, func(s *scriptedServer) {
		s.follow("vvv")
		s.sendSnapshot(5)
		s.restartUnverified(divergence.IndexDigest{Index: 7, Digest: divergence.Digest{Commands: 1}})
		s.sendSnapshot(9)
		s.read(raft.Stale).is("ok")
	})
}
