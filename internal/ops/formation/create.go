package formation

import (
	"cmp"
	"errors"
	"fmt"
	"slices"

	"github.com/driftless-raft/driftless/api"
	"github.com/driftless-raft/driftless/internal/access"
	"github.com/driftless-raft/driftless/internal/firststate"
	"github.com/driftless-raft/driftless/internal/protocol"
	"github.com/driftless-raft/driftless/internal/wording"
)

// ErrHasCluster is part of the reason if a server that should be empty is not.
var ErrHasCluster = errors.New("belongs to cluster")

// Create is the intent to create a cluster of all observed servers in one go. The servers must be sorted by ID, so that
// if two callers act at the same time, the first server refuses the second caller.
type Create struct {
	Plan *Plan // Plan must be newly drawn.
}

func (c Create) next(seen Observations) Step {
	if err := checkFit(seen); err != nil {
		return refuse("no cluster was created: %w", err)
	}
	if err := checkFounder(seen); err != nil {
		return refuse("no cluster was created: %w", err)
	}
	if obstacle := obstacleToCreating(seen); obstacle.Reason != nil {
		obstacle.Reason = fmt.Errorf("no cluster was created: %w", obstacle.Reason)
		return obstacle
	}
	if obstacle := obstacleOfRules(seen); obstacle.Reason != nil {
		return obstacle
	}
	var requests []Request
	for _, one := range seen.Servers {
		requests = append(requests, c.Plan.handTo(one, seen.Servers))
	}
	return act(c.Plan.Cluster, requests...)
}

// checkFit returns an error if the servers can't form one cluster. Two servers with the same peer address are the same
// server, or could never reach each other. Servers with different kinds of state machine would stop at the first
// command.
func checkFit(seen Observations) error {
	answering := slices.DeleteFunc(slices.Clone(seen.Servers), Observed.isSilent)
	for i, one := range answering {
		if err := protocol.CheckRelease(one.Address, one.Status); err != nil {
			return err
		}
		for _, other := range answering[:i] {
			if one.Status.GetProgram() != other.Status.GetProgram() {
				return fmt.Errorf("servers %d and %d run different state machines: one runs the key-value store and the other a custom state machine",
					other.ID, one.ID)
			}
			if one.state().KnowsFounders != other.state().KnowsFounders && one.isEmpty() && other.isEmpty() {
				return fmt.Errorf("servers %d and %d run different releases: create a cluster with one release on all servers", other.ID, one.ID)
			}
			if address := one.Status.GetAddress(); address != "" && address == other.Status.GetAddress() {
				return fmt.Errorf("%d and %d are the same server or share the peer-address %s", other.ID, one.ID, address)
			}
		}
	}
	return nil
}

// checkFounder returns an error if the first server, with whose state the cluster would begin, plainly lacks the data of
// another server, or if a server can't tell what it has. The servers would find that out themselves, but only after they
// have become members.
func checkFounder(seen Observations) error {
	if !seen.AllEmpty() {
		return nil
	}
	for _, one := range seen.Servers {
		if err := one.state().CheckSaved("the server at " + one.Address); err != nil {
			return err
		}
	}
	founder := seen.Servers[0]
	largest := slices.MaxFunc(seen.Servers, func(a, b Observed) int { return cmp.Compare(a.state().Filled, b.state().Filled) })
	for _, one := range append([]Observed{largest}, seen.Servers...) { // The error names the best server to start from.
		err := firststate.CheckFounder("the server at "+founder.Address, founder.state().Size, "the server at "+one.Address, one.state().Size)
		if err != nil {
			return err
		}
	}
	return nil
}

// obstacleOfRules returns a step with a reason if the servers have different access rules. Each server enforces its own
// copy, so the most lenient one would decide what a client can do.
func obstacleOfRules(seen Observations) Step {
	for _, one := range seen.Servers {
		for _, other := range seen.Servers {
			difference := access.Compare(one.rulesChecksum(), other.rulesChecksum())
			if difference == nil {
				continue
			}
			step := wait("no cluster was created: the server at %s could expose what the one at %s protects, because %w: "+
				"give all servers the same file in the setting access", other.Address, one.Address, difference)
			if seen.Elapsed >= access.Patience {
				step.Verdict = Refuse
			}
			return step
		}
	}
	return Step{}
}

// obstacleToCreating keeps invariant 1. It returns a step without a reason if a cluster may be created: all servers are
// empty, and no cluster uses them, although its servers have had the time to dial them.
func obstacleToCreating(seen Observations) Step {
	if used := seen.first(Observed.hasCluster); used != nil {
		return refuse("the server at %s %w %s already", used.Address, ErrHasCluster, wording.ClusterName(used.Status.GetCluster()))
	}
	if silent := seen.first(Observed.isSilent); silent != nil { // It may hold the data.
		return Step{Verdict: Refuse, Reason: silent.Silence()}
	}
	if claimed := seen.first(func(s Observed) bool { return s.Claim != nil }); claimed != nil {
		return refuse("%s", claimed.Claim.advice(claimed.Address))
	}
	if obstacle := obstacleOfDialers(seen); obstacle.Reason != nil {
		return obstacle
	}
	// The servers may be a minority of a larger cluster, and a boot script comes sooner than their peers.
	if early := seen.first(Observed.hasJustStarted); early != nil && !seen.hasListenedLongEnough() {
		return wait("the server at %s has just started: waiting a few seconds in case an existing cluster "+
			"contacts it as a member", early.Address)
	}
	if seen.Rounds == 0 {
		return confirm()
	}
	return Step{}
}

// obstacleOfDialers returns a step with a reason if an empty server was recently dialled by a cluster that may still
// have a quorum without the empty servers.
func obstacleOfDialers(seen Observations) (obstacle Step) {
	for _, one := range seen.Servers {
		for _, address := range one.Status.GetDialledBy() {
			// An answer without members proves nothing: for the caller, an address such as 127.0.0.1 may be another server's.
			dialer := seen.Dialers[address]
			if len(dialer.GetMembers()) > 0 && !hasQuorumWithout(dialer, seen) {
				continue
			}
			advice := fmt.Sprintf("if that cluster is permanently lost, stop its server at %s first", address)
			for _, m := range dialer.GetMembers() {
				if m.GetAddress() == one.Status.GetAddress() {
					return refuse("%s; %s", Claim{Cluster: dialer.GetCluster(), ID: m.GetId()}.advice(one.Address), advice)
				}
			}
			obstacle = wait("%w the server at %s for a member: if it has lost its disk, see 'driftless cluster replace'; %s",
				errDialled, one.Address, advice)
			// A dialer whose status is unavailable is stopped, or out of the caller's reach. Only in the second case
			// does it dial again, and so stay listed beyond the window.
			if seen.Elapsed > protocol.DialledByWindow {
				obstacle.Verdict = Refuse
			}
		}
	}
	return obstacle
}

var errDialled = errors.New("another cluster takes")

func (c Claim) advice(address string) string {
	return fmt.Sprintf("server %d of cluster %s is at %s: if it has lost its disk, run 'driftless cluster replace %[1]d=%[3]s'",
		c.ID, wording.ClusterName(c.Cluster), address)
}

// hasQuorumWithout reports whether a majority of a server's cluster is not among the observed servers.
func hasQuorumWithout(server *api.StatusResponse, seen Observations) bool {
	voters, left := 0, 0
	for _, m := range server.GetMembers() {
		if m.GetPart() == api.Member_LEARNER {
			continue
		}
		voters++
		if seen.first(func(s Observed) bool { return s.Status.GetAddress() == m.GetAddress() }) == nil {
			left++
		}
	}
	return left > voters/2
}
