// Package scenarios runs the scenarios of package contract on a simulated cluster.
package scenarios

import (
	"errors"
	"fmt"
	"slices"

	"github.com/driftless-raft/driftless/contract"
	"github.com/driftless-raft/driftless/raft"
	"github.com/driftless-raft/driftless/sim/internal/cluster"
	"github.com/driftless-raft/driftless/sim/internal/decisions"
	"github.com/driftless-raft/driftless/sim/internal/membership"
	"github.com/driftless-raft/driftless/sim/internal/options"
	"github.com/driftless-raft/driftless/sim/internal/simulation"
	"github.com/driftless-raft/driftless/statemachine"
)

// A Runner runs the scenarios of the conformance suite on the real core and driver, on simulated servers that have only
// the faults that a scenario injects. The simulator also checks Raft's invariants at each step, and a violation ends
// the scenario unless Blind is set.
type Runner struct {
	Store options.StoreKind
	Seed  uint64 // determines all delays, the election timeouts, and what a crash leaves on a disk

	Blind bool // ignores violated invariants, to show which bugs the scenarios detect by themselves
}

// Name implements [contract.Runner].
func (r Runner) Name() string { return "sim, " + r.Store.String() }

// Version implements [contract.Runner]. It returns the fingerprint of the core.
func (r Runner) Version() string { return "core " + raft.Fingerprint }

// Lacks implements [contract.Runner].
func (r Runner) Lacks(c contract.Capability) string {
	if c == contract.UnsyncedData && (r.Store == options.BlockStore || r.Store == options.FlashStore) {
		return "the store is synchronous, so that nothing is ever written and not durable"
	}
	return ""
}

// Start implements [contract.Runner].
func (r Runner) Start(setup contract.Setup) (contract.Cluster, error) {
	options := options.ForScenarios(r.Store)
	options.Nodes = uint8(setup.Founders)
	options.Spares = uint8(setup.Servers - setup.Founders)
	c := &scenarioCluster{blind: r.Blind}
	c.simulation.Reset(&options, decisions.Random(r.Seed))
	c.simulation.Custom = func(int) statemachine.Machine { return contract.NewMachine() }
	for i := range c.simulation.Count {
		s := c.simulation.Servers[i]
		s.Earlier = setup.Earlier
		c.incarnations = append(c.incarnations, []raft.Member{s.Member})
	}
	c.attempt(c.simulation.Bootstrap)
	return c, c.invariantError()
}

// A scenarioCluster implements [contract.Cluster].
type scenarioCluster struct {
	simulation   simulation.Simulation
	blind        bool
	incarnations [][]raft.Member // for each server, its identities so far; every wipe adds an identity
	open         []*call         // the calls that still wait for their replies
}

// attempt calls do, and recovers from a panic. A panic that stands for an injected crash crashes the server, and any
// other panic fails the run.
func (c *scenarioCluster) attempt(do func()) {
	defer c.ignoreIfBlind()
	defer c.simulation.RecoverPanic()
	do()
}

// ignoreIfBlind clears a violated invariant if [Runner.Blind] is set. It keeps a failed assertion or a busy loop,
// because the run can't continue after those.
func (c *scenarioCluster) ignoreIfBlind() {
	if f := c.simulation.Failure; c.blind && f != nil && f.Rule != "assertion" && f.Rule != "busy-loop" {
		c.simulation.Failure = nil
	}
}

// invariantError returns the violated invariant as an error, or nil if all invariants have held.
func (c *scenarioCluster) invariantError() error {
	if f := c.simulation.Failure; f != nil {
		return fmt.Errorf("the oracle %s: %s", f.Rule, f.What)
	}
	return nil
}

// Pass implements [contract.Cluster].
func (c *scenarioCluster) Pass(length contract.Span) error {
	sim := &c.simulation
	for end := sim.Now + c.nanoseconds(length); sim.Now < end; {
		sim.Until(end)
		c.ignoreIfBlind()
		c.poll()
		c.ignoreIfBlind()
		if err := c.invariantError(); err != nil {
			return err
		}
	}
	return nil
}

// nanoseconds converts a scenario's span of time, which is relative to the election timeout, to nanoseconds.
func (c *scenarioCluster) nanoseconds(length contract.Span) uint64 {
	return uint64(length) * c.simulation.Options.ElectionTimeout / uint64(contract.ElectionTimeout)
}

// server returns the server with the given number. Servers are numbered from 1.
func (c *scenarioCluster) server(number int) *cluster.Server { return c.simulation.Servers[number-1] }

// act calls do for the server with the given number, and returns any violated invariant as an error. up says whether
// the server must be running or must be down. If the server is not in that state, act returns an error without calling
// do.
func (c *scenarioCluster) act(number int, up bool, do func(*cluster.Server)) error {
	s := c.server(number)
	if s.Up != up {
		return fmt.Errorf("server %d is up: %v", number, s.Up)
	}
	c.attempt(func() { do(s) })
	return c.invariantError()
}

// Crash implements [contract.Cluster].
func (c *scenarioCluster) Crash(number int) error { return c.act(number, true, (*cluster.Server).Kill) }

// Restart implements [contract.Cluster].
func (c *scenarioCluster) Restart(number int) error {
	return c.act(number, false, (*cluster.Server).Start)
}

// Wipe implements [contract.Cluster].
func (c *scenarioCluster) Wipe(number int) error {
	return c.act(number, false, func(s *cluster.Server) {
		s.Wipe()
		c.incarnations[number-1] = append(c.incarnations[number-1], s.Member)
	})
}

// Upgrade implements [contract.Cluster].
func (c *scenarioCluster) Upgrade(number int) error {
	return c.act(number, true, func(s *cluster.Server) {
		s.Kill()
		s.Earlier = false
		s.Start()
	})
}

// Pause implements [contract.Cluster].
func (c *scenarioCluster) Pause(number int) error {
	return c.act(number, true, (*cluster.Server).Suspend)
}

// Resume implements [contract.Cluster].
func (c *scenarioCluster) Resume(number int) error {
	return c.act(number, true, (*cluster.Server).Resume)
}

// HoldDisk implements [contract.Cluster].
func (c *scenarioCluster) HoldDisk(number int) error {
	return c.act(number, true, (*cluster.Server).HoldDisk)
}

// ReleaseDisk implements [contract.Cluster].
func (c *scenarioCluster) ReleaseDisk(number int) error {
	return c.act(number, true, (*cluster.Server).ReleaseDisk)
}

// Cut implements [contract.Cluster].
func (c *scenarioCluster) Cut(from, to int) error {
	c.simulation.Cut(c.server(from), c.server(to))
	return nil
}

// Heal implements [contract.Cluster].
func (c *scenarioCluster) Heal(from, to int) error {
	c.simulation.Network.Links[from-1][to-1].Cut = false
	return nil
}

// Disturb implements [contract.Cluster].
func (c *scenarioCluster) Disturb(d contract.Disturbance) error {
	o := &c.simulation.Options
	o.Loss = uint32(d.LossPercent) * decisions.Million / 100
	o.Duplication = uint32(d.DuplicationPercent) * decisions.Million / 100
	o.DelayMax = options.ScenarioDelay + c.nanoseconds(d.DelayMax)
	return nil
}

var errUnreachable = errors.New("down or paused")

// reachable returns the server with the given number, or an error if that server is down or paused.
func (c *scenarioCluster) reachable(number int) (*cluster.Server, error) {
	s := c.server(number)
	if !s.Up || s.PausedUntil > c.simulation.Now {
		return nil, errUnreachable
	}
	return s, nil
}

// Status implements [contract.Cluster].
func (c *scenarioCluster) Status(number int) (contract.Status, error) {
	if number < 1 {
		return contract.Status{}, errUnreachable
	}
	s, err := c.reachable(number)
	if err != nil {
		return contract.Status{}, err
	}
	n := s.Driver.Node()
	configuration, index := n.Configuration()
	var stored raft.Stored
	s.Disk.Stored(&stored)
	return contract.Status{
		Member: c.member(s.Member), Role: roles[n.Role()], Term: uint64(n.Term()), Leader: int(n.Leader().ID),
		First: uint64(stored.Base + 1), Last: uint64(n.Last()), Commit: uint64(n.Commit()), Applied: uint64(s.Machine.Index),
		Voters: c.members(configuration, configuration.Voters), Outgoing: c.members(configuration, configuration.Outgoing),
		Learners: c.members(configuration, configuration.Learners),
		Settled:  index <= n.Commit() && configuration.Outgoing == 0,
	}, nil
}

var roles = [...]contract.Role{
	raft.Follower: contract.Follower, raft.PreCandidate: contract.Candidate, raft.Candidate: contract.Candidate,
	raft.Leader: contract.Leader, raft.Stopped: contract.Stopped,
}

// member converts a member from the form of the core to the form of package contract.
func (c *scenarioCluster) member(m raft.Member) contract.Member {
	return contract.Member{Server: int(m.ID), Life: slices.Index(c.incarnations[m.ID-1], m)}
}

func (c *scenarioCluster) members(configuration *raft.Configuration, set raft.MemberSet) []contract.Member {
	var list []contract.Member
	for ; set != 0; set &= set - 1 { // Each iteration removes the lowest slot from the set.
		list = append(list, c.member(configuration.Members[membership.FirstSlot(set)]))
	}
	return list
}

// Applied implements [contract.Cluster].
func (c *scenarioCluster) Applied(number int, after uint64) ([]contract.Applied, error) {
	s, err := c.reachable(number)
	if err != nil {
		return nil, err
	}
	list := s.Custom.Entries
	first, _ := slices.BinarySearchFunc(list, after+1, func(a contract.Applied, index uint64) int {
		return int(int64(a.Index) - int64(index))
	})
	return list[first:], nil
}

// Close implements [contract.Cluster].
func (c *scenarioCluster) Close() error { return c.invariantError() }
