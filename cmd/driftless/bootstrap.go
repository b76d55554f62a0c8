package main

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
)

// A clusterPlan describes a new cluster: its number, and its initial members with their incarnations, all random.
type clusterPlan struct {
	Cluster uint64          `json:"cluster"`
	Members []initialMember `json:"members"`

	restore *api.BackupSummary // the backup that the cluster waits for; nil: it serves clients at once
}

type initialMember struct {
	ID          uint32 `json:"id"`
	Incarnation uint32 `json:"incarnation"`
	address     string // for peers; empty: it is in their settings
}

func planCluster(ids ...uint32) *clusterPlan {
	return randomPlan(rand.New(rand.NewPCG(rand.Uint64(), rand.Uint64())), ids)
}

func randomPlan(from *rand.Rand, ids []uint32) *clusterPlan {
	f := &clusterPlan{Cluster: 1 + from.Uint64N(1<<64-1)}
	for _, id := range ids {
		f.Members = append(f.Members, initialMember{ID: id, Incarnation: 1 + from.Uint32N(1<<32-1)})
	}
	return f
}

// setAddresses notes the peer addresses of the initial members, from their answers. Two with the same address are one server,
// or could never reach each other. Two with different kinds of state machine would stop at the first command.
func (f *clusterPlan) setAddresses(now []*api.StatusResponse) error {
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

// checkDistinctIDs returns an error if two initial members have the same ID.
func checkDistinctIDs(initial []serverAddress) error {
	known := map[uint32]string{}
	for _, one := range initial {
		if other, taken := known[one.id]; taken {
			return fmt.Errorf("the servers at %s and %s can't both be %d: each needs an ID of its own", other, one.address, one.id)
		}
		known[one.id] = one.address
	}
	return nil
}

// bootstrap bootstraps one initial member. It may be repeated. Only the process that has reported the status accepts it:
// while the caller stalls, the server may become a member, vote, and lose its disk.
func (f *clusterPlan) bootstrap(ctx context.Context, c *client.Client, server serverAddress, empty *api.StatusResponse, options ...grpc.CallOption) error {
	connection, err := c.At(server.address)
	if err != nil {
		return err
	}
	request := &api.BootstrapRequest{Cluster: f.Cluster, Id: server.id, Restore: f.restore, Process: empty.GetProcess()}
	for _, m := range f.Members {
		request.Members = append(request.Members, &api.Member{Id: m.ID, Incarnation: m.Incarnation, Address: m.address})
	}
	_, err = api.NewClusterClient(connection).Bootstrap(ctx, request, options...)
	return err
}

type bootstrapCommand struct {
	Servers       []serverAddress `arg:"" placeholder:"ID=HOST:PORT" help:"All first members, with chosen IDs and client addresses."`
	Once          string          `placeholder:"NAME" help:"For scripts: a unique name for this cluster. The command can then be repeated until it succeeds, and keeps a cluster that exists. If all named servers have lost their disks, it may create an empty one; also if most have, and the others have the lowest IDs and have never seen an election."`
	targetCluster `embed:"" set:"timeout=Time to wait for each step"`
}

// Validate is called by kong.
func (b *bootstrapCommand) Validate() error { return checkDistinctIDs(b.Servers) }

// Run creates a cluster.
func (b *bootstrapCommand) Run(s streams) error {
	b.servers = b.Servers // instead of the context's servers
	if b.Once != "" {
		return b.bootstrapOnce(s)
	}
	return b.run(s, func(ctx context.Context, c *client.Client) error {
		f, err := b.createCluster(ctx, c, nil)
		if err != nil {
			return err
		}
		return s.print(b.JSON, &membershipResult{Cluster: clusterName(f.Cluster), message: fmt.Sprintf("created cluster %s of %d servers", clusterName(f.Cluster), len(b.Servers))})
	})
}

// run calls a function with a client. The wait for the dials of peers does not count against the timeout, which may be shorter.
func (b *bootstrapCommand) run(s streams, do func(context.Context, *client.Client) error) error {
	b.timeoutPerStep = true
	return b.withClient(s, func(ctx context.Context, c *client.Client, _ *clusterContext) error {
		err := do(ctx, c)
		if err != nil && errors.Is(context.Cause(ctx), context.DeadlineExceeded) {
			return fmt.Errorf("%w; the timeout of %v has passed", err, b.Timeout)
		}
		return err
	})
}

// sortedByID sorts initial members by ID. All commands begin with the same server: of two that run at the same time it
// refuses the second.
func sortedByID(initial []serverAddress) []serverAddress {
	return slices.SortedFunc(slices.Values(initial), func(one, other serverAddress) int { return cmp.Compare(one.id, other.id) })
}

var errHasCluster = errors.New("belongs to cluster")

// emptyStatuses waits for the status of each server, and returns an error unless all are empty.
func emptyStatuses(ctx context.Context, c *client.Client, servers []serverAddress) ([]*api.StatusResponse, error) {
	now := make([]*api.StatusResponse, len(servers))
	for i, one := range servers {
		var err error
		switch now[i], err = awaitStatus(ctx, c, one.address); {
		case err != nil:
			return nil, fmt.Errorf("no cluster was created: server %d does not answer at %s: %s", one.id, one.address, messageOf(err))
		case now[i].GetCluster() != 0:
			return nil, fmt.Errorf("no cluster was created: the server at %s %w %s already", one.address, errHasCluster, clusterName(now[i].GetCluster()))
		}
	}
	return now, nil
}

// createCluster creates a cluster if all named servers are empty, can be reached, and are in no cluster's use. If it is
// for a backup, it serves no clients until that is restored, unless a server of 0.6.0 is among them.
func (t *targetCluster) createCluster(ctx context.Context, c *client.Client, backup *api.BackupSummary) (*clusterPlan, error) {
	servers := sortedByID(t.servers)
	now, err := t.checkNotMembers(ctx, c, servers)
	if err != nil {
		return nil, err
	}
	ids := make([]uint32, len(servers))
	for i, one := range servers {
		ids[i] = one.id
	}
	f := planCluster(ids...)
	if !slices.ContainsFunc(now, func(s *api.StatusResponse) bool { return s.GetNewestRelease() == 0 }) {
		f.restore = backup
	}
	if err := f.setAddresses(now); err != nil {
		return nil, err
	}
	for i, one := range servers {
		err := f.bootstrap(ctx, c, one, now[i], grpc.WaitForReady(true))
		switch {
		case err == nil:
		case i == 0 && !isOutcomeUnknown(err):
			return nil, fmt.Errorf("no cluster was created: the server at %s refuses it: %s", one.address, messageOf(err))
		case f.restore != nil:
			return nil, partialError{fmt.Errorf("the server at %s failed while the cluster was created: %s; if cluster %s answers 'driftless kv list', "+
				"another command has ended the restore: delete nothing of it; else "+startOver,
				one.address, messageOf(err), clusterName(f.Cluster))}
		default:
			return nil, partialError{fmt.Errorf("%d of %d servers had joined when the one at %s failed: %s; %s",
				i, len(servers), one.address, messageOf(err), partialBootstrapAdvice(i, len(servers), one, err))}
		}
	}
	t.pinCreatedCluster(ctx, c, f.Cluster)
	return f, nil
}

// startOver is the advice after a cluster was created in part. It deletes nothing: while this command has waited, another
// may have created or restored a cluster there.
const startOver = "move the directories away, keep them, and begin again"

// partialBootstrapAdvice explains how to continue if only some initial members were bootstrapped. A majority of them is a cluster
// that clients may already have written to.
func partialBootstrapAdvice(bootstrapped, all int, failed serverAddress, err error) string {
	if isOutcomeUnknown(err) { // the failed server may be bootstrapped, too
		bootstrapped++
	}
	if bootstrapped <= all/2 { // it was empty when this command began
		return fmt.Sprintf("another command may have created a cluster there at the same time: see its status, by 'driftless context add other %s' "+
			"and 'driftless cluster status', before anything is deleted; if there is no leader, "+startOver, failed.address)
	}
	return fmt.Sprintf("if 'driftless cluster status' shows a leader, the cluster is in use: delete nothing of it, and have the missing servers "+
		"join with empty directories, this one by 'driftless cluster replace %d=%s'; else "+startOver, failed.id, failed.address)
}
