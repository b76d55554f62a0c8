package local

import (
	"context"
	"fmt"
	"slices"
	"time"

	"google.golang.org/grpc"

	"github.com/driftless-raft/driftless/client"
	"github.com/driftless-raft/driftless/internal/environment"
	"github.com/driftless-raft/driftless/internal/ops/formation"
	"github.com/driftless-raft/driftless/internal/ops/operator"
)

// ensureMember retries until a node is a member. Errors may be temporary: the node that it joins through may have lost its
// data, too.
func (c *Cluster) ensureMember(ctx context.Context, asking *client.Client, n localNode, nodes []localNode, notify func(string)) {
	reported := map[string]bool{}
	once := func(line string) {
		if !reported[line] {
			reported[line] = true
			notify(line)
		}
	}
	for {
		err := c.bootstrapOrJoin(ctx, asking, n, nodes, once)
		if err == nil || ctx.Err() != nil {
			return
		}
		once(fmt.Sprintf("node %d can't become a member yet: %s", n.id, operator.MessageOf(err)))
		if !environment.Sleep(ctx, admitRetryInterval) {
			return
		}
	}
}

// admitRetryInterval is the pause between attempts to make a node a member.
const admitRetryInterval = time.Second

// bootstrapOrJoin makes a node a member. It bootstraps a new node. A node that was bootstrapped and is empty again joins the
// others.
func (c *Cluster) bootstrapOrJoin(ctx context.Context, asking *client.Client, n localNode, nodes []localNode, notify func(string)) error {
	next := nodes[int(n.id)%len(nodes)]
	intent := formation.FollowRecord{Plan: c.Plan, ID: n.id, Handover: c.beginHandover(n.id), Through: next.clients}
	var servers []operator.Server
	for _, one := range nodes {
		if one.id == n.id || intent.Handover == formation.Perhaps {
			servers = append(servers, operator.Server{ID: one.id, Address: one.clients})
		}
	}
	session := operator.Session{Client: asking}
	step, err := session.Decide(ctx, intent, servers)
	if err != nil {
		return err
	}
	joins := step.Verdict == formation.Act && step.Requests[0].Join != nil
	if step.Verdict == formation.Act && !joins {
		err = session.Send(ctx, step.Requests[0], grpc.WaitForReady(true))
	}
	// Record this before joining, because other commands wait for the record, but need not wait for a join.
	if err == nil && intent.Handover != formation.Certainly {
		err = c.markBootstrapped(n.id)
	}
	if err != nil || !joins {
		return err
	}
	notify(fmt.Sprintf("node %d has lost its data, and joins the others again; if most have lost theirs, %s",
		n.id, c.resetAdvice(next.id)))
	if err := session.Send(ctx, step.Requests[0]); err != nil {
		return err
	}
	notify(fmt.Sprintf("node %d is a member again", n.id))
	return nil
}

// beginHandover returns whether a node has already received the plan. The caller is about to send the plan, so later
// calls never return [formation.Never] for that node.
func (c *Cluster) beginHandover(id uint32) formation.Handover {
	c.mutex.Lock()
	defer c.mutex.Unlock()
	switch at := slices.Index(c.untried, id); {
	case slices.Contains(c.Bootstrapped, id):
		return formation.Certainly
	case at >= 0:
		c.untried = slices.Delete(c.untried, at, at+1)
		return formation.Never
	}
	return formation.Perhaps
}

// markBootstrapped records that a node has the plan.
func (c *Cluster) markBootstrapped(id uint32) error {
	c.mutex.Lock()
	defer c.mutex.Unlock()
	c.Bootstrapped = append(c.Bootstrapped, id)
	err := c.Save()
	if err != nil {
		// Other commands read the file, so undo the change in memory and let the caller retry.
		c.Bootstrapped = c.Bootstrapped[:len(c.Bootstrapped)-1]
	}
	return err
}
