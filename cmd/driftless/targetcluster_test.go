package main

import (
	"path/filepath"
	"strings"
	"testing"

	"github.com/driftless-raft/driftless/cmd/driftless/internal/cli"
	"github.com/driftless-raft/driftless/cmd/driftless/internal/connect"
	"github.com/driftless-raft/driftless/cmd/driftless/internal/local"
	"github.com/driftless-raft/driftless/internal/contexts"
	"github.com/driftless-raft/driftless/internal/harness/slow"
)

func TestAnInterruptedWaitDoesNotReportAMissingCluster(t *testing.T) {
	t.Setenv("XDG_STATE_HOME", t.TempDir())
	starting, err := local.Open(filepath.Join(t.TempDir(), "starting"))
	if err != nil {
		t.Fatal(err)
	}
	defer starting.Lock.Close()
	known := &connect.Context{Context: contexts.Context{Name: "starting", Servers: []string{addressOf(1)}, Directory: starting.Directory}}
	if err := known.Save(); err != nil {
		t.Fatal(err)
	}
	interrupted(t, func() {
		if code, _, said := command(t, "kv get key --timeout 1m --context starting"); code != cli.ExitInterrupted || said != "" {
			t.Errorf("exit code %d, %s", code, said)
		}
	})
}

func TestServersThatAreNamedAreAskedWhateverHasBecomeOfTheContext(t *testing.T) {
	slow.Test(t)
	t.Parallel()
	u := newUser(t)
	places, _ := u.servers(1, 1)
	u.mustRun("context add gone " + addressOf(1))
	u.mustRun("cluster bootstrap " + places[0])
	u.mustRun("cluster backup " + filepath.Join(u.home, "backup") + " --from " + address(places[0]))
}

func TestACommandThatWasDoneInPartSaysSo(t *testing.T) {
	slow.Test(t)
	t.Parallel()
	u := newUser(t)
	places, ends := u.servers(1, 3)
	checkUsageError(t, "cluster bootstrap 1=a:1 1=b:1", "can't both have ID 1")
	checkUsageError(t, "cluster restore backup 1=a:1 1=b:1", "can't both have ID 1")
	u.mustRun("context add two " + address(places[0]) + " " + address(places[2]))
	if code, out, _ := u.run("cluster status"); code != cli.ExitFailed || !strings.Contains(out, "no cluster yet") {
		t.Errorf("before there is a cluster: exit code %d, %s", code, out)
	}
	if code, _, said := u.run("cluster bootstrap " + places[0] + " 2=" + address(places[0])); code != cli.ExitRefused || !strings.Contains(said, "no cluster was created") {
		t.Errorf("of one server that was named twice: exit code %d, %s", code, said)
	}
	u.mustRun("cluster bootstrap " + strings.Join(places, " "))
	u.awaitVoters(3)
	ends[0]()
	if code, out, said := u.run("cluster snapshot"); code != cli.ExitUnknown || strings.Count(out, "has a snapshot") != 2 || !strings.Contains(said, "server 1") {
		t.Errorf("without the first server: exit code %d, %s%s", code, out, said)
	}
}
