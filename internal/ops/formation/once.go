package formation

import (
	"cmp"
	"fmt"
	"slices"

	"github.com/driftless-raft/driftless/api"
	"github.com/driftless-raft/driftless/internal/wording"
)

// StartOver is the advice to the operator after a cluster was partly created. It does not advise deleting anything,
// because while one command waited, another command may have created or restored a cluster on those servers.
const StartOver = "move the directories away, keep them, and begin again"

// CreateOnce is [Create] for a script that is repeated until it succeeds. It continues what a run with the same name
// has begun, and leaves any other cluster alone.
type CreateOnce struct {
	Name  string
	Fresh uint64 // Fresh is the cluster ID to use if all servers are empty.
}

func (c CreateOnce) next(seen Observations) Step {
	if silent := seen.first(Observed.isSilent); silent != nil {
		return refuse("no cluster was created: %w", silent.Silence())
	}
	begun := seen.first(Observed.hasCluster)
	if begun == nil {
		return Create{Plan: NamedPlan(c.Name, seen.ids(), c.Fresh)}.next(seen)
	}
	if seen.Rounds == 0 {
		return confirm()
	}
	cluster := begun.Status.GetCluster()
	if other := seen.first(func(s Observed) bool { return s.hasCluster() && s.Status.GetCluster() != cluster }); other != nil {
		return refuse("no cluster was created: server %d %w %s, and another server to %s: "+
			"clients may have written to both clusters, so back up both before you empty either",
			other.ID, ErrHasCluster, wording.ClusterName(other.Status.GetCluster()), wording.ClusterName(cluster))
	}
	plan := NamedPlan(c.Name, seen.ids(), cluster)
	if seen.first(plan.isHeldBy) == nil {
		return Step{Verdict: Done, Cluster: cluster, Foreign: true}
	}
	return plan.complete(seen)
}

// complete makes members of the servers that an earlier run has not reached, or that have lost their disks since.
func (p *Plan) complete(seen Observations) Step {
	if err := checkFit(seen); err != nil {
		return refuse("no cluster was created: %w", err)
	}
	if seen.first(Observed.hasSeenElection) == nil {
		if obstacle := p.signOfUnseenElection(seen); obstacle.Reason != nil {
			return obstacle
		}
		// After an election, empty servers join instead, and compare their rules then.
		if obstacle := obstacleOfRules(seen); obstacle.Reason != nil {
			return obstacle
		}
	}
	var requests []Request
	var warnings []string
	for _, one := range seen.Servers {
		if isLearner(one, seen) { // That may be the operator's choice, and not an interrupted join.
			warnings = append(warnings, fmt.Sprintf(
				"server %d has no vote: unless that is intended, run 'driftless cluster promote %[1]d'", one.ID))
			continue
		}
		requests = append(requests, p.handAgain(one, seen)...)
	}
	step := act(p.Cluster, requests...)
	step.Warnings = warnings
	return step
}

// signOfUnseenElection returns a step with a reason if there may have been an election that no observed server has seen.
func (p *Plan) signOfUnseenElection(seen Observations) Step {
	name, all, holders := wording.ClusterName(p.Cluster), len(seen.Servers), seen.count(p.isHeldBy)
	mostAreEmpty := seen.count(Observed.isEmpty) > all/2
	if mostAreEmpty && seen.first(Observed.hasJustStarted) != nil && !seen.hasListenedLongEnough() {
		return wait("nothing was done: members that were added later may not have dialled the empty servers yet")
	}
	// Servers get the plan in the order of their IDs, so an interrupted run leaves only the last servers without it.
	if all-holders > all/2 && slices.ContainsFunc(seen.Servers[holders:], Observed.hasCluster) {
		return refuse("nothing was done: most of these servers have lost their disks, and cluster %s may have served "+
			"without the rest: start its other members, or see 'driftless cluster restore'; if it never had data, %s",
			name, StartOver)
	}
	if m := plannedElsewhere(seen); m != nil {
		return refuse("nothing was done: cluster %s was begun with server %d at the peer-address %s, which may have served: "+
			"name the same servers again, or wait for a leader; if it never had data, %s",
			name, m.GetId(), m.GetAddress(), StartOver)
	}
	// If exactly the last servers have lost their disks, only a member that they had added can reveal the loss.
	if dialer := otherDialer(seen); mostAreEmpty && dialer != "" {
		return refuse("nothing was done: most of these servers are empty, and the server at %s takes one for a "+
			"member, so they may have lost their disks: see 'driftless cluster replace'; if its cluster is "+
			"permanently lost, stop it first",
			dialer)
	}
	return Step{}
}

// otherDialer returns the address of a server that dials an empty server and is not an initial member, or "".
func otherDialer(seen Observations) string {
	var named, dialers []string
	for _, one := range seen.Servers {
		dialers = append(dialers, one.Status.GetDialledBy()...)
		for _, m := range one.Status.GetMembers() {
			named = append(named, m.GetClientAddress())
		}
	}
	return cmp.Or(slices.DeleteFunc(dialers, func(address string) bool { return slices.Contains(named, address) })...)
}

// plannedElsewhere returns a member whose ID is now meant for an empty server, although an earlier run planned it for a
// different address, or nil. Two servers with one identity could take part in two different majorities.
func plannedElsewhere(seen Observations) *api.Member {
	for _, empty := range slices.DeleteFunc(slices.Clone(seen.Servers), Observed.hasCluster) {
		isThere := func(m *api.Member) bool { return m.GetAddress() == empty.Status.GetAddress() }
		dials := func(m *api.Member) bool { return slices.Contains(empty.Status.GetDialledBy(), m.GetClientAddress()) }
		for _, holder := range seen.Servers {
			planned := holder.Status.GetMembers()
			if slices.ContainsFunc(planned, dials) && !slices.ContainsFunc(planned, isThere) {
				continue // The setting 'peers' may know the empty server under another name.
			}
			if m := memberWithID(holder.Status, empty.ID); m.GetAddress() != "" && !isThere(m) {
				return m
			}
		}
	}
	return nil
}

// isLearner reports whether a server is a learner according to the newest status of any server, since the server's own
// status may be behind.
func isLearner(s Observed, seen Observations) bool {
	newest := slices.MaxFunc(seen.Servers, func(a, b Observed) int {
		return cmp.Compare(a.Status.GetCommit(), b.Status.GetCommit())
	})
	return hasPart(newest.Status, s.Status, api.Member_LEARNER)
}
