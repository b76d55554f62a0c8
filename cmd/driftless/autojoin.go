package main

import (
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"log/slog"
	"time"

	"github.com/driftless-raft/driftless/api"
	"github.com/driftless-raft/driftless/raft"
	"github.com/driftless-raft/driftless/service"
)

// Servers that a program starts, such as Kubernetes, join their cluster without further commands: with --join, --id and
// --wait they try until it succeeds.

const (
	joinRetryInterval = time.Second // between two attempts to join
	joinCheckTimeout  = 5 * time.Second
	joinTimeout       = 10 * time.Minute // a new member first gets a snapshot
)

// joinWithRetry returns once the server is a member: it already was, an operator has bootstrapped it or had it replace
// a member, or it has joined under a free ID.
func (c *serveCommand) joinWithRetry(ctx context.Context, running *service.Service, security func() *tls.Config, logger *slog.Logger) error {
	for lastError := ""; ; {
		wanted, err := c.joinRequest(ctx, running, security)
		if err == nil && wanted.GetThrough() == "" {
			return nil
		}
		if err == nil {
			joining, cancel := context.WithTimeout(ctx, joinTimeout)
			err = c.join(joining, running, wanted, logger)
			cancel()
		}
		if err == nil {
			return nil
		}
		if ctx.Err() == nil && err.Error() != lastError {
			lastError = err.Error()
			logger.Info("this server waits", "because", lastError,
				"if there never was a cluster", fmt.Sprintf("driftless cluster bootstrap … %d=%s …", c.ID, c.clientAddress()),
				"if it has lost its disk", fmt.Sprintf("driftless cluster replace %d=%s", c.ID, c.clientAddress()))
		}
		if !sleep(ctx, joinRetryInterval) {
			return nil
		}
	}
}

// joinRequest names the leader to join through, or none if the server is a member. An error names the obstacle.
func (c *serveCommand) joinRequest(ctx context.Context, running *service.Service, security func() *tls.Config) (*api.JoinRequest, error) {
	ctx, cancel := context.WithTimeout(ctx, joinCheckTimeout)
	defer cancel()
	own, err := running.Server().Status(ctx)
	switch {
	case err != nil:
		return nil, err
	case own.Identity.Cluster == 0:
		return c.checkJoin(ctx, security)
	case own.Leader.ID != 0: // the leader contacts only members
		return &api.JoinRequest{}, nil
	}
	asking, err := c.joinClient(security)
	if err != nil {
		return nil, err
	}
	defer asking.Close() //nolint:errcheck // no request is in flight
	cluster, err := awaitStatus(ctx, asking, c.Join)
	if err != nil {
		return nil, fmt.Errorf("the server at %s does not answer: %s", c.Join, messageOf(err))
	}
	leader, err := leaderIfNotMember(&own.Identity, uint64(own.Last), cluster)
	return &api.JoinRequest{Through: leader}, err
}

// leaderIfNotMember returns the leader's address if the cluster has no member with this identity, or an empty string if it has one.
// It takes the last index of this server's log, and the status of a server that knows the leader.
func leaderIfNotMember(own *raft.Identity, last uint64, cluster *api.StatusResponse) (string, error) {
	switch {
	case cluster.GetCluster() != own.Cluster:
		return "", fmt.Errorf("this server belongs to cluster %s, and there is only cluster %s", clusterName(own.Cluster), clusterName(cluster.GetCluster()))
	case cluster.GetLeader() == 0:
		return "", errors.New("no leader")
	case cluster.GetLeader() != cluster.GetId() && cluster.GetLast() < last: // it may still list the member that this one has replaced
		return "", fmt.Errorf("server %d, which was asked for the members, has a shorter log than this one", cluster.GetId())
	}
	leader := ""
	for _, m := range cluster.GetMembers() {
		switch {
		case m.GetId() == uint32(own.Self.ID) && m.GetIncarnation() == own.Self.Incarnation:
			return "", nil
		case m.GetId() == uint32(own.Self.ID):
			return "", errors.New("this server was replaced by another one: to join again, move its directory away")
		case m.GetId() == cluster.GetLeader():
			leader = m.GetClientAddress()
		}
	}
	return leader, nil
}
