package main

import (
	"io"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/driftless-raft/driftless/cmd/driftless/internal/cli"
	"github.com/driftless-raft/driftless/cmd/driftless/internal/clitest"
	"github.com/driftless-raft/driftless/internal/harness/slow"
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
	u.expect("kv set n -5 --timeout 1m --json", cli.ExitOK, `"revision":2`)
	u.expect("kv put n -h", cli.ExitUsage, "after --")
	u.expect("kv put n --help", cli.ExitUsage, "after --")
	u.expect("kv put n -json", cli.ExitUsage, "after --")
	u.expect("kv put n --timeout", cli.ExitUsage, "--timeout")
	u.expect("get n", cli.ExitOK, "-5")
	u.expect("put -1 -----BEGIN", cli.ExitOK, "revision 3")
	u.expect("kv put n -- -h", cli.ExitOK, "revision 4")
	u.expect("kv put help -2", cli.ExitOK, "revision 5")
	u.expect("ls", cli.ExitOK, "-1\t-----BEGIN\nfirst\t1\nhelp\t-2\nn\t-h\n")
	u.expect("kv put -- n --", cli.ExitOK, "revision 6")
	u.expect("kv list -- n", cli.ExitOK, "n\t--\n")
	u.expect("kv rm n", cli.ExitOK, "removed")
	u.expect("kv delete -1", cli.ExitOK, "removed")
	u.expect("status", cli.ExitOK, "server 1 leads")
	u.expect("stop", cli.ExitUsage, "not started by 'driftless up'")
}

func TestAnExactWatchNeedsAKey(t *testing.T) {
	t.Parallel()
	newUser(t).expect("kv watch --exact", cli.ExitUsage, "--exact needs a key")
}

func TestAnEmptyFlagNeverSilentlyChoosesWhatIsErased(t *testing.T) {
	slow.Test(t)
	t.Parallel()
	u := newUser(t)
	u.startSingleServer()
	u.mustRun("kv put a 1")
	u.expect("kv put a 2 --context=", cli.ExitUsage, "--context is empty")
	u.expect("kv get a", cli.ExitOK, "1")
	u.expect("cluster recover "+u.disk(2)+" --backup=", cli.ExitUsage, "--backup is empty")
	u.expect("kv watch --after 1 --context=missing --cluster=", cli.ExitUsage, "--cluster is empty")
	u.expect("cluster restore - 1=a:1", cli.ExitUsage, "not a backup")

	clitest.WriteText(t, filepath.Join(u.home, "driftless", "local", "pid", "a"), "") // so that no cluster starts if the flag is accepted
	u.expect("up --reset --dir=", cli.ExitUsage, "--dir is empty")
}

func TestAnEmptyArgumentIsRefusedUnlessItHasAMeaning(t *testing.T) {
	t.Parallel()
	u := newUser(t)
	u.startSingleServer()
	u.mustRun("kv put a precious")
	// Two spaces, or a space at the end, give an empty word.
	for _, c := range []struct{ variable, line, refused string }{
		{line: "kv transact --file  --put a=lost", refused: "--file"},
		{line: "kv transact --del  --put a=lost", refused: "--del"},
		{line: "kv export --backup ", refused: "--backup"},
		{line: "kv import ", refused: "<file>"},
		{line: "kv del  --prefix --yes", refused: "<key>"},
		{line: "kv del a --proxy ", refused: "--proxy"},
		{line: "cluster backup - --from ", refused: "--from"},
		{line: "cluster recover ", refused: "<directory>"},
		{line: "context add plain a:1 --ca  --certificate ", refused: "--ca"},
		{line: "context use ", refused: "<name>"},
		{variable: "DRIFTLESS_CONTEXT=", line: "kv del a", refused: "DRIFTLESS_CONTEXT"},
		{variable: "DRIFTLESS_CONTEXT=", line: "stop", refused: "DRIFTLESS_CONTEXT"},
		{variable: "DRIFTLESS_PROXY=", line: "kv del a", refused: "DRIFTLESS_PROXY"},

		{variable: "DRIFTLESS_CONTEXT=", line: "kv get a --context one"},
		{variable: "DRIFTLESS_PROXY=", line: "kv get a --proxy none"},
		{line: "kv put b "},
		{line: "kv list "},
		{line: "kv export "},
		{line: "lock c --value  -- " + os.Args[0] + " kv list "},
	} {
		command := u.command(strings.Split(c.line, " ")...)
		command.Env = append(command.Env, strings.Fields(c.variable)...)
		said, err := command.CombinedOutput()
		isRefused := command.ProcessState.ExitCode() == cli.ExitUsage && strings.Contains(string(said), c.refused+" is empty")
		if c.refused == "" && err != nil || c.refused != "" && !isRefused {
			t.Errorf("%s %q: got %v and %q, want a refusal of %q", c.variable, c.line, err, said, c.refused)
		}
	}
	u.expect("kv get a", cli.ExitOK, "precious")
}

func TestCommandsNameTheClusterThatRunsAndStopIt(t *testing.T) {
	t.Parallel()
	u := newUser(t)
	first := u.up("--nodes", "1", "--dir", filepath.Join(u.home, "first"))
	second := u.up("--nodes", "1", "--dir", filepath.Join(u.home, "second"))
	u.expect("stop", cli.ExitOK, "second has stopped")
	if !second.isGone() || first.isGone() {
		t.Fatal("the wrong cluster runs")
	}
	u.expect("kv get a", cli.ExitUsage, "'driftless context use first'")
	u.expect("context rm second", cli.ExitOK, "No context is in use")
	u.expect("context remove second", cli.ExitUsage, "there is no context")
	u.expect("kv put a 1", cli.ExitUsage, "'driftless context use first'")
	u.expect("stop --dir "+first.Directory, cli.ExitOK, "first has stopped")
	u.expect("stop --dir "+first.Directory, cli.ExitUsage, "no cluster is running")
}

func FuzzNormalizingACommandLineLosesNoValue(f *testing.F) {
	k, err := commandLine(cli.Streams{Out: io.Discard, Err: os.Stderr})
	if err != nil {
		f.Fatal(err)
	}
	for _, line := range []string{"n -5 --json", "--timeout", "-- -h --", "--context -1 a b", "k -", "k -- -", "- -"} {
		f.Add(line)
	}
	f.Fuzz(func(t *testing.T, line string) {
		words := strings.Split("kv put "+line, " ")
		normal, err := normalize(k.Model.Node, slices.Clone(words))
		sorted := func(list []string) []string {
			return slices.DeleteFunc(slices.Sorted(slices.Values(list)), func(word string) bool { return word == "--" })
		}
		// Only the value may go, and only if it is a dash, which means standard input.
		isWhole := slices.Equal(sorted(normal), sorted(words))
		readsInput := len(normal) >= 2 && normal[len(normal)-2] == "--" && slices.Equal(sorted(append(normal, "-")), sorted(words))
		if err == nil && !isWhole && !readsInput {
			t.Errorf("%q became %q", words, normal)
		}
	})
}

func TestABadNumberIsExplainedWithoutGoTypes(t *testing.T) {
	for line, want := range map[string]string{
		"kv cas a x b":                    `"x" must be a whole number, 0 or greater`,
		"kv cas a -1 b":                   `"-1" must be a whole number, 0 or greater`,
		"kv cas a 99999999999999999999 b": "99999999999999999999 is too large",
		"up --nodes 0 --dir main.go/none": "--nodes is 0",
		"up --nodes three":                `"three" must be a whole number`,
	} {
		checkUsageError(t, line, want)
	}
}

func TestALockedCommandThatLacksItsSeparatorFailsWithAdvice(t *testing.T) {
	for _, line := range []string{"df -h", "df --help", "df -hT", "psql -h db", "--ttl 5s df / -h", "grep -- x", "deploy --context staging"} {
		checkUsageError(t, "lock name "+line, "-- before the command")
	}
}

func TestTheHelpFlagBeforeALockedCommandPrintsHelp(t *testing.T) {
	for _, line := range []string{"lock -h", "lock name --help", "lock name --ttl 5s -h", "help lock name df"} {
		if code, out, _ := command(t, line); code != cli.ExitOK || !strings.Contains(out, "Usage") {
			t.Errorf("%s: got exit code %d and %q, want 0 and the help", line, code, out)
		}
	}
}
