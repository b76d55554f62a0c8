package server

import (
	"errors"
	"fmt"
	"path/filepath"
	"strings"
	"testing"

	"github.com/driftless-raft/driftless/internal/datadir"
	"github.com/driftless-raft/driftless/raft"
	"github.com/driftless-raft/driftless/server/internal/applier"
	"github.com/driftless-raft/driftless/server/internal/divergence"
	"github.com/driftless-raft/driftless/server/internal/fixtures"
)

func TestARestartedServerContinuesOnceItHasTheDigestOfTheMajority(t *testing.T) {
	fixtures.RunInVirtualTime(t, func(t *testing.T) {
		b := storeWithDigests(t)
		s := b.file(datadir.Mismatch, b.digestFrom(2, 5, divergence.Digest{}).Encode(nil)).startStepped()
		for _, applied := range []raft.Index{4, 5, 6} {
			s.commitUpTo(applied)
			_, err := b.files.Stat(filepath.Join(b.path, datadir.Mismatch))
			if waits := applied < 5; s.failure() != nil || (err == nil) != waits || (s.comparison.check.Unverified.Index != 0) != waits {
				t.Errorf("at %d: failure %v, file %v, unverified %+v", applied, s.failure(), err, s.comparison.check.Unverified)
			}
		}
		s.ExpectLogged("with the right data")
	})
}

func TestARestartedServerStopsAgainUnlessItHasTheDigestOfTheMajority(t *testing.T) {
	fixtures.RunInVirtualTime(t, func(t *testing.T) {
		differs, skips := storeWithDigests(t), storeWithDigests(t).snapshot(6)
		differs.file(datadir.Mismatch, differs.digestFrom(2, 5, divergence.Digest{State: 1}).Encode(nil))
		skips.file(datadir.Mismatch, (&divergence.IndexDigest{Index: 5, Digest: skips.stateAt(6).Digest}).Encode(nil))
		for _, b := range []*storeBuilder{differs.hardState(1, 10), skips} {
			s := b.startStepped()
			s.stop()
			err := s.server.Wait()
			_, missing := b.files.Stat(filepath.Join(b.path, datadir.Mismatch))
			const want = "at index 5, as before it was started again. If a custom state machine depends on its host, " +
				"such as on the time zone, fix that first. To replace the server"
			if !errors.Is(err, ErrDiverged) || !strings.Contains(err.Error(), want) || missing != nil {
				t.Errorf("the server ends with %v; its file: %v", err, missing)
			}
		}
	})
}

func TestARestartedServerGivesNoPeerTheDataThatIsInDoubt(t *testing.T) {
	withSteppedServer(t, Config{}, func(s *steppedServer) {
		s.comparison.check.Unverified.Index = 5
		link := s.idleLinkTo(2)
		isSent := func(kind raft.MessageKind, index raft.Index) bool {
			s.Send(&raft.Message{Kind: kind, To: raft.Member{ID: 2}, Index: index, Last: index}, &raft.Payload{Snapshot: &raft.Snapshot{}})
			return len(takeFrames(link)) > 0
		}
		if isSent(raft.SnapshotChunk, 3) || isSent(raft.Append, 4) || !isSent(raft.Append, 5) {
			t.Error("in doubt, it must send the entries after 5 and no other data")
		}
		if s.comparison.clearMismatch(); !isSent(raft.Append, 4) {
			t.Error("it withholds verified entries")
		}
	})
}

func TestAMismatchThatCanNotBeStoredIsLogged(t *testing.T) {
	fixtures.RunInVirtualTime(t, func(t *testing.T) {
		b := storeWithDigests(t)
		s := b.startStepped()
		mustSucceed(t, b.files.MkdirAll(filepath.Join(b.path, datadir.Mismatch+".part"), 0o700))
		s.comparison.storeMismatch(divergence.IndexDigest{Index: 5})
		s.ExpectLogged("without the file", `WARN msg="the result of the consistency check can't be stored" error=`)
	})
}

func TestTheMismatchOfADeletedLogDoesNotStopANewMember(t *testing.T) {
	withScriptedServer(t, nil, func(s *scriptedServer) {
		majority := divergence.IndexDigest{Index: 1, Digest: divergence.Digest{Commands: 1}}
		s.must(s.files.write(filepath.Join(s.settings.Directory, datadir.Mismatch), majority.Encode(nil)))
		s.restart()
		s.follow("vvv")
		s.commitEntries(commandEntry("first"), commandEntry("later"))
		s.Equal("applied", s.machine.commands, []string{"first", "later"})
	})
}

func TestAMismatchStaysStoredUntilTheLeadersSnapshotIsDurable(t *testing.T) {
	for _, works := range []bool{true, false} {
		withSteppedServer(t, Config{}, func(s *steppedServer) {
			s.comparison.storeMismatch(divergence.IndexDigest{Index: 5, Digest: divergence.Digest{Commands: 1}})
			s.comparison.start()
			image, whole := leadersSnapshot(applier.NewState(&fixtures.Letters{Text: "the leader's"}), 20, 1)
			s.deliver(s.sender(2), raft.Message{Kind: raft.SnapshotChunk, Index: 20, LogTerm: 1, Bytes: uint32(len(image))}, raft.Payload{Snapshot: whole, Chunk: image})
			if !works {
				for range len(s.device.done) {
					done := <-s.device.done
					done.Err = errPower
					s.device.done <- done
				}
			}
			s.apply()
			_, missing := s.files.Stat(filepath.Join(s.config.Directory, datadir.Mismatch))
			s.log.Stored(&s.stored)
			durable, _ := s.log.Durable()
			s.Equal("applied, durable, the file is gone", []any{s.state.Applied, durable == s.stored.Written, missing != nil}, []any{20, works, works})
		})
	}
}

func TestALeaderThatCanNotVerifyItselfSaysSoAndHasAPeerLead(t *testing.T) {
	withSteppedServer(t, Config{}, func(s *steppedServer) {
		s.replicate(0, commandsOf(2, 1)...)
		s.electByTransfer()
		s.comparison.check.Unverified.Index = 9
		s.leaders.updateRole()
		s.sleep(steppedTimeout / 2)
		s.commitAll()
		s.sleep(steppedTimeout / 2)
		s.maintain()
		s.Equal("logged", strings.Contains(fmt.Sprint(s.Take("")), "this leader does not replicate its data"), true)
		s.comparison.check.Unverified.Index = 2 // as if server 2 were too few for a majority
		s.maintain()
		s.Equal("another transfer", s.driver.Transfer(firstIncarnation(3)).Code, raft.Transferring)
	})
}

func TestRecoveryWarnsOfADifferenceUntilAMajorityConfirmsTheData(t *testing.T) {
	fixtures.RunInVirtualTime(t, func(t *testing.T) {
		b := storeWithDigests(t)
		s := b.startStepped()
		for _, step := range []struct {
			digest *divergence.PeerDigest
			warns  bool
		}{{b.digestFrom(2, 5, divergence.Digest{State: 1}), true}, {b.digestFrom(3, 4, divergence.Digest{}), true}, {b.digestFrom(3, 5, divergence.Digest{}), false}} {
			s.commitUpTo(10)
			s.comparison.receiveDigest(step.digest)
			s.stop()
			found, err := b.settings.ReadForRecovery(new(fixtures.Letters), nil)
			if err != nil || errors.Is(found.Warning, errNoSnapshot) == step.warns {
				t.Errorf("after %+v: %+v, %v", step.digest, found, err)
			}
			s.restart()
		}
	})
}
