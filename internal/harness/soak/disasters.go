package soak

import (
	"cmp"
	"errors"

	"github.com/driftless-raft/driftless/service"
)

const (
	// lastKey is written only before a disaster, and sorts after all other keys. A new cluster numbers the keys that it
	// inherits in their order, so the revision of this key is the revision with which the cluster has begun.
	lastKey       = "~last"
	bestDirectory = "best-directory" // It receives a copy of the best data directory of a lost cluster.
)

func (r *run) bootstrapAgain(*node) {
	r.replaceCluster(r.loseCluster(), &contents{}, "bootstrap")
}

// restore replaces the cluster by a backup that lacks the latest writes.
func (r *run) restore(*node) {
	r.write(lastKey, "restored")
	held := r.backUp(r.path("backup"))
	r.awaitProgress()
	r.replaceCluster(r.loseCluster(), held, "restore", r.path("backup"))
}

func (r *run) recoverCluster(n *node) {
	r.write(lastKey, "recovered")
	r.loseMajority(n)
	left := r.loseCluster()
	r.replaceCluster(left, left, "recover", r.path(bestDirectory))
}

// loseCluster kills all servers for good. It saves the directory that the manual tells an operator to choose, and returns
// its contents. That is the directory whose last entry has the highest term and, among those, the highest index.
func (r *run) loseCluster() *contents {
	r.kill(r.members...)
	r.clients.ledger.Store(r.clients.epoch.ledger.end())
	var best *service.RecoveredData
	var unreadable error
	for _, n := range r.members {
		found, err := service.ReadForRecovery(n.Directory)
		unreadable = errors.Join(unreadable, err)
		if err == nil && (best == nil || cmp.Or(cmp.Compare(found.LastTerm, best.LastTerm), cmp.Compare(found.Last, best.Last)) > 0) {
			best = found
			r.copyDirectory(n.Directory, r.path(bestDirectory))
		}
	}
	if best == nil {
		r.must(finding("lost: no data directory can be read: %v", unreadable))
	}
	return contentsOfView(best.LatestView)
}

// replaceCluster runs a command that creates another cluster at the addresses of a lost one. Clients and watchers keep
// working, and have to find that out. The lost cluster's last epoch is judged by what was left on its disks, and the new
// cluster must begin with the inherited contents.
func (r *run) replaceCluster(left, inherited *contents, command ...string) {
	c, lost := &r.clients, r.clients.epoch
	r.destroy(r.members...)
	r.start(r.members...)
	r.reconnect(connections - 1)
	if command[0] == "bootstrap" { // A client follows only a restored cluster.
		r.reconnect(0)
	}
	c.tasks.Go(lost.group.End) // The run waits for these callers even if the step fails.
	c.beginEpoch(0)            // The new callers meet the cluster while it is being created.
	r.create(command...)
	lost.group.End() // Its requests in flight return only once there is a cluster again.
	lost.left = left
	r.must(lost.judge(r.ctx))
	r.must(left.checkFollows("the best data directory", c.checked, lost.ledger))
	now := r.read()
	c.checked, c.epoch.first = inherited, now.items[lost.prefix+lastKey].revision
	r.must(now.checkFollows("the new cluster", inherited, c.epoch.ledger))
}
