package members

import (
	"context"
	"sync"
	"sync/atomic"

	"github.com/driftless-raft/driftless/api"
	"github.com/driftless-raft/driftless/server"
)

// These names are for the tests that run whole services, which must be in another package.

const (
	LearnerTimeout  = learnerTimeout
	MonitorInterval = monitorInterval
	StatusTimeout   = statusTimeout
)

type (
	AutoJoin        = autoJoin
	LearnerProgress = learnerProgress
	MemberChange    = memberChange
	RefusedChange   = refusedChange
)

var (
	MarkBegun    = markBegun
	RemovesVoter = removesVoter
	Voter        = voter
)

func (a *autoJoin) AskToJoin(ctx context.Context, request *api.JoinRequest) error {
	return a.join(ctx, request)
}

func (a *autoJoin) Step(ctx context.Context, own *server.Status) error { return a.step(ctx, own) }

func (c *Manager) Bootstrapping() *sync.Mutex { return &c.bootstrapping }

func (c *Manager) ChangeMembers(ctx context.Context, wanted memberChange) (server.Status, error) {
	return c.changeMembers(ctx, wanted)
}

func (c *Manager) IsRemoved(ctx context.Context, own *server.Status) bool {
	return c.isRemoved(ctx, own)
}

func (c *Manager) Removed() *atomic.Bool { return &c.removed }

func (c *refusedChange) Check(refusal error, status *server.Status, members []server.MemberStatus) error {
	return c.check(refusal, status, members)
}

func (l *learnerProgress) Stalled(status *server.Status) bool { return l.stalled(status) }

// ManualAutoJoin returns an autoJoin that does not run.
func ManualAutoJoin(of *Manager, addresses []string) *autoJoin {
	return &autoJoin{Manager: of, members: addresses, ownAddress: of.config.Settings.ClientAddress}
}
