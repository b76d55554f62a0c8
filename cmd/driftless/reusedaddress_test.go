package main

import (
	"testing"

	"github.com/driftless-raft/driftless/api"
	"github.com/driftless-raft/driftless/internal/contexts"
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
