package main

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"testing"

	"github.com/driftless-raft/driftless/cmd/driftless/internal/cli"
	"github.com/driftless-raft/driftless/cmd/driftless/internal/local"
	"github.com/driftless-raft/driftless/internal/datadir/osfile"
	"github.com/driftless-raft/driftless/internal/harness/slow"
	"github.com/driftless-raft/driftless/internal/userfile"
)

func TestUpRefusesADirectoryWithServersThatWereSetUpByHand(t *testing.T) {
	t.Parallel()
	for _, names := range [][]string{{"node1.yaml", "node1/log"}, {"node2/log"}, {"certificates/ca.pem"}} {
		u := newUser(t)
		directory := filepath.Join(u.home, "own")
		for _, name := range names {
			if err := userfile.Create(filepath.Join(directory, name), nil); err != nil {
				t.Fatal(err)
			}
		}
		u.expect("up --reset --dir "+directory, cli.ExitUsage, "was not written by")
	}
}

func TestUpWithResetLeavesTheDataOfARunningNode(t *testing.T) {
	slow.Test(t)
	if testing.Short() {
		t.Skip("waits for the node to stop: go test without -short")
	}
	t.Parallel()
	u, c := newUser(t), &local.Cluster{Directory: t.TempDir()}
	if err := errors.Join(c.Load(1), c.Save(), userfile.Create(c.Path("node1", "data"), nil)); err != nil {
		t.Fatal(err)
	}
	node, err := osfile.Read(c.Path("node1"))
	if err != nil {
		t.Fatal(err)
	}
	defer node.Close()
	up := u.command("up", "--reset", "--dir", c.Directory, "--port", fmt.Sprint(u.port))
	out, err := up.StdoutPipe()
	if err := errors.Join(err, up.Start()); err != nil {
		t.Fatal(err)
	}
	if _, err := out.Read(make([]byte, 1)); err == nil { // it runs a cluster
		_ = up.Process.Signal(os.Interrupt)
	}
	if err := up.Wait(); up.ProcessState.ExitCode() != cli.ExitUsage || !cli.Exists(c.Path("node1", "data")) {
		t.Errorf("%v; the data is there: %v", err, cli.Exists(c.Path("node1", "data")))
	}
}
