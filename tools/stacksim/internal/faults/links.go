package faults

import (
	"slices"
	"time"

	"github.com/driftless-raft/driftless/internal/harness/memnet"
	"github.com/driftless-raft/driftless/tools/stacksim/internal/plan"
	"github.com/driftless-raft/driftless/tools/stacksim/internal/workload"
	"github.com/driftless-raft/driftless/tools/stacksim/internal/world"
)

// A direction is one direction of the link between two hosts.
type direction struct{ from, to string }

// directions chooses the shape of a network fault at random, and returns the affected links, pointing away from the target.
func (f *fault) directions() (outward []direction) {
	peers := hostsOf(without(f.Machines, f.servers[0]))
	everyone := slices.Concat(peers, workload.Hosts, workload.ApplicationHosts, []string{operatorHost})
	near, far := []string{f.host}, peers
	switch shape := f.random.IntN(6); {
	case f.Target == plan.Client && shape < 4:
		far = hostsOf(f.servers)
	case f.Target == plan.Client:
		far = hostsOf(f.Machines)
	case shape == 0:
		far, f.alsoHit = peers[:1], peers[:1]
	case shape == 1 || f.Plan.Cluster.Servers == 1:
		far = everyone
	case shape == 2 && f.Plan.Cluster.Servers > 3:
		near, far, f.alsoHit = append(near, peers[0]), peers[1:], peers[:1]
	}
	for _, from := range near {
		outward = append(outward, fromOne(from, far)...)
	}
	return outward
}

func fromOne(from string, hosts []string) (outward []direction) {
	for _, to := range hosts {
		outward = append(outward, direction{from, to})
	}
	return outward
}

func reversed(directions []direction) (back []direction) {
	for _, d := range directions {
		back = append(back, direction{d.to, d.from})
	}
	return back
}

func bothWays(directions []direction) []direction { return append(reversed(directions), directions...) }

func (f *fault) impair(directions []direction, how memnet.Impairment) (repair func()) {
	f.Logf("fault", "LINKS %+v %v", how, directions)
	return doAll(directions, func(d direction) func() { return f.Network.Impair(d.from, d.to, how) })
}

// isolate cuts a server off from all other servers. Clients can still reach it.
func (f *fault) isolate(m *world.Machine) (repair func()) {
	outward := fromOne(m.Host, hostsOf(without(f.Machines, m)))
	return f.impair(bothWays(outward), memnet.Impairment{Cut: true})
}

func (f *fault) cutLinks() {
	defer f.impair(bothWays(f.directions()), memnet.Impairment{Cut: true})()
	f.waitOut()
}

func (f *fault) cutOneWay() {
	outward := f.directions()
	defer f.impair(plan.OneOf(f.random, outward, reversed(outward)), memnet.Impairment{Cut: true})()
	f.waitOut()
}

func (f *fault) slowLinks() {
	delay := f.upTo(100*time.Millisecond, time.Second)
	repair := f.impair(bothWays(f.directions()), memnet.Impairment{Delay: delay})
	f.waitOut()
	repair()
	time.Sleep(delay) // Wait for the delayed packets that are still in flight.
}

// narrowLinks limits the bandwidth of links, to as little as 50 kB/s.
func (f *fault) narrowLinks() {
	defer f.impair(bothWays(f.directions()), memnet.Impairment{ByteTime: f.upTo(20 * time.Microsecond)})()
	f.waitOut()
}

// silenceLinks makes one or all existing connections of each link drop their data permanently. The product has to detect that.
func (f *fault) silenceLinks() {
	for _, d := range f.directions() {
		f.Logf("fault", "SILENCED %v", d)
		if !f.Plan.Diagnose && f.oneIn(2) {
			f.Network.SilenceOne(d.from, d.to, f.random.Int())
		} else {
			f.Network.Silence(d.from, d.to)
		}
	}
	f.waitOut()
}

// resetLinks resets connections a few times while requests are in flight. For a moment, servers may also find all ports closed, and
// so wrongly conclude that the leader has crashed.
func (f *fault) resetLinks() {
	const times = 3
	directions := f.directions()
	f.AllowFailures(f.Duration)
	for range times {
		f.Logf("fault", "RESET %v", directions)
		for _, m := range f.Members() {
			if !f.Plan.Diagnose && !f.oneIn(3) {
				m.RefusedUntil = time.Now().Add(f.upTo(20 * time.Millisecond))
			}
		}
		for _, d := range directions {
			f.Network.Reset(d.from, d.to)
		}
		time.Sleep(f.Duration / times)
		f.clients.Burst()
		time.Sleep(f.upTo(40 * time.Millisecond))
	}
}

// resetAll resets all connections between the hosts of the servers, the callers, the applications and the gRPC load balancers.
func (f *fault) resetAll() {
	hosts := slices.Concat(hostsOf(f.Machines), workload.Hosts, workload.ApplicationHosts, []string{world.BalancerHost})
	for i, host := range hosts {
		for _, other := range hosts[:i] {
			f.Network.Reset(host, other)
		}
	}
}
