package main

import (
	"context"
	"errors"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/driftless-raft/driftless/client"
	"github.com/driftless-raft/driftless/internal/contexts"
	"github.com/driftless-raft/driftless/internal/slow"
)

func TestAnInterruptedCommandSaysWhatItMayHaveChanged(t *testing.T) {
	for _, test := range []struct {
		err  error
		said string
	}{
		{&client.Error{Unknown: true, Message: "no answer yet"}, "may or may not have happened: no answer yet"},
		{partialError{errors.New("server 2 is left")}, "server 2 is left"},
		{&client.Error{Message: "no answer yet"}, ""},
		{context.Canceled, ""},
	} {
		stderr, err := os.Create(filepath.Join(t.TempDir(), "stderr"))
		if err != nil {
			t.Fatal(err)
		}
		defer stderr.Close()
		result := streams{err: stderr}.interrupted(test.err)
		said, err := os.ReadFile(stderr.Name())
		if !errors.Is(result, exitError(exitInterrupted)) || err != nil || !strings.Contains(string(said), test.said) || test.said == "" && len(said) > 0 {
			t.Errorf("%v: %v, %q, %v", test.err, result, said, err)
		}
	}
}

func TestAnInterruptedWaitDoesNotReportAMissingCluster(t *testing.T) {
	t.Setenv("XDG_STATE_HOME", t.TempDir())
	starting, err := openLocal(filepath.Join(t.TempDir(), "starting"))
	if err != nil {
		t.Fatal(err)
	}
	defer starting.lock.Close()
	known := &clusterContext{contexts.Context{Name: "starting", Servers: []string{localAddress(1)}, Directory: starting.directory}}
	if err := known.save(); err != nil {
		t.Fatal(err)
	}
	interrupted(t, func() {
		if code, _, said := command(t, "kv get key --timeout 1m --context starting"); code != exitInterrupted || said != "" {
			t.Errorf("exit code %d, %s", code, said)
		}
	})
}

func TestServersThatAreNamedAreAskedWhateverHasBecomeOfTheContext(t *testing.T) {
	slow.Test(t)
	t.Parallel()
	u := newUser(t)
	places, _ := u.servers(1, 1)
	u.mustRun("context add gone " + localAddress(1))
	u.mustRun("cluster bootstrap " + places[0])
	u.mustRun("cluster backup " + filepath.Join(u.home, "backup") + " --from " + address(places[0]))
}

func TestACommandThatWasDoneInPartSaysSo(t *testing.T) {
	slow.Test(t)
	t.Parallel()
	u := newUser(t)
	places, ends := u.servers(1, 3)
	checkUsageError(t, "cluster bootstrap 1=a:1 1=b:1", "can't both be 1")
	checkUsageError(t, "cluster restore backup 1=a:1 1=b:1", "can't both be 1")
	u.mustRun("context add two " + address(places[0]) + " " + address(places[2]))
	if code, out, _ := u.run("cluster status"); code != exitFailed || !strings.Contains(out, "no cluster yet") {
		t.Errorf("before there is a cluster: exit code %d, %s", code, out)
	}
	if code, _, said := u.run("cluster bootstrap " + places[0] + " 2=" + address(places[0])); code != exitRefused || !strings.Contains(said, "no cluster was created") {
		t.Errorf("of one server that was named twice: exit code %d, %s", code, said)
	}
	u.mustRun("cluster bootstrap " + strings.Join(places, " "))
	u.awaitVoters(3)
	ends[0]()
	if code, out, said := u.run("cluster snapshot"); code != exitUnknown || strings.Count(out, "has a snapshot") != 2 || !strings.Contains(said, "server 1") {
		t.Errorf("without the first server: exit code %d, %s%s", code, out, said)
	}
}
