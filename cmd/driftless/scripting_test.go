package main

import (
	"strings"
	"testing"

	"github.com/driftless-raft/driftless/cmd/driftless/internal/cli"
	"github.com/driftless-raft/driftless/internal/harness/slow"
)

func TestEveryCommandThatStoresAValueTakesATTLAndReportsOneThatItKeeps(t *testing.T) {
	slow.Test(t)
	t.Parallel()
	u := newUser(t)
	u.startSingleServer()
	u.expect("kv cas a 0 x --ttl 1h", cli.ExitOK, "stored at revision 1")
	u.expect("kv cas a 0 x --ttl 1h", cli.ExitFailed, `"a" has revision 1`)
	u.expect("kv cas absent 1 x --ttl 1h", cli.ExitFailed, `there is no key "absent"`)
	u.expect("kv transact --put b=x --del c --ttl 2h", cli.ExitOK, "done at revision 2")
	u.expect("kv transact --del b --ttl 2h", cli.ExitUsage, "--ttl applies only to --put")
	u.expect("kv get a --json", cli.ExitOK, `"ttl":"1h0m0s"`)
	u.expect("kv get b --json", cli.ExitOK, `"ttl":"2h0m0s"`)
	u.mustRun("kv put long x --ttl 1h")
	for _, step := range []struct {
		line    string
		expires bool
	}{
		{"kv put a y", true},
		{"kv cas b 2 y", true},
		{"kv put lo y", false},
		{"kv put a y --ttl 5m", false},
		{"kv put a y --ttl forever", false},
		{"kv put a y", false},
	} {
		code, out, said := u.run(step.line)
		if code != cli.ExitOK || strings.Count(out, " ") != 3 || strings.Contains(said, "expires in about") != step.expires {
			t.Errorf("%s: got exit code %d, %q and %q, want only the revision as output, and a notice: %v",
				step.line, code, out, said, step.expires)
		}
	}
	u.expect("kv put b z --json", cli.ExitOK, `"remaining":"`)
}

func TestAScriptGetsTheRevisionOfAKeyAndOfAList(t *testing.T) {
	slow.Test(t)
	t.Parallel()
	u := newUser(t)
	u.startSingleServer()
	u.mustRun("kv put 2 listed")
	u.mustRun("kv put other x")
	for line, want := range map[string]string{
		"kv get 2 --print-revision":   "1\n",
		"kv list 2":                   "2\tlisted\n",
		"kv list 2 --progress":        "2\tlisted\n2\tlisted\t2\n",
		"kv list 3 --progress":        "2\tlisted\t3\n",
		"kv list 3 --progress --json": `{"revision":2,"progress":true}` + "\n",
	} {
		if code, got, said := u.run(line); code != cli.ExitOK || got != want {
			t.Errorf("%s: got exit code %d, %q and %q, want %q", line, code, got, said, want)
		}
	}
}

func TestTheContextMayPrecedeTheCommand(t *testing.T) {
	slow.Test(t)
	t.Parallel()
	u := newUser(t)
	u.startSingleServer()
	u.mustRun("context add dead 127.0.0.1:1")
	u.mustRun("context use dead")
	u.expect("--context one put a -1", cli.ExitOK, "stored")
	u.expect("kv --context=one get a", cli.ExitOK, "-1")
	u.expect("--context one status", cli.ExitOK, "server 1 leads")
	u.expect("--context= get a", cli.ExitUsage, "--context is empty")
	u.expect("--context one version", cli.ExitUsage, "unknown flag --context")
	u.expect("--context one --help", cli.ExitOK, "Usage")
	u.expect("--context one help kv", cli.ExitOK, "Usage")
	u.expect("--context", cli.ExitUsage, "unknown flag --context")
}

func TestAStrictStatusFailsAsSoonAsAServerHasStopped(t *testing.T) {
	slow.Test(t)
	t.Parallel()
	u := newUser(t)
	places, ends := u.servers(1, 3)
	u.mustRun("context add first " + address(places[0]))
	u.mustRun("cluster bootstrap " + strings.Join(places, " "))
	u.until("the cluster is healthy", func() bool { code, _, _ := u.run("cluster status --strict"); return code == cli.ExitOK })
	ends[2]()
	u.expect("cluster status --strict", cli.ExitFailed, "2 of 3 servers answer")
}
