package main

import (
	"errors"
	"testing"
)

func TestALocalClusterIsNotCreatedAgainBesideANodeThatHasData(t *testing.T) {
	c := &localCluster{directory: t.TempDir()}
	if err := errors.Join(replaceFile(c.path("node3", "log"), nil), replaceFile(c.path("node1.yaml"), nil)); err != nil {
		t.Fatal(err)
	}
	if err := c.load(0); err != nil || !c.isBootstrapped(1) || !c.isBootstrapped(2) {
		t.Errorf("%v; these would join, and the others be bootstrapped: %v", err, c.Bootstrapped)
	}
}
