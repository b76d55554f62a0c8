package formation

import (
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/driftless-raft/driftless/api"
	"github.com/driftless-raft/driftless/internal/wording"
)

var (
	// ErrReplaced is the reason if another server has taken a member's place.
	ErrReplaced = errors.New("this server was replaced by another one: to join again, move its data directory away, and start it with an empty directory")
	// ErrNoLeader is part of the reason if there is no leader that could add a server.
	ErrNoLeader = errors.New("no leader is known")
)

// joinRequest returns the request by which a server becomes a member. An empty one draws a new incarnation.
func joinRequest(to Server, through string, cluster uint64) Request {
	return Request{To: to, Join: &api.JoinRequest{Through: through, Id: to.ID, Cluster: cluster}}
}

// Admit is the intent to make an empty server a member of the observed cluster, whose members are the observed servers.
type Admit struct {
	Server
	// Replace says that the ID is that of a member that does not answer any more. Otherwise it must be free.
	Replace bool
}

func (a Admit) next(seen Observations) Step {
	through := ""
	var ids []string
	for _, one := range seen.Servers {
		ids = append(ids, fmt.Sprint(one.ID))
		if !one.isSilent() && (through == "" || one.ID == seen.Cluster.GetLeader()) {
			through = one.Address
		}
	}
	switch holder := seen.first(func(s Observed) bool { return s.ID == a.ID }); {
	case through == "":
		return refuse("no server of the cluster answers")
	case holder == nil && a.Replace:
		return refuse("the cluster has no server %d to replace, only %s", a.ID, strings.Join(ids, ", "))
	case holder == nil:
	case !holder.isSilent() && holder.Address == a.Address: // This continues an earlier attempt.
	case !a.Replace:
		return refuse("there is a server %d already: choose another ID or, if that server is permanently lost or has "+
			"lost its disk, replace it", a.ID)
	case !holder.isSilent():
		return refuse("server %d is alive at %s: stop it before it is replaced", a.ID, holder.Address)
	}
	return act(seen.Cluster.GetCluster(), joinRequest(a.Server, through, seen.Cluster.GetCluster()))
}

// Rejoin is the intent of a server with an identity to be a member of the observed cluster. Its join may have been
// interrupted, or it may have been removed.
type Rejoin struct {
	Own *api.StatusResponse
	// Replace lets the server take the place of another member with its ID, unless that member has replaced this server
	// after this server became a voter.
	Replace bool
	// Promote makes the server ask to become a voter even if it is already a member.
	Promote bool
}

func (r Rejoin) next(seen Observations) Step {
	own, cluster := r.Own, seen.Cluster
	holder := memberWithID(cluster, own.GetId())
	isListed := holder != nil && holder.GetIncarnation() == own.GetIncarnation()
	switch {
	case cluster.GetCluster() != own.GetCluster():
		return wait("this server belongs to cluster %s, but the servers that it contacted belong to cluster %s",
			wording.ClusterName(own.GetCluster()), wording.ClusterName(cluster.GetCluster()))
	case cluster.GetLeader() == 0:
		return Step{Verdict: Wait, Reason: ErrNoLeader}
	case cluster.GetLeader() != cluster.GetId() && cluster.GetLast() < own.GetLast():
		// The responding server may still list the member that this server has replaced.
		return wait("server %d, which was asked for the members, has a shorter log than this one", cluster.GetId())
	case isListed && !r.Promote:
		return act(own.GetCluster())
	case holder != nil && !isListed && (!r.Replace || hasPart(own, own, api.Member_VOTER)):
		return Step{Verdict: Refuse, Reason: ErrReplaced}
	}
	return joinThroughLeader(Server{ID: own.GetId()}, cluster)
}

func joinThroughLeader(to Server, cluster *api.StatusResponse) Step {
	through := memberWithID(cluster, cluster.GetLeader()).GetClientAddress()
	if through == "" { // The leader has just been elected, so its address is not known yet.
		return Step{Verdict: Wait, Reason: ErrNoLeader}
	}
	return act(cluster.GetCluster(), joinRequest(to, through, cluster.GetCluster()))
}

// memberWithID returns a member that a status lists, or nil.
func memberWithID(in *api.StatusResponse, id uint32) *api.Member {
	if at := slices.IndexFunc(in.GetMembers(), func(m *api.Member) bool { return m.GetId() == id }); at >= 0 {
		return in.GetMembers()[at]
	}
	return nil
}

// hasPart reports whether the status in lists a server, in its present incarnation, with the given role.
func hasPart(in, server *api.StatusResponse, part api.Member_Part) bool {
	m := memberWithID(in, server.GetId())
	return m != nil && m.GetIncarnation() == server.GetIncarnation() && m.GetPart() == part
}
