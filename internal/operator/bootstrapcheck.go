package operator

import (
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/driftless-raft/driftless/api"
	"github.com/driftless-raft/driftless/client"
	"github.com/driftless-raft/driftless/internal/clusterview"
	"github.com/driftless-raft/driftless/internal/environment"
	"github.com/driftless-raft/driftless/internal/protocol"
	"github.com/driftless-raft/driftless/internal/wording"
)

// askOldClusterFor is how long the servers of another cluster may take to answer. Those of a lost one may be silent.
const askOldClusterFor = 2 * time.Second

// checkNotMembers returns the statuses of empty servers, or an error if one is a member of another cluster that has lost its
// disk. A new cluster on it would receive the writes of some of that cluster's clients.
func (s *Session) checkNotMembers(ctx context.Context, servers []Server) ([]*api.StatusResponse, error) {
	first, err := emptyStatuses(ctx, s.Client, servers)
	if err != nil {
		return nil, err
	}
	var addresses []string
	for _, one := range servers {
		addresses = append(addresses, one.Address)
	}
	s.Steps.suspend()
	defer s.Steps.restart()
	if err := s.checkNotInPrevious(ctx, addresses); err != nil {
		return nil, err
	}
	for wait := (dialWait{begun: time.Now()}); ; wait.rounds++ {
		asked := time.Now()
		s.Steps.restart()
		empty, err := emptyStatuses(ctx, s.Client, servers) // a server that is slow to answer may have been dialled, too
		if err != nil {
			return nil, err
		}
		if !slices.EqualFunc(first, empty, isSameProcess) { // the checks and the wait so far say nothing about it
			return s.checkNotMembers(ctx, servers)
		}
		s.Steps.suspend()
		certain, err := checkNotDialled(ctx, s.Client, addresses, empty)
		if certain || wait.isOver(asked, empty, err) {
			return empty, err
		}
		if !environment.Sleep(ctx, DialWaitPause) {
			return nil, context.Cause(ctx)
		}
	}
}

// A dialWait is the wait for peers that dial the empty servers.
type dialWait struct {
	begun  time.Time
	rounds int // each has ended with a pause
}

const DialWaitPause = 100 * time.Millisecond

// isOver reports whether the result of [checkNotDialled] is final, for statuses that were requested at some time.
func (w dialWait) isOver(asked time.Time, empty []*api.StatusResponse, refusal error) bool {
	if refusal != nil { // A server that can't be asked is either stopped or out of this command's reach. Only in the second case it dials again.
		return asked.Sub(w.begun) > protocol.DialledByWindow
	}
	// The servers may be a minority of a larger cluster, and a boot script comes sooner than their peers. Only the pauses
	// count: the clock also runs while the machine of the script and the servers is frozen.
	return !slices.ContainsFunc(empty, (*api.StatusResponse).GetJustStarted) || time.Duration(w.rounds)*DialWaitPause > protocol.DialledByWindow
}

func isSameProcess(one, other *api.StatusResponse) bool {
	return one.GetProcess() == other.GetProcess()
}

// checkNotInPrevious asks the previous cluster, which knows its members even before it has dialled them, and if they run 0.6.0.
func (s *Session) checkNotInPrevious(ctx context.Context, named []string) error {
	known := s.Previous
	if known == nil {
		return nil
	}
	c, err := known.NewClient()
	if err != nil {
		return nil // the cluster can't be asked
	}
	defer c.Close() //nolint:errcheck // no request is in flight
	poll := func(addresses ...string) clusterview.Replies {
		ctx, end := context.WithTimeout(ctx, askOldClusterFor)
		defer end()
		return clusterview.Poll(ctx, c, addresses, false)
	}
	replies := poll(known.Servers...)
	own := replies.Find(func(r clusterview.Reply) bool {
		return r.Answer.GetCluster() == known.Cluster && !r.Answer.GetRemoved()
	})
	if known.Cluster != 0 && own != nil && replies.Best().GetCluster() != known.Cluster { // another cluster has one of the addresses
		replies = poll(own.Address)
	}
	now, err := replies.Status()
	if err != nil || now.Leader == 0 || now.Answering <= len(now.Servers)/2 {
		return nil // the cluster does not work
	}
	for _, m := range now.Servers {
		if m.Role == "" && slices.Contains(named, m.ClientAddress) {
			return otherClusterError(m.ID, now.Cluster, m.ClientAddress)
		}
	}
	return nil
}

// otherClusterError says that a named server is a member of another cluster.
func otherClusterError(id uint32, cluster, address string) error {
	return fmt.Errorf("no cluster was created: server %d of cluster %s is at %s: if it has lost its disk, run 'driftless cluster replace %d=%s'",
		id, cluster, address, id, address)
}

// askBriefly returns the status of each server, or nil.
func askBriefly(ctx context.Context, c *client.Client, addresses []string) []*api.StatusResponse {
	ctx, end := context.WithTimeout(ctx, askOldClusterFor)
	defer end()
	return clusterview.StatusOfEach(ctx, c, addresses, nil)
}

// checkNotDialled returns an error if one of the empty servers was dialled lately by a cluster that may still have a
// quorum without them. certain: that cluster has confirmed it.
func checkNotDialled(ctx context.Context, c *client.Client, addresses []string, empty []*api.StatusResponse) (certain bool, err error) {
	for i, one := range empty {
		for k, dialer := range askBriefly(ctx, c, one.GetDialledBy()) {
			// An answer without members proves nothing: for this command, an address such as 127.0.0.1 may be another server's.
			if len(dialer.GetMembers()) > 0 && !hasQuorumWithout(dialer, empty) {
				continue
			}
			advice := fmt.Sprintf("if that cluster is lost for good, stop its server at %s first", one.GetDialledBy()[k])
			for _, m := range dialer.GetMembers() {
				if m.GetAddress() == one.GetAddress() {
					return true, fmt.Errorf("%w; %s", otherClusterError(m.GetId(), wording.ClusterName(dialer.GetCluster()), addresses[i]), advice)
				}
			}
			err = fmt.Errorf("no cluster was created: another cluster takes the server at %s for a member: if it has lost its disk, see 'driftless cluster replace'; %s",
				addresses[i], advice)
		}
	}
	return false, err
}

// hasQuorumWithout reports whether a majority of a server's cluster is not among the empty servers.
func hasQuorumWithout(server *api.StatusResponse, empty []*api.StatusResponse) bool {
	voters, left := 0, 0
	for _, m := range server.GetMembers() {
		if m.GetPart() == api.Member_LEARNER {
			continue
		}
		voters++
		if !slices.ContainsFunc(empty, func(one *api.StatusResponse) bool { return one.GetAddress() == m.GetAddress() }) {
			left++
		}
	}
	return left > voters/2
}
