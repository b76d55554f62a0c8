//go:build linux

package main

import (
	"os"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/driftless-raft/driftless/internal/harness/slow"
)

func shell(t *testing.T, script string, limit cost) (outcome, error) {
	t.Helper()
	p := process{arguments: []string{"/bin/sh", "-c", script}, directory: t.TempDir(), temporary: t.TempDir(), limit: limit}
	result, err := p.run(t.Context())
	for _, directory := range []string{p.directory, p.temporary} {
		if left, _ := os.ReadDir(directory); len(left) > 0 {
			t.Errorf("%q leaves %v", script, left)
		}
	}
	return result, err
}

func needSandbox(t *testing.T) {
	t.Helper()
	if _, err := shell(t, "", unmutatedLimit); err != nil && os.Getenv("CI") == "true" {
		t.Fatal(err)
	} else if err != nil {
		t.Skip(err)
	}
}

func TestMutatedCodeHasBoundedMemoryOneDirectoryAndNoNetwork(t *testing.T) {
	needSandbox(t)
	for script, want := range map[string]string{
		"echo > here || echo refused":            "refused",
		"echo kept > $TMPDIR/x && cat $TMPDIR/x": "kept",
		"df -k $TMPDIR":                          strconv.Itoa(diskMaxBytes >> 10),
		"ulimit -d":                              strconv.Itoa(memoryMaxBytes >> 10),
		"sleep 1000 & echo the child ends too":   "the child ends too",
	} {
		if result, err := shell(t, script, unmutatedLimit); err != nil || result.failed || !strings.Contains(result.output, want) {
			t.Errorf("%q comes to %+v, %v", script, result, err)
		}
	}
	ours, _ := os.Readlink("/proc/self/ns/net")
	if result, err := shell(t, "readlink /proc/self/ns/net", unmutatedLimit); err != nil || result.failed || strings.Contains(result.output, ours) {
		t.Errorf("the network is %q, as ours: %v", result.output, err)
	}
}

func TestAProcessThatSpinsOrWaitsForEverHangs(t *testing.T) {
	slow.Test(t)
	needSandbox(t)
	for script, limit := range map[string]cost{"while :; do :; done": {0, time.Hour}, "sleep 1000": {time.Hour, time.Second}} {
		if result, err := shell(t, script, limit); err != nil || !result.hung || !result.failed {
			t.Errorf("%q comes to %+v, %v", script, result, err)
		}
	}
	if result, err := shell(t, "exit 1", unmutatedLimit); err != nil || result.hung || !result.failed {
		t.Errorf("a failure comes to %+v, %v", result, err)
	}
}
