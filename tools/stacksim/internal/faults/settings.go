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

// These faults are wrong settings of a server or a client. Only a diagnosis draws them.

// crashRepeatedly stands for a memory limit that is too low.
func (f *fault) crashRepeatedly() {
	for range 3 + f.random.IntN(4) {
		f.Disturb(5 * time.Second)
		release := f.servers[0].Kill()
		time.Sleep(f.upTo(time.Second))
		release()
		time.Sleep(500*time.Millisecond + f.upTo(3*time.Second))
	}
}

// request has a client repeat a request while the fault lasts.
func (f *fault) request(send func() error) {
	defer f.witness(send)()
	f.last()
}

func (f *fault) fillQuota() {
	f.alsoHit = hostsOf(f.Members())
	quota := int(f.Plan.Cluster.QuotaBytes)
	_ = f.clients.Put("ballast", quota*3/4, witnessTimeout) // Only a second fault can make these two fail.
	f.request(func() error { return f.clients.Put("more", quota/4, witnessTimeout) })
	_ = f.clients.Put("ballast", 0, witnessTimeout)
}

func (f *fault) useExpiredCertificate() {
	f.readAs(f.TenantTLS(&model.Holder{Names: []string{world.ClientName}}))
}

func (f *fault) useUnlistedName() { f.readAs(f.TLS("unlisted")) }

func (f *fault) readAs(settings *tls.Config) {
	f.alsoHit = hostsOf(f.Members())
	read, end := f.clients.Reader(settings, plan.OneOf(f.random, plan.GoClient, plan.GRPC, plan.HTTP), witnessTimeout)
	defer end()
	f.request(read)
}

// misconfigure restarts a server with other settings, and then with the right ones.
func misconfigure(m *world.Machine, change func(*service.Config)) (correct func()) {
	m.Misconfigure = change
	m.Stop()()
	time.Sleep(2 * time.Second) // Until then, a server that is not heard may just be starting.
	return func() {
		m.Misconfigure = nil
		m.Stop()()
	}
}

func (f *fault) swapPeerCertificate() {
	defer misconfigure(f.servers[0], func(c *service.Config) { c.Server.TLS = f.TLS(world.OperatorName, f.Spare().Host) })()
	f.last()
}

// misstatePeerAddress names a closed port, or a host that does not answer. That takes longer to tell from a partition.
func (f *fault) misstatePeerAddress() {
	host := f.host
	if f.oneIn(3) {
		host, f.Lasts = f.Spare().Host, f.Lasts+20*time.Second
		defer f.Spare().PowerOff()()
	}
	defer misconfigure(f.servers[0], func(c *service.Config) { c.Server.Advertise = host + ":1" })()
	f.last()
}

// misstateAddress has the server lead, since only the leader's address for clients matters to requests.
func (f *fault) misstateAddress() {
	closedPort, otherServer := f.host+":1", without(f.Members(), f.servers[0])[0].Address()
	wrong := plan.OneOf(f.random, closedPort, f.Entrances(plan.Balancer)[0], otherServer)
	defer misconfigure(f.servers[0], func(c *service.Config) { c.Server.ClientAddress = wrong })()
	_ = f.command("transfer", func(ctx context.Context, s *operator.Session) error {
		return errorOf(s.Transfer(ctx, f.servers[0].ID))
	})
	f.request(func() error { return f.clients.PutBehindBalancer("balanced", witnessTimeout) })
}
