package service_test

import (
	"fmt"
	"strings"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"github.com/driftless-raft/driftless/api"
	"github.com/driftless-raft/driftless/internal/harness/memcluster"
	"github.com/driftless-raft/driftless/internal/harness/memfs"
	"github.com/driftless-raft/driftless/internal/harness/slow"
	"github.com/driftless-raft/driftless/internal/problems"
	"github.com/driftless-raft/driftless/raft"
	"github.com/driftless-raft/driftless/service/internal/expect"
	"github.com/driftless-raft/driftless/service/internal/fixtures"
)

func (h *harmedCluster) snapshotsTaken(id raft.ID) int {
	return len(h.Logged(id).Lines("took a snapshot"))
}

// failSnapshotReads makes each snapshot of a server unreadable, for as long as the result is set.
func (h *harmedCluster) failSnapshotReads(id raft.ID) *atomic.Bool {
	fails := new(atomic.Bool)
	fails.Store(true)
	h.Disk(id).SetFailure(func(o memfs.Operation) error {
		// An open file keeps the name under which it was created.
		if fails.Load() && o.Kind == memfs.Read && strings.Contains(o.Path, "temporary-") {
			return syscall.EIO
		}
		return nil
	})
	return fails
}

// leaveBehind stops server 3, and cuts the others' logs, so that server 3 needs a snapshot of the very last entry.
func (h *harmedCluster) leaveBehind() {
	h.Helper()
	h.Kill(3)
	delete(h.Services, 3)
	h.write(1)
	time.Sleep(5 * time.Second)
	h.snapshot()
}

func (h *harmedCluster) expectToCatchUpWithin(limit time.Duration) {
	h.Helper()
	time.Sleep(limit)
	if got, want := h.Status(3).Applied, h.Status(1).Applied; got != want {
		h.Fatalf("server 3 has applied %d entries, want %d", got, want)
	}
}

func TestAnIdleLeaderReplacesTheDamagedSnapshotThatAFollowerNeeds(t *testing.T) {
	withFilesToHarm(t, 3, "store", func(h *harmedCluster) {
		// With less room than for a whole message, the core would not keep a snapshot for the peer that is receiving it.
		h.segmentBytes = 4 << 20
		h.Restart(1)
		time.Sleep(5 * time.Second)
		fixtures.ExpectTransfer(h.Cluster, h.Leader(), 1, 1)
		h.leaveBehind()
		defer fixtures.ExpectSameTerm(h.Cluster)()
		h.harm(1, flipped, h.names(1, "snapshot-*")...)
		h.Start(3)
		h.expectToCatchUpWithin(5 * time.Second)
		fixtures.ExpectLogged(h.Cluster, 1, "the snapshot is damaged", 1)
		h.expectNoWarning()
	})
}

func TestIdleServersReplaceSnapshotsThatWereAllLost(t *testing.T) {
	for _, how := range []harm{emptied, cutShort, "removed"} {
		withFilesToHarm(t, 3, "store", func(h *harmedCluster) {
			h.snapshot()
			time.Sleep(time.Second)
			for id := range h.Services {
				if name := h.names(id, "snapshot-*")[0]; how == "removed" {
					expect.Success(h, h.Files(id).Remove(memcluster.Path(name)))
				} else {
					h.harm(id, how, name)
				}
			}
			time.Sleep(10 * time.Second)
			h.expectToSurviveAPowerFailure()
		})
	}
}

func TestAnIdleFollowerReportsItsLostSnapshotUntilTheNextWrite(t *testing.T) {
	withFilesToHarm(t, 3, "store", func(h *harmedCluster) {
		h.snapshot()
		time.Sleep(time.Second)
		h.harm(2, emptied, h.names(2, "snapshot-*")...)
		time.Sleep(slow.Pick(time.Minute, time.Hour))
		if h.finding(problems.DamagedSnapshot.Name) == nil {
			h.Errorf("got the warnings %q, want a damaged snapshot", h.status().Warnings)
		}
		fixtures.ExpectLogged(h.Cluster, 2, "the snapshot is damaged", 1)
		_, err := fixtures.ClusterServerOf(h.Cluster, 2).Snapshot(h.Ctx, &api.SnapshotRequest{})
		if !strings.Contains(fmt.Sprint(err), "the snapshot is damaged") {
			h.Errorf("got %v for a snapshot, want an error that names the damage", err)
		}
		h.write(1)
		time.Sleep(time.Second)
		h.expectToSurviveAPowerFailure()
	})
}

func TestDisksThatDamageEverySnapshotCostFewSnapshots(t *testing.T) {
	// The pauses are 0, 1, 2, 4 seconds and so on, up to five minutes.
	lasts, most := slow.Pick(time.Minute, time.Hour), slow.Pick(7, 21)
	withFilesToHarm(t, 3, "store", func(h *harmedCluster) {
		before := map[raft.ID]int{1: h.snapshotsTaken(1), 2: h.snapshotsTaken(2), 3: h.snapshotsTaken(3)}
		for begun, writes := time.Now(), 0; time.Since(begun) < lasts; time.Sleep(2 * time.Second) {
			for id := range h.Services {
				h.harm(id, emptied, h.names(id, "snapshot-*")...)
			}
			if writes++; writes%10 == 0 {
				h.write(1)
			}
		}
		for id := range h.Services {
			if got := h.snapshotsTaken(id) - before[id]; got < 3 || got > most {
				h.Errorf("server %d: got %d snapshots in %v, want 3 to %d", id, got, lasts, most)
			}
		}
		time.Sleep(min(lasts, 5*time.Minute) + 10*time.Second)
		h.expectToSurviveAPowerFailure()
	})
}

func TestALeaderThatCanReadNoSnapshotServesAndBacksOffUntilItsDiskIsRepaired(t *testing.T) {
	lasts, most := slow.Pick(time.Minute, time.Hour), slow.Pick(7, 21)
	withFilesToHarm(t, 3, "store", func(h *harmedCluster) {
		h.leaveBehind()
		before, fails := h.snapshotsTaken(1), h.failSnapshotReads(1)
		h.Start(3)
		for range 6 {
			time.Sleep(lasts / 6)
			h.write(1)
		}
		if got := h.snapshotsTaken(1) - before; got < 3 || got > most {
			h.Errorf("got %d snapshots in %v, want 3 to %d", got, lasts, most)
		}
		if h.finding(problems.DamagedSnapshot.Name) == nil {
			h.Errorf("got the warnings %q, want a damaged snapshot", h.status().Warnings)
		}
		fails.Store(false)
		h.expectToCatchUpWithin(min(lasts, 5*time.Minute) + 10*time.Second)
		h.expectToSurviveAPowerFailure()
	})
}

// Without a quorum nothing is committed, so the core accepts no new snapshot.
func TestASnapshotIsSentAgainAfterAReadErrorIfItCannotBeReplaced(t *testing.T) {
	withFilesToHarm(t, 3, "store", func(h *harmedCluster) {
		h.leaveBehind()
		fails := h.failSnapshotReads(1)
		h.Kill(2)
		h.Start(3)
		h.Until("the read has failed", func() bool { return len(h.Logged(1).Lines("the snapshot is damaged")) > 0 })
		fails.Store(false)
		h.expectToCatchUpWithin(5*time.Minute + 10*time.Second)
		h.expectAllWrites()
	})
}

func TestASegmentThatWasEmptiedStaysLostWhenItHasGrownBack(t *testing.T) {
	withFilesToHarm(t, 3, "store", func(h *harmedCluster) {
		h.segmentBytes = 1 << 20 // The log writes zeros ahead of its batches in such a segment, up to the segment's end.
		for id := range raft.ID(3) {
			h.Restart(id + 1)
		}
		h.write(20)
		time.Sleep(3 * time.Second)
		for id := range h.Services {
			h.harm(id, emptied, h.names(id, "log-*")[len(h.names(id, "log-*"))-2])
		}
		h.write(100) // This fills the segment before the servers look at their files again.
		time.Sleep(slow.Pick(time.Minute, time.Hour))
		if f := h.finding(problems.LostFile.Name); f == nil || len(f.Servers) != 3 {
			h.Errorf("got the warnings %q, want a lost file on all three servers", h.status().Warnings)
		}
		h.snapshot() // The problem's remedy advises this.
		time.Sleep(5 * time.Second)
		h.expectNoWarning()
		h.expectToSurviveAPowerFailure()
	})
}

// Segments are created, filled, truncated after a lost election and compacted, also with other sizes after a restart.
func TestTheOwnWorkOfTheLogLosesNoFile(t *testing.T) {
	withFilesToHarm(t, 3, "typed", func(h *harmedCluster) {
		for id := range h.Services {
			h.Disk(id).SetDelay(func(o memfs.Operation) time.Duration {
				if strings.Contains(o.Path, "log-") { // So listings overlap with the changes of the segments.
					return 10 * time.Millisecond
				}
				return 0
			})
		}
		for round, begun := 0, time.Now(); time.Since(begun) < slow.Pick(time.Minute, time.Hour); round++ {
			old := h.Leader()
			h.Isolate(old)
			if _, err := h.Services[old].Server().Propose(fixtures.WithTimeout(h.Cluster, 5*time.Second), []byte{0}); err == nil {
				h.Fatal("got a commit at an isolated leader, want an error")
			}
			time.Sleep(5 * time.Second)
			h.write(10)
			h.Network.Heal()
			time.Sleep(5 * time.Second)
			h.segmentBytes = 1 << (16 + (round+1)%2)
			h.Restart(raft.ID(1 + round%3))
			time.Sleep(5 * time.Second)
			h.snapshot()
		}
		for id := range h.Services {
			h.Disk(id).SetDelay(nil)
			fixtures.ExpectLogged(h.Cluster, id, problems.LostFile.Event, 0)
			fixtures.ExpectLogged(h.Cluster, id, problems.DamagedSnapshot.Event, 0)
		}
	})
}

func TestAServerThatCannotStartFromItsSnapshotSaysWhatToDo(t *testing.T) {
	withFilesToHarm(t, 1, "store", func(h *harmedCluster) {
		h.write(1500) // The state machine sees the first bytes long before the digest is checked at the end.
		h.snapshot()
		time.Sleep(time.Second)
		h.Kill(1)
		name := h.names(1, "snapshot-*")[0]
		content, err := h.ReadFile(1, memcluster.Path(name))
		expect.Success(h, err)
		for _, at := range []int{0, 4, 8, 12, 16, 24, 40, 100, 4096, len(content) / 2, len(content) - 1} {
			garbage := strings.Repeat("\xff", min(1024, len(content)-at))
			h.WriteFile(1, memcluster.Path(name), []byte(string(content[:at])+garbage+string(content[at+len(garbage):])))
			got := h.TryStart(1)
			if got == nil {
				got = h.Services[1].Server().Wait()
				_ = h.Services[1].Close(h.Ctx) // It returns the same error.
			}
			for _, want := range []string{name, "driftless cluster replace", "driftless cluster recover"} {
				if !strings.Contains(fmt.Sprint(got), want) {
					h.Errorf("with garbage at %d: got %v, want %q", at, got, want)
				}
			}
		}
		h.WriteFile(1, memcluster.Path(name), content)
		h.Start(1)
		h.write(1)
	})
}
