package world

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/driftless-raft/driftless/raft"
	"github.com/driftless-raft/driftless/server"
	"github.com/driftless-raft/driftless/tools/stacksim/internal/result"
)

// Metrics returns those of the machine's server, unless that is down or does not answer at once.
func (m *Machine) Metrics() (*server.Metrics, error) {
	if m.Process == nil || m.Process.Service == nil {
		return nil, fmt.Errorf("the server of %s is down", m.Name)
	}
	ctx, cancel := context.WithTimeout(context.Background(), 30*time.Millisecond)
	defer cancel()
	metrics, err := m.Process.Service.Server().Metrics(ctx)
	if err != nil {
		return nil, fmt.Errorf("%s: %w", m.Name, err)
	}
	return metrics, nil
}

// Leader returns the member that leads in the latest term, or nil.
func (w *World) Leader() (leader *Machine) {
	var term raft.Term
	for _, m := range w.Members() {
		if now, err := m.Metrics(); err == nil && now.Role == raft.Leader && now.Term > term {
			leader, term = m, now.Term
		}
	}
	return leader
}

// AwaitHealth waits until the members, and no others, are the voters of one cluster, and have all caught up.
func (w *World) AwaitHealth() {
	w.Await(result.Recovers, "a healthy cluster", func() error {
		cluster, problems := w.Cluster, []error(nil)
		for _, m := range w.Members() {
			now, err := m.Metrics()
			if err != nil {
				return err
			}
			own := now.Identity.Cluster
			if cluster = cmp.Or(cluster, own); own != 0 && own != cluster {
				w.Fail(result.OneCluster, "%s belongs to cluster %016x, and others to %016x", m.Name, own, cluster)
			}
			problems = append(problems, m.checkMembers(&now.Status))
		}
		if err := cmp.Or(problems...); err != nil {
			return err
		}
		for _, m := range w.Members() {
			if err := m.catchUp(); err != nil {
				return fmt.Errorf("%s does not catch up: %w", m.Name, err)
			}
		}
		w.Cluster = cluster
		return nil
	})
}

func (m *Machine) checkMembers(now *server.Status) error {
	isSelf := func(one server.MemberStatus) bool { return one.Voter && one.Member == now.Identity.Self }
	switch {
	case now.Leader.ID == 0:
		return fmt.Errorf("%s knows no leader", m.Name)
	case !now.Settled || len(now.Members) != len(m.world.Members()) || !slices.ContainsFunc(now.Members, isSelf):
		return fmt.Errorf("%s is %v, and has the members %v, settled: %t", m.Name, now.Identity.Self, now.Members, now.Settled)
	}
	return nil
}

func (m *Machine) catchUp() error {
	p := m.Process
	if p == nil || p.Service == nil {
		return server.ErrClosed
	}
	ctx, cancel := context.WithTimeout(context.Background(), time.Second)
	defer cancel()
	return cmp.Or(p.Service.Ready(ctx), p.Service.Server().Read(ctx, raft.Linearizable, func() {}))
}
