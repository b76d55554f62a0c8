package proccluster

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/driftless-raft/driftless/api"
	"github.com/driftless-raft/driftless/client"
	"github.com/driftless-raft/driftless/raft"
)

// Status asks the server at an address how it sees itself and the cluster.
func Status(ctx context.Context, c *client.Client, address string) (*api.StatusResponse, error) {
	connection, err := c.At(address)
	if err != nil {
		return nil, err
	}
	ctx, cancel := context.WithTimeout(ctx, time.Second)
	defer cancel()
	return api.NewClusterClient(connection).Status(ctx, &api.StatusRequest{})
}

// Leader waits until the servers at all addresses agree on one of them as
// leader and have all committed entries. It returns the leader's status. Other
// members may be down.
func Leader(ctx context.Context, c *client.Client, addresses []string) (leader *api.StatusResponse, err error) {
	err = Until(ctx, "stuck: the servers did not agree on a leader although no fault is active", func(ctx context.Context) bool {
		at, term, commit, asked := "", uint64(0), uint64(0), map[uint32]bool{}
		for _, address := range addresses {
			s, err := Status(ctx, c, address)
			if err != nil || s.GetLeader() == 0 || term != 0 && s.GetTerm() != term {
				return false
			}
			if s.GetLeader() == s.GetId() {
				at = address
			}
			term, commit, asked[s.GetId()] = s.GetTerm(), max(commit, s.GetCommit()), true
		}
		if at == "" {
			return false
		}
		var err error
		if leader, err = Status(ctx, c, at); err != nil || leader.GetRole() != raft.Leader.String() {
			return false
		}
		lags := func(m *api.Member) bool { return asked[m.GetId()] && m.GetMatch() < commit }
		return !slices.ContainsFunc(leader.GetMembers(), lags)
	})
	return leader, err
}

// Bootstrap creates a cluster with an ID, without an operator's program. A member's ID is its server's number.
func (c *Cluster) Bootstrap(ctx context.Context, through *client.Client, id uint64, members []*api.Member) error {
	for _, member := range members {
		connection, err := through.At(c.Servers[member.GetId()-1].ClientAddress)
		if err != nil {
			return err
		}
		request := &api.BootstrapRequest{Cluster: id, Id: member.GetId(), Members: members}
		if _, err := api.NewClusterClient(connection).Bootstrap(ctx, request); err != nil {
			return fmt.Errorf("server %d can't create the cluster: %w", member.GetId(), err)
		}
	}
	return nil
}

// Snapshot has the server take a snapshot and cut its log. It may refuse at first, if its disk was full just before.
func (s *Server) Snapshot(ctx context.Context, through *client.Client) error {
	connection, err := through.At(s.ClientAddress)
	if err != nil {
		return err
	}
	var refusal error
	err = Until(ctx, fmt.Sprintf("silent: server %d takes no snapshot", s.Number), func(ctx context.Context) bool {
		_, refusal = api.NewClusterClient(connection).Snapshot(ctx, &api.SnapshotRequest{})
		return refusal == nil
	})
	return errors.Join(err, refusal)
}
