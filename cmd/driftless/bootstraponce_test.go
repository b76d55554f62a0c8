package main

import (
	"fmt"
	"strings"
	"testing"

	"github.com/driftless-raft/driftless/api"
	"github.com/driftless-raft/driftless/internal/operator"
	"github.com/driftless-raft/driftless/internal/scripted"
	"github.com/driftless-raft/driftless/internal/slow"
)

func TestARepeatedBootstrapIsOnlyForTheProcessThatItHasSeenEmptyTwice(t *testing.T) {
	t.Parallel()
	u, member, empty, ids := newUser(t), &scripted.Fixed{}, &scripted.Restarted{}, []uint32{1, 2}
	plan := operator.SeededPlan(ids, "x", ids, 7)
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
	plan := operator.SeededPlan(ids, "x", ids, 7)
	member.Answer.Store(&api.StatusResponse{Cluster: 7, Id: 1, Incarnation: plan.Members[0].Incarnation, Term: 1, Last: 2})
	first := scripted.Serve(t, member)
	u.mustRun("context add one " + first)
	u.mustRun("cluster bootstrap --once x 1=" + first + " 2=" + scripted.Serve(t, joining))
	if joining.Cluster.Load() != 7 {
		t.Error("the command succeeds although server 2 was not asked to join this cluster")
	}
}

func TestARepeatedBootstrapGivesALearnerNoVote(t *testing.T) {
	t.Parallel()
	ids := []uint32{1, 2}
	plan := operator.SeededPlan(ids, "x", ids, 7)
	for last := range uint64(2) {
		u, member, learner := newUser(t), &scripted.Fixed{}, &scripted.Joining{Last: last}
		member.Answer.Store(&api.StatusResponse{
			Cluster: 7, Id: 1, Incarnation: plan.Members[0].Incarnation, Term: 1, Last: 2, Commit: 2, Members: []*api.Member{{Id: 2, Incarnation: 1, Part: api.Member_LEARNER}},
		})
		first := scripted.Serve(t, member)
		u.mustRun("context add one " + first)
		u.mustRun("cluster bootstrap --once x 1=" + first + " 2=" + scripted.Serve(t, learner))
		if learner.Joined.Load() {
			t.Errorf("a learner with %d entries was asked to join as a voter", last)
		}
	}
}

func TestARepeatedBootstrapRevivesNoMajorityThatHasLostItsDisks(t *testing.T) {
	slow.Test(t)
	t.Parallel()
	ids := []uint32{1, 2, 3}
	plan := operator.SeededPlan(ids, "x", ids, 7)
	// m: a member that has seen no election; -: empty; j: joining
	for servers, refused := range map[string]bool{"--m": true, "-m-": true, "mj-": true, "m--": false, "-mm": false, "m-m": false} {
		u, line := newUser(t), "cluster bootstrap --once x"
		for i, kind := range servers {
			server, status := &scripted.Fixed{}, &api.StatusResponse{}
			if kind != '-' {
				status.Cluster, status.Id = 7, ids[i]
			}
			if kind == 'm' {
				status.Incarnation = plan.Members[i].Incarnation
			}
			server.Answer.Store(status)
			address := scripted.Serve(t, server)
			u.mustRun("context add one " + address)
			line += fmt.Sprintf(" %d=%s", ids[i], address)
		}
		want := "is not a member yet" // these servers refuse the plan
		if refused {
			want = "have lost their disks"
		}
		if _, _, said := u.run(line); !strings.Contains(said, want) {
			t.Errorf("%s: %s", servers, said)
		}
	}
}

func TestARepeatedBootstrapRevivesNoMajorityThatALaterMemberDials(t *testing.T) {
	t.Parallel()
	ids := []uint32{1, 2, 3}
	plan := operator.SeededPlan(ids, "x", ids, 7)
	for dialer, refused := range map[string]bool{"one": false, "four": true} {
		u, member, wiped := newUser(t), &scripted.Fixed{}, &startingServer{dialers: []string{dialer}}
		member.Answer.Store(&api.StatusResponse{Cluster: 7, Id: 1, Incarnation: plan.Members[0].Incarnation, Members: []*api.Member{{Id: 1, ClientAddress: "one"}}})
		first := scripted.Serve(t, member)
		u.mustRun("context add one " + first)
		wiped.startingFor.Store(4)
		code, _, said := u.run(fmt.Sprintf("cluster bootstrap --once x 1=%s 2=%s 3=%s", first, scripted.Serve(t, wiped), scripted.Serve(t, &startingServer{})))
		if wiped.bootstrapped.Load() == refused || (code != 0) != refused {
			t.Errorf("dialled by %s: exit code %d, %s", dialer, code, said)
		}
	}
}

func TestARepeatedBootstrapGivesAMembersIdentityToNoOtherServer(t *testing.T) {
	t.Parallel()
	ids := []uint32{1, 2, 3}
	plan := operator.SeededPlan(ids, "x", ids, 7)
	planned := []*api.Member{{Id: 1, Address: "a", ClientAddress: "one"}, {Id: 2, Address: "b"}, {Id: 3, Address: "c"}}
	// The peer addresses of the empty servers. Server 1 dials those in upper case.
	for empty, refused := range map[string]bool{"b c": false, "d e": true, "b e": true, "C B": true, "D E": false} {
		u, member := newUser(t), &scripted.Fixed{}
		member.Answer.Store(&api.StatusResponse{Cluster: 7, Id: 1, Incarnation: plan.Members[0].Incarnation, Address: "a", Members: planned})
		first := scripted.Serve(t, member)
		u.mustRun("context add one " + first)
		line := "cluster bootstrap --once x 1=" + first
		for i, at := range strings.Fields(empty) {
			server, status := &scripted.Fixed{}, &api.StatusResponse{Address: strings.ToLower(at)}
			if at != status.GetAddress() {
				status.DialledBy = []string{"one"}
			}
			server.Answer.Store(status)
			line += fmt.Sprintf(" %d=%s", ids[i+1], scripted.Serve(t, server))
		}
		want := "is not a member yet" // these servers refuse the plan
		if refused {
			want = "name the same servers again"
		}
		if _, _, said := u.run(line); !strings.Contains(said, want) {
			t.Errorf("%s: %s", empty, said)
		}
	}
}

func TestARepeatedBootstrapWarnsOfANumberThatTheFirstReleaseGaveToOtherClusters(t *testing.T) {
	t.Parallel()
	ids := []uint32{1, 2, 3}
	if cluster := operator.NamedPlan060("compose", ids).Cluster; cluster != 0x178495258859930f {
		t.Errorf("the cluster of Compose is %x", cluster)
	}
	drawn := operator.SeededPlan(ids, "compose", ids, 7)
	drawn.Cluster = 7
	for plan, warned := range map[*operator.Plan]bool{operator.NamedPlan060("compose", ids): true, drawn: false} {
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
