package soak

import (
	"encoding/json"
	"fmt"
	"slices"
	"strconv"

	"github.com/driftless-raft/driftless/internal/harness/proccluster"
)

// newOperator returns an operator who runs a program. The calendar counts the commands that are repeated.
func (r *run) newOperator(program string) *proccluster.Operator {
	return &proccluster.Operator{
		Program:      program,
		Home:         r.processes.Folder,
		Environment:  r.Environment,
		CommandTime:  3 * proccluster.Timeout / 2,
		ClusterFlags: []string{"--timeout", proccluster.Timeout.String()},
		Watched:      r.processes.Servers,
		Failed:       func(subcommand string) { r.clients.count("cluster " + subcommand) },
	}
}

// retry repeats an attempt until it succeeds, as long as no server has crashed.
func (r *run) retry(attempt func() error) {
	r.must(proccluster.Retry(r.ctx, r.processes.Servers, attempt))
}

// cluster runs a subcommand of `driftless cluster` until it succeeds, and returns its output.
func (r *run) cluster(words ...string) []byte {
	out, err := r.operator.Cluster(r.ctx, words...)
	r.must(err)
	return out
}

// tryCluster runs a subcommand of `driftless cluster` once, and returns its error if it is refused.
func (r *run) tryCluster(words ...string) error {
	_, err := r.operator.Run(r.ctx, append([]string{"cluster"}, words...)...)
	if !proccluster.IsRefusal(err) {
		r.must(err)
	}
	return err
}

// A status is the output of `cluster status`.
type status struct {
	Leader  int
	Settled bool
	Servers []struct {
		ID          int
		Role, Part  string
		Applied     uint64
		DiffersFrom []int `json:"differs_from"`
	}
}

func (r *run) status() *status {
	s := &status{}
	r.must(json.Unmarshal(r.cluster("status", "--json"), s))
	return s
}

// checkHealthy returns an error unless the members are so many voters that answer, have a leader and equal data, and
// have applied an index.
func (s *status) checkHealthy(voters int, index uint64) error {
	healthy := 0
	for _, one := range s.Servers {
		if one.Role != "" && one.Part == "voter" && one.Applied >= index && len(one.DiffersFrom) == 0 {
			healthy++
		}
	}
	if healthy != voters || len(s.Servers) != voters || s.Leader == 0 || !s.Settled {
		return fmt.Errorf("the cluster does not become healthy, with equal data up to index %d: %+v", index, *s)
	}
	return nil
}

// awaitLeader waits until all members follow one leader and have its committed entries, and notes that leader.
func (r *run) awaitLeader() (commit uint64) {
	r.checkRunning(r.members...)
	leader, err := proccluster.Leader(r.ctx, r.connection().Client, r.clientAddresses())
	r.mustWithoutCrash(err)
	r.leader = r.members[slices.IndexFunc(r.members, func(n *node) bool { return n.Number == int(leader.GetId()) })]
	r.term = leader.GetTerm()
	return leader.GetCommit()
}

// awaitHealthy waits until there is a leader, and `cluster status` shows that all members answer and have caught up.
func (r *run) awaitHealthy() {
	commit := r.awaitLeader()
	index := commit - min(commit, callerCount) // Followers learn of the last commits a little later.
	r.retry(func() error { return r.status().checkHealthy(len(r.members), index) })
}

// setRole transfers leadership, if that is needed to make a member the leader or a follower.
func (r *run) setRole(n *node, leads bool) {
	r.awaitLeader()
	switch {
	case leads == (n == r.leader):
		return
	case leads:
		r.cluster("transfer", strconv.Itoa(n.Number))
	default:
		r.cluster("transfer")
	}
	r.awaitLeader()
}

// create runs a command that makes a cluster of the members, which are empty and running. The command must succeed at
// the first attempt.
func (r *run) create(words ...string) {
	for _, n := range r.members {
		words = append(words, n.Argument())
	}
	if refusal := r.tryCluster(append(words, r.operator.ClusterFlags...)...); refusal != nil {
		r.mustWithoutCrash(finding("stuck: %v", refusal))
	}
}
