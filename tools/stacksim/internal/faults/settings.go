package faults

import (
	"context"
	"crypto/tls"
	"time"

	"github.com/driftless-raft/driftless/internal/ops/operator"
	"github.com/driftless-raft/driftless/service"
	"github.com/driftless-raft/driftless/tools/stacksim/internal/model"
	"github.com/driftless-raft/driftless/tools/stacksim/internal/plan"
	"github.com/driftless-raft/driftless/tools/stacksim/internal/world"
)

// The faults in this file are mostly misconfigurations of a server or a client. They occur only in plans for --diagnose.

// crashRepeatedly simulates a crash loop, such as a memory limit that is too low would cause.
func (f *fault) crashRepeatedly() {
	for range 3 + f.random.IntN(4) {
		f.AllowFailures(5 * time.Second)
		release := f.servers[0].Kill()
		time.Sleep(f.upTo(time.Second))
		release()
		time.Sleep(500*time.Millisecond + f.upTo(3*time.Second))
	}
}

// request has a client repeat a request while the fault lasts.
func (f *fault) request(send func() error) {
	defer f.monitorRequests(send)()
	f.waitOut()
}

func (f *fault) fillQuota() {
	f.alsoHit = hostsOf(f.Members())
	quota := int(f.Plan.Cluster.QuotaBytes)
	// The key "ballast" fills most of the quota. Errors are ignored, because only a second fault can make its writes fail.
	_ = f.clients.Put("ballast", quota*3/4, monitorTimeout)
	f.request(func() error { return f.clients.Put("more", quota/4, monitorTimeout) })
	_ = f.clients.Put("ballast", 0, monitorTimeout)
}

func (f *fault) useExpiredCertificate() {
	f.readAs(f.TenantTLS(&model.Identity{Names: []string{world.ClientName}}))
}

func (f *fault) useUnlistedName() { f.readAs(f.TLS("unlisted")) }

func (f *fault) readAs(settings *tls.Config) {
	f.alsoHit = hostsOf(f.Members())
	read, end := f.clients.NewReader(settings, plan.OneOf(f.random, plan.GoClient, plan.GRPC, plan.HTTP), monitorTimeout)
	defer end()
	f.request(read)
}

// misconfigure restarts a server with changed settings. The returned function restarts it with the correct settings.
func misconfigure(m *world.Machine, change func(*service.Config)) (correct func()) {
	m.Misconfigure = change
	m.Stop()()
	time.Sleep(2 * time.Second) // For this long, the peers can't tell a misconfigured server from a server that is still starting.
	return func() {
		m.Misconfigure = nil
		m.Stop()()
	}
}

func (f *fault) swapPeerCertificate() {
	defer misconfigure(f.servers[0], func(c *service.Config) { c.Server.TLS = f.TLS(world.OperatorName, f.Spare().Host) })()
	f.waitOut()
}

// misstatePeerAddress makes a server advertise a closed port or a dead host to its peers. With a dead host the fault lasts longer,
// because that case takes longer to distinguish from a partition.
func (f *fault) misstatePeerAddress() {
	host := f.host
	if f.oneIn(3) {
		host, f.Duration = f.Spare().Host, f.Duration+20*time.Second
		defer f.Spare().PowerOff()()
	}
	defer misconfigure(f.servers[0], func(c *service.Config) { c.Server.Advertise = host + ":1" })()
	f.waitOut()
}

// misstateAddress makes a server advertise a wrong client address, and makes it the leader, because only then do requests suffer.
func (f *fault) misstateAddress() {
	closedPort, otherServer := f.host+":1", without(f.Members(), f.servers[0])[0].Address()
	wrong := plan.OneOf(f.random, closedPort, f.Endpoints(plan.Balancer)[0], otherServer)
	defer misconfigure(f.servers[0], func(c *service.Config) { c.Server.ClientAddress = wrong })()
	_ = f.command("transfer", func(ctx context.Context, s *operator.Session) error {
		return errorOf(s.Transfer(ctx, f.servers[0].ID))
	})
	f.request(func() error { return f.clients.PutBehindBalancer("balanced", monitorTimeout) })
}
