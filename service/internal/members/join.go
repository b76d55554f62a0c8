package members

import (
	"cmp"
	"context"
	"fmt"
	"math/rand/v2"

	"google.golang.org/grpc"

	"github.com/driftless-raft/driftless/api"
	"github.com/driftless-raft/driftless/internal/errorinfo"
	"github.com/driftless-raft/driftless/internal/hosting"
	"github.com/driftless-raft/driftless/internal/protocol"
	"github.com/driftless-raft/driftless/raft"
	"github.com/driftless-raft/driftless/service/internal/apierror"
	"github.com/driftless-raft/driftless/service/internal/poll"
	"github.com/driftless-raft/driftless/service/internal/requests"
)

// Join implements [api.ClusterServer].
func (c *Manager) Join(ctx context.Context, r *api.JoinRequest) (*api.JoinResponse, error) {
	own, err := c.ensureIdentity(ctx, r)
	if err != nil {
		return nil, err
	}
	wanted := &api.AddRequest{
		Id: uint32(own.Self.ID), Incarnation: own.Self.Incarnation, Voter: !r.GetLearner(),
		Address: c.address(), ClientAddress: c.config.Settings.ClientAddress,
	}
	for at, begun := r.GetThrough(), false; ; {
		connection, err := c.config.Connections.At(at)
		if err != nil {
			return nil, err
		}
		_, err = api.NewClusterClient(connection).Add(ctx, wanted)
		if err == nil {
			return &api.JoinResponse{Cluster: own.Cluster, Incarnation: own.Self.Incarnation}, nil
		}
		reason, details := errorinfo.Reason(err)
		if begun && reason != "" {
			err = markBegun(err)
		}
		begun = begun || reason == "" || reason == protocol.OutcomeUnknown || details[protocol.Begun] != ""
		at = cmp.Or(details[protocol.LeaderAddress], r.GetThrough())
		if apierror.IsFinal(err) {
			return nil, err
		}
		if late := poll.Pause(ctx, apierror.ShortRetryDelay); late != nil {
			return nil, err
		}
	}
}

// ensureIdentity gives an empty server an identity in the cluster of another one. It returns the identity that the
// server has.
func (c *Manager) ensureIdentity(ctx context.Context, r *api.JoinRequest) (raft.Identity, error) {
	status, err := c.server.Status(ctx)
	own := status.Identity
	if err != nil {
		return own, apierror.Of(err)
	}
	if own.Cluster != 0 {
		if r.GetId() != 0 && raft.ID(r.GetId()) != own.Self.ID {
			return own, apierror.New(protocol.OtherCluster, fmt.Sprintf("this server is already server %d of cluster %016x",
				own.Self.ID, own.Cluster))
		}
		if r.GetCluster() != 0 && r.GetCluster() != own.Cluster { // a leader of 0.6.0 would add it, and send clients here
			return own, apierror.New(protocol.WrongCluster,
				fmt.Sprintf("this server belongs to cluster %016x, not to %016x: name an empty one", own.Cluster, r.GetCluster()))
		}
		return own, nil
	}
	if r.GetId() == 0 {
		return own, apierror.New(protocol.BadRequest, "a server needs an ID other than 0")
	}
	connection, err := c.config.Connections.At(r.GetThrough())
	if err != nil {
		return own, err
	}
	known, err := api.NewClusterClient(connection).Status(ctx, &api.StatusRequest{}, grpc.WaitForReady(true))
	if err != nil {
		return own, err
	}
	if known.GetCluster() == 0 {
		return own, apierror.New(protocol.NoCluster, fmt.Sprintf("the server at %s belongs to no cluster yet", r.GetThrough()))
	}
	if r.GetCluster() != 0 && r.GetCluster() != known.GetCluster() {
		return own, apierror.New(protocol.WrongCluster,
			fmt.Sprintf("the server at %s now belongs to cluster %016x, not to %016x", r.GetThrough(), known.GetCluster(),
				r.GetCluster()))
	}
	ofCluster := hosting.Store
	if known.GetProgram() {
		ofCluster = hosting.Custom
	}
	if err := requests.CheckMachine(ofCluster, c.config.Requests.Kind()); err != nil {
		return own, err
	}
	if known.GetRestoring() {
		return own, apierror.New(protocol.Restoring, "the cluster is being restored: add servers when that has ended")
	}
	if err := c.checkOwnRules(ctx, r.GetThrough(), known); err != nil {
		return own, err
	}
	if err := awaitMajority(ctx, api.NewClusterClient(connection)); err != nil {
		return own, err
	}
	own = raft.Identity{
		Cluster: known.GetCluster(), Self: raft.Member{ID: raft.ID(r.GetId()), Incarnation: 1 + rand.Uint32N(1<<32-1)},
	}
	return own, apierror.Of(c.server.Join(ctx, &own))
}

// awaitMajority returns once a member has shown that its cluster can add a server. An identity in a cluster that is lost
// for good would keep this server out of its recovery.
func awaitMajority(ctx context.Context, member api.ClusterClient) error {
	for {
		_, err := member.Status(ctx, &api.StatusRequest{NeedsMajority: true})
		if err == nil || apierror.IsFinal(err) {
			return err
		}
		if late := poll.Pause(ctx, apierror.ShortRetryDelay); late != nil {
			return err
		}
	}
}
