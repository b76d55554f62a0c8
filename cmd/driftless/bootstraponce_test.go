package main

import (
	"fmt"
	"strings"
	"testing"

	"github.com/driftless-raft/driftless/api"
	"github.com/driftless-raft/driftless/internal/formation"
	"github.com/driftless-raft/driftless/internal/harness/scripted"
)

func TestARepeatedBootstrapIsOnlyForTheProcessThatItHasSeenEmptyTwice(t *testing.T) {
	t.Parallel()
	u, member, empty, ids := newUser(t), &scripted.Fixed{}, &scripted.Restarted{}, []uint32{1, 2}
	plan := formation.NamedPlan("x", ids, 7)
	member.Answer.Store(&api.StatusResponse{Cluster: 7, Id: 1, Incarnation: plan.Members[0].Incarnation, Process: 9})
	first := scripted.Serve(t, member)
	u.mustRun("context add one " + first)
	u.mustRun("cluster bootstrap --once x 1=" + first + " 2=" + scripted.Serve(t, empty))
	if empty.Wanted.Load() != 42 || empty.Statuses.Load() < 3 {
		t.Errorf("after %d statuses the request was for process %d", empty.Statuses.Load(), empty.Wanted.Load())
	}
}

func TestARepeatedBootstrapContinuesAnInterruptedJoin(t *testing.T) {
	t.Parallel()
	u, member, joining, ids := newUser(t), &scripted.Fixed{}, &scripted.Joining{}, []uint32{1, 2}
	plan := formation.NamedPlan("x", ids, 7)
	member.Answer.Store(&api.StatusResponse{Cluster: 7, Id: 1, Incarnation: plan.Members[0].Incarnation, Term: 1, Last: 2})
	first := scripted.Serve(t, member)
	u.mustRun("context add one " + first)
	u.mustRun("cluster bootstrap --once x 1=" + first + " 2=" + scripted.Serve(t, joining))
	if joining.Cluster.Load() != 7 {
		t.Error("the command succeeds although server 2 was not asked to join this cluster")
	}
}

func TestARepeatedBootstrapWarnsOfANumberThatTheFirstReleaseGaveToOtherClusters(t *testing.T) {
	t.Parallel()
	ids := []uint32{1, 2, 3}
	const ofCompose = 0x178495258859930f
	for cluster, warned := range map[uint64]bool{ofCompose: true, 7: false} {
		plan := formation.NamedPlan("compose", ids, cluster)
		u, line := newUser(t), "cluster bootstrap --once compose"
		for _, m := range plan.Members {
			member := &scripted.Fixed{}
			member.Answer.Store(&api.StatusResponse{Cluster: plan.Cluster, Id: m.ID, Incarnation: m.Incarnation, Term: 1})
			at := scripted.Serve(t, member)
			u.mustRun(fmt.Sprintf("context add server%d %s", m.ID, at))
			line += fmt.Sprintf(" %d=%s", m.ID, at)
		}
		if code, _, said := u.run(line); code != 0 || strings.Contains(said, "can't be told apart") != warned {
			t.Errorf("cluster %x: exit code %d, %s", plan.Cluster, code, said)
		}
	}
}
