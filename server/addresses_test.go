package server

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/driftless-raft/driftless/raft"
	"github.com/driftless-raft/driftless/server/internal/peers"
)

func TestAServerIsFoundAtItsNewAddress(t *testing.T) {
	withCluster(t, 3, func(ctx context.Context, c *testCluster) error {
		leader := c.leader(ctx)
		s := c.at(1 + leader.number%3)
		s.crash()
		s.addressOffset += 10
		if err := s.start(nil); err != nil {
			return err
		}
		return catchUp(ctx, s, leader)
	})
}

func TestServersThatAllRestartReadAddressesFromTheLog(t *testing.T) {
	withCluster(t, 3, func(ctx context.Context, c *testCluster) error {
		leader := c.leader(ctx)
		for _, s := range c.servers {
			if err := catchUp(ctx, s, leader); err != nil {
				return err
			}
		}
		players := c.servers
		for _, s := range players {
			s.crash()
		}
		c.servers = nil // so that no settings say where others are
		for _, s := range players {
			if err := s.start(nil); err != nil {
				return err
			}
		}
		c.servers = players
		return c.waitForLeader(ctx)
	})
}

func TestTwoServersCanSwapAddresses(t *testing.T) {
	withCluster(t, 3, func(ctx context.Context, c *testCluster) error {
		leader := c.leader(ctx)
		one, other := c.at(1+leader.number%3), c.at(1+(leader.number+1)%3)
		for _, shift := range []int{other.number - one.number, 0} {
			one.crash()
			other.crash()
			one.addressOffset, other.addressOffset = shift, -shift
			if err := errors.Join(one.start(nil), other.start(nil)); err != nil {
				return err
			}
			time.Sleep(100 * unit)
		}
		leader = c.leader(ctx)
		for _, s := range c.servers {
			if err := catchUp(ctx, s, leader); err != nil {
				return err
			}
		}
		return nil
	})
}

func TestServersThatMovedElectALeaderDespiteOldSettings(t *testing.T) {
	withCluster(t, 3, func(ctx context.Context, c *testCluster) error {
		leader := c.leader(ctx)
		for range 2 { // the second time nothing is written any more of where they are
			for i := range 2 {
				s := c.at(1 + (leader.number+i)%3)
				s.crash()
				s.addressOffset = 10 * (i + 1)
				if err := s.start(nil); err != nil {
					return err
				}
				if err := catchUp(ctx, s, leader); err != nil {
					return err
				}
			}
		}
		leader.crash()
		return c.waitForLeader(ctx)
	})
}

func TestAHandshakeOverridesAWrongAddressInTheLog(t *testing.T) {
	withCluster(t, 3, func(ctx context.Context, c *testCluster) error {
		leader := c.leader(ctx)
		s, other := c.at(1+leader.number%3), c.at(1+(leader.number+1)%3)
		if err := leader.server.Introduce(ctx, s.member().ID, other.address(), ""); err != nil {
			return err
		}
		return catchUp(ctx, s, c.leader(ctx))
	})
}

func TestAnAddressThatIsTooLongIsRefused(t *testing.T) {
	withCluster(t, 1, func(ctx context.Context, c *testCluster) error {
		leader := c.leader(ctx)
		ctx, cancel := context.WithTimeout(ctx, time.Minute)
		defer cancel()
		for _, length := range []int{peers.MaxAddressBytes + 1, 2 << 20} { // the second is longer than any message
			err := leader.server.Introduce(ctx, 2, strings.Repeat("a", length), "")
			if refused, is := errors.AsType[*Error](err); !is || refused.Code != raft.TooLarge {
				return fmt.Errorf("an address of %d bytes was answered with %w", length, err)
			}
		}
		_, err := leader.server.Propose(ctx, []byte{1})
		return err
	})
}

func TestAReplacementIsFoundAtItsOwnAddress(t *testing.T) {
	withCluster(t, 3, func(ctx context.Context, c *testCluster) error {
		leader := c.leader(ctx)
		_, err := c.replace(ctx, c.at(1+leader.number%3), leader, 10)
		return err
	})
}

func TestALearnerIsFoundAtItsNewAddress(t *testing.T) {
	withCluster(t, 3, func(ctx context.Context, c *testCluster) error {
		leader := c.leader(ctx)
		s := c.at(1 + leader.number%3)
		if _, err := c.replace(ctx, s, leader, 0); err != nil {
			return err
		}
		s.crash()
		s.addressOffset += 10
		if err := s.start(nil); err != nil {
			return err
		}
		return catchUp(ctx, s, leader)
	})
}

func TestALateMessageDoesNotRestoreAnOldAddress(t *testing.T) {
	withCluster(t, 3, func(ctx context.Context, c *testCluster) error {
		leader := c.leader(ctx)
		s := c.at(1 + leader.number%3)
		if _, err := c.replace(ctx, s, leader, 0); err != nil {
			return err
		}
		late := new(peers.Inbound)
		late.Frame.Message.From = s.member()
		if err := leader.server.inLoop(ctx, func(m *mainLoop) { late.Sender = m.transport.addresses.handshakes[s.member().ID] }); err != nil {
			return err
		}
		s.crash()
		s.addressOffset += 10
		if err := s.start(nil); err != nil {
			return err
		}
		if err := catchUp(ctx, s, leader); err != nil {
			return err
		}
		if err := leader.server.inLoop(ctx, func(m *mainLoop) { m.observe(late) }); err != nil {
			return err
		}
		return catchUp(ctx, s, leader)
	})
}
