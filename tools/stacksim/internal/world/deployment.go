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

// frontEnds has the addresses of the tunnel and the load balancers through which clients can reach the servers.
var frontEnds = map[plan.Entry]string{
	plan.Tunnel:               "tunnel" + domain + clientPort,
	plan.Balancer:             "balancer" + domain + clientPort,
	plan.StickyBalancer:       "sticky" + domain + clientPort,
	plan.StreamBalancer:       "streams" + domain + clientPort,
	plan.StickyStreamBalancer: "sticky-streams" + domain + clientPort,
}

// Endpoints returns the addresses with which a client is configured for the given kind of deployment.
func (w *World) Endpoints(entry plan.Entry) []string {
	if frontEnd, has := frontEnds[entry]; has {
		return []string{frontEnd}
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

// Dialer returns the dialer of a process. Every dial is delayed by LookupTime, as if all addresses were host names.
func (w *World) Dialer(p *memnet.Process) memnet.Dialer {
	return func(ctx context.Context, address string) (net.Conn, error) {
		if w.LookupTime > 0 && !seeded.Sleep(ctx, w.LookupTime) {
			return nil, ctx.Err()
		}
		address = w.resolve(address)
		for _, m := range w.Machines {
			if (m.ClosedClientPort > 0 && address == m.Address()) || (m.ClosedPeerPort > 0 && address == m.PeerAddress()) {
				address = m.Host + ":1" // Nothing listens on this port, so the connection is refused.
			}
		}
		return p.Dial(ctx, address)
	}
}

// resolve returns the address that a new connection really reaches. A TCP load balancer picks a server once for each connection, as
// a Kubernetes Service does, so the connection stays with that server even when the server is no longer ready. If the load balancer
// finds no ready server, resolve returns the address unchanged, and the connection is refused.
func (w *World) resolve(address string) string {
	for entry, frontEnd := range frontEnds {
		switch {
		case address != frontEnd:
		case entry.BalancesStreams():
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
	members := append(w.Members(), w.Machines[0]) // The extra machine is a fallback for moments without any member.
	return members[w.Plan.Seed%uint64(max(1, len(members)-1))]
}

// LastBackend returns the machine that a load balancer chose last, or nil if it has not chosen yet.
func (w *World) LastBackend(entry plan.Entry) *Machine { return w.balancers[entry] }

// healthCheckTime is the time within which a load balancer notices a failed server, as docs/program/failover.md assumes.
const healthCheckTime = 2 * time.Second

// balance returns the address of a random ready server, or "" if no server is ready. A sticky load balancer keeps choosing the same
// server for as long as that server is ready.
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

// Move switches the machine to its other IP address, and keeps its host name and disk. The server must be down.
func (m *Machine) Move() {
	m.Host, m.otherHost = m.otherHost, m.Host
	m.world.Logf(m.Name, "MOVED to %s", m.Host)
}

// Hosts returns both IP addresses of the machine.
func (m *Machine) Hosts() []string { return []string{m.Host, m.otherHost} }

// PeerAddress returns the server's address for peers. If the plan sets AutoJoin, members don't listen on this separate address.
func (m *Machine) PeerAddress() string { return m.Host + peerPort }
