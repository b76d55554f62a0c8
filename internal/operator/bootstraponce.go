package operator

import (
	"cmp"
	"context"
	"crypto/sha256"
	"fmt"
	"math/rand/v2"
	"slices"
	"time"

	"github.com/driftless-raft/driftless/api"
	"github.com/driftless-raft/driftless/client"
	"github.com/driftless-raft/driftless/internal/apistatus"
	"github.com/driftless-raft/driftless/internal/clusterview"
	"github.com/driftless-raft/driftless/internal/environment"
	"github.com/driftless-raft/driftless/internal/wording"
)

// BootstrapOnce creates a cluster of servers that are just being started. With the same name, it may be repeated until
// it succeeds.
func (s *Session) BootstrapOnce(ctx context.Context, name string, servers []Server) (*MembershipResult, error) {
	servers = SortedByID(servers)
	ids := make([]uint32, len(servers))
	for i, one := range servers {
		ids[i] = one.ID
	}
	now, err := s.statusesAfterDials(ctx, servers)
	if err != nil {
		return nil, err
	}
	f, other, err := namedPlan(name, ids, now)
	if err != nil {
		return nil, err
	}
	if other != 0 {
		return &MembershipResult{Cluster: wording.ClusterName(other), message: fmt.Sprintf("no cluster was created: cluster %s is there already", wording.ClusterName(other))}, nil
	}
	if f.Cluster == NamedPlan060(name, ids).Cluster {
		s.warnf("all clusters that 0.6.0 created with --once %s and these IDs have the number %s, and can't be told apart: "+
			"they must share neither clients nor backup-to", name, wording.ClusterName(f.Cluster))
	}
	if !slices.ContainsFunc(now, func(one *api.StatusResponse) bool { return one.GetCluster() != 0 }) {
		if _, err := s.checkNotMembers(ctx, servers); err != nil { // it may wait, which is harmless only for a new plan
			return nil, err
		}
	}
	if err := f.setAddresses(now); err != nil {
		return nil, err
	}
	elected := ""
	for i, one := range now {
		if one.GetTerm() > 0 {
			elected = servers[i].Address
		}
	}
	if elected == "" && f.hasLostMajority(now) {
		return nil, fmt.Errorf("nothing was done: most of these servers have lost their disks, and cluster %s may have served without the rest: "+
			"start its other members, or see 'driftless cluster restore'; if it never had data, %s", wording.ClusterName(f.Cluster), startOver)
	}
	if id, planned := f.plannedElsewhere(now); elected == "" && id != 0 {
		return nil, fmt.Errorf("nothing was done: cluster %s was begun with server %d at the peer-address %s, which may have served: "+
			"name the same servers again, or wait for a leader; if it never had data, %s", wording.ClusterName(f.Cluster), id, planned, startOver)
	}
	if dialer := otherDialer(now); dialer != "" {
		return nil, fmt.Errorf("nothing was done: most of these servers are empty, and the server at %s takes one for a member, so they may have lost their disks: "+
			"see 'driftless cluster replace'; if its cluster is lost for good, stop it first", dialer)
	}
	for i, one := range servers {
		if isLearner(now[i], now) { // an interrupted join, or the operator's choice
			s.warnf("server %d has no vote: unless that is intended, run 'driftless cluster promote %[1]d'", one.ID)
			continue
		}
		if now[i].GetCluster() != 0 && (elected == "" || !f.IsJoining(now[i])) {
			continue
		}
		if err := f.bootstrapOrJoin(ctx, s.Client, one, now[i], elected); err != nil {
			return nil, Partial(fmt.Errorf("the server at %s is not a member yet: %s; run the same command again to continue", one.Address, MessageOf(err)))
		}
	}
	return &MembershipResult{Cluster: wording.ClusterName(f.Cluster), message: fmt.Sprintf("cluster %s has %d servers", wording.ClusterName(f.Cluster), len(ids))}, nil
}

// statusesAfterDials returns the current statuses. If they look like an interrupted run, it first waits until members that
// were added later can have dialled the empty servers.
func (s *Session) statusesAfterDials(ctx context.Context, servers []Server) ([]*api.StatusResponse, error) {
	for wait := (dialWait{}); ; wait.rounds++ {
		now, err := CurrentStatuses(ctx, s.Client, servers)
		if err != nil || !looksInterrupted(now) || wait.isOver(time.Now(), now, nil) {
			return now, err
		}
		s.Steps.restart()
		if !environment.Sleep(ctx, DialWaitPause) {
			return nil, context.Cause(ctx)
		}
	}
}

// looksInterrupted reports whether only a minority has a cluster, and has seen no election. The rest may also have held one,
// and lost their disks.
func looksInterrupted(now []*api.StatusResponse) bool {
	empty := 0
	for _, one := range now {
		if one.GetTerm() > 0 {
			return false
		}
		if one.GetCluster() == 0 {
			empty++
		}
	}
	return len(now)/2 < empty && empty < len(now)
}

// otherDialer returns the address of a server that disproves an interrupted run, if there is one: it dials an empty server,
// and is none of the named ones.
func otherDialer(now []*api.StatusResponse) string {
	if !looksInterrupted(now) {
		return ""
	}
	var named, dialers []string
	for _, one := range now {
		dialers = append(dialers, one.GetDialledBy()...)
		for _, m := range one.GetMembers() {
			named = append(named, m.GetClientAddress())
		}
	}
	return cmp.Or(slices.DeleteFunc(dialers, func(address string) bool { return slices.Contains(named, address) })...)
}

// hasLostMajority reports whether most initial members have got the plan and lost it. They may have held an election that
// the others have not seen. Servers get the plan in the order of their IDs, so an interrupted run leaves only the last ones
// empty. If exactly those have lost their disks, only [otherDialer] can show it.
func (f *Plan) hasLostMajority(now []*api.StatusResponse) bool {
	without := slices.DeleteFunc(slices.Clone(now), f.hasMember)
	return len(without) > len(now)/2 && slices.ContainsFunc(now[len(now)-len(without):], func(one *api.StatusResponse) bool { return one.GetCluster() != 0 })
}

// plannedElsewhere returns a member for which an earlier run has named another server than the empty one, and that server's
// address; or 0. Two servers with one identity could be in two majorities.
func (f *Plan) plannedElsewhere(now []*api.StatusResponse) (id uint32, address string) {
	for i, own := range now {
		for _, one := range now {
			planned := one.GetMembers()
			isListed := slices.ContainsFunc(planned, func(m *api.Member) bool { return m.GetAddress() == own.GetAddress() })
			isDialled := slices.ContainsFunc(planned, func(m *api.Member) bool { return slices.Contains(own.GetDialledBy(), m.GetClientAddress()) })
			if own.GetCluster() != 0 || isDialled && !isListed { // the setting peers may have another name for it
				continue
			}
			for _, m := range planned {
				if m.GetId() == f.Members[i].ID && m.GetAddress() != "" && m.GetAddress() != own.GetAddress() {
					return m.GetId(), m.GetAddress()
				}
			}
		}
	}
	return 0, ""
}

// IsJoining reports whether a server has got a new incarnation, and its join has ended before the leader added it.
func (f *Plan) IsJoining(own *api.StatusResponse) bool {
	return !f.hasMember(own) && own.GetLast() == 0
}

// isLearner reports whether a server is a learner in the newest of some statuses: its own may be behind.
func isLearner(own *api.StatusResponse, all []*api.StatusResponse) bool {
	newest := slices.MaxFunc(all, func(a, b *api.StatusResponse) int { return cmp.Compare(a.GetCommit(), b.GetCommit()) })
	return slices.ContainsFunc(newest.GetMembers(), func(m *api.Member) bool {
		return apistatus.IsFrom(own, m) && m.GetPart() == api.Member_LEARNER
	})
}

// hasMember reports whether a server is one of the initial members, with its first incarnation.
func (f *Plan) hasMember(server *api.StatusResponse) bool {
	return slices.ContainsFunc(f.Members, func(m InitialMember) bool { return m.ID == server.GetId() && m.Incarnation == server.GetIncarnation() })
}

// CurrentStatuses waits for all servers, and returns their statuses. All were read just now, and after each empty server was
// first seen empty. So if a leader was elected before a minority lost its disks, another server shows the term.
func CurrentStatuses(ctx context.Context, c *client.Client, servers []Server) ([]*api.StatusResponse, error) {
	addresses := make([]string, len(servers))
	for {
		earlier := make([]*api.StatusResponse, len(servers))
		for i, one := range servers {
			var err error
			addresses[i] = one.Address
			if earlier[i], err = clusterview.AwaitStatus(ctx, c, one.Address); err != nil {
				return nil, fmt.Errorf("no cluster was created: server %d does not answer at %s: %s", one.ID, one.Address, MessageOf(err))
			}
		}
		now := askBriefly(ctx, c, addresses)
		if slices.EqualFunc(earlier, now, func(a, b *api.StatusResponse) bool {
			return b != nil && a.GetCluster() == b.GetCluster() && isSameProcess(a, b)
		}) {
			return now, nil
		}
	}
}

// namedPlan returns the plan of a command with this name: a new one if all servers are empty, else the one that an
// earlier run has begun. If the servers belong to a cluster that was created otherwise, it returns that cluster. The
// incarnations are drawn from the name and the cluster's number, so that a later run recognizes the plan.
func namedPlan(name string, ids []uint32, now []*api.StatusResponse) (f *Plan, other uint64, err error) {
	cluster := uint64(0)
	for i, one := range now {
		if here := one.GetCluster(); here != 0 && cluster != 0 && here != cluster {
			return nil, 0, fmt.Errorf("no cluster was created: server %d %w %s, and another to %s: clients may have written to both, so back up each before you empty one",
				ids[i], errHasCluster, wording.ClusterName(here), wording.ClusterName(cluster))
		}
		cluster = cmp.Or(cluster, one.GetCluster())
	}
	if f = NamedPlan060(name, ids); f.Cluster == cluster {
		return f, 0, nil
	}
	created := cluster != 0
	if !created {
		cluster = NewPlan().Cluster
	}
	f = SeededPlan(ids, name, ids, cluster)
	f.Cluster = cluster
	if created && !slices.ContainsFunc(now, f.hasMember) {
		return nil, cluster, nil
	}
	return f, 0, nil
}

// NamedPlan060 returns the plan of 0.6.0, which drew the cluster's number from the name, too.
func NamedPlan060(name string, ids []uint32) *Plan { return SeededPlan(ids, name, ids) }

// SeededPlan returns the same plan whenever the seed's values are the same.
func SeededPlan(ids []uint32, seed ...any) *Plan {
	return randomPlan(rand.New(rand.NewChaCha8(sha256.Sum256(fmt.Append(nil, seed...)))), ids)
}

// bootstrapOrJoin makes an empty server a member of a cluster that was just created. The server may have been an initial member
// and have lost its disk since. Before the first election it has not voted, and gets the plan again. Later it must not
// vote as the same member, and joins through a server that has seen the election.
func (f *Plan) bootstrapOrJoin(ctx context.Context, c *client.Client, server Server, own *api.StatusResponse, elected string) error {
	if elected == "" {
		return f.Bootstrap(ctx, c, server, own) // without waiting: a server of 0.6.0 that comes back accepts it, and may have voted
	}
	connection, err := c.At(server.Address)
	if err != nil {
		return err
	}
	_, err = api.NewClusterClient(connection).Join(ctx, &api.JoinRequest{Through: elected, Id: server.ID, Cluster: f.Cluster})
	return err
}
