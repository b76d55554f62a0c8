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

// callService calls the machine's service directly, bypassing the network. It gives the call 50 ms, and fails if the server is down.
func callService[T any](m *Machine, call func(context.Context, *service.Service) (*T, error)) (*T, error) {
	if m.Process == nil || m.Process.Service == nil {
		return nil, fmt.Errorf("the server of %s is down", m.Name)
	}
	ctx, cancel := context.WithTimeout(context.Background(), 50*time.Millisecond)
	defer cancel()
	response, err := call(ctx, m.Process.Service)
	if err != nil {
		return nil, fmt.Errorf("%s: %w", m.Name, err)
	}
	return response, nil
}

// Status returns the status that the machine's server reports to operators.
func (m *Machine) Status() (*api.StatusResponse, error) {
	return callService(m, func(ctx context.Context, s *service.Service) (*api.StatusResponse, error) {
		return s.Cluster().Status(ctx, &api.StatusRequest{})
	})
}

// Metrics returns the metrics of the machine's server.
func (m *Machine) Metrics() (*server.Metrics, error) {
	return callService(m, func(ctx context.Context, s *service.Service) (*server.Metrics, error) {
		return s.Server().Metrics(ctx)
	})
}

// Leader returns the member that is the leader with the highest term, or nil if no member reports that it is the leader.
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

// CheckMembers returns an error unless the status shows a leader, and a committed configuration that is not joint, has as many
// members as [World.Members], and has this machine's server as a voter.
func (m *Machine) CheckMembers(now *server.Status) error {
	isSelf := func(member server.MemberStatus) bool { return member.Voter && member.Member == now.Identity.Self }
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

// CatchUp returns an error unless the server becomes ready and serves a linearizable read within a second.
func (m *Machine) CatchUp() error {
	return m.call(func(ctx context.Context, p *Process) error {
		return cmp.Or(p.ready(ctx), p.Service.Server().Read(ctx, raft.Linearizable, func() {}))
	})
}

// call passes the machine's process to do, with a timeout of one second. It fails if the server is down.
func (m *Machine) call(do func(context.Context, *Process) error) error {
	p := m.Process
	if p == nil || p.Service == nil {
		return server.ErrClosed
	}
	ctx, cancel := context.WithTimeout(context.Background(), time.Second)
	defer cancel()
	return do(ctx, p)
}

// Compact asks the server to take a snapshot and compact its log. It waits only briefly, and ignores errors.
func (m *Machine) Compact() {
	_, _ = callService(m, func(ctx context.Context, s *service.Service) (*struct{}, error) { return nil, s.Server().Compact(ctx) })
}
