//go:build slow

package main

import (
	"encoding/json"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/driftless-raft/driftless/cmd/driftless/internal/cli"
	"github.com/driftless-raft/driftless/cmd/driftless/internal/clitest"
	"github.com/driftless-raft/driftless/internal/ops/operator"
)

// nextProgram builds this program as it will be when it supports another release.
func nextProgram(t *testing.T) string {
	t.Helper()
	root, err := filepath.Abs("../..")
	if err != nil {
		t.Fatal(err)
	}
	directory := t.TempDir()
	overlay := clitest.OverlayOf(t, directory, clitest.Mutated(t, root, directory,
		"internal/protocol/featurelevels.go", "NewestFeatureLevel = ", "NewestFeatureLevel = 1 + "))
	program := filepath.Join(directory, "driftless")
	if out, code := clitest.RunProgram(t, root, "go", "build", "-overlay", overlay, "-o", program, "./cmd/driftless"); code != 0 {
		t.Fatalf("%s", out)
	}
	return program
}

func TestAnOperatorUpgradesServerByServerGoesBackAndMakesAnUpgradeFinal(t *testing.T) {
	if testing.Short() {
		t.Skip("it builds the program of the next release; run without -short")
	}
	t.Parallel()
	u, next := newUser(t), nextProgram(t)
	places, ends := u.servers(1, 3)
	u.mustRun("context add all " + address(places[0]) + " " + address(places[1]) + " " + address(places[2]))
	u.mustRun("cluster bootstrap " + strings.Join(places, " "))
	u.awaitVoters(3)
	before := u.status()
	if before.Release == 0 || before.Supported != before.Release || before.NextStep != "" {
		t.Fatalf("nothing is upgraded yet: %+v", before)
	}
	run := func(program string, servers ...int) {
		t.Helper()
		for _, id := range servers {
			ends[id-1]()
			u.program = program
			_, started := u.servers(id, 1)
			ends[id-1], u.program = started[0], ""
			u.awaitVoters(3)
		}
	}
	says := func(supported uint32, step string) {
		t.Helper()
		now := u.status()
		if now.Release != before.Release || now.Supported != supported || !strings.Contains(now.NextStep, step) || (now.NextStep == "") != (step == "") {
			t.Errorf("wanted support of release %d, and %q: %+v", supported, step, now)
		}
		if text := u.mustRun("cluster status"); !strings.Contains(text, step) {
			t.Errorf("%q is missing in %s", step, text)
		}
	}

	run(next, 1)
	says(before.Release, "newer binary on these servers: 2, 3.")
	if code, _, said := u.run("cluster finalize-upgrade"); code != cli.ExitRefused || !strings.Contains(said, "upgrade server 2 first") {
		t.Errorf("exit code %d, %s", code, said)
	}
	run("", 1)
	says(before.Release, "")
	run(next, 1, 2, 3)
	says(before.Release+1, "'driftless cluster finalize-upgrade' enables it")

	follower := u.status().Leader%3 + 1
	u.mustRun("context add follower " + address(places[follower-1]))
	for range 2 { // the second time there is nothing to do
		var done operator.FinalizeResult
		if err := json.Unmarshal([]byte(u.mustRun("cluster finalize-upgrade --json --context follower")), &done); err != nil || done.Release != before.Release+1 {
			t.Errorf("%+v, %v", done, err)
		}
	}
	before.Release++
	says(before.Release, "")

	ends[0]()
	older := u.command("serve", "--directory", u.disk(1), "--address", addressOf(u.port+101), "--peer-address", addressOf(u.port+1), "--segment-bytes", testSegmentBytes)
	var said strings.Builder
	older.Stderr = &said
	if err := older.Start(); err != nil {
		t.Fatal(err)
	}
	late := time.AfterFunc(testTimeout, func() { _ = older.Process.Kill() })
	defer late.Stop()
	_ = older.Wait() // its exit code tells
	if code := older.ProcessState.ExitCode(); code != cli.ExitFailed || !strings.Contains(said.String(), "install a newer one") {
		t.Errorf("exit code %d, %s", code, said.String())
	}
}
