package server

import (
	"context"
	"fmt"
	"io"
	"net"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/driftless-raft/driftless/contract"
	"github.com/driftless-raft/driftless/internal/recording"
	"github.com/driftless-raft/driftless/raft"
	"github.com/driftless-raft/driftless/server/internal/fixtures"
)

func TestCloseDoesNotWaitForAHandshake(t *testing.T) {
	fixtures.RunInVirtualTime(t, func(t *testing.T) {
		config := inMemory(&Config{Peers: map[raft.ID]string{2: "2"}, ElectionTimeout: time.Minute})
		config.host.dial = func(context.Context, string) (net.Conn, error) {
			near, far := net.Pipe()
			go func() { _, _ = io.Copy(io.Discard, far) }()
			return near, nil
		}
		s, err := New(config, contract.NewMachine())
		if err != nil {
			t.Fatal(err)
		}
		if err := (&runningServer{server: auditedServer{Server: s}}).identify(contract.Member{Server: 1}, []contract.Member{{Server: 1}, {Server: 2}}); err != nil {
			t.Fatal(err)
		}
		synctest.Wait()
		begun := time.Now()
		if err := s.Close(t.Context()); err != nil {
			t.Error(err)
		}
		if took := time.Since(begun); took >= time.Second {
			t.Errorf("it took %v", took)
		}
	})
}

func TestALeaderIsElectedWithoutNewConnections(t *testing.T) {
	withCluster(t, 3, func(ctx context.Context, c *testCluster) error {
		leader := c.leader(ctx)
		time.Sleep(time.Second)
		c.dialsFail.Store(true)
		leader.crash()
		return c.waitForLeader(ctx)
	})
}

func TestANewVoterHelpsToElectWithoutNewConnections(t *testing.T) {
	withCluster(t, 3, func(ctx context.Context, c *testCluster) error {
		leader := c.leader(ctx)
		s := c.at(1 + leader.number%3)
		voters, err := c.replace(ctx, s, leader, 0)
		if err != nil {
			return err
		}
		if err := leader.server.Change(ctx, configuration(append(voters, contractMember(s.member())), nil)); err != nil {
			return err
		}
		time.Sleep(time.Second)
		c.dialsFail.Store(true)
		leader.crash()
		return c.waitForLeader(ctx)
	})
}

func TestARemovedMemberIsNotDialled(t *testing.T) {
	withCluster(t, 3, func(ctx context.Context, c *testCluster) error {
		leader := c.leader(ctx)
		removed := c.at(1 + leader.number%3)
		var voters []contract.Member
		for _, s := range c.servers {
			if s != removed {
				voters = append(voters, contractMember(s.member()))
			}
		}
		if err := leader.server.Change(ctx, configuration(voters, nil)); err != nil {
			return err
		}
		removed.crash()
		time.Sleep(time.Minute)
		looks := func() int { return c.hosts.Network.Dials(removed.address()) }
		before := looks()
		time.Sleep(time.Minute)
		if more := looks() - before; more > 0 {
			return fmt.Errorf("it was looked for %d times within a minute", more)
		}
		return nil
	})
}

func TestALeaderRecordsThatAFollowersPortIsClosed(t *testing.T) {
	withCluster(t, 3, func(ctx context.Context, c *testCluster) error {
		c.showsClosedPorts.Store(true)
		leader, gone := c.leader(ctx), c.follower(ctx)
		gone.crash()
		isWanted := func(s recording.Sign) bool { return s.Kind == recording.PortClosed && int(s.Peer) == gone.number }
		var signs []recording.Sign
		for end := time.Now().Add(time.Minute); time.Now().Before(end); time.Sleep(unit) {
			err := leader.server.inLoop(ctx, func(m *mainLoop) { signs = slices.Clone(m.summaries.period.Signs) })
			if err != nil || slices.ContainsFunc(signs, isWanted) {
				return err
			}
		}
		return fmt.Errorf("got the signs %+v, want a closed port of server %d", signs, gone.number)
	})
}
