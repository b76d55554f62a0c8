package world

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/driftless-raft/driftless/api"
	"github.com/driftless-raft/driftless/raft"
	"github.com/driftless-raft/driftless/server"
	"github.com/driftless-raft/driftless/service"
	"github.com/driftless-raft/driftless/tools/stacksim/internal/result"
)

// ask calls the machine's service directly, whatever the network does. It fails if that is down or paused.
func ask[T any](m *Machine, call func(context.Context, *service.Service) (*T, error)) (*T, error) {
	if m.Process == nil || m.Process.Service == nil {
		return nil, fmt.Errorf("the server of %s is down", m.Name)
	}
	ctx, cancel := context.WithTimeout(context.Background(), 50*time.Millisecond)
	defer cancel()
	answer, err := call(ctx, m.Process.Service)
	if err != nil {
		return nil, fmt.Errorf("%s: %w", m.Name, err)
	}
	return answer, nil
}

// Status returns what the machine's server tells operators.
func (m *Machine) Status() (*api.StatusResponse, error) {
	return ask(m, func(ctx context.Context, s *service.Service) (*api.StatusResponse, error) {
		return s.Cluster().Status(ctx, &api.StatusRequest{})
	})
}

// Metrics returns those of the machine's server.
func (m *Machine) Metrics() (*server.Metrics, error) {
	return ask(m, func(ctx context.Context, s *service.Service) (*server.Metrics, error) {
		return s.Server().Metrics(ctx)
	})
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
			problems = append(problems, m.CheckMembers(&now.Status))
		}
		if err := cmp.Or(problems...); err != nil {
			return err
		}
		for _, m := range w.Members() {
			if err := m.CatchUp(); err != nil {
				return fmt.Errorf("%s does not catch up: %w", m.Name, err)
			}
		}
		w.Cluster = cluster
		return nil
	})
}

// CheckMembers returns an error unless a status shows the machine as a voter among all members, with a leader.
func (m *Machine) CheckMembers(now *server.Status) error {
	isSelf := func(one server.MemberStatus) bool { return one.Voter && one.Member == now.Identity.Self }
	switch {
	case now.Leader.ID == 0:
		return fmt.Errorf("%s knows no leader", m.Name)
	case !now.Settled || len(now.Members) != len(m.world.Members()) || !slices.ContainsFunc(now.Members, isSelf):
		return fmt.Errorf("%s is %v, and has the members %v, settled: %t",
			m.Name, now.Identity.Self, now.Members, now.Settled)
	}
	return nil
}

// Ready returns an error unless the server becomes ready within a second.
func (m *Machine) Ready() error {
	return m.call(func(ctx context.Context, p *Process) error { return p.ready(ctx) })
}

// CatchUp returns an error unless the server can serve a read.
func (m *Machine) CatchUp() error {
	return m.call(func(ctx context.Context, p *Process) error {
		return cmp.Or(p.ready(ctx), p.Service.Server().Read(ctx, raft.Linearizable, func() {}))
	})
}

// call gives the machine's process a second for a call.
func (m *Machine) call(do func(context.Context, *Process) error) error {
	p := m.Process
	if p == nil || p.Service == nil {
		return server.ErrClosed
	}
	ctx, cancel := context.WithTimeout(context.Background(), time.Second)
	defer cancel()
	return do(ctx, p)
}

// Compact has the server take a snapshot and cut its log, if it can at once.
func (m *Machine) Compact() {
	_, _ = ask(m, func(ctx context.Context, s *service.Service) (*struct{}, error) { return nil, s.Server().Compact(ctx) })
}
