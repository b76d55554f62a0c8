package main

import (
	"strings"
	"testing"

	"github.com/driftless-raft/driftless/cmd/driftless/internal/cli"
)

func TestAHabitFromEtcdGetsAHint(t *testing.T) {
	for line, hint := range map[string]string{
		"snapshot save a.db":              "cluster backup FILE",
		"cluster snapshot a.db":           "cluster backup FILE",
		"backup":                          "cluster backup FILE",
		"snapshot restore a.db":           "cluster restore FILE",
		"restore a.db":                    "cluster restore FILE",
		"member list":                     "cluster status",
		"cluster member list":             "cluster status",
		"endpoint health":                 "cluster status",
		"move-leader 2":                   "cluster transfer",
		"--endpoints=a:1 get key":         "context add",
		"status --cacert ca.pem":          "context add",
		"get key --cert client.pem":       "context add",
		"get key --address a:1":           "context add",
		"lock a ls -l":                    "-- before the command",
		"get --prefix a":                  "kv list PREFIX",
		"kv put a b --lease=1234":         "--ttl",
		"lease grant 10":                  "kv renew KEY",
		"kv watch --prefix a":             "kv watch PREFIX",
		"watch a --rev 7":                 "--after REVISION",
		"get a --rev=7":                   "only current values",
		"get a --keys-only":               "PREFIX --keys",
		"get a --print-value-only":        "only the value",
		"get a --count-only":              "wc -l",
		"list a --limit 10":               "head -n 10",
		"put a b --prev-kv":               "kv get KEY --json",
		"del a --prev-kv":                 "kv get KEY --json",
		"watch a --prev-kv":               "only new values",
		"get a --sort-by=KEY":             "sorts by key",
		"get a --consistency=s":           "--stale 0",
		"elect primary":                   "lock NAME",
		"compaction 7":                    "is automatic",
		"role add shop":                   "--access FILE",
		"get a -w json":                   "--json",
		"status --write-out=json":         "--json",
		"serve --data-dir /var/lib/a.dir": "--directory",
	} {
		checkUsageError(t, line, hint)
	}
	for _, line := range []string{"kv get key backup", "backups", "cluster snapshot --bogus", "serve --cert a.pem", "put --prefix a"} {
		if code, _, said := command(t, line); code != cli.ExitUsage || strings.Count(said, "\n") != 2 {
			t.Errorf("driftless %s needs no hint: exit code %d, %s", line, code, said)
		}
	}
}
