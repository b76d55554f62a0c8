package server

import (
	"context"
	"errors"
	"fmt"
	"testing"
	"time"

	"github.com/driftless-raft/driftless/contract"
	"github.com/driftless-raft/driftless/raft"
)

const volumeBytes = 4 << 20 // 4,096 entries would take up to 12 times as much

// withVolumes is withCluster with disks of a limited size.
func withVolumes(t *testing.T, servers int, bytes uint64, do func(ctx context.Context, c *testCluster) error) {
	t.Helper()
	withCluster(t, servers, func(ctx context.Context, c *testCluster) error {
		for _, s := range c.servers {
			s.crash()
			volumes.Store(s.directory(), newVolume(1<<40)) // what is there already counts as nothing
			defer volumes.Delete(s.directory())
		}
		for _, s := range c.servers {
			s.segmentBytes = 256 << 10
			if err := s.start(nil); err != nil {
				return err
			}
			s.disk.resize(bytes)
		}
		c.leader(ctx)
		return do(ctx, c)
	})
}

// proposePromptly proposes a command, and expects an answer within three election timeouts.
func proposePromptly(ctx context.Context, s auditedServer, command []byte) error {
	begun := time.Now()
	_, err := s.Propose(ctx, command)
	if took := time.Since(begun); took > 3*unit*time.Duration(contract.ElectionTimeout) {
		return fmt.Errorf("it took %v to answer: %w", took, err)
	}
	return err
}

// proposeUntilFull proposes commands until the leader refuses one for want of space, or gives up leadership for that.
func proposeUntilFull(ctx context.Context, leader *testServer) error {
	for range 1000 {
		err := proposePromptly(ctx, leader.server, make([]byte, 5000))
		if why, is := errors.AsType[*Error](err); is && (why.Code == raft.NoRoom || why.Code == raft.Transferring || why.Code == raft.NotLeader) {
			return nil
		}
		if err != nil {
			return err
		}
	}
	return errors.New("the log is never full")
}

func TestTheLogIsCutBeforeTheDiskIsFull(t *testing.T) {
	withVolumes(t, 3, volumeBytes, func(ctx context.Context, c *testCluster) error {
		leader := c.leader(ctx)
		for n := range 700 { // one at a time, each takes three blocks of the log
			if _, err := leader.server.Propose(ctx, []byte{1}); err != nil {
				return fmt.Errorf("command %d: %w", n, err)
			}
			time.Sleep(unit / 4)
		}
		return nil
	})
}

func TestCommandsAreRefusedWhileAMajorityHasNoSpace(t *testing.T) {
	withVolumes(t, 3, volumeBytes, func(ctx context.Context, c *testCluster) error {
		leader := c.leader(ctx)
		for _, s := range c.servers {
			if s != leader {
				s.disk.resize(0)
			}
		}
		unknown, refused := 0, 0
		for n := 0; refused < 3; n++ {
			err := proposePromptly(ctx, leader.server, make([]byte, 5000))
			var why *Error
			switch {
			case err == nil && n < 1000:
			case !errors.As(err, &why) || why.Code != raft.NoRoom:
				return fmt.Errorf("command %d: %w", n, err)
			case why.Unknown:
				unknown++
			default:
				refused++
			}
		}
		if unknown != 1 {
			return fmt.Errorf("the outcome of %d commands is unknown, and not that of one", unknown)
		}
		for _, s := range c.servers {
			err := s.server.Read(ctx, raft.Linearizable, func() {})
			var why *Error
			if err != nil && (!errors.As(err, &why) || why.Leader != leader.member().ID) { // it may lack the latest entries
				return fmt.Errorf("a read at server %d: %w", s.number, err)
			}
			s.disk.resize(volumeBytes)
		}
		time.Sleep(time.Second)
		return proposePromptly(ctx, c.leader(ctx).server, make([]byte, 5000))
	})
}

func TestAReadAtAServerWithoutSpaceIsRedirectedToTheLeader(t *testing.T) {
	for _, bytes := range []int{5000, 60_000} { // the long ones leave room for short ones
		withVolumes(t, 3, volumeBytes, func(ctx context.Context, c *testCluster) error { return readWithoutSpace(ctx, c, bytes) })
	}
}

func readWithoutSpace(ctx context.Context, c *testCluster, bytes int) error {
	leader := c.leader(ctx)
	full := c.at(1 + leader.number%3)
	full.disk.resize(0)
	for range 100 {
		time.Sleep(unit)
		if _, err := leader.server.Propose(ctx, make([]byte, bytes)); err != nil {
			return err
		}
	}
	begun := time.Now()
	within, cancel := context.WithTimeout(ctx, 5*time.Second)
	defer cancel()
	var why *Error
	err := full.server.Read(within, raft.Linearizable, func() {})
	if !errors.As(err, &why) || why.Code != raft.NotLeader || why.Leader != leader.member().ID || time.Since(begun) > time.Second {
		return fmt.Errorf("after %v: %w", time.Since(begun), err)
	}
	return full.server.Read(ctx, raft.Stale, func() {})
}

func TestServersThatRestartOnFullDisksServeReadsAndRecover(t *testing.T) {
	withVolumes(t, 3, volumeBytes, func(ctx context.Context, c *testCluster) error {
		if err := proposeMany(c.leader(ctx), 64); err != nil {
			return err
		}
		for _, s := range c.servers {
			s.disk.resize(0)
		}
		if err := proposeUntilFull(ctx, c.leader(ctx)); err != nil {
			return err
		}
		for _, s := range c.servers {
			s.crash()
		}
		for _, s := range c.servers {
			if err := s.start(nil); err != nil {
				return err
			}
		}
		for served := false; !served; {
			err := c.leader(ctx).server.Read(ctx, raft.Linearizable, func() { served = true })
			if why, is := errors.AsType[*Error](err); err != nil && (!is || why.Code != raft.NotLeader) { // a full leader may give up leadership
				return err
			}
		}
		if err := proposeUntilFull(ctx, c.leader(ctx)); err != nil {
			return err
		}
		for _, s := range c.servers {
			s.disk.resize(volumeBytes)
		}
		time.Sleep(time.Second)
		return proposePromptly(ctx, c.leader(ctx).server, make([]byte, 5000))
	})
}

func TestALeaderWhoseLogIsMostlyFullTransfersLeadership(t *testing.T) {
	withVolumes(t, 3, volumeBytes, func(ctx context.Context, c *testCluster) error {
		full := c.leader(ctx)
		if err := errors.Join(proposeMany(full, 64), full.server.Compact(ctx)); err != nil {
			return err
		}
		time.Sleep(time.Second)   // until the log is cut
		full.disk.resize(1 << 20) // for as much of the log as stays behind a snapshot, and a few entries
		refused := 0
		for range 2000 {
			time.Sleep(unit / 10)
			_, err := full.server.Propose(ctx, []byte{1})
			why, is := errors.AsType[*Error](err)
			switch {
			case err == nil:
			case is && why.Code == raft.NoRoom:
				refused++
			default: // it leads no more
				return nil
			}
		}
		return fmt.Errorf("server %d has refused %d of 2000 commands, and leads", full.number, refused)
	})
}

// Server a has no space for entries, and server b none for the snapshot that it needs first.
func TestCommandsAreRefusedWhileAPeerHasNoSpaceForASnapshot(t *testing.T) {
	withVolumes(t, 3, volumeBytes, func(ctx context.Context, c *testCluster) error {
		leader := c.leader(ctx)
		a, b := c.at(1+leader.number%3), c.at(1+(leader.number+1)%3)
		b.crash()
		if err := proposeMany(leader, 256); err != nil {
			return err
		}
		for status := (Status{}); status.First < 200; time.Sleep(unit) {
			_ = leader.server.Compact(ctx) // one may be under way
			var err error
			if status, err = leader.server.Status(ctx); err != nil {
				return err
			}
		}
		b.disk.resize(0)
		a.disk.resize(0)
		if err := b.start(nil); err != nil {
			return err
		}
		b.disk.resize(0)
		for refused := 0; refused < 3; {
			err := proposePromptly(ctx, leader.server, make([]byte, 5000))
			if why, is := errors.AsType[*Error](err); is && why.Code == raft.NoRoom {
				refused++
			} else if err != nil {
				return err
			}
		}
		return nil
	})
}

func TestASnapshotIsAcceptedIfTheRestOfItFits(t *testing.T) {
	withVolumes(t, 1, volumeBytes, func(ctx context.Context, c *testCluster) error {
		s := c.leader(ctx)
		s.disk.resize(0)
		if err := proposeUntilFull(ctx, s); err != nil {
			return err
		}
		s.disk.resize(volumeBytes)
		snapshot := raft.Snapshot{Index: 1 << 20, Size: volumeBytes}
		return s.server.inLoop(ctx, func(m *mainLoop) {
			free, _ := m.disk.Free()
			for _, c := range []struct {
				offset uint64
				takes  bool
			}{{0, false}, {snapshot.Size - free/2, true}, {snapshot.Size - free, false}} {
				chunk := &inboundMessage{}
				chunk.frame.Message = raft.Message{Kind: raft.SnapshotChunk, Offset: c.offset}
				chunk.frame.Payload.Snapshot = &snapshot
				if m.hasSpaceFor(chunk) != c.takes {
					t.Errorf("with %d bytes free a snapshot of %d is taken from %d on: %v", free, snapshot.Size, c.offset, !c.takes)
				}
				if !c.takes && m.snapshot.noSpace == nil {
					t.Error("nothing says why it is not taken")
				}
				m.snapshot.noSpace = nil
			}
		})
	})
}
