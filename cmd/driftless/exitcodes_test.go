package main

import (
	"strings"
	"testing"

	"github.com/driftless-raft/driftless/api"
	"github.com/driftless-raft/driftless/cmd/driftless/internal/cli"
	"github.com/driftless-raft/driftless/internal/harness/scripted"
)

func TestRemovingTheMembersAboveAnIDWarnsWithoutALeader(t *testing.T) {
	t.Parallel()
	u := newUser(t)
	leaderless, _ := scripted.ServeFixed(t, 0)
	u.mustRun("context add prod " + leaderless[0])
	if code, _, said := u.run("cluster remove --above 3"); code != cli.ExitOK || !strings.Contains(said, "may not know all") {
		t.Errorf("without a leader: exit code %d, %s", code, said)
	}

	settled, _ := scripted.ServeFixed(t, 1)
	u.mustRun("context add prod " + settled[0])
	u.mustRun("cluster remove --above 3")
}

func TestEmptyServersHaveNoMemberToRemoveAndTakeNoSnapshot(t *testing.T) {
	t.Parallel()
	u := newUser(t)
	empty := &scripted.Fixed{}
	empty.Answer.Store(&api.StatusResponse{})
	u.mustRun("context add prod " + scripted.Serve(t, empty))
	u.mustRun("cluster remove --above 3")
	u.expect("cluster snapshot", cli.ExitRefused, "no snapshot was taken")
}

func TestABenchThatFailsAndCannotRemoveItsKeysIsPartlyDone(t *testing.T) {
	t.Parallel()
	u := newUser(t)
	servers, _ := scripted.ServeFixed(t, 1)
	u.mustRun("context add prod " + servers[0])
	u.expect("bench --clients 1 --reads 100", cli.ExitUnknown, "may be left")
}
