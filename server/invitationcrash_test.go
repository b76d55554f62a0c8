package server_test

import (
	"sync/atomic"
	"testing"
	"time"

	"github.com/driftless-raft/driftless/internal/harness/memfs"
	"github.com/driftless-raft/driftless/internal/harness/memhosts"
	"github.com/driftless-raft/driftless/internal/harness/memnet"
	"github.com/driftless-raft/driftless/internal/harness/slow"
	"github.com/driftless-raft/driftless/raft"
)

func TestInviteIsRepairedByCallingAgainAfterAPowerCut(t *testing.T) {
	slow.Test(t)
	for _, replaces := range []bool{false, true} {
		for _, leaderCrashes := range []bool{false, true} {
			moments := 0
			for after, finished := time.Duration(0), false; !finished; after += time.Millisecond + after/8 {
				moments++
				withVirtualServers(t, func(v virtualServers) {
					all, id := v.startCluster(1, 3), raft.ID(4)
					if replaces {
						all[2].crash()
						all, id = all[:2], 3
					}
					for host := raft.ID(2); host <= 4; host++ {
						v.Network.Impair(memhosts.Host(1), memhosts.Host(host), memnet.Impairment{Delay: 2 * time.Millisecond})
						v.Network.Impair(memhosts.Host(host), memhosts.Host(1), memnet.Impairment{Delay: 2 * time.Millisecond})
					}
					fresh, result := v.startOn(4, id), make(chan error, 1)
					go func() { result <- all[0].Invite(v.within(10*time.Second), id, fresh.Address()) }()
					time.Sleep(after)
					finished = len(result) > 0
					victim := &fresh
					if leaderCrashes {
						victim = &all[0]
					}
					(*victim).crash()
					<-result
					*victim = v.startOn((*victim).host, (*victim).id)
					v.inviteAtAny(all, fresh)
					time.Sleep(time.Second) // A restarted voter needs a moment to hear from its leader.
					fresh.wantVoter(int(id))
				})
			}
			t.Logf("replaces %v, leader crashes %v: %d moments", replaces, leaderCrashes, moments)
		}
	}
}

// cutPowerBefore cuts the server's power before its disk's operation with the given number. The returned function
// reports whether that has happened.
func (s *invitee) cutPowerBefore(number int64) (hasCut func() bool) {
	var operations atomic.Int64
	disk := s.v.Disk(s.host)
	disk.SetDelay(func(memfs.Operation) time.Duration {
		if operations.Add(1) == number {
			s.process.Kill()
			disk.PowerCut()
		}
		return 0
	})
	return func() bool {
		disk.SetDelay(nil)
		return operations.Load() >= number
	}
}

func TestAPairIsCreatedByCallingAgainAfterAPowerCutBeforeAnyDiskOperation(t *testing.T) {
	slow.Test(t)
	for victim := range 2 {
		number := int64(1)
		for wasCut := true; wasCut; number++ {
			withVirtualServers(t, func(v virtualServers) {
				pair := []*invitee{v.startOn(1, 1), v.startOn(2, 2)}
				hasCut := pair[victim].cutPowerBefore(number)
				if pair[0].BootstrapAlone(v.within(5*time.Second), 1) == nil {
					_ = pair[0].Invite(v.within(5*time.Second), 2, pair[1].Address()) // The power cut may make it fail.
				}
				wasCut = hasCut()
				pair[victim].crash()
				pair[victim] = v.startOn(pair[victim].host, pair[victim].id)
				err := pair[0].BootstrapAlone(v.within(time.Minute), 1)
				if members := pair[0].status().Members; err != nil && len(members) < 2 {
					v.Fatalf("got %v with the members %v, want success", err, members)
				}
				leader := v.inviteAtAny(pair[:1], pair[1])
				_, err = leader.Propose(v.within(time.Minute), []byte("add"))
				v.succeed(err)
				pair[0].wantVoter(2)
				pair[1].wantVoter(2)
			})
		}
		t.Logf("server %d: %d moments", victim+1, number-1)
	}
}
