//go:build linux

package main

import (
	"context"
	"errors"
	"os"
	"slices"
	"time"

	"github.com/driftless-raft/driftless/api"
	"github.com/driftless-raft/driftless/internal/harness/proccluster"
)

// A fault is injected into a cluster while clients work, and then repaired. It lasts up to six election timeouts, which is
// longer than an election or a lease.
type fault struct {
	name   string
	inject func(ctx context.Context, e *experiment, leader *process, duration time.Duration) error
}

var faultTypes = []fault{
	{"leader_killed", func(ctx context.Context, _ *experiment, leader *process, duration time.Duration) error {
		return restart(ctx, duration, leader)
	}},
	{"follower_killed", func(ctx context.Context, e *experiment, leader *process, duration time.Duration) error {
		return restart(ctx, duration, e.next(leader))
	}},
	{"all_killed", func(ctx context.Context, e *experiment, _ *process, duration time.Duration) error {
		return restart(ctx, duration/4, e.servers...)
	}},
	{"leader_stopped", func(ctx context.Context, _ *experiment, leader *process, duration time.Duration) error {
		return suspend(ctx, duration, leader)
	}},
	{"follower_stopped", func(ctx context.Context, e *experiment, leader *process, duration time.Duration) error {
		return suspend(ctx, duration, e.next(leader))
	}},
	{"leader_cut_off", func(ctx context.Context, e *experiment, leader *process, duration time.Duration) error {
		return e.isolate(ctx, leader, true, true, duration)
	}},
	{"leader_deaf", func(ctx context.Context, e *experiment, leader *process, duration time.Duration) error {
		return e.isolate(ctx, leader, true, false, duration)
	}},
	{"leader_dumb", func(ctx context.Context, e *experiment, leader *process, duration time.Duration) error {
		return e.isolate(ctx, leader, false, true, duration)
	}},
	{"follower_cut_off", func(ctx context.Context, e *experiment, leader *process, duration time.Duration) error {
		return e.isolate(ctx, e.next(leader), true, true, duration)
	}},
	{"handed_over", func(ctx context.Context, e *experiment, _ *process, _ time.Duration) error {
		return e.Cluster(ctx, func(s api.ClusterClient) error {
			_, err := s.Transfer(ctx, &api.TransferRequest{})
			return err
		})
	}},
	{"most_killed", killMajority},
	{"dead_replaced", replaceDead},
	{"dead_removed", removeDead},
	{"living_removed", removeLive},
	{"newcomer_lost", loseNewMember},
	{"old_disk", restoreOldDisk(false, false)},
	{"old_disk_others_behind", restoreOldDisk(false, true)},
	{"copied_disk", restoreOldDisk(true, false)},
	{"copied_disk_others_behind", restoreOldDisk(true, true)},
	{"founded_anew", replaceCluster(nothing)},
	{"restored", replaceCluster(aBackup)},
	{"recovered", replaceCluster(aDirectory)},
	{"spoiled_entry", corruptEntry(false)},
	{"spoiled_entry_all_killed", corruptEntry(true)},
	{oneFull, fillOne},
	{mostFull, fillUntilRefused(false)},
	{allFull, fillUntilRefused(true)},
}

// The faults that need small disks.
const (
	oneFull  = "one_disk_full"
	mostFull = "most_disks_full"
	allFull  = "all_disks_full"
)

// needsSmallDisk reports whether a fault fills disks.
func (t *fault) needsSmallDisk() bool {
	return t.name == oneFull || t.name == mostFull || t.name == allFull
}

// faultNames returns the names of all faults.
func faultNames() (names []string) {
	for i := range faultTypes {
		names = append(names, faultTypes[i].name)
	}
	return names
}

// chosen returns the types of faults that the options select. By default, full disks are left out for users that may not
// mount.
func (o *options) chosen() (kinds []*fault) {
	for i := range faultTypes {
		t := &faultTypes[i]
		wanted := len(o.Only) == 0 && (!t.needsSmallDisk() || os.Geteuid() == 0) || slices.Contains(o.Only, t.name)
		if wanted && !slices.Contains(o.Without, t.name) {
			kinds = append(kinds, t)
		}
	}
	return kinds
}

// next returns the server after another.
func (c *cluster) next(p *process) *process {
	return c.servers[(slices.Index(c.servers, p)+1)%len(c.servers)]
}

// restart kills servers and starts them again some time later.
func restart(ctx context.Context, later time.Duration, victims ...*process) error {
	for _, p := range victims {
		if err := p.Kill(); err != nil {
			return err
		}
	}
	err := proccluster.Sleep(ctx, later)
	for _, p := range victims {
		err = errors.Join(err, p.start(ctx))
	}
	return err
}

// suspend stops a server's process for a while, without its knowledge.
func suspend(ctx context.Context, duration time.Duration, p *process) error {
	if err := p.Pause(); err != nil {
		return err
	}
	return errors.Join(proccluster.Sleep(ctx, duration), p.Resume())
}

// isolate drops the messages to a server, or those from it, or both.
func (c *cluster) isolate(ctx context.Context, p *process, deaf, dumb bool, duration time.Duration) error {
	for _, other := range c.servers {
		if other != p && deaf {
			c.network.block(other.Number, p.Number)
		}
		if other != p && dumb {
			c.network.block(p.Number, other.Number)
		}
	}
	defer c.network.unblock()
	return proccluster.Sleep(ctx, duration)
}

// progressBetween is how many operations clients complete between two faults, so that they meet each state of the
// cluster.
const progressBetween = 100
