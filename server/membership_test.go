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

func TestJoinReturnsOnceTheIdentityIsDurable(t *testing.T) {
	withCluster(t, 1, func(ctx context.Context, c *testCluster) error {
		s := c.at(1)
		s.crash()
		s.wipes++
		if err := s.open(); err != nil {
			return err
		}
		s.disk.hold()
		told := make(chan error, 1)
		go func() { told <- s.identify(contractMember(s.member()), nil) }()
		time.Sleep(time.Minute)
		select {
		case err := <-told:
			return fmt.Errorf("nothing is on its disk, and it says: %w", err)
		default:
		}
		s.disk.release()
		if err := <-told; err != nil {
			return err
		}
		s.crash()
		if err := s.open(); err != nil {
			return err
		}
		if s.server.loop.identity.Load() == nil {
			return errors.New("it has forgotten its identity")
		}
		return nil
	})
}

func TestASecondBootstrapIsRefused(t *testing.T) {
	withCluster(t, 3, func(ctx context.Context, c *testCluster) error {
		leader := c.leader(ctx)
		s := c.at(1 + leader.number%3)
		s.crash()
		if _, err := leader.server.Propose(ctx, []byte{1}); err != nil {
			return err
		}
		if err := leader.server.Compact(ctx); err != nil {
			return err
		}
		for status := (Status{}); status.First < 2; time.Sleep(unit) { // until others need the snapshot
			var err error
			if status, err = leader.server.Status(ctx); err != nil {
				return err
			}
		}
		identity := raft.Identity{Cluster: clusterNumber, Self: leader.member()}
		err := leader.server.Bootstrap(ctx, &identity, configuration([]contract.Member{contractMember(identity.Self)}, nil))
		if refused, is := errors.AsType[*Error](err); !is || refused.Code != raft.NotEmpty {
			return fmt.Errorf("the leader was told to found another cluster, and answered: %w", err)
		}
		if err := s.start(nil); err != nil {
			return err
		}
		return catchUp(ctx, s, leader) // by the snapshot
	})
}
