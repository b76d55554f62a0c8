package main

import (
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/driftless-raft/driftless/internal/harness/slow"
)

// retryingServer starts a server as the Helm chart does, and returns how to end it.
func (u *user) retryingServer(id, through int) (end func()) {
	u.Helper()
	return u.serve("--directory", u.disk(id), "--address", addressOf(u.port+100+id), "--peer-address", addressOf(u.port+id),
		"--segment-bytes", testSegmentBytes, "--peers", fmt.Sprintf("1=%s,2=%s,3=%s", addressOf(u.port+1), addressOf(u.port+2), addressOf(u.port+3)),
		"--wait", "--id", fmt.Sprint(id), "--join", addressOf(u.port+100+through))
}

// serverLogs returns the logs of all servers.
func (u *user) serverLogs() string {
	u.Helper()
	files, err := filepath.Glob(filepath.Join(u.home, "serve*"))
	if err != nil {
		u.Fatal(err)
	}
	var all strings.Builder
	for _, name := range files {
		log, err := os.ReadFile(name)
		if err != nil {
			u.Fatal(err)
		}
		all.Write(log)
	}
	return all.String()
}

func TestServersThatAreStartedByAProgramJoinByThemselves(t *testing.T) {
	slow.Test(t)
	if testing.Short() {
		t.Skip("takes some seconds: go test without -short")
	}
	t.Parallel()
	u := newUser(t)
	var initial []string
	for id := 1; id <= 3; id++ {
		initial = append(initial, fmt.Sprintf("%d=%s", id, addressOf(u.port+100+id)))
	}
	all := " " + strings.Join(initial, " ")
	u.mustRun("context add test " + addressOf(u.port+101) + " " + addressOf(u.port+102))
	u.retryingServer(1, 2)
	u.retryingServer(2, 1)
	end := u.retryingServer(3, 1)
	u.until("servers that wait say how a cluster is founded", func() bool {
		said := u.serverLogs()
		return !slices.ContainsFunc(initial, func(f string) bool { return !strings.Contains(said, "driftless cluster bootstrap … "+f) })
	})
	name := strings.Fields(u.mustRun("cluster bootstrap --once first" + all))[1]
	u.awaitVoters(3)
	if got := u.mustRun("cluster bootstrap --once first" + all); got != "cluster "+name+" has 3 servers" {
		t.Errorf("founded again by the same name: %q", got)
	}
	for _, other := range []string{"second" + all, "first " + initial[0] + " " + initial[1]} {
		if got := u.mustRun("cluster bootstrap --once " + other); got != "no cluster was created: cluster "+name+" is there already" {
			t.Errorf("founded again, by another name or by others: %q", got)
		}
	}

	// A new one joins by itself, and again after it was removed.
	endFourth := u.retryingServer(4, 1)
	u.awaitVoters(4)
	u.mustRun("cluster remove --above 3")
	u.awaitVoters(3)
	u.mustRun("cluster remove --above 3")
	endFourth()
	u.retryingServer(4, 1)
	u.awaitVoters(4)

	// A server that has lost its disk waits until an operator replaces its member.
	end()
	if err := os.RemoveAll(u.disk(3)); err != nil {
		t.Fatal(err)
	}
	u.retryingServer(3, 1)
	u.until("an empty server is distinguished from the member it was", func() bool {
		return strings.Contains(u.mustRun("cluster status"), "without its disk")
	})
	u.mustRun("cluster replace " + initial[2])
	u.awaitVoters(4)
}
