package main

import (
	"io"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/driftless-raft/driftless/internal/slow"
)

// expect runs a command and checks its exit code, and a part of what it prints.
func (u *user) expect(line string, want int, text string) {
	u.Helper()
	if code, out, said := u.run(line); code != want || !strings.Contains(out+said, text) {
		u.Errorf("driftless %s: exit code %d, %q, %q; want %d and %q", line, code, out, said, want, text)
	}
}

func TestTheWordsOfOtherToolsAndValuesWithADashAreUnderstood(t *testing.T) {
	slow.Test(t)
	t.Parallel()
	u := newUser(t)
	u.startSingleServer()
	u.mustRun("kv put first 1")
	u.expect("kv set n -5 --timeout 1m --json", exitOK, `"revision":2`)
	u.expect("kv put n -h", exitUsage, "after --")
	u.expect("kv put n --help", exitUsage, "after --")
	u.expect("kv put n -json", exitUsage, "after --")
	u.expect("kv put n --timeout", exitUsage, "--timeout")
	u.expect("get n", exitOK, "-5")
	u.expect("put -1 -----BEGIN", exitOK, "revision 3")
	u.expect("kv put n -- -h", exitOK, "revision 4")
	u.expect("kv put help -", exitOK, "revision 5")
	u.expect("ls", exitOK, "-1\t-----BEGIN\nfirst\t1\nhelp\t-\nn\t-h\n")
	u.expect("kv put -- n --", exitOK, "revision 6")
	u.expect("kv list -- n", exitOK, "n\t--\n")
	u.expect("kv rm n", exitOK, "removed")
	u.expect("kv delete -1", exitOK, "removed")
	u.expect("status", exitOK, "server 1 leads")
	u.expect("stop", exitUsage, "not started by 'driftless up'")
}

func TestAnEmptyFlagNeverSilentlyChoosesWhatIsErased(t *testing.T) {
	slow.Test(t)
	t.Parallel()
	u := newUser(t)
	u.mustRun("context add other " + localAddress(1))
	u.startSingleServer()
	u.mustRun("kv put a 1")
	u.expect("kv put a 1 --context=", exitOK, "--context is empty")
	u.expect("kv get a --context=", exitOK, "1")
	u.expect("cluster recover "+u.disk(2)+" --backup=", exitUsage, "--backup is empty")
	u.expect("kv watch --after 1 --context=missing --cluster=", exitUsage, "--cluster is empty")
	u.expect("cluster restore -", exitUsage, "not a backup")

	writeText(t, filepath.Join(u.home, "driftless", "local", "pid", "a"), "") // so that no cluster starts if the flag is accepted
	u.expect("up --reset --dir=", exitUsage, "--dir is empty")
	u.mustRun("context remove other")
	u.expect("kv del a --context=", exitOK, "removed")
}

func TestCommandsNameTheClusterThatRunsAndStopIt(t *testing.T) {
	t.Parallel()
	u := newUser(t)
	first := u.up("--nodes", "1", "--dir", filepath.Join(u.home, "first"))
	second := u.up("--nodes", "1", "--dir", filepath.Join(u.home, "second"))
	u.expect("stop", exitOK, "second has stopped")
	if !second.isGone() || first.isGone() {
		t.Fatal("the wrong cluster runs")
	}
	u.expect("kv get a", exitUsage, "'driftless context use first'")
	u.expect("context rm second", exitOK, "No context is in use")
	u.expect("context remove second", exitUsage, "there is no context")
	u.expect("kv put a 1", exitUsage, "'driftless context use first'")
	u.expect("stop --dir "+first.Directory, exitOK, "first has stopped")
	u.expect("stop --dir "+first.Directory, exitUsage, "no cluster is running")
}

func FuzzNormalizingACommandLineLosesNoValue(f *testing.F) {
	k, err := commandLine(streams{out: io.Discard, err: os.Stderr})
	if err != nil {
		f.Fatal(err)
	}
	for _, line := range []string{"n -5 --json", "--timeout", "-- -h --", "--context -1 a b"} {
		f.Add(line)
	}
	f.Fuzz(func(t *testing.T, line string) {
		words := strings.Split("kv put "+line, " ")
		normal, err := normalize(k.Model.Node, slices.Clone(words))
		sorted := func(list []string) []string {
			return slices.DeleteFunc(slices.Sorted(slices.Values(list)), func(word string) bool { return word == "--" })
		}
		if err == nil && !slices.Equal(sorted(normal), sorted(words)) {
			t.Errorf("%q became %q", words, normal)
		}
	})
}

func TestNumbersWithLeadingZerosAreDecimal(t *testing.T) {
	s := parseServe(t, "--config", writeSettings(t, "directory: d\njoin: a:1\nid: 010\npeers: {09: 'a:1'}"), "--events", "0x10", "--journal-bytes=-010", "--quota-bytes", "00")
	if s.ID != 10 || s.Peers[9] == "" || s.Events != 16 || s.JournalBytes != -10 || s.QuotaBytes != 0 {
		t.Errorf("%+v", s)
	}
}
