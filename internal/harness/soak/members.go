package soak

import (
	"errors"
	"fmt"
	"strconv"
	"sync"

	"github.com/driftless-raft/driftless/internal/harness/proccluster"
)

// replace destroys a server, and replaces it by an empty one once clients have succeeded without it.
func (r *run) replace(n *node) {
	r.destroy(n)
	r.awaitProgress()
	r.start(n)
	r.cluster("replace", n.Argument())
}

// remove repeats `cluster remove` until a server is no member, and waits until clients have succeeded without it. The
// command's own result does not decide, because it also fails for a server that is no member.
func (r *run) remove(n *node) {
	r.retry(func() error {
		refusal := r.tryCluster("remove", strconv.Itoa(n.Number))
		for _, one := range r.status().Servers {
			if one.ID == n.Number {
				return errors.Join(fmt.Errorf("server %d can't be removed", n.Number), refusal)
			}
		}
		return nil
	})
	r.awaitProgress()
}

// removeAndAdd removes a member, which becomes the spare, and adds the former spare. Clients must succeed before
// they are given the new address.
func (r *run) removeAndAdd(n *node) {
	r.remove(n)
	r.destroy(n)
	r.start(r.spare)
	r.cluster("add", r.spare.Argument())
	r.members, r.spare = append(r.others(n), r.spare), n
	r.awaitProgress()
	r.connect()
}

// removeDead destroys a server, and has another take its place. Of three servers, the operator first tries to remove a
// live one by mistake. That must be refused, because one live and one dead server would remain.
func (r *run) removeDead(n *node) {
	r.destroy(n)
	if live := r.others(n); len(live) == 2 && r.tryCluster("remove", strconv.Itoa(live[0].Number)) == nil {
		r.must(finding("stuck: server %d was removed while server %d was dead, so no majority is left", live[0].Number, n.Number))
	}
	r.removeAndAdd(n)
}

// loseNewMember destroys the spare at a random moment while it is being added, and removes it again.
func (r *run) loseNewMember(*node) {
	r.start(r.spare)
	var adding sync.WaitGroup
	defer adding.Wait()
	adding.Go(func() {
		if _, err := r.operator.Run(r.ctx, "cluster", "add", r.spare.Argument()); !proccluster.IsRefusal(err) {
			r.clients.failOn(err)
		}
	})
	r.linger(electionTimeout)
	r.destroy(r.spare)
	adding.Wait()
	r.awaitProgress()
	r.remove(r.spare)
}
