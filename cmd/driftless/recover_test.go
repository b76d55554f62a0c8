package main

import (
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/driftless-raft/driftless/cmd/driftless/internal/cli"
	"github.com/driftless-raft/driftless/cmd/driftless/internal/clitest"
	"github.com/driftless-raft/driftless/internal/datadir"
	"github.com/driftless-raft/driftless/internal/harness/slow"
	"github.com/driftless-raft/driftless/internal/ops/operator"
)

func TestWhatTheLastServerHoldsIsSavedWhenAllOthersAreLost(t *testing.T) {
	slow.Test(t)
	if testing.Short() {
		t.Skip("takes some seconds: go test without -short")
	}
	t.Parallel()
	u := newUser(t)
	places, ends := u.servers(1, 3)
	u.mustRun("context add old " + address(places[0]))
	u.mustRun("cluster bootstrap " + strings.Join(places, " "))
	for _, key := range []string{"a", "b", "c"} {
		u.mustRun("kv put " + key + " 1")
	}
	if code, _, said := u.run("cluster recover " + u.disk(3)); code != cli.ExitRefused || !strings.Contains(said, "in use") {
		t.Errorf("of a server that runs: exit code %d, %s", code, said)
	}
	ends[1]()
	u.mustRun("kv put a 2") // which server 2 never hears of
	ends[0]()
	ends[2]()

	left, ends := u.servers(3, 1)
	u.mustRun("context add left " + address(left[0]))
	// An election while the servers ended may have told the last one that all it holds is committed.
	code, status, _ := u.run("cluster status")
	behind := strings.Contains(status, "acknowledged changes")
	if code != cli.ExitFailed {
		t.Errorf("cluster status: exit code %d, %s", code, status)
	}
	file := filepath.Join(u.home, "left.backup")
	backupCode := map[bool]int{false: cli.ExitOK, true: cli.ExitUnknown}[behind]
	for partial, want := range map[string]int{
		"cluster backup --json " + file + " --from " + address(left[0]): backupCode,
		"kv list --stale=0s":        cli.ExitOK,
		"kv get missing --stale=0s": cli.ExitFailed,
	} {
		code, _, said := u.run(partial)
		if code != want || behind != strings.Contains(said, "acknowledged changes") {
			t.Errorf("%s, where the server holds what it has not applied: %v: exit code %d, %s", partial, behind, code, said)
		}
	}
	ends[0]()

	var found operator.RecoverResult
	if err := json.Unmarshal([]byte(u.mustRun("cluster recover --json "+u.disk(3))), &found); err != nil {
		t.Fatal(err)
	}
	if found.Keys != 3 || found.Revision != 4 || found.Server != 3 || found.Committed > found.Last || found.Read != found.Last {
		t.Errorf("found %+v", found)
	}
	fresh, _ := u.servers(4, 1)
	u.mustRun("context add new " + address(fresh[0]))
	for range 2 { // the second time everything is there
		var created operator.RecoverResult
		if err := json.Unmarshal([]byte(u.mustRun("cluster recover --json "+u.disk(3)+" "+fresh[0])), &created); err != nil {
			t.Fatal(err)
		}
		if created.Created == "" || created.Created == found.Cluster || created.Restored+created.Present != 3 {
			t.Errorf("created %+v", created)
		}
	}
	if code, _, said := u.run("cluster recover " + u.disk(2) + " " + fresh[0]); code != cli.ExitRefused || !strings.Contains(said, "name empty servers") {
		t.Errorf("another directory, whose keys would be mixed with those that are there: exit code %d, %s", code, said)
	}
	if keys := u.mustRun("kv list --keys"); keys != "a\nb\nc" {
		t.Errorf("the new cluster has %q", keys)
	}
}

func TestTheDataOfARemovedServerIsDoubted(t *testing.T) {
	slow.Test(t)
	t.Parallel()
	u := newUser(t)
	places, ends := u.servers(1, 2) // so that the removal needs the removed server, which then knows of it
	u.mustRun("context add first " + address(places[0]))
	u.mustRun("cluster bootstrap " + strings.Join(places, " "))
	u.awaitVoters(2)
	u.mustRun("cluster remove 2")
	u.until("a backup from it exits with 5", func() bool {
		code, _, said := u.run("cluster backup - --from " + address(places[1]))
		return code == cli.ExitUnknown && strings.Contains(said, "was removed")
	})
	ends[1]()
	u.expect("cluster recover "+u.disk(2), cli.ExitUnknown, "was removed")

	fresh, _ := u.servers(3, 1)
	saved := filepath.Join(u.home, "saved.backup")
	u.expect("cluster recover "+u.disk(2)+" "+fresh[0], cli.ExitRefused, "--backup FILE")
	u.expect("cluster recover "+u.disk(2)+" --backup "+saved, cli.ExitUnknown, "was removed")
	u.mustRun("cluster restore " + saved + " " + fresh[0])
}

func TestARecoveryCreatesNothingWhileADirectoryIsUnreadOrItsRulesWouldEnd(t *testing.T) {
	slow.Test(t)
	t.Parallel()
	u := newUser(t)
	places, ends := u.servers(1, 2)
	u.mustRun("context add old " + address(places[0]))
	u.mustRun("cluster bootstrap " + places[0])
	u.mustRun("kv put a 1")
	ends[0]()
	u.expect("cluster recover "+u.disk(1)+" "+t.TempDir()+" "+places[1], cli.ExitRefused, "another directory may have had more")
	marker := filepath.Join(u.disk(1), datadir.HadRules)
	if err := os.WriteFile(marker, nil, 0o600); err != nil {
		t.Fatal(err)
	}
	u.expect("cluster recover "+u.disk(1)+" "+places[1], cli.ExitRefused, "has had access rules, and server 2 has none")
	if err := os.Remove(marker); err != nil {
		t.Fatal(err)
	}
	u.mustRun("context add new " + address(places[1]))
	u.expect("cluster status", cli.ExitFailed, "no cluster yet")
	u.mustRun("cluster recover " + u.disk(1) + " " + places[1])
	u.expect("kv get a", cli.ExitOK, "1")
}

func TestDataThatHasHadAccessRulesIsRecoveredOntoAServerWithRules(t *testing.T) {
	slow.Test(t)
	t.Parallel()
	u, directory, rules := newUser(t), clitest.NewCertificates(t), filepath.Join(t.TempDir(), "rules")
	clitest.WriteText(t, rules, "shop write shop/\n")
	end := u.serve("--config", u.tlsSettings(directory, 1), "--access", rules)
	u.serve("--config", u.tlsSettings(directory, 2), "--access", rules)
	u.useTLS(directory, 1)
	u.mustRun("kv put shop/a kept")
	end()
	if _, err := os.Stat(filepath.Join(u.disk(1), datadir.HadRules)); err != nil {
		t.Fatalf("got %v, want a directory that has had access rules", err)
	}
	fresh, admin := addressOf(u.port+102), filepath.Join(directory, "clients", "admin")
	u.mustRun(fmt.Sprintf("context add new %s --ca %[2]s/ca.pem --certificate %[2]s/client.pem", fresh, admin))
	u.mustRun("cluster recover " + u.disk(1) + " 2=" + fresh)
	u.expect("kv get shop/a", cli.ExitOK, "kept")
}
