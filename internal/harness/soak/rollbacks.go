package soak

import (
	"errors"
	"os"
	"time"
)

// A rollback is a variant of the fault in which a disk goes back to an older state, as when a snapshot of a volume is
// restored. By default, the copy is taken while the server is stopped, and all other servers keep running.
type rollback int

const (
	liveCopy     rollback = 1 << iota // The copy is taken while the server runs.
	laggingPeers                      // Only lagging servers run, so the old disk could help one of them to become the leader.
)

// renewalTime is how long a server must keep running until its peers can tell a live copy from its present disk.
const renewalTime = 12 * time.Second

// rollBack returns an action that starts a server from an old copy of its directory. The server must exit at every start,
// until it is replaced.
func rollBack(variant rollback) action {
	return func(r *run, n *node) {
		old := r.path("old-copy")
		r.takeOldCopy(n, old, variant&liveCopy != 0)
		var lagging, recent []*node
		if variant&laggingPeers != 0 {
			lagging = r.others(n)[:(len(r.members)-1)/2]
			recent = r.others(append(lagging, n)...)
			r.kill(lagging...)
			r.awaitProgress()
			r.kill(recent...)
		}
		r.destroy(n)
		r.copyDirectory(old, n.Directory)
		r.start(lagging...)
		r.expectRefusal(n, "older copy")
		r.start(recent...)
		r.replace(n)
	}
}

// takeOldCopy takes a consistent copy of a server's directory. It returns once all peers have heard from the server
// since, because only then can they know that the copy is old.
func (r *run) takeOldCopy(n *node, to string, live bool) {
	if live {
		r.must(n.Pause())
		r.sleep(100 * time.Millisecond) // A signal stops the threads of a process only after their system calls.
		r.copyDirectory(n.Directory, to)
		r.must(n.Resume())
		r.sleep(renewalTime)
	} else {
		r.kill(n)
		r.copyDirectory(n.Directory, to)
		r.start(n)
	}
	r.awaitHealthy()
	r.awaitProgress()
}

// copyDirectory replaces a directory by a copy of another.
func (r *run) copyDirectory(from, to string) {
	r.must(errors.Join(os.RemoveAll(to), os.Mkdir(to, 0o700), os.CopyFS(to, os.DirFS(from))))
}
