package main

import (
	"encoding/json"
	"maps"
	"os"
	"path/filepath"
	"reflect"
	"strings"
	"testing"

	"github.com/driftless-raft/driftless/cmd/driftless/internal/cli"
	"github.com/driftless-raft/driftless/cmd/driftless/internal/clitest"
	"github.com/driftless-raft/driftless/internal/harness/checks/released"
	"github.com/driftless-raft/driftless/internal/harness/slow"
	"github.com/driftless-raft/driftless/statemachine"
	"github.com/driftless-raft/driftless/statemachine/kv"
)

func TestTheContextsOfAnEarlierReleaseAreKnown(t *testing.T) {
	t.Parallel()
	released.ForEach(t, func(t *testing.T, release string) {
		t.Parallel()
		u := newUser(t)
		u.home = released.Unpack(t, release+"/state")
		var now, before any
		released.Expect(t, release+"/contexts", &before)
		if err := json.Unmarshal([]byte(u.mustRun("context list --json")), &now); err != nil || !reflect.DeepEqual(now, before) {
			t.Errorf("the contexts are\n%v, and were\n%v", now, before)
		}
	})
}

func TestTheFolderOfAnEarlierReleaseGoesUpAgain(t *testing.T) {
	slow.Test(t)
	t.Parallel()
	released.ForEach(t, func(t *testing.T, release string) {
		u := newUser(t) // not in parallel: the folders name the same ports
		folder := released.Unpack(t, release+"/up")
		for _, later := range []string{"1", "2"} {
			c := u.up("--dir", folder)
			if got := u.mustRun("kv get hello"); got != "world" {
				t.Errorf("the key that was put holds %q", got)
			}
			if code, out, _ := u.run("kv get other"); code != cli.ExitFailed || out != "" {
				t.Errorf("the key that was deleted holds %q, exit code %d", out, code)
			}
			u.mustRun("kv put later " + later)
			c.stop()
		}
	})
}

func TestABackupOfAnEarlierReleaseIsRestoredWhole(t *testing.T) {
	t.Parallel()
	released.ForEach(t, func(t *testing.T, release string) {
		t.Parallel()
		u := newUser(t)
		places, _ := u.servers(1, 1)
		u.mustRun("context add one " + address(places[0]))
		saved := released.Read(t, release+"/backup")
		file := filepath.Join(u.home, "backup")
		if err := os.WriteFile(file, saved, 0o600); err != nil {
			t.Fatal(err)
		}
		u.mustRun("cluster restore " + file + " " + places[0])
		u.mustRun("cluster backup " + file + "-again")
		again, err := os.ReadFile(file + "-again")
		if err != nil {
			t.Fatal(err)
		}
		if got, want := valuesIn(t, again), valuesIn(t, saved); !maps.Equal(got, want) || len(want) != 26 {
			t.Errorf("the store holds\n%q, and the backup\n%q", got, want)
		}
	})
}

func TestReleasedKeysKeepTheirTimeToLive(t *testing.T) {
	t.Parallel()
	for _, sample := range released.All(t, "expiring") {
		u := newUser(t)
		saved, recovered := filepath.Join(u.home, "saved"), filepath.Join(u.home, "recovered")
		clitest.WriteText(t, saved, string(released.Read(t, sample+".backup")))
		u.mustRun("cluster recover " + released.Unpack(t, sample) + " --backup " + recovered)
		const want = `{"key":"a","value":"1","revision":1,"ttl":"24h0m0s"}
{"key":"b","value":"2","revision":2,"ttl":"1h0m0s"}
{"key":"c","value":"3","revision":3}
{"key":"d","value":"4","revision":4}`
		for _, file := range []string{saved, recovered} {
			if got := strings.TrimSpace(u.mustRun("kv export --backup " + file)); got != want {
				t.Errorf("%s: got\n%s\nwant\n%s", file, got, want)
			}
		}
	}
}

func TestReleasedSummariesStillExplainTheirIncident(t *testing.T) {
	t.Parallel()
	u := newUser(t)
	for kind, want := range map[string]string{
		"incident.tar": "Server 1 had crashed.",
		"refusals.tar": "Server 1 refused 3 requests that would have exceeded its quota.",
	} {
		for _, sample := range released.All(t, kind) {
			file := filepath.Join(t.TempDir(), "incident.tar")
			clitest.WriteText(t, file, string(released.Read(t, sample)))
			if got := u.mustRun("explain " + file + " --output " + file + ".html"); !strings.Contains(got, want) {
				t.Errorf("%s: got %q, want %q in it", sample, got, want)
			}
		}
	}
}

// valuesIn are the keys of a backup with their values.
func valuesIn(t *testing.T, backup []byte) map[string]string {
	t.Helper()
	store, values := kv.New(1), map[string]string{}
	if damage := store.Load(backup); damage != statemachine.Intact {
		t.Fatal(damage)
	}
	for item := range store.View().Range("", "") {
		values[item.Key] = string(item.Value)
	}
	return values
}

func TestABackupOfALaterReleaseIsRefusedByItsVersion(t *testing.T) {
	file := filepath.Join(t.TempDir(), "backup")
	backup := released.Read(t, "0.6.0/backup")
	backup[4] = 3
	if err := os.WriteFile(file, backup, 0o600); err != nil {
		t.Fatal(err)
	}
	checkUsageError(t, "cluster restore "+file+" 1=a:1", "has backup format version 3")
}
