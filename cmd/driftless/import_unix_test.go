//go:build unix

package main

import (
	"encoding/json"
	"errors"
	"strings"
	"testing"

	"github.com/driftless-raft/driftless/internal/harness/slow"
)

func TestKeysMoveWithoutASilentLoss(t *testing.T) {
	slow.Test(t)
	t.Parallel()
	const (
		keysOnly = `echo '{"kvs":[{"key":"YQ=="}]}' | driftless import`
		putLarge = `k=$(printf %01024d 0); printf %01048576d 0 | driftless put $k`
		saved    = putLarge + "; driftless cluster backup saved; "
		revert   = "; driftless revert saved --all --yes; driftless diff saved"
	)
	for name, c := range map[string]struct{ script, want string }{
		"ASCII":           {"driftless put a ü; driftless export", `"\u00fc"`},
		"empty input":     {"driftless import </dev/null || echo exit $?", "exit 2"},
		"an empty prefix": {"driftless export none/ | driftless import", "wrote 0 keys"},
		"an empty backup": {"driftless cluster backup saved; driftless export --backup saved | driftless import", "wrote 0 keys"},
		"keys only":       {"driftless put a kept; " + keysOnly + " || driftless get a", "kept"},
		"erasing allowed": {"driftless put a 1; " + keysOnly + " --empty-values", "wrote 1 key"},
		"a lock":          {"driftless put a 1 --ttl 1h; driftless export | driftless import 2>&1", "left out 1 key"},

		"locks among other keys": {
			`driftless put b held --ttl 1h; driftless put d held; driftless put e old; driftless put c1 longer
			printf '{"key":"%s","value":"new","ttl":"%s"}\n' a 1h b 1h c 2h d 1h e forever c 3h | driftless import 2>&1
			for key in a b c d e; do printf '%s ' $(driftless get $key); done; driftless export c`,
			"left out 3 keys with a TTL, because the import does not overwrite existing keys that might be locks\n" +
				`wrote 3 keys` + "\n" + `new held new held new {"key":"c","value":"new","revision":6,"ttl":"2h0m0s"}`,
		},

		"a preview without differences": {
			`driftless put a 1; driftless cluster backup saved; echo "<$(driftless revert saved --all)>"`, "<>",
		},
		"the longest conditional revert": {
			"k=$(printf %0505d 0); printf %01048576d 0 | driftless put $k; driftless cluster backup saved; driftless put $k bad" + revert,
			"wrote 1 key",
		},
		"the longest conditional import": {
			`k=$(printf %0505d 0); printf %01048576d 0 | driftless put $k --ttl 1h; driftless export >f
			driftless del $k; driftless import f`,
			"wrote 1 key",
		},
		"only a pipe needs a temporary file": {
			`driftless put a 1; driftless export >f; export TMPDIR=missing; cat f | driftless import || echo exit $? $(driftless import f)`,
			"exit 2 wrote 1 key",
		},
		"the longest item": {
			"driftless put 0 old; " + saved + `driftless txn --put 0=new --put $k=bad
			driftless revert saved --all --yes || echo exit $? $(driftless get 0) $(driftless get $k)
			driftless export $k --backup saved | driftless import` + revert,
			"exit 4 new bad\nwrote 1 key",
		},
		"the longest item with an expiry": {
			"driftless put 0 1; " + putLarge + ` --ttl 1h; driftless export >f; driftless del 0 --prefix --yes
			driftless import f || echo exit $? with $(driftless list | wc -l) keys`,
			"exit 2 with 0 keys",
		},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			u := newUser(t)
			u.startSingleServer()
			if got := u.shell(c.script); !strings.Contains(got, c.want) {
				t.Errorf("got %q, want %q", got, c.want)
			}
		})
	}
}

func TestTheNameOfAFileIsPrintedAsText(t *testing.T) {
	t.Parallel()
	u := newUser(t)
	u.backupOf("a")
	got := u.shell("f='a\x1bc'; mv backup $f; driftless cluster inspect $f; driftless import $f 2>&1 || true")
	if want := `a\x1bc`; strings.Count(got, want) != 2 {
		t.Errorf("got %q, want %s in the result and in the error", got, want)
	}
}

func TestInspectLooksForTheBackupsOfTheContextInTheVariable(t *testing.T) {
	t.Parallel()
	u := newUser(t)
	u.startSingleServer()
	got := u.shell(`mkdir saved; driftless put a 1; driftless cluster backup saved/0000000000000009-1.backup >&2
		driftless context add unpinned 127.0.0.1:1; driftless context use one
		driftless cluster inspect saved 2>&1 || DRIFTLESS_CONTEXT=unpinned driftless cluster inspect saved`)
	if !strings.Contains(got, "not of the context's cluster") || !strings.Contains(got, "is intact") {
		t.Errorf("got %q, want a refusal under the current context, and the backup under the other", got)
	}
}

func TestAnImportWritesKeysWithATTLInOneTransaction(t *testing.T) {
	t.Parallel()
	u := newUser(t)
	u.startSingleServer()
	u.shell(`printf '{"key":"%s","value":"","ttl":"%s"}\n' a 1h b forever c 2h | driftless import`)
	watch := u.command("kv", "watch", "--after", "0", "--json")
	out, err := watch.StdoutPipe()
	if err := errors.Join(err, watch.Start()); err != nil {
		t.Fatal(err)
	}
	defer func() { _, _ = watch.Process.Kill(), watch.Wait() }()
	events := json.NewDecoder(out)
	for _, want := range []bool{true, true, false} {
		var got struct{ More bool }
		if err := events.Decode(&got); err != nil || got.More != want {
			t.Errorf("got more=%v (%v), want %v", got.More, err, want)
		}
	}
}
