package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"slices"
	"strconv"
	"strings"
	"time"

	"google.golang.org/grpc"

	"github.com/driftless-raft/driftless/api"
	"github.com/driftless-raft/driftless/client"
	"github.com/driftless-raft/driftless/internal/errorinfo"
	"github.com/driftless-raft/driftless/internal/protocol"
)

// A membershipResult is the output of commands that change members or the leader.
type membershipResult struct {
	Cluster string `json:"cluster,omitempty"` // the cluster's number, in hexadecimal
	Server  uint32 `json:"server,omitempty"`  // the server concerned, or the new leader
	message string
}

func (a *membershipResult) writeText(out io.Writer) { fmt.Fprintln(out, a.message) }

type addCommand struct {
	Server        serverAddress `arg:"" placeholder:"ID=HOST:PORT" help:"ID that no member has, and the client address of the empty server."`
	Learner       bool          `help:"Add it as a learner, without a vote."`
	targetCluster `embed:""`
}

// Run adds a member.
func (a *addCommand) Run(s streams) error {
	a.newVoter = a.Server.id
	return a.withClient(s, func(ctx context.Context, c *client.Client, known *clusterContext) error {
		wanted, err := leaderToJoin(ctx, c, known, a.Server, false)
		if err != nil {
			return err
		}
		wanted.Learner = a.Learner
		return join(ctx, s, c, &a.targetCluster, a.Server, wanted)
	})
}

type replaceCommand struct {
	Server        serverAddress `arg:"" placeholder:"ID=HOST:PORT" help:"ID of the member to replace, and the client address of the empty server."`
	targetCluster `embed:""`
}

// Run replaces a member by a new incarnation with the same ID.
func (r *replaceCommand) Run(s streams) error {
	r.newVoter = r.Server.id
	return r.withClient(s, func(ctx context.Context, c *client.Client, known *clusterContext) error {
		wanted, err := leaderToJoin(ctx, c, known, r.Server, true)
		if err != nil {
			return err
		}
		return join(ctx, s, c, &r.targetCluster, r.Server, wanted)
	})
}

// join makes an empty server a member.
func join(ctx context.Context, s streams, c *client.Client, t *targetCluster, newMember serverAddress, wanted *api.JoinRequest) error {
	if _, err := awaitStatus(ctx, c, newMember.address); err != nil {
		return fmt.Errorf("no member was added: no server answers at %s: %s", newMember.address, messageOf(err))
	}
	connection, err := c.At(newMember.address)
	if err != nil {
		return err
	}
	joined, err := api.NewClusterClient(connection).Join(ctx, wanted, grpc.WaitForReady(true))
	if err != nil {
		return joinError(newMember.address, err)
	}
	return s.print(t.JSON, &membershipResult{
		Cluster: clusterName(joined.GetCluster()), Server: newMember.id,
		message: fmt.Sprintf("server %d is a member of cluster %s", newMember.id, clusterName(joined.GetCluster())),
	})
}

// joinError says how far a failed join has come.
func joinError(address string, err error) error {
	const again = "run the same command again to continue"
	switch reason, _ := errorinfo.Reason(err); {
	case reason == protocol.NotCaughtUp:
		return partialError{fmt.Errorf("the server at %s has become only a learner: %s; %s", address, messageOf(err), again)}
	case isOutcomeUnknown(err):
		return partialError{fmt.Errorf("the server at %s may have become a member: %s; %s", address, messageOf(err), again)}
	}
	return fmt.Errorf("the server at %s has not become a member: %s; %s", address, messageOf(err), again)
}

// ownStatus returns the status of the context's cluster. Servers of any cluster answer a request for their status, and a change
// of members must not rest on theirs.
func (c *clusterContext) ownStatus(ctx context.Context, from *client.Client) (*clusterStatus, error) {
	replies := pollCluster(ctx, from, c.Servers, false)
	now, err := replies.status()
	if err != nil {
		return nil, err
	}
	if doubt := c.doubtAbout(replies); doubt != "" {
		return nil, fmt.Errorf("nothing was done: %s: see 'driftless cluster status', and correct them with 'driftless context add'", doubt)
	}
	return now, nil
}

// doubtAbout says why the cluster that replies describe may not be the context's, or nothing. Until its first use, a context's
// cluster is that of most servers that answer, as for a client.
func (c *clusterContext) doubtAbout(replies clusterPoll) string {
	described, belong := replies.best().GetCluster(), map[uint64]int{}
	if c.Cluster != 0 && described != c.Cluster {
		return fmt.Sprintf("%s is for cluster %s, and not all of its addresses answer as that", c.Name, clusterName(c.Cluster))
	}
	for _, r := range replies {
		if cluster := r.answer.GetCluster(); r.given && cluster != 0 {
			belong[cluster]++
		}
	}
	for other, count := range belong {
		if c.Cluster == 0 && other != described && count >= belong[described] {
			return fmt.Sprintf("%s has addresses of both cluster %s and cluster %s", c.Name, clusterName(described), clusterName(other))
		}
	}
	return ""
}

// settledPollInterval is the time between two looks at a cluster whose members are not settled.
const settledPollInterval = 200 * time.Millisecond

// awaitSettled returns a status, or a later one, in which no change of members is under way: a removal may still be undone.
// A cluster without a leader is not waited for, since the chart's job must let an upgrade or rollback repair it.
func (c *clusterContext) awaitSettled(ctx context.Context, from *client.Client, now *clusterStatus) (*clusterStatus, error) {
	if now.Leader == 0 {
		return now, nil
	}
	for now.Leader == 0 || !now.Settled {
		if !sleep(ctx, settledPollInterval) {
			return nil, errors.New("no member was removed: the cluster's members are being changed")
		}
		if later, err := c.ownStatus(ctx, from); err == nil {
			now = later
		}
	}
	return now, nil
}

// leaderToJoin returns the request by which a new server can join through the leader. Its ID must be free or, for a
// replacement, that of a member that does not answer any more.
func leaderToJoin(ctx context.Context, c *client.Client, known *clusterContext, newMember serverAddress, replace bool) (*api.JoinRequest, error) {
	now, err := known.ownStatus(ctx, c)
	if err != nil {
		return nil, err
	}
	through, ids := "", make([]string, len(now.Servers))
	for i, s := range now.Servers {
		ids[i] = fmt.Sprint(s.ID)
		if s.Role != "" && (through == "" || s.ID == now.Leader) {
			through = s.ClientAddress
		}
	}
	if through == "" {
		return nil, errors.New("no server of the cluster answers")
	}
	at := slices.IndexFunc(now.Servers, func(s serverStatus) bool { return s.ID == newMember.id })
	alive := at >= 0 && now.Servers[at].Role != ""
	switch {
	case alive && now.Servers[at].ClientAddress == newMember.address: // this continues an earlier attempt
	case !replace && at >= 0:
		return nil, fmt.Errorf("there is a server %d already: choose another ID or, if that server is lost for good or has lost its disk, replace it", newMember.id)
	case replace && at < 0:
		return nil, fmt.Errorf("the cluster has no server %d to replace, only %s", newMember.id, strings.Join(ids, ", "))
	case replace && alive:
		return nil, fmt.Errorf("server %d is alive at %s: stop it before it is replaced", newMember.id, now.Servers[at].ClientAddress)
	}
	cluster, err := strconv.ParseUint(now.Cluster, 16, 64)
	return &api.JoinRequest{Through: through, Id: newMember.id, Cluster: cluster}, err
}

type promoteCommand struct {
	ID            uint32 `arg:"" help:"ID of the learner."`
	targetCluster `embed:""`
}

// Run gives a learner a vote.
func (p *promoteCommand) Run(s streams) error {
	p.newVoter = p.ID
	return p.withClient(s, func(ctx context.Context, c *client.Client, _ *clusterContext) error {
		err := c.Cluster(ctx, func(leader api.ClusterClient) error {
			_, err := leader.Promote(ctx, &api.PromoteRequest{Id: p.ID})
			return err
		})
		if err != nil {
			return err
		}
		return s.print(p.JSON, &membershipResult{Server: p.ID, message: fmt.Sprintf("server %d has a vote", p.ID)})
	})
}

type removeCommand struct {
	ID            uint32 `arg:"" optional:"" help:"ID of the member. A leader transfers leadership first."`
	Above         uint32 `placeholder:"ID" help:"For scripts: remove all members with a higher ID instead, if there are any."`
	targetCluster `embed:""`
}

// Validate is called by kong.
func (r *removeCommand) Validate() error {
	if (r.ID == 0) == (r.Above == 0) {
		return errors.New("name the server to remove: an ID, or --above")
	}
	return nil
}

// Run removes members.
func (r *removeCommand) Run(s streams) error {
	return r.withClient(s, func(ctx context.Context, c *client.Client, known *clusterContext) error {
		now, err := known.ownStatus(ctx, c)
		if err == nil && r.Above != 0 {
			now, err = known.awaitSettled(ctx, c, now)
		}
		if err != nil {
			return err
		}
		remaining := slices.Clone(now.Servers)
		leaving := slices.DeleteFunc(now.Servers, func(s serverStatus) bool { return s.ID != r.ID && (r.Above == 0 || s.ID <= r.Above) })
		if len(leaving) == 0 && r.Above == 0 {
			return fmt.Errorf("the cluster has no server %d", r.ID)
		}
		if len(leaving) == 0 && now.Leader == 0 {
			fmt.Fprintf(s.err, "driftless: no member was removed: the servers that answer know none above %d, but they have no leader, and may not know all\n", r.Above)
		}
		for i := range leaving {
			id := leaving[i].ID
			err := c.Cluster(ctx, func(leader api.ClusterClient) error {
				_, err := leader.Remove(ctx, &api.RemoveRequest{Id: id, Incarnation: leaving[i].incarnation})
				return err
			})
			if err != nil && i > 0 {
				return partialError{fmt.Errorf("server %d may still be a member: %s", id, messageOf(err))}
			}
			if err != nil {
				return err
			}
			if now, err := known.ownStatus(ctx, c); err == nil { // another command may have removed one, too
				remaining = now.Servers
			}
			remaining = slices.DeleteFunc(remaining, func(s serverStatus) bool { return s.ID == id && s.incarnation == leaving[i].incarnation })
			done := fmt.Sprintf("server %d is no member any longer: it can be stopped, and its directory deleted; %s", id, membersLeft(remaining))
			if slices.ContainsFunc(remaining, func(s serverStatus) bool { return s.ID == id }) {
				done = fmt.Sprintf("server %d was removed, but a member has that ID again: keep its directory; %s", id, membersLeft(remaining))
			}
			if err := s.print(r.JSON, &membershipResult{Server: id, message: done}); err != nil {
				return err
			}
		}
		return nil
	})
}

// membersLeft names the members of a cluster, and those that did not answer.
func membersLeft(servers []serverStatus) string {
	names := make([]string, len(servers))
	for i := range servers {
		names[i] = fmt.Sprint(servers[i].ID)
		if servers[i].Role == "" {
			names[i] += " (does not answer)"
		}
	}
	return "the members are now " + strings.Join(names, ", ")
}

type transferCommand struct {
	To            uint32 `arg:"" optional:"" help:"ID of the next leader (the other reachable voter with the longest log)."`
	targetCluster `embed:""`
}

// Run transfers leadership.
func (t *transferCommand) Run(s streams) error {
	return t.withClient(s, func(ctx context.Context, c *client.Client, _ *clusterContext) error {
		leads := uint32(0)
		err := c.Cluster(ctx, func(leader api.ClusterClient) error {
			answer, err := leader.Transfer(ctx, &api.TransferRequest{To: t.To})
			leads = answer.GetLeader()
			return err
		})
		if err != nil {
			return err
		}
		return s.print(t.JSON, &membershipResult{Server: leads, message: fmt.Sprintf("server %d leads", leads)})
	})
}
