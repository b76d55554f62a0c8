//go:build unix

package main

import (
	"context"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/driftless-raft/driftless/internal/harness/slow"
)

// shell runs a script in which driftless is this program, and returns its output.
func (u *user) shell(script string) string {
	u.Helper()
	program, _ := filepath.Abs(os.Args[0])
	folder := u.TempDir()
	if err := os.Symlink(program, filepath.Join(folder, "driftless")); err != nil {
		u.Fatal(err)
	}
	ctx, cancel := context.WithTimeout(u.Context(), testTimeout)
	defer cancel()
	c := exec.CommandContext(ctx, "sh", "-ec", script)
	c.Dir, c.Stderr, c.WaitDelay = u.home, u.Output(), time.Second
	c.Env = append(u.command().Env, "PATH="+folder+":"+os.Getenv("PATH"))
	c.SysProcAttr = &syscall.SysProcAttr{Setsid: true} // The terminal that the tests run at must make no difference.
	out, err := c.Output()
	if err != nil {
		u.Errorf("%s: %v", script, err)
	}
	return strings.TrimSpace(string(out))
}

func TestScriptsCoordinateAndUndoWrites(t *testing.T) {
	slow.Test(t)
	t.Parallel()
	page, err := os.ReadFile("../../docs/program/recipes.md")
	if err != nil {
		t.Fatal(err)
	}
	recipe := func(heading string) string {
		return string(regexp.MustCompile("(?s)## " + heading + ".*?```sh\n(.*?)```").FindSubmatch(page)[1])
	}
	program := func(name, body string) string {
		return fmt.Sprintf("printf '#!/bin/sh\\n%s' >%s; chmod +x %[2]s; ADDRESS=one:80\n", body, name)
	}
	const saved = "{ driftless txn --put p/a=1 --put p/b=2 --put q=3; driftless cluster backup saved; " +
		"driftless txn --put p/a=bad --del p/b --put p/c=4 --put q=5; } >&2\n"
	for name, c := range map[string]struct{ script, want string }{
		"cron":     {program("report", "echo ran >>runs") + "for i in 1 2 3; do (" + recipe("Distributed cron") + ") >&2 & done; wait; cat runs", "ran"},
		"election": {program("serve", "driftless get primary") + recipe("Leader election in a shell"), "one:80"},
		"registry": {program("serve", "driftless list services/ --keys") + recipe("Service discovery") + "driftless list", "services/web/one:80"},
		"configuration": {
			"{ driftless put db/host old\n" + recipe("Atomic") + "} >&2; driftless list", "db/host\tdb2\ndb/port\t5433",
		},
		"exit code":  {`driftless lock a -- sh -c 'echo $DRIFTLESS_LOCK_TOKEN; exit 7' || echo $?`, "1\n7"},
		"late flag":  {`driftless lock a echo ran --timeout 30s || echo $?`, "2"},
		"early flag": {`driftless lock a --ttl 30s echo ran 2>&1; driftless lock a -- echo --ttl 2>&1`, "ran\n--ttl"},
		"renewed revision": {
			`driftless put a 1 --ttl 1h >&2; driftless renew a --json; driftless renew a --revision 7 --json || true`,
			`{"key":"a","done":true,"revision":1}` + "\n" + `{"key":"a","done":false,"revision":1}`,
		},
		"no wait":   {`driftless lock a -- driftless lock a --no-wait -- true || echo $?`, "1"},
		"signal":    {`driftless lock a -- sh -c 'kill $PPID; exec sleep 999' || echo $?`, "143"},
		"lost lock": {`driftless lock a --ttl 5s -- sh -c 'trap "" TERM; driftless del a >&2; sleep 999' || echo $?`, "5"},
		"killed":    {`driftless lock a -- sh -c 'driftless get a >&2; kill -9 $PPID; sleep 999' | cat; echo ended`, "ended"},
		"stop key":  {`driftless lock a -- sh -c 'kill -TSTP $PPID $$; kill -TTIN $PPID; echo runs'`, "runs"},
		"revert of an expiry": {
			saved + "{ driftless put q 3 --ttl 1h; driftless revert saved --key q --yes; } >&2; driftless renew q >&2 || echo $?", "1",
		},
		"import under a lock": {
			`driftless lock a -- sh -c 'driftless export | driftless import; driftless renew a --revision 1'`, "wrote 0 keys\nrenewed",
		},
		"expiry":     {`driftless put a 1 --ttl 1s; while driftless get a >&2; do sleep 0.2; done`, "stored at revision 1"},
		"delete if":  {`driftless put a 1 >&2; driftless del a --revision 2 >&2 || driftless del a --revision 1`, "removed at revision 2"},
		"diff":       {saved + "driftless diff saved --prefix p/ | cut -d: -f1", "changed  p/a\ndeleted  p/b\nadded    p/c"},
		"preview":    {saved + "driftless revert saved --key p/a >&2 || echo $?; driftless get p/a", "1\nbad"},
		"no preview": {"driftless cluster backup same >&2; driftless revert same --all >&2; echo $?", "0"},
		"revert":     {saved + "driftless revert saved --prefix p/ --delete --yes >&2; driftless list", "p/a\t1\np/b\t2\nq\t5"},
		"import":     {saved + "driftless export q --backup saved | driftless import; driftless get q", "wrote 1 key\n3"},
		"bad import": {`printf '{"key":"a","value":""}\nx' | driftless import 2>&1 | grep -o 'line 2'; driftless list`, "line 2"},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			u := newUser(t)
			u.startSingleServer()
			if got := u.shell(c.script); got != c.want {
				t.Errorf("got %q, want %q", got, c.want)
			}
		})
	}
}
