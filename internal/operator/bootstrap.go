package operator

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"

	"google.golang.org/grpc"

	"github.com/driftless-raft/driftless/api"
	"github.com/driftless-raft/driftless/client"
	"github.com/driftless-raft/driftless/internal/clusterview"
	"github.com/driftless-raft/driftless/internal/wording"
)

// A Plan describes a new cluster: its number, and its initial members with their incarnations, all random.
type Plan struct {
	Cluster uint64          `json:"cluster"`
	Members []InitialMember `json:"members"`

	restore *api.BackupSummary // the backup that the cluster waits for; nil: it serves clients at once
}

type InitialMember struct {
	ID          uint32 `json:"id"`
	Incarnation uint32 `json:"incarnation"`
	address     string // for peers; empty: it is in their settings
}

func NewPlan(ids ...uint32) *Plan {
	return randomPlan(rand.New(rand.NewPCG(rand.Uint64(), rand.Uint64())), ids)
}

func randomPlan(from *rand.Rand, ids []uint32) *Plan {
	f := &Plan{Cluster: 1 + from.Uint64N(1<<64-1)}
	for _, id := range ids {
		f.Members = append(f.Members, InitialMember{ID: id, Incarnation: 1 + from.Uint32N(1<<32-1)})
	}
	return f
}

// setAddresses notes the peer addresses of the initial members, from their answers. Two with the same address are one server,
// or could never reach each other. Two with different kinds of state machine would stop at the first command.
func (f *Plan) setAddresses(now []*api.StatusResponse) error {
	found := map[string]uint32{}
	for i, one := range now {
		m := &f.Members[i]
		if one.GetProgram() != now[0].GetProgram() {
			return fmt.Errorf("no cluster was created: of %d and %d, one runs the key-value store and the other a program's own state machine", f.Members[0].ID, m.ID)
		}
		m.address = one.GetAddress()
		if other, taken := found[m.address]; taken && m.address != "" {
			return fmt.Errorf("no cluster was created: %d and %d are the same server or share the peer-address %s", other, m.ID, m.address)
		}
		found[m.address] = m.ID
	}
	return nil
}

// CheckDistinctIDs returns an error if two initial members have the same ID.
func CheckDistinctIDs(initial []Server) error {
	known := map[uint32]string{}
	for _, one := range initial {
		if other, taken := known[one.ID]; taken {
			return fmt.Errorf("the servers at %s and %s can't both be %d: each needs an ID of its own", other, one.Address, one.ID)
		}
		known[one.ID] = one.Address
	}
	return nil
}

// Bootstrap bootstraps one initial member. It may be repeated. Only the process that has reported the status accepts it:
// while the caller stalls, the server may become a member, vote, and lose its disk.
func (f *Plan) Bootstrap(ctx context.Context, c *client.Client, server Server, empty *api.StatusResponse, options ...grpc.CallOption) error {
	connection, err := c.At(server.Address)
	if err != nil {
		return err
	}
	request := &api.BootstrapRequest{Cluster: f.Cluster, Id: server.ID, Restore: f.restore, Process: empty.GetProcess()}
	for _, m := range f.Members {
		request.Members = append(request.Members, &api.Member{Id: m.ID, Incarnation: m.Incarnation, Address: m.address})
	}
	_, err = api.NewClusterClient(connection).Bootstrap(ctx, request, options...)
	return err
}

// Bootstrap creates a cluster of empty servers.
func (s *Session) Bootstrap(ctx context.Context, servers []Server) (*MembershipResult, error) {
	f, err := s.createCluster(ctx, servers, nil)
	if err != nil {
		return nil, err
	}
	name := wording.ClusterName(f.Cluster)
	return &MembershipResult{Cluster: name, message: fmt.Sprintf("created cluster %s of %d servers", name, len(servers))}, nil
}

// SortedByID sorts initial members by ID. All commands begin with the same server: of two that run at the same time it
// refuses the second.
func SortedByID(initial []Server) []Server {
	return slices.SortedFunc(slices.Values(initial), func(one, other Server) int { return cmp.Compare(one.ID, other.ID) })
}

var errHasCluster = errors.New("belongs to cluster")

// emptyStatuses waits for the status of each server, and returns an error unless all are empty.
func emptyStatuses(ctx context.Context, c *client.Client, servers []Server) ([]*api.StatusResponse, error) {
	now := make([]*api.StatusResponse, len(servers))
	for i, one := range servers {
		var err error
		switch now[i], err = clusterview.AwaitStatus(ctx, c, one.Address); {
		case err != nil:
			return nil, fmt.Errorf("no cluster was created: server %d does not answer at %s: %s", one.ID, one.Address, MessageOf(err))
		case now[i].GetCluster() != 0:
			return nil, fmt.Errorf("no cluster was created: the server at %s %w %s already", one.Address, errHasCluster, wording.ClusterName(now[i].GetCluster()))
		}
	}
	return now, nil
}

// createCluster creates a cluster if all named servers are empty, can be reached, and are in no cluster's use. If it is
// for a backup, it serves no clients until that is restored, unless a server of 0.6.0 is among them.
func (s *Session) createCluster(ctx context.Context, servers []Server, backup *api.BackupSummary) (*Plan, error) {
	servers = SortedByID(servers)
	now, err := s.checkNotMembers(ctx, servers)
	if err != nil {
		return nil, err
	}
	ids := make([]uint32, len(servers))
	for i, one := range servers {
		ids[i] = one.ID
	}
	f := NewPlan(ids...)
	if !slices.ContainsFunc(now, func(s *api.StatusResponse) bool { return s.GetNewestRelease() == 0 }) {
		f.restore = backup
	}
	if err := f.setAddresses(now); err != nil {
		return nil, err
	}
	for i, one := range servers {
		err := f.Bootstrap(ctx, s.Client, one, now[i], grpc.WaitForReady(true))
		switch {
		case err == nil:
		case i == 0 && !isOutcomeUnknown(err):
			return nil, fmt.Errorf("no cluster was created: the server at %s refuses it: %s", one.Address, MessageOf(err))
		case f.restore != nil:
			return nil, Partial(fmt.Errorf("the server at %s failed while the cluster was created: %s; if cluster %s answers 'driftless kv list', "+
				"another command has ended the restore: delete nothing of it; else "+startOver,
				one.Address, MessageOf(err), wording.ClusterName(f.Cluster)))

		default:
			return nil, Partial(fmt.Errorf("%d of %d servers had joined when the one at %s failed: %s; %s",
				i, len(servers), one.Address, MessageOf(err), partialBootstrapAdvice(i, len(servers), one, err)))

		}
	}
	if s.Created != nil {
		s.Created(ctx, f.Cluster)
	}
	return f, nil
}

// startOver is the advice after a cluster was created in part. It deletes nothing: while this command has waited, another
// may have created or restored a cluster there.
const startOver = "move the directories away, keep them, and begin again"

// partialBootstrapAdvice explains how to continue if only some initial members were bootstrapped. A majority of them is a cluster
// that clients may already have written to.
func partialBootstrapAdvice(bootstrapped, all int, failed Server, err error) string {
	if isOutcomeUnknown(err) { // the failed server may be bootstrapped, too
		bootstrapped++
	}
	if bootstrapped <= all/2 { // it was empty when this command began
		return fmt.Sprintf("another command may have created a cluster there at the same time: see its status, by 'driftless context add other %s' "+
			"and 'driftless cluster status', before anything is deleted; if there is no leader, "+startOver, failed.Address)
	}
	return fmt.Sprintf("if 'driftless cluster status' shows a leader, the cluster is in use: delete nothing of it, and have the missing servers "+
		"join with empty directories, this one by 'driftless cluster replace %d=%s'; else "+startOver, failed.ID, failed.Address)
}
