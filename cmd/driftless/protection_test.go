package main

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/driftless-raft/driftless/cmd/driftless/internal/cli"
	"github.com/driftless-raft/driftless/cmd/driftless/internal/clitest"
	"github.com/driftless-raft/driftless/internal/harness/slow"
)

func serverFiles(directory string) string { return filepath.Join(directory, "servers", "127.0.0.1") }

func TestTheCheckNamesEachGapInTheProtection(t *testing.T) {
	t.Parallel()
	u, directory := newUser(t), clitest.NewCertificates(t)
	files := serverFiles(directory)
	clitest.WriteText(t, filepath.Join(files, "copy.pem"), clitest.ReadText(t, files, "ca.pem"))
	clitest.WriteText(t, filepath.Join(files, "rules"), "shop write shop/\nadmin read a/\nspiffe://shop read a/\n")
	const usual = "directory: @/data\nca: @/ca.pem\ncertificate: @/server.pem\noperators: driftless-server,admin\n"
	const rules, shared = "access: @/rules\n", "peer-ca: @/copy.pem\npeer-certificate: @/server.pem\n"
	const separate = "peer-ca: @/peer-ca.pem\npeer-certificate: @/peer.pem\n"
	for _, row := range []struct {
		settings, flags string
		code            int
		text            string
	}{
		{shared, "", cli.ExitUsage, "pose as a server"},
		{shared + rules, "", cli.ExitUsage, "pose as a server"},
		{separate + rules, "--strict", cli.ExitOK, "names an operator"},
		{separate + rules, "--strict", cli.ExitOK, "names a URI"},
		{rules, "", cli.ExitUsage, "access requires peer-ca"},
		{separate + "backup-to: @/unmounted", "--strict", cli.ExitUsage, "every backup would fail"},
		{separate + "backup-to: @", "--strict", cli.ExitOK, ""},
		{"access: none", "--strict", cli.ExitOK, ""},
	} {
		file := clitest.WriteSettings(t, strings.ReplaceAll(usual+row.settings, "@", files))
		if code, _, said := u.run("config check " + file + " " + row.flags); code != row.code || !strings.Contains(said, row.text) {
			t.Errorf("got exit code %d and %q, want %+v", code, said, row)
		}
	}
}

func TestADirectoryThatHasHadAccessRulesStartsWithoutThemOnlyAfterAccessNone(t *testing.T) {
	t.Parallel()
	u := newUser(t)
	file, rules := u.tlsSettings(clitest.NewCertificates(t), 1), filepath.Join(t.TempDir(), "rules")
	clitest.WriteText(t, rules, "shop write shop/\n")
	const refusal = "has been protected by access rules"
	for i, step := range []struct{ flag, want string }{
		{"", ""}, {"--access=" + rules, ""}, {"", refusal}, {"--access=" + rules, ""}, {"--access=none", ""}, {"", ""},
	} {
		// With --with-parent, a server that does start ends at once.
		for _, command := range []string{"config check ", "serve --with-parent --config "} {
			code, _, said := u.run(command + file + " " + step.flag)
			if (code == cli.ExitOK) != (step.want == "") || !strings.Contains(said, step.want) {
				t.Fatalf("step %d, %s: got exit code %d and %q, want %+v", i, command, code, said, step)
			}
		}
	}
}

func TestOnlyItsOwnerCanReadADataDirectory(t *testing.T) {
	t.Parallel()
	u, directory := newUser(t), clitest.NewCertificates(t)
	end := u.serve("--config", u.tlsSettings(directory, 1))
	u.useTLS(directory, 1)
	u.mustRun("kv put key value")
	u.mustRun("cluster snapshot")
	end()
	err := filepath.Walk(u.disk(1), func(path string, info os.FileInfo, err error) error {
		if err == nil && info.Mode().Perm()&0o077 != 0 {
			t.Errorf("%s has the mode %v, want no rights for the group or others", path, info.Mode())
		}
		return err
	})
	if err != nil {
		t.Fatal(err)
	}
}

func TestTheStatusShowsAWrongRenewalWithoutARestart(t *testing.T) {
	slow.Test(t)
	t.Parallel()
	u, directory, second := newUser(t), clitest.NewCertificates(t), t.TempDir()
	if err := os.CopyFS(second, os.DirFS(directory)); err != nil {
		t.Fatal(err)
	}
	u.serve("--config", u.tlsSettings(directory, 1))
	u.serve("--config", u.tlsSettings(second, 2))
	u.useTLS(directory, 1, 2)
	install := func(name, from string) {
		clitest.WriteText(t, filepath.Join(serverFiles(second), name), clitest.ReadText(t, serverFiles(from), name))
	}
	foreign := clitest.NewCertificates(t)
	install("peer.pem", foreign)
	u.awaitStatusText("is not signed by a CA")
	install("peer-ca.pem", foreign)
	u.awaitStatusText("no longer has the CA of server 1")
	clitest.WriteText(t, filepath.Join(serverFiles(second), "peer.pem"), "")
	u.awaitStatusText("can't start again")
	install("peer.pem", directory)
	install("peer-ca.pem", directory)
	u.until("the warnings end", func() bool { return len(u.status().Warnings) == 0 })
}

func TestTheStatusNotesAServerThatWouldReplaceItself(t *testing.T) {
	slow.Test(t)
	t.Parallel()
	u, directory := newUser(t), clitest.NewCertificates(t)
	end := u.serve("--config", u.tlsSettings(directory, 1))
	u.useTLS(directory, 1)
	end()
	u.serve("--config", u.tlsSettings(directory, 1), "--join", addressOf(u.port+101), "--id=1", "--replace", "--wait")
	u.awaitStatusText("set join-once")
}

func TestTheBootstrapJobAsksNoServerInARollback(t *testing.T) {
	t.Parallel()
	u := newUser(t)
	job := u.command("cluster", "bootstrap", "--once=job", "--timeout=1s", "1="+addressOf(u.port+101))
	job.Env = append(job.Env, "DRIFTLESS_IN_ROLLBACK=true")
	const want = "a rollback creates no cluster"
	if said, err := job.CombinedOutput(); err != nil || !strings.Contains(string(said), want) {
		t.Errorf("got %q and %v, want %q", said, err, want)
	}
}
