package main

import (
	"cmp"
	"errors"
	"os"
	"path/filepath"
	"testing"

	"github.com/driftless-raft/driftless/api"
	"github.com/driftless-raft/driftless/cmd/driftless/internal/cli"
	"github.com/driftless-raft/driftless/cmd/driftless/internal/connect"
	"github.com/driftless-raft/driftless/cmd/driftless/internal/kubernetes"
	"github.com/driftless-raft/driftless/internal/contexts"
	"github.com/driftless-raft/driftless/internal/harness/scripted"
	"github.com/driftless-raft/driftless/internal/harness/slow"
	"github.com/driftless-raft/driftless/internal/wording"
)

// serveLeaderless returns the address of a server of cluster 9 that has no leader, and two entries that it has not applied.
func (u *user) serveLeaderless() string {
	server := &scripted.Fixed{}
	server.Answer.Store(&api.StatusResponse{Cluster: 9, Id: 1, Role: "follower", Last: 5, Applied: 3})
	return scripted.Serve(u.T, server)
}

func TestANewContextChangesNoMembersOfAClusterThatHasOnlyAReusedAddress(t *testing.T) {
	t.Parallel()
	u := newUser(t)
	reused, _ := scripted.ServeFixed(t, 1)
	u.mustRun("context add prod " + reused[0] + " " + u.serveLeaderless() + " " + u.serveLeaderless())
	u.expect("cluster add 2="+scripted.Serve(t, &scripted.Joining{}), cli.ExitRefused, "prod has addresses of both")
}

func TestTheLeaderOfAnotherClusterDoesNotMakeTheContextsClusterHealthy(t *testing.T) {
	u := newUser(t)
	t.Setenv("XDG_STATE_HOME", u.home)
	reused, _ := scripted.ServeFixed(t, 1)
	known := &connect.Context{Context: contexts.Context{Name: "prod", Cluster: 9, Servers: []string{reused[0], u.serveLeaderless()}}}
	u.mustRun("context add prod " + known.Servers[0] + " " + known.Servers[1])
	if err := known.WritePin(9, nil); err != nil {
		t.Fatal(err)
	}
	u.expect("cluster status", cli.ExitFailed, "prod is for cluster "+wording.ClusterName(9))
}

// addPinned adds the context prod, bound to cluster 9.
func (u *user) addPinned(t *testing.T, servers []string) {
	t.Setenv("XDG_STATE_HOME", u.home)
	known := &connect.Context{Context: contexts.Context{Name: "prod", Servers: servers}}
	if err := errors.Join(known.Save(), connect.UseContext("prod"), known.WritePin(9, nil)); err != nil {
		t.Fatal(err)
	}
}

func TestARolloutDoesNotRelyOnTheStatusOfAnotherCluster(t *testing.T) {
	u := newUser(t)
	reused, _ := scripted.ServeFixed(t, 1)
	u.addPinned(t, []string{reused[0], u.serveLeaderless()})
	if now, err := kubernetes.CurrentStatus(t.Context()); err == nil {
		t.Errorf("got the status of cluster %s", now.Cluster)
	}
}

func TestAnotherClusterInTheContextDoesNotHideThatANamedServerIsAMember(t *testing.T) {
	u := newUser(t)
	foreign, one, two := &scripted.Fixed{}, &scripted.Fixed{}, &scripted.Fixed{}
	foreign.Answer.Store(&api.StatusResponse{Cluster: 7, Id: 1, Role: "leader", Leader: 1, Term: 8})
	emptied := &scripted.Fixed{}
	emptied.Answer.Store(&api.StatusResponse{})
	members := []*api.Member{{Id: 1, ClientAddress: scripted.Serve(t, one)}, {Id: 2, ClientAddress: scripted.Serve(t, two)}, {Id: 3, ClientAddress: scripted.Serve(t, emptied)}}
	for _, m := range members {
		m.Part = api.Member_VOTER
	}
	one.Answer.Store(&api.StatusResponse{Cluster: 9, Id: 1, Role: "leader", Leader: 1, Members: members})
	two.Answer.Store(&api.StatusResponse{Cluster: 9, Id: 2, Role: "follower", Leader: 1, Members: members})
	reused := scripted.Serve(t, foreign)
	u.addPinned(t, []string{reused, reused, reused, members[0].GetClientAddress()})
	u.expect("cluster bootstrap 1="+members[2].GetClientAddress(), cli.ExitRefused, "server 3 of cluster "+wording.ClusterName(9))
}

func TestAWatchOfANamedClusterDoesNotBindTheContextToAMinorityOfItsAddresses(t *testing.T) {
	slow.Test(t)
	t.Parallel()
	u := newUser(t)
	u.startSingleServer()
	u.mustRun("kv put a 1")
	watch := u.command("kv", "watch", "--after", "0", "--cluster", u.status().Cluster)
	u.mustRun("context add prod " + addressOf(u.port+101) + " " + addressOf(u.port+102) + " " + addressOf(u.port+103))
	out, err := watch.StdoutPipe()
	if err := cmp.Or(err, watch.Start()); err != nil {
		t.Fatal(err)
	}
	_, unread := out.Read(make([]byte, 1))
	_, unpinned := os.Stat(filepath.Join(u.home, "driftless", "contexts", "prod.cluster"))
	_, _ = watch.Process.Kill(), watch.Wait()
	if unread != nil || unpinned == nil {
		t.Errorf("reading the watch: %v; the context is bound: %t", unread, unpinned == nil)
	}
}
