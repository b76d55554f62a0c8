//go:build linux

package main

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"math/rand/v2"
	"time"

	"github.com/driftless-raft/driftless/client"
	"github.com/driftless-raft/driftless/internal/harness/callers"
	"github.com/driftless-raft/driftless/internal/harness/proccluster"
	"github.com/driftless-raft/driftless/internal/harness/verdict"
)

// An experiment is a cluster with its clients, watchers and operator, and the report on them.
type experiment struct {
	*cluster
	random     *rand.Rand
	report     *report
	operator   *proccluster.Operator
	fresh      *client.Client // that knows the present cluster only
	watchers   *watchers
	generation *clusterGeneration
	callers    int
}

// begin creates the first cluster, and starts the clients.
func (o *options) begin(ctx context.Context, r *report, c *cluster) (*experiment, error) {
	e := &experiment{cluster: c, random: rand.New(rand.NewPCG(*o.Seed, 0)), report: r, callers: o.Callers}
	if o.Troubles > 0 {
		var err error
		if e.operator, err = newOperator(ctx, c.processes.Folder, o.Program, c.processes.ClientAddresses()); err != nil {
			return nil, err
		}
	}
	if err := c.bootstrap(ctx); err != nil {
		return nil, err
	}
	second, err := client.New(&client.Config{Servers: c.processes.ClientAddresses()})
	if err != nil {
		return nil, err
	}
	c.others = append(c.others, second)
	e.watchers = newWatchers(c.Client, second)
	e.watchers.generations.add(firstCluster, 1)
	return e, e.startGeneration(1)
}

// startGeneration starts callers on the next cluster. They use a client that knows the earlier clusters, and a new one.
func (e *experiment) startGeneration(number int) (err error) {
	if e.fresh, err = client.New(&client.Config{Servers: e.processes.ClientAddresses()}); err != nil {
		return err
	}
	e.others = append(e.others, e.fresh)
	e.generation = newGeneration(number, e.Client, e.fresh)
	e.generation.group = callers.Work(e.generation, e.callers, e.random)
	return nil
}

// awaitProgress waits until clients have made progress, and watchers have seen it.
func (e *experiment) awaitProgress(ctx context.Context, after string) error {
	done := e.generation.group.Progress()
	if err := proccluster.Until(ctx, "silent: clients make no progress after "+after, func(context.Context) bool {
		return e.generation.group.Progress() >= done+progressBetween
	}); err != nil {
		return err
	}
	var revision uint64
	if err := proccluster.Until(ctx, "silent: nothing can be written after "+after, func(ctx context.Context) bool {
		var err error
		revision, err = e.generation.group.Write(ctx, "progress", nil)
		return err == nil // it may be refused for a moment, for example by a leader whose disk is full
	}); err != nil {
		return err
	}
	return e.watchers.awaitRevision(ctx, e.generation.number, revision)
}

// stopClients stops clients and watchers.
func (e *experiment) stopClients() {
	e.generation.group.End()
	e.watchers.end()
	e.report.Reread = e.watchers.rereads()
}

// finish stops the clients, and checks their results and the final state of the servers.
func (e *experiment) finish(ctx context.Context) error {
	e.generation.group.End()
	if err := e.checkHistory(ctx, e.generation); err != nil {
		return err
	}
	if _, _, err := e.leader(ctx); err != nil {
		return err
	}
	first, revision, err := e.keysOf(ctx, e.servers[0])
	if err != nil {
		return err
	}
	for _, p := range e.servers[1:] {
		keys, _, err := e.keysOf(ctx, p)
		if err != nil {
			return err
		}
		if !maps.Equal(keys, first) {
			return verdict.FindingError(fmt.Sprintf("hidden: servers %d and %d have different keys at the end, and report no error", e.servers[0].Number, p.Number))
		}
	}
	if err := e.watchers.awaitRevision(ctx, e.generation.number, revision); err != nil {
		return err
	}
	return e.watchers.compareWith(first)
}

// checkHistory checks the results of the clients of one cluster, once they have stopped.
func (e *experiment) checkHistory(ctx context.Context, of *clusterGeneration) error {
	g := of.group
	e.report.Operations += g.Progress()
	e.report.Unknown += g.Unknown()
	if hung := g.Hung(); hung > 0 {
		return verdict.FindingError(fmt.Sprintf("silent: %d operations had no answer within %v", hung, proccluster.Timeout))
	}
	err := g.JudgeWithUnknown(ctx, of.began, of.unsure)
	if finding, is := errors.AsType[verdict.FindingError](err); is {
		return verdict.FindingError(fmt.Sprintf("%v (cluster %d)", finding, of.number))
	}
	return err
}

// keysOf returns the keys that a server has applied, with their revisions.
func (e *experiment) keysOf(ctx context.Context, p *process) (keys map[string]uint64, revision uint64, err error) {
	keys = map[string]uint64{}
	own, err := client.New(&client.Config{Servers: []string{p.ClientAddress}})
	if err != nil {
		return nil, 0, err
	}
	defer own.Close() //nolint:errcheck // all was read
	ctx, cancel := context.WithTimeout(ctx, proccluster.Timeout)
	defer cancel()
	for next, more := (client.Range{KeysOnly: true, Freshness: client.Stale(0)}), true; more; {
		page, err := own.Range(ctx, next)
		if err != nil {
			return nil, 0, verdict.FindingError(fmt.Sprintf("silent: server %d can't be read at the end: %v", p.Number, err))
		}
		for _, item := range page.Items {
			keys[item.Key], next.After = item.Revision, item.Key
		}
		revision, more = page.Revision, page.More
	}
	return keys, revision, nil
}

// injectAll injects a number of faults while clients work. It begins with each type once.
func (e *experiment) injectAll(ctx context.Context, times int, kinds []*fault, progress func(uint64)) error {
	var serverConfig []int
	for i := range times {
		if len(serverConfig) == 0 {
			serverConfig = e.random.Perm(len(kinds))
		}
		t := kinds[serverConfig[0]]
		serverConfig = serverConfig[1:]
		e.generation.group.Turn()
		leader, _, err := e.leader(ctx)
		if err != nil {
			return err
		}
		duration := time.Duration(e.random.Int64N(int64(6 * e.timeout)))
		if err = t.inject(ctx, e, leader, duration); err == nil {
			e.report.Troubles[t.name]++
			err = e.awaitProgress(ctx, t.name)
		}
		if err != nil {
			return withFault(t.name, err)
		}
		progress(uint64(i) + 1)
	}
	return nil
}

// withFault adds the type of the fault to a finding.
func withFault(fault string, err error) error {
	if finding, is := errors.AsType[verdict.FindingError](err); is {
		return verdict.FindingError(fmt.Sprintf("%s (fault: %s)", finding, fault))
	}
	return err
}
