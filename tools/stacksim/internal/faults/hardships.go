package faults

import (
	"context"
	"maps"
	"path"
	"slices"
	"time"

	"github.com/driftless-raft/driftless/internal/clientconn"
	"github.com/driftless-raft/driftless/internal/harness/memnet"
	"github.com/driftless-raft/driftless/raft"
	"github.com/driftless-raft/driftless/service"
	"github.com/driftless-raft/driftless/tools/stacksim/internal/plan"
	"github.com/driftless-raft/driftless/tools/stacksim/internal/result"
	"github.com/driftless-raft/driftless/tools/stacksim/internal/workload"
	"github.com/driftless-raft/driftless/tools/stacksim/internal/world"
)

// A hardship does not end after a time, so the product can't wait it out. It ends when all clients have been served under
// it, and what the status claims has been tested.

// endure is the course of a hardship.
func (f *fault) endure() {
	f.clients.AwaitService()
	defer f.clients.Hush()()
	f.testClaims()
}

// cutPair parts two parties, and no others: two servers, or a server and a client or the operator.
func (f *fault) cutPair() {
	other := plan.OneOf(f.random, f.Members()...)
	for other.Host == f.host {
		other = plan.OneOf(f.random, f.Members()...)
	}
	defer f.impair(bothWays([]direction{{f.host, other.Host}}), memnet.Impairment{Cut: true})()
	f.clients.AwaitService()
	f.endure()
}

// forgetConnections is a firewall that forgets those of a client or of the other servers to one server. New ones work at
// once.
func (f *fault) forgetConnections() {
	f.clients.AwaitService()
	if f.oneIn(2) {
		f.forgetForwarding()
		return
	}
	f.Network.Silence(workload.Hosts[0], f.host)
	sockets, begun := f.clients.Sockets(), time.Now()
	sockets.UnansweredMax = 0
	err := f.clients.Write(context.Background(), plan.GoClient, 0, time.Minute)
	// Other callers may have sent large values on the same connection, for which docs/program/failover.md allows time.
	if took, within := time.Since(begun), failoverTime+clientconn.SendingTime(sockets.UnansweredMax); took > within {
		f.Fail(result.Prompt, "one dead connection has held a write up for %v instead of %v: %v", took, within, err)
	}
	f.clients.AwaitService()
}

func (f *fault) forgetForwarding() {
	f.inQuiet(func() {
		f.clients.Round(workload.Demand{Within: promptTime}) // Some of it is forwarded.
		for _, m := range without(f.Members(), f.servers[0]) {
			f.Network.Silence(m.Host, f.host)
		}
		f.Disturb(silenceTime)
		if f.oneIn(2) { // Requests keep going into the dead connections.
			f.clients.Round(workload.Demand{Within: silenceTime + promptTime, Shaken: true})
		}
		time.Sleep(silenceTime)
		f.AwaitHealth()
		f.clients.Round(workload.Demand{Within: promptTime, Shaken: true})
	})
}

// slowNames has every party connect anew, while the first name server is down.
func (f *fault) slowNames() {
	f.LookupTime = plan.OneOf(f.random, 5*time.Second, f.upTo(5*time.Second))
	f.Logf("fault", "LOOKUPS take %v", f.LookupTime)
	f.resetAll()
	f.endure()
	f.LookupTime = 0
}

// renumber restarts servers at new addresses, at once or one by one, and later at their old ones again.
func (f *fault) renumber() {
	atOnce := f.oneIn(2)
	move := func() {
		size := 1
		if atOnce {
			size = len(f.servers)
		}
		for some := range slices.Chunk(f.servers, size) {
			f.moveTogether(some)
			time.Sleep(followTime)
		}
	}
	move()
	if f.Plan.Entry == plan.Names || f.Plan.Entry == plan.Balancer || !atOnce && len(f.Members()) > 1 {
		f.clients.AwaitService()
	}
	move()
}

// moveTogether tells several servers each other's new addresses, as the manual says.
func (f *fault) moveTogether(servers []*world.Machine) {
	start, peers := doAll(servers, plan.OneOf(f.random, (*world.Machine).Stop, (*world.Machine).Kill)), map[raft.ID]string{}
	for _, m := range servers {
		m.Move()
		peers[m.Self.ID] = m.PeerAddress()
		if len(servers) > 1 && !f.Plan.Cluster.AutoJoin {
			m.Misconfigure = func(c *service.Config) { c.Server.Peers = maps.Clone(peers) }
			defer func() { m.Misconfigure = nil }()
		}
	}
	start()
	f.AwaitHealth()
}

// followTime is how long clients need to learn of a member's new address, by docs/reference/limits.md.
const followTime = 7 * time.Second

// removeFile is a cleanup job that takes a file from under a running server.
func (f *fault) removeFile() {
	m := f.servers[0]
	files := m.Disk.Mount()
	name := plan.OneOf(f.random, world.Must(files.ReadDir(world.Directory))...).Name()
	f.Logf(m.Name, "FILE %s REMOVED", name)
	m.BadData, m.Spoilt = true, true
	world.Must(0, files.RemoveAll(path.Join(world.Directory, name)))
	f.clients.AwaitService()
	time.Sleep(generationTime)
	f.endure()
	f.replace(m)
}

// slowCalls has one call each of some of a custom machine's methods take several election timeouts. The leader must stay.
func (f *fault) slowCalls() {
	f.inQuiet(func() {
		term, delay := f.highestTerm(), 1500*time.Millisecond+f.upTo(time.Second)
		slow := f.drawSlowCalls(delay)
		for _, m := range f.servers {
			m.SlowCalls = maps.Clone(slow)
		}
		f.Unsettle(time.Duration(len(slow)+3) * delay)
		for range 2 {
			f.clients.AwaitService()
			f.clients.Ask(context.Background(), plan.GoClient, 0)
			f.servers[0].Compact()
			time.Sleep(delay)
		}
		for _, m := range f.servers {
			m.SlowCalls = nil
		}
		time.Sleep(delay)
		f.Evaluate(result.SlowStable)
		if now := f.highestTerm(); now != term {
			f.Fail(result.SlowStable, "the term has risen from %d to %d, with the slow calls %v", term, now, slow)
		}
	})
}

// drawSlowCalls chooses so few methods that they stay within the limit of one call together.
func (f *fault) drawSlowCalls(delay time.Duration) map[string]time.Duration {
	slow := map[string]time.Duration{}
	for range 3 {
		slow[plan.OneOf(f.random, world.Callbacks...)] = delay
	}
	return slow
}
