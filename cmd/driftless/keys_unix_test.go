//go:build unix

package main

import (
	"regexp"
	"strings"
	"testing"

	"github.com/driftless-raft/driftless/internal/harness/slow"
)

func TestAPrefixIsDeletedOnlyOnPurpose(t *testing.T) {
	slow.Test(t)
	t.Parallel()
	u := newUser(t)
	u.startSingleServer()
	u.shell("driftless txn --put p=1 --put p/a=2 --put q=3; driftless put p/b 4 --ttl 1h")
	for _, step := range []struct{ line, want string }{
		{"del --prefix p/", "p/a\np/b\nwould remove 2 keys, including 1 with a time to live, such as locks\n1"},
		{"del --prefix '' --yes", "2"},
		{"del --prefix --yes", "2"},
		{"del --prefix p/ --revision 2 --yes", "2"},
		{"del p --yes", "2"},
		{"del --prefix p/ --yes", "removed 2 keys\n0"},
		{"del p/ --prefix --yes --json", `{"key":"p/","done":true,"revision":0,"prefix":{"keys":0,"expiring":0}}` + "\n0"},
		{"list --keys", "p\nq\n0"},
	} {
		if got := u.shell("set +e; driftless " + step.line + "; echo $?"); got != step.want {
			t.Errorf("%s: got %q, want %q", step.line, got, step.want)
		}
	}
}

func TestAScriptGetsTheRemainingTimeOnlyAsJSON(t *testing.T) {
	slow.Test(t)
	t.Parallel()
	u := newUser(t)
	u.startSingleServer()
	u.shell("driftless put brief 1 --ttl 30m; driftless put lasting 2")
	for line, want := range map[string]string{
		"get brief 2>&1":     `^1$`,
		"get brief --json":   `"ttl":"30m0s","remaining":"(2\d|30)m[\d.]+s"}$`,
		"get lasting --json": `"revision":2}$`,
	} {
		if got := u.shell("driftless " + line); !regexp.MustCompile(want).MatchString(got) {
			t.Errorf("%s: got %q, want a match of %q", line, got, want)
		}
	}
}

func TestATransactionDoesNotSilentlyCutAKeyAtAnEqualsSign(t *testing.T) {
	t.Parallel()
	u := newUser(t)
	u.startSingleServer()
	for _, c := range []struct{ flags, want string }{
		{"--if a=b=0 --put a=b=1", `driftless: nothing was changed, because --put sets the key "a"`},
		{"--put dt=2027/offset=10", `driftless: --put sets the key "dt"`},
		{"--if url=0 --put url=http://db/x?y=1 --put base64=a/b0YQ== --put dsn=host=db", "done at revision 4"},
	} {
		if got := u.shell("set -f; driftless kv transact " + c.flags + " 2>&1 || true"); !strings.HasPrefix(got, c.want) {
			t.Errorf("%s: got %q, want %q", c.flags, got, c.want)
		}
	}
}
