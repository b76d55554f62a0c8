package soak

import (
	"context"
	"fmt"
	"math/rand/v2"
	"strings"
	"time"

	"github.com/driftless-raft/driftless/api"
	"github.com/driftless-raft/driftless/internal/harness/proccluster"
)

// restart stops a server, changes its node, and waits until the cluster is healthy again.
func (r *run) restart(n *node, change func()) {
	r.must(n.Stop(r.ctx))
	change()
	r.start(n)
	r.awaitHealthy()
}

func (r *run) restartEach(*node) {
	for _, i := range r.random.Perm(len(r.members)) {
		r.restart(r.members[i], func() { r.members[i].program = r.Program })
	}
}

func (r *run) upgrade(n *node) {
	r.operator.Program = r.Program
	for _, program := range []string{r.Program, r.From} {
		r.restart(n, func() { n.program = program })
		r.awaitProgress()
	}
	r.restartEach(n)
	r.cluster("finalize-upgrade")
}

// swapWithSpare gives a stopped server the spare's addresses. Servers keep a connection to each address that a peer has
// had, up to a limit, so moves to ever new addresses would look like a leak.
func (r *run) swapWithSpare(n *node) { n.Addresses, r.spare.Addresses = r.spare.Addresses, n.Addresses }

// move changes one server's addresses. Clients must succeed before they are given the new one.
func (r *run) move(n *node) {
	r.restart(n, func() { r.swapWithSpare(n) })
	r.awaitProgress()
	r.connect()
}

func (r *run) moveAll(*node) {
	var peers []string
	for _, n := range r.members {
		r.must(n.Stop(r.ctx))
		n.Addresses, n.other = n.other, n.Addresses
		peers = append(peers, fmt.Sprintf("%d=%s", n.Number, n.PeerAddress))
	}
	for _, n := range r.members {
		r.startWith(n, "--peers", strings.Join(peers, ","))
	}
	r.connect()
}

// shiftClocks moves a server's clocks forward or back by up to a year. A time namespace's offsets are fixed while it is in use.
func (r *run) shiftClocks(n *node) {
	r.restart(n, func() { n.ahead = time.Duration(1+r.random.IntN(365*24)) * time.Hour })
}

// snapshotWrites is about how many writes a server applies between two of its snapshots.
const snapshotWrites = 2048

// requestSnapshots has random servers take snapshots until the run ends. Faults then also meet servers that are
// compacting their logs, and a server that returns may need a snapshot to catch up.
func (r *run) requestSnapshots() {
	pause := snapshotWrites * time.Second / time.Duration(min(r.Rate, 1000)*r.Servers) // Few machines reach a higher rate.
	for proccluster.Sleep(r.ctx, pause) == nil {
		c := r.connection()
		if direct, err := c.At(c.servers[rand.IntN(len(c.servers))]); err == nil {
			attempt, cancel := context.WithTimeout(r.ctx, time.Second)
			_, _ = api.NewClusterClient(direct).Snapshot(attempt, &api.SnapshotRequest{}) // The server may be down, or its disk full.
			cancel()
		}
	}
}
