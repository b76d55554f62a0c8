package local

import (
	"errors"
	"os"
	"path/filepath"
	"slices"
	"testing"

	"github.com/driftless-raft/driftless/cmd/driftless/internal/cli"
	"github.com/driftless-raft/driftless/internal/datadir/osfile"
	"github.com/driftless-raft/driftless/internal/harness/virtualtime"
	"github.com/driftless-raft/driftless/internal/userfile"
)

func TestALocalClusterIsNotCreatedAgainBesideANodeThatHasData(t *testing.T) {
	c := &Cluster{Directory: t.TempDir()}
	if err := userfile.Replace(c.Path("node3", "log"), nil); err != nil {
		t.Fatal(err)
	}
	if err := c.Load(0); err != nil || !slices.Contains(c.Bootstrapped, 1) || !slices.Contains(c.Bootstrapped, 2) {
		t.Errorf("%v; these would join, and the others be bootstrapped: %v", err, c.Bootstrapped)
	}
}

func TestALocalClusterIsCreatedOnEmptyVolumes(t *testing.T) {
	c := &Cluster{Directory: t.TempDir()}
	if err := errors.Join(os.MkdirAll(c.Path("node1", "lost+found"), 0o700), c.Load(0)); err != nil || slices.Contains(c.Bootstrapped, 1) {
		t.Errorf("%v; these would wait to join: %v", err, c.Bootstrapped)
	}
}

func TestAResetDeletesAClusterThatHasLostItsPlanAndFirstNode(t *testing.T) {
	c := &Cluster{Directory: t.TempDir()}
	err := errors.Join(userfile.Create(c.Path("node3", "log"), nil), userfile.Create(c.Path("node3.yaml"), nil), c.reset())
	if err != nil || cli.Exists(c.Path("node3")) {
		t.Errorf("%v; the data is there: %v", err, cli.Exists(c.Path("node3")))
	}
}

func TestAResetKeepsTheUsersOwnCertificates(t *testing.T) {
	c := &Cluster{Directory: t.TempDir()}
	if err := errors.Join(userfile.Create(c.certificate("own"), nil), c.checkOwner(), c.Load(1), c.issueCertificates(), c.checkOwner(), c.reset()); err != nil {
		t.Fatal(err)
	}
	if left, _ := filepath.Glob(c.certificate("*")); len(left) != 1 || left[0] != c.certificate("own") {
		t.Errorf("these are left: %v", left)
	}
}

func TestAResetRefusesToDeleteTheDataOfARunningNode(t *testing.T) {
	c := &Cluster{Directory: t.TempDir()}
	if err := errors.Join(c.Load(3), userfile.Create(c.Path("node3", "log"), nil)); err != nil {
		t.Fatal(err)
	}
	node, err := osfile.Read(c.Path("node3"))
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
