package world

import (
	"cmp"
	"context"
	"math/rand/v2"
	"net"
	"slices"
	"time"

	"github.com/driftless-raft/driftless/internal/harness/memnet"
	"github.com/driftless-raft/driftless/tools/stacksim/internal/plan"
	"github.com/driftless-raft/driftless/tools/stacksim/internal/seeded"
)

const domain = ".db.example"

// fronts are the addresses that stand before the servers.
var fronts = map[plan.Entry]string{
	plan.Tunnel:               "tunnel" + domain + clientPort,
	plan.Balancer:             "balancer" + domain + clientPort,
	plan.StickyBalancer:       "sticky" + domain + clientPort,
	plan.StreamBalancer:       "streams" + domain + clientPort,
	plan.StickyStreamBalancer: "sticky-streams" + domain + clientPort,
}

// Entrances returns the addresses that an application is given.
func (w *World) Entrances(entry plan.Entry) []string {
	if front, has := fronts[entry]; has {
		return []string{front}
	}
	addresses := w.Addresses()
	switch entry {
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
		address = w.resolve(address)
		for _, m := range w.Machines {
			if (m.ClosedClientPort > 0 && address == m.Address()) || (m.ClosedPeerPort > 0 && address == m.PeerAddress()) {
				address = m.Host + ":1" // Nothing listens there.
			}
		}
		return p.Dial(ctx, address)
	}
}

// resolve returns where a new connection leads. A balancer of connections translates addresses, as a service of
// Kubernetes does, so a connection stays at its server when that is no longer ready. If none is, it is refused.
func (w *World) resolve(address string) string {
	for entry, front := range fronts {
		switch {
		case address != front:
		case entry.SeesStreams():
			return streamBalancerAddress(entry)
		case entry == plan.Tunnel:
			return w.TunnelEnd().Address()
		default:
			return cmp.Or(w.balance(entry), address)
		}
	}
	for _, m := range w.Machines {
		if address == m.Name+domain+clientPort {
			return m.Address()
		}
	}
	return address
}

// TunnelEnd returns the machine to which the tunnel leads.
func (w *World) TunnelEnd() *Machine {
	members := append(w.Members(), w.Machines[0]) // There may be no member for a moment.
	return members[w.Plan.Seed%uint64(max(1, len(members)-1))]
}

// LastChoice returns the machine to which a balancer has last led, or nil.
func (w *World) LastChoice(entry plan.Entry) *Machine { return w.balancers[entry] }

// healthCheckTime is within how long docs/program/failover.md expects a balancer's health check to fail.
const healthCheckTime = 2 * time.Second

// balance returns the address of a server that is ready, or "". A sticky balancer keeps to its server while it can.
func (w *World) balance(entry plan.Entry) string {
	ready := slices.DeleteFunc(slices.Clone(w.Machines), func(m *Machine) bool {
		return m.Process == nil || !m.Process.observer.hasLeader || w.Now()-m.checkedAt >= healthCheckTime
	})
	if len(ready) == 0 {
		return ""
	}
	isSticky := entry == plan.StickyBalancer || entry == plan.StickyStreamBalancer
	if !isSticky || !slices.Contains(ready, w.balancers[entry]) {
		w.balancers[entry] = seeded.OneOf(ready...)
	}
	return w.balancers[entry].Address()
}

// Move gives a machine whose server is down its other IP address. Its name and its disk go with it.
func (m *Machine) Move() {
	m.Host, m.otherHost = m.otherHost, m.Host
	m.world.Logf(m.Name, "MOVED to %s", m.Host)
}

// Hosts returns both IP addresses of the machine.
func (m *Machine) Hosts() []string { return []string{m.Host, m.otherHost} }

// PeerAddress returns the server's address for peers, unless the servers create their cluster by themselves.
func (m *Machine) PeerAddress() string { return m.Host + peerPort }
