package main

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"testing"

	"github.com/driftless-raft/driftless/internal/slow"
	"github.com/driftless-raft/driftless/internal/virtualtime"
	"github.com/driftless-raft/driftless/storage/wal/osfile"
)

func TestALocalClusterIsNotCreatedAgainBesideANodeThatHasData(t *testing.T) {
	c := &localCluster{directory: t.TempDir()}
	if err := replaceFile(c.path("node3", "log"), nil); err != nil {
		t.Fatal(err)
	}
	if err := c.load(0); err != nil || !c.isBootstrapped(1) || !c.isBootstrapped(2) {
		t.Errorf("%v; these would join, and the others be bootstrapped: %v", err, c.Bootstrapped)
	}
}

func TestALocalClusterIsCreatedOnEmptyVolumes(t *testing.T) {
	c := &localCluster{directory: t.TempDir()}
	if err := errors.Join(os.MkdirAll(c.path("node1", "lost+found"), 0o700), c.load(0)); err != nil || c.isBootstrapped(1) {
		t.Errorf("%v; these would wait to join: %v", err, c.Bootstrapped)
	}
}

func TestAResetDeletesAClusterThatHasLostItsPlanAndFirstNode(t *testing.T) {
	c := &localCluster{directory: t.TempDir()}
	err := errors.Join(createFile(c.path("node3", "log"), nil), createFile(c.path("node3.yaml"), nil), c.reset())
	if err != nil || exists(c.path("node3")) {
		t.Errorf("%v; the data is there: %v", err, exists(c.path("node3")))
	}
}

func TestUpRefusesADirectoryWithServersThatWereSetUpByHand(t *testing.T) {
	t.Parallel()
	for _, names := range [][]string{{"node1.yaml", "node1/log"}, {"node2/log"}, {"certificates/ca.pem"}} {
		u := newUser(t)
		directory := filepath.Join(u.home, "own")
		for _, name := range names {
			if err := createFile(filepath.Join(directory, name), nil); err != nil {
				t.Fatal(err)
			}
		}
		u.expect("up --reset --dir "+directory, exitUsage, "was not written by")
	}
}

func TestAResetKeepsTheUsersOwnCertificates(t *testing.T) {
	c := &localCluster{directory: t.TempDir()}
	if err := errors.Join(createFile(c.certificate("own"), nil), c.checkOwner(), c.load(1), c.issueCertificates(), c.checkOwner(), c.reset()); err != nil {
		t.Fatal(err)
	}
	if left, _ := filepath.Glob(c.certificate("*")); len(left) != 1 || left[0] != c.certificate("own") {
		t.Errorf("these are left: %v", left)
	}
}

func TestAResetRefusesToDeleteTheDataOfARunningNode(t *testing.T) {
	c := &localCluster{directory: t.TempDir()}
	if err := errors.Join(c.load(3), createFile(c.path("node3", "log"), nil)); err != nil {
		t.Fatal(err)
	}
	node, err := osfile.Read(c.path("node3"))
	if err != nil {
		t.Fatal(err)
	}
	virtualtime.Test(t, func(t *testing.T) {
		if err := c.awaitStopped(t.Context()); err == nil {
			t.Error("node 3 counts as stopped")
		}
		if err := errors.Join(node.Close(), c.awaitStopped(t.Context())); err != nil {
			t.Error(err)
		}
	})
}

func TestUpWithResetLeavesTheDataOfARunningNode(t *testing.T) {
	slow.Test(t)
	if testing.Short() {
		t.Skip("waits for the node to stop: go test without -short")
	}
	t.Parallel()
	u, c := newUser(t), &localCluster{directory: t.TempDir()}
	if err := errors.Join(c.load(1), c.save(), createFile(c.path("node1", "data"), nil)); err != nil {
		t.Fatal(err)
	}
	node, err := osfile.Read(c.path("node1"))
	if err != nil {
		t.Fatal(err)
	}
	defer node.Close()
	up := u.command("up", "--reset", "--dir", c.directory, "--port", fmt.Sprint(u.port))
	out, err := up.StdoutPipe()
	if err := errors.Join(err, up.Start()); err != nil {
		t.Fatal(err)
	}
	if _, err := out.Read(make([]byte, 1)); err == nil { // it runs a cluster
		_ = up.Process.Signal(os.Interrupt)
	}
	if err := up.Wait(); up.ProcessState.ExitCode() != exitUsage || !exists(c.path("node1", "data")) {
		t.Errorf("%v; the data is there: %v", err, exists(c.path("node1", "data")))
	}
}
