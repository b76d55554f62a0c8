package main

import (
	"cmp"
	"context"
	"errors"
	"os"
	"path/filepath"
	"sync/atomic"
	"testing"

	"github.com/driftless-raft/driftless/api"
	"github.com/driftless-raft/driftless/internal/contexts"
	"github.com/driftless-raft/driftless/internal/slow"
)

// serveLeaderless returns the address of a server of cluster 9 that has no leader, and two entries that it has not applied.
func (u *user) serveLeaderless() string {
	server := &fixedServer{}
	server.status.Store(&api.StatusResponse{Cluster: 9, Id: 1, Role: "follower", Last: 5, Applied: 3})
	return u.serveScripted(server)
}

func TestANewContextChangesNoMembersOfAClusterThatHasOnlyAReusedAddress(t *testing.T) {
	t.Parallel()
	u := newUser(t)
	reused, _ := u.serveFixed(1)
	u.mustRun("context add prod " + reused[0] + " " + u.serveLeaderless() + " " + u.serveLeaderless())
	u.expect("cluster add 2="+u.serveScripted(&joiningServer{}), exitRefused, "prod has addresses of both")
}

func TestTheLeaderOfAnotherClusterDoesNotMakeTheContextsClusterHealthy(t *testing.T) {
	u := newUser(t)
	t.Setenv("XDG_STATE_HOME", u.home)
	reused, c := u.serveFixed(1)
	known := &clusterContext{contexts.Context{Name: "prod", Cluster: 9, Servers: []string{reused[0], u.serveLeaderless()}}}
	u.mustRun("context add prod " + known.Servers[0] + " " + known.Servers[1])
	if err := known.writePin(9, nil); err != nil {
		t.Fatal(err)
	}
	u.expect("cluster status", exitFailed, "prod is for cluster "+clusterName(9))
	if got := (&freshnessFlags{Stale: new(statusTimeout)}).missedEntries(t.Context(), c, known); got != 2 {
		t.Errorf("a stale read may have missed %d entries, want 2", got)
	}
}

// addPinned adds the context prod, bound to cluster 9.
func (u *user) addPinned(t *testing.T, servers, members []string) *clusterContext {
	t.Setenv("XDG_STATE_HOME", u.home)
	known := &clusterContext{contexts.Context{Name: "prod", Servers: servers, Members: members}}
	if err := errors.Join(known.save(), useContext("prod"), known.writePin(9, members)); err != nil {
		t.Fatal(err)
	}
	known.Cluster = 9
	return known
}

// A slowMember lets a command's time run out while it is asked first, and answers from then on.
type slowMember struct {
	fixedServer
	asked  atomic.Bool
	expire func()
}

func (l *slowMember) Status(ctx context.Context, r *api.StatusRequest) (*api.StatusResponse, error) {
	if !l.asked.Swap(true) {
		<-ctx.Done()
		l.expire()
		return nil, ctx.Err()
	}
	return l.fixedServer.Status(ctx, r)
}

func TestAContextStaysWithAClusterThatAnswersTooLateForTheCommand(t *testing.T) {
	u := newUser(t)
	first, c := u.serveFixed(1)
	second, _ := u.serveFixed(1)
	ctx, expire := context.WithCancel(t.Context())
	defer expire()
	late := &slowMember{expire: expire}
	late.status.Store(&api.StatusResponse{Cluster: 9})
	known := u.addPinned(t, []string{first[0], second[0], u.serveScripted(late)}, nil)
	if err := known.switchToSuccessor(ctx, streams{err: os.Stderr}, c, false); err != nil || known.Cluster != 9 {
		t.Errorf("the context is for cluster %d, want 9; error: %v", known.Cluster, err)
	}
}

func TestARolloutDoesNotRelyOnTheStatusOfAnotherCluster(t *testing.T) {
	u := newUser(t)
	reused, _ := u.serveFixed(1)
	u.addPinned(t, []string{reused[0], u.serveLeaderless()}, nil)
	if now, err := currentStatus(t.Context()); err == nil {
		t.Errorf("got the status of cluster %s", now.Cluster)
	}
}

func TestAnotherClusterInTheContextDoesNotHideThatANamedServerIsAMember(t *testing.T) {
	u := newUser(t)
	foreign, one, two := &fixedServer{}, &fixedServer{}, &fixedServer{}
	foreign.status.Store(&api.StatusResponse{Cluster: 7, Id: 1, Role: "leader", Leader: 1, Term: 8})
	emptied := &fixedServer{}
	emptied.status.Store(&api.StatusResponse{})
	members := []*api.Member{{Id: 1, ClientAddress: u.serveScripted(one)}, {Id: 2, ClientAddress: u.serveScripted(two)}, {Id: 3, ClientAddress: u.serveScripted(emptied)}}
	one.status.Store(&api.StatusResponse{Cluster: 9, Id: 1, Role: "leader", Leader: 1, Members: members})
	two.status.Store(&api.StatusResponse{Cluster: 9, Id: 2, Role: "follower", Leader: 1, Members: members})
	reused := u.serveScripted(foreign)
	u.addPinned(t, []string{reused, reused, reused, members[0].GetClientAddress()}, nil)
	target := &targetCluster{servers: []serverAddress{{address: members[2].GetClientAddress()}}}
	if target.checkNotInContext(t.Context()) == nil {
		t.Error("a member of the context's cluster may become part of a new one")
	}
}

func TestAWatchOfANamedClusterDoesNotBindTheContextToAMinorityOfItsAddresses(t *testing.T) {
	slow.Test(t)
	t.Parallel()
	u := newUser(t)
	u.startSingleServer()
	u.mustRun("kv put a 1")
	watch := u.command("kv", "watch", "--after", "0", "--cluster", u.status().Cluster)
	u.mustRun("context add prod " + localAddress(u.port+101) + " " + localAddress(u.port+102) + " " + localAddress(u.port+103))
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
