package main

import (
	"context"
	"crypto/sha256"
	"fmt"
	"math/rand/v2"
	"reflect"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/driftless-raft/driftless/api"
	"github.com/driftless-raft/driftless/client"
	"github.com/driftless-raft/driftless/internal/slow"
)

// A lateServer is empty, and calls a function before it answers.
type lateServer struct {
	api.UnimplementedClusterServer
	meanwhile func()
}

func (l *lateServer) Status(context.Context, *api.StatusRequest) (*api.StatusResponse, error) {
	l.meanwhile()
	return &api.StatusResponse{}, nil
}

func TestARepeatedBootstrapSeesAnElectionWhileItWaitedForAnEmptyServer(t *testing.T) {
	t.Parallel()
	u, member := newUser(t), &fixedServer{}
	member.status.Store(&api.StatusResponse{Cluster: 7})
	wiped := &lateServer{meanwhile: func() { member.status.Store(&api.StatusResponse{Cluster: 7, Term: 1}) }}
	servers := []serverAddress{{id: 1, address: u.serveScripted(member)}, {id: 2, address: u.serveScripted(wiped)}}
	c, err := client.New(&client.Config{Servers: []string{servers[0].address}})
	if err != nil {
		t.Fatal(err)
	}
	defer c.Close()
	if now, err := currentStatuses(t.Context(), c, servers); err != nil || now[0].GetTerm() != 1 {
		t.Errorf("got %v, %v", now, err)
	}
}

// A restartedServer is empty, and answers its first status as an earlier process.
type restartedServer struct {
	api.UnimplementedClusterServer
	statuses, wanted atomic.Uint64
}

func (r *restartedServer) Status(context.Context, *api.StatusRequest) (*api.StatusResponse, error) {
	return &api.StatusResponse{Process: 40 + min(2, r.statuses.Add(1))}, nil
}

func (r *restartedServer) Bootstrap(_ context.Context, request *api.BootstrapRequest) (*api.BootstrapResponse, error) {
	r.wanted.Store(request.GetProcess())
	return &api.BootstrapResponse{}, nil
}

func TestARepeatedBootstrapIsOnlyForTheProcessThatItHasSeenEmptyTwice(t *testing.T) {
	t.Parallel()
	u, member, empty, ids := newUser(t), &fixedServer{}, &restartedServer{}, []uint32{1, 2}
	plan := randomPlan(rand.New(rand.NewChaCha8(sha256.Sum256(fmt.Append(nil, "x", ids, 7)))), ids)
	member.status.Store(&api.StatusResponse{Cluster: 7, Id: 1, Incarnation: plan.Members[0].Incarnation, Process: 9})
	first := u.serveScripted(member)
	u.mustRun("context add one " + first)
	u.mustRun("cluster bootstrap --once x 1=" + first + " 2=" + u.serveScripted(empty))
	if empty.wanted.Load() != 42 || empty.statuses.Load() < 3 {
		t.Errorf("after %d statuses the request was for process %d", empty.statuses.Load(), empty.wanted.Load())
	}
}

// A joiningServer has an identity in cluster 7, and no vote.
type joiningServer struct {
	api.UnimplementedClusterServer
	last    uint64
	cluster atomic.Uint64 // that it was to join
	joined  atomic.Bool
}

func (j *joiningServer) Status(context.Context, *api.StatusRequest) (*api.StatusResponse, error) {
	return &api.StatusResponse{Cluster: 7, Id: 2, Incarnation: 1, Last: j.last}, nil
}

func (j *joiningServer) Join(_ context.Context, request *api.JoinRequest) (*api.JoinResponse, error) {
	j.joined.Store(true)
	j.cluster.Store(request.GetCluster())
	return &api.JoinResponse{}, nil
}

func TestARepeatedBootstrapContinuesAnInterruptedJoin(t *testing.T) {
	t.Parallel()
	u, member, joining, ids := newUser(t), &fixedServer{}, &joiningServer{}, []uint32{1, 2}
	plan := randomPlan(rand.New(rand.NewChaCha8(sha256.Sum256(fmt.Append(nil, "x", ids, 7)))), ids)
	member.status.Store(&api.StatusResponse{Cluster: 7, Id: 1, Incarnation: plan.Members[0].Incarnation, Term: 1, Last: 2})
	first := u.serveScripted(member)
	u.mustRun("context add one " + first)
	u.mustRun("cluster bootstrap --once x 1=" + first + " 2=" + u.serveScripted(joining))
	if joining.cluster.Load() != 7 {
		t.Error("the command succeeds although server 2 was not asked to join this cluster")
	}
}

func TestARepeatedBootstrapGivesALearnerNoVote(t *testing.T) {
	t.Parallel()
	ids := []uint32{1, 2}
	plan := randomPlan(rand.New(rand.NewChaCha8(sha256.Sum256(fmt.Append(nil, "x", ids, 7)))), ids)
	for last := range uint64(2) {
		u, member, learner := newUser(t), &fixedServer{}, &joiningServer{last: last}
		member.status.Store(&api.StatusResponse{
			Cluster: 7, Id: 1, Incarnation: plan.Members[0].Incarnation, Term: 1, Last: 2, Commit: 2, Members: []*api.Member{{Id: 2, Incarnation: 1, Part: api.Member_LEARNER}},
		})
		first := u.serveScripted(member)
		u.mustRun("context add one " + first)
		u.mustRun("cluster bootstrap --once x 1=" + first + " 2=" + u.serveScripted(learner))
		if learner.joined.Load() {
			t.Errorf("a learner with %d entries was asked to join as a voter", last)
		}
	}
}

func TestARepeatedBootstrapRevivesNoMajorityThatHasLostItsDisks(t *testing.T) {
	slow.Test(t)
	t.Parallel()
	ids := []uint32{1, 2, 3}
	plan := seededPlan(ids, "x", ids, 7)
	// m: a member that has seen no election; -: empty; j: joining
	for servers, refused := range map[string]bool{"--m": true, "-m-": true, "mj-": true, "m--": false, "-mm": false, "m-m": false} {
		u, line := newUser(t), "cluster bootstrap --once x"
		for i, kind := range servers {
			server, status := &fixedServer{}, &api.StatusResponse{}
			if kind != '-' {
				status.Cluster, status.Id = 7, ids[i]
			}
			if kind == 'm' {
				status.Incarnation = plan.Members[i].Incarnation
			}
			server.status.Store(status)
			address := u.serveScripted(server)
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
	plan := seededPlan(ids, "x", ids, 7)
	for dialer, refused := range map[string]bool{"one": false, "four": true} {
		u, member, wiped := newUser(t), &fixedServer{}, &startingServer{dialers: []string{dialer}}
		member.status.Store(&api.StatusResponse{Cluster: 7, Id: 1, Incarnation: plan.Members[0].Incarnation, Members: []*api.Member{{Id: 1, ClientAddress: "one"}}})
		first := u.serveScripted(member)
		u.mustRun("context add one " + first)
		wiped.startingFor.Store(4)
		code, _, said := u.run(fmt.Sprintf("cluster bootstrap --once x 1=%s 2=%s 3=%s", first, u.serveScripted(wiped), u.serveScripted(&startingServer{})))
		if wiped.bootstrapped.Load() == refused || (code != 0) != refused {
			t.Errorf("dialled by %s: exit code %d, %s", dialer, code, said)
		}
	}
}

func TestARepeatedBootstrapGivesAMembersIdentityToNoOtherServer(t *testing.T) {
	t.Parallel()
	ids := []uint32{1, 2, 3}
	plan := seededPlan(ids, "x", ids, 7)
	planned := []*api.Member{{Id: 1, Address: "a", ClientAddress: "one"}, {Id: 2, Address: "b"}, {Id: 3, Address: "c"}}
	// The peer addresses of the empty servers. Server 1 dials those in upper case.
	for empty, refused := range map[string]bool{"b c": false, "d e": true, "b e": true, "C B": true, "D E": false} {
		u, member := newUser(t), &fixedServer{}
		member.status.Store(&api.StatusResponse{Cluster: 7, Id: 1, Incarnation: plan.Members[0].Incarnation, Address: "a", Members: planned})
		first := u.serveScripted(member)
		u.mustRun("context add one " + first)
		line := "cluster bootstrap --once x 1=" + first
		for i, at := range strings.Fields(empty) {
			server, status := &fixedServer{}, &api.StatusResponse{Address: strings.ToLower(at)}
			if at != status.GetAddress() {
				status.DialledBy = []string{"one"}
			}
			server.status.Store(status)
			line += fmt.Sprintf(" %d=%s", ids[i+1], u.serveScripted(server))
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

func TestABootstrapContinuesOneThatTheFirstReleaseHasBegun(t *testing.T) {
	t.Parallel()
	ids := []uint32{1, 2, 3}
	begun := randomPlan(rand.New(rand.NewChaCha8(sha256.Sum256(fmt.Append(nil, "x", ids)))), ids)
	now := []*api.StatusResponse{{Cluster: begun.Cluster, Id: 1, Incarnation: begun.Members[0].Incarnation}, {}, {}}
	if plan, other, err := namedPlan("x", ids, now); err != nil || !reflect.DeepEqual(plan, begun) {
		t.Errorf("got %v, %d, %v", plan, other, err)
	}
}

func TestARepeatedBootstrapWarnsOfANumberThatTheFirstReleaseGaveToOtherClusters(t *testing.T) {
	t.Parallel()
	ids := []uint32{1, 2, 3}
	if cluster := namedPlan060("compose", ids).Cluster; cluster != 0x178495258859930f {
		t.Errorf("the cluster of Compose is %x", cluster)
	}
	drawn := seededPlan(ids, "compose", ids, 7)
	drawn.Cluster = 7
	for plan, warned := range map[*clusterPlan]bool{namedPlan060("compose", ids): true, drawn: false} {
		u, line := newUser(t), "cluster bootstrap --once compose"
		for _, m := range plan.Members {
			member := &fixedServer{}
			member.status.Store(&api.StatusResponse{Cluster: plan.Cluster, Id: m.ID, Incarnation: m.Incarnation, Term: 1})
			at := u.serveScripted(member)
			u.mustRun(fmt.Sprintf("context add server%d %s", m.ID, at))
			line += fmt.Sprintf(" %d=%s", m.ID, at)
		}
		if code, _, said := u.run(line); code != 0 || strings.Contains(said, "can't be told apart") != warned {
			t.Errorf("cluster %x: exit code %d, %s", plan.Cluster, code, said)
		}
	}
}

func TestUpContinuesAnInterruptedJoin(t *testing.T) {
	t.Parallel()
	joining, c := &joiningServer{}, &localCluster{Plan: planCluster(1, 2), Bootstrapped: []uint32{1, 2}}
	nodes := []localNode{{id: 1}, {id: 2, clients: newUser(t).serveScripted(joining)}}
	asking, err := client.New(&client.Config{Servers: []string{nodes[1].clients}})
	if err != nil {
		t.Fatal(err)
	}
	defer asking.Close()
	if err := c.bootstrapOrJoin(t.Context(), asking, nodes[1], nodes, func(string) {}); err != nil || !joining.joined.Load() {
		t.Errorf("node 2 was not asked to join: %v", err)
	}
}

// An emptyServer notes a bootstrap or a join.
type emptyServer struct {
	restartedServer
	joined atomic.Bool
}

func (e *emptyServer) Join(context.Context, *api.JoinRequest) (*api.JoinResponse, error) {
	e.joined.Store(true)
	return &api.JoinResponse{}, nil
}

func TestUpBootstrapsANodeOfAnInterruptedStartOnlyIfThereWasNoElection(t *testing.T) {
	t.Parallel()
	for term := range uint64(2) {
		u, member, empty := newUser(t), &fixedServer{}, &emptyServer{}
		member.status.Store(&api.StatusResponse{Cluster: 7, Id: 1, Term: term})
		empty.statuses.Store(1)                                             // it has restarted already
		c := &localCluster{directory: t.TempDir(), Plan: planCluster(1, 2)} // as it was read: 'up' was killed before its record
		nodes := []localNode{{id: 1, clients: u.serveScripted(member)}, {id: 2, clients: u.serveScripted(empty)}}
		err := c.bootstrapOrJoin(t.Context(), u.clientOf("2="+nodes[1].clients), nodes[1], nodes, func(string) {})
		if err != nil || empty.joined.Load() != (term > 0) || (empty.wanted.Load() == 42) != (term == 0) || !c.isBootstrapped(2) {
			t.Errorf("in term %d: %v; joined: %t, bootstrapped: process %d", term, err, empty.joined.Load(), empty.wanted.Load())
		}
	}
}
