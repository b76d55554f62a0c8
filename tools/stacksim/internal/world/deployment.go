package world

import (
	"context"
	"math/rand/v2"
	"net"

	"github.com/driftless-raft/driftless/internal/harness/memnet"
	"github.com/driftless-raft/driftless/tools/stacksim/internal/plan"
	"github.com/driftless-raft/driftless/tools/stacksim/internal/seeded"
)

const (
	domain          = ".db.example"
	balancerAddress = "balancer" + domain + clientPort
)

// Entrances returns the addresses that an application is given.
func (w *World) Entrances(entry plan.Entry) []string {
	addresses := w.Addresses()
	switch entry {
	case plan.Balancer:
		return []string{balancerAddress}
	case plan.SomeAddresses:
		return addresses[rand.N(len(addresses)):]
	case plan.Names:
		for i := range addresses {
			addresses[i] = w.Machines[i].Name + domain + clientPort
		}
	}
	return addresses
}

// Dialer returns that of a process. Every address takes the time of a lookup, as if the servers had advertised names.
func (w *World) Dialer(p *memnet.Process) memnet.Dialer {
	return func(ctx context.Context, address string) (net.Conn, error) {
		if w.LookupTime > 0 && !seeded.Sleep(ctx, w.LookupTime) {
			return nil, ctx.Err()
		}
		return p.Dial(ctx, w.resolve(address))
	}
}

// resolve returns where a new connection leads. The balancer translates addresses, as a service of Kubernetes does, so
// a connection stays at its server when that is no longer ready. If none is, the connection is refused.
func (w *World) resolve(address string) string {
	var places []string
	for _, m := range w.Machines {
		isReady := m.Process != nil && m.Process.observer.hasLeader
		if address == balancerAddress && isReady || address == m.Name+domain+clientPort {
			places = append(places, m.Address())
		}
	}
	if len(places) == 0 {
		return address
	}
	return seeded.OneOf(places...)
}

// Move gives a machine whose server is down its other IP address. Its name and its disk go with it.
func (m *Machine) Move() {
	m.Host, m.otherHost = m.otherHost, m.Host
	m.world.Logf(m.Name, "MOVED to %s", m.Host)
}

// PeerAddress returns the server's address for peers, unless the servers create their cluster by themselves.
func (m *Machine) PeerAddress() string { return m.Host + peerPort }
