package formation

import (
	"errors"
	"fmt"

	"github.com/driftless-raft/driftless/api"
	"github.com/driftless-raft/driftless/internal/wording"
)

// ErrWrongFounder is part of the reason if the first server on a list lacks the data of another.
var ErrWrongFounder = errors.New("no cluster is created")

// FollowList is the intent of a server to become a voter together with the others on a list, which all of them have in
// the same order. The observed servers are that list. It refuses only with [ErrReplaced], and otherwise waits.
//
// The first server creates a cluster of itself alone, and the others join it one by one (§4.4). So each step can be
// repeated after a crash, and a server that has lost its disk takes the same way as a new one.
type FollowList struct {
	Self int   // Self is the server's position in the list.
	Plan *Plan // Plan is a newly drawn plan whose only member has the ID 1.
}

func (l FollowList) next(seen Observations) Step {
	own := seen.Servers[l.Self]
	leader := seen.first(func(s Observed) bool {
		leads := s.hasCluster() && s.Status.GetLeader() == s.Status.GetId() && s.Status.GetTerm() >= own.Status.GetTerm()
		return leads && s.Address != own.Address && checkKin(s, own, seen) == nil
	})
	switch {
	case leader != nil && own.hasCluster():
		return Rejoin{Own: own.Status, Replace: true, Promote: true}.next(Observations{Cluster: leader.Status})
	case leader != nil:
		return joinThroughLeader(Server{ID: l.chooseID(leader.Status, seen)}, leader.Status)
	}
	for _, other := range seen.Servers {
		if err := checkKin(other, own, seen); err != nil {
			return Step{Verdict: Wait, Reason: err}
		}
	}
	if silent := seen.first(Observed.isSilent); silent != nil {
		return Step{Verdict: Wait, Reason: silent.Silence()}
	}
	if !seen.AllEmpty() {
		return wait("%w: most servers of the cluster must run, and be among Config.Members", ErrNoLeader)
	}
	return l.create(seen)
}

func (l FollowList) create(seen Observations) Step {
	// Unlike a command, a server can afford to wait until no server says that it has just started.
	seen.Rounds = min(seen.Rounds, 1)
	founder := seen.Servers[0]
	restores := func(s Observed) bool { return s.Status.GetRestoring() }
	wrongFounder := checkFounder(seen)
	switch obstacle := obstacleToCreating(seen).Reason; {
	case seen.first(restores) == nil && wrongFounder != nil:
		return Step{Verdict: Wait, Reason: fmt.Errorf("%w: %w", ErrWrongFounder, wrongFounder)}
	case !restores(founder) && seen.first(restores) != nil:
		return wait("the member at %s has Config.Restore or lists only itself, but the one at %s creates the cluster, and needs it",
			seen.first(restores).Address, founder.Address)
	case errors.Is(obstacle, errDialled):
		return wait("%w; or list that cluster's servers in Config.Members", obstacle)
	case obstacle != nil:
		return Step{Verdict: Wait, Reason: obstacle}
	case obstacleOfRules(seen).Reason != nil:
		return Step{Verdict: Wait, Reason: obstacleOfRules(seen).Reason}
	case l.Self != 0:
		return wait("the member at %s has not created the cluster yet", founder.Address)
	}
	founder.ID = l.Plan.Members[0].ID
	return act(l.Plan.Cluster, l.Plan.handTo(founder, nil))
}

// checkKin returns an error if another server on the list is known to belong to a different cluster, or to run a
// different kind of state machine.
func checkKin(other, own Observed, seen Observations) error {
	switch {
	case other.isSilent():
	case other.Status.GetProgram() != own.Status.GetProgram():
		return fmt.Errorf("the server at %s runs another kind of state machine", other.Address)
	case other.isEmpty():
	case own.hasCluster() && other.Status.GetCluster() != own.Status.GetCluster(),
		own.isEmpty() && !isMostlyListed(other.Status, seen):
		return fmt.Errorf("the server at %s belongs to cluster %s, which is not that of these members",
			other.Address, wording.ClusterName(other.Status.GetCluster()))
	}
	return nil
}

// isMostlyListed reports whether most members of a cluster, as far as their addresses are known, are on the list. One
// mistyped address must not lead a server into another cluster.
func isMostlyListed(cluster *api.StatusResponse, seen Observations) bool {
	listed, unlisted := 0, 0
	for _, m := range cluster.GetMembers() {
		if seen.first(func(s Observed) bool { return s.Address == m.GetClientAddress() }) != nil {
			listed++
		} else if m.GetClientAddress() != "" {
			unlisted++
		}
	}
	return unlisted == 0 || listed > unlisted
}

// chooseID returns the ID with which an empty server joins: the ID of the member at its address, or else a free ID that
// no other server on the list would choose.
func (l FollowList) chooseID(cluster *api.StatusResponse, seen Observations) uint32 {
	for _, m := range cluster.GetMembers() {
		if m.GetClientAddress() == seen.Servers[l.Self].Address {
			return m.GetId()
		}
	}
	id := uint32(1 + l.Self)
	for memberWithID(cluster, id) != nil {
		id += uint32(len(seen.Servers))
	}
	return id
}
