package main

import (
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/driftless-raft/driftless/cmd/driftless/internal/cli"
	"github.com/driftless-raft/driftless/cmd/driftless/internal/clitest"
	"github.com/driftless-raft/driftless/internal/harness/slow"
)

func TestInvalidBackupSettingsAreRefusedWithAReason(t *testing.T) {
	for settings, why := range map[string]string{
		"--backup-every 1h":                         "require backup-to",
		"--backup-keep 24":                          "require backup-to",
		"--backup-keep-for 168h":                    "require backup-to",
		"--backup-to gs://backups":                  "directory or s3://",
		"--backup-to s3://":                         "bucket's name",
		"--backup-to data/backups":                  "in the data directory",
		"--backup-to backups --backup-every 0s":     "whole seconds",
		"--backup-to backups --backup-every 1500ms": "whole seconds",
		"--backup-to backups --backup-keep 0":       "at least 1",
		"--backup-to backups --backup-keep-for=-1h": "negative",
	} {
		checkUsageError(t, "config check "+os.DevNull+" --directory data "+settings, why)
	}
}

func TestASettingsFileSetsTheScheduleOfBackups(t *testing.T) {
	file := filepath.Join(t.TempDir(), "driftless.yaml")
	for settings, why := range map[string]string{"backup-every: 1500ms": "backup-every is 1.5s", "backup-keep: 0": "backup-keep is 0"} {
		if err := os.WriteFile(file, []byte("directory: data\nbackup-to: backups\n"+settings), 0o600); err != nil {
			t.Fatal(err)
		}
		checkUsageError(t, "config check "+file, why)
	}
}

// serveWithBackups starts a server at a user's ports, offset by id. It runs until the test ends.
func (u *user) serveWithBackups(id int, settings ...string) *exec.Cmd {
	u.Helper()
	server := u.command(append([]string{
		"serve", "--directory", filepath.Join(u.home, fmt.Sprint("data", id)), "--backup-to", filepath.Join(u.home, "backups"),
		"--peer-address", addressOf(u.port + id), "--address", addressOf(u.port + 100 + id), "--admin-address", addressOf(u.port + 200 + id),
	}, settings...)...)
	server.Stderr = u.Output()
	if err := server.Start(); err != nil {
		u.Fatal(err)
	}
	u.Cleanup(func() { server.Process.Kill(); server.Wait() })
	u.awaitListener(addressOf(u.port + 200 + id)) // localstate.IsFree would take the admin port from the server
	return server
}

func (u *user) filesLike(pattern string) []string {
	names, _ := filepath.Glob(filepath.Join(u.home, pattern))
	return names
}

func TestAServerThatIsKilledDuringABackupTakesOneThatCanBeRestored(t *testing.T) {
	slow.Test(t)
	if testing.Short() {
		t.Skip("takes some seconds: go test without -short")
	}
	t.Parallel()
	u := newUser(t)
	kill := func(server *exec.Cmd) { server.Process.Kill(); server.Wait() }
	first, century := addressOf(u.port+101), "--backup-every=876000h"
	server := u.serveWithBackups(1, century)
	u.mustRun("context add old " + first)
	u.mustRun("cluster bootstrap 1=" + first)
	u.mustRun("kv put key value")
	u.awaitStatusText("mount or create that directory")
	if cli.Exists(filepath.Join(u.home, "backups")) {
		t.Fatal("the server has created the directory for its backups, want it to fail")
	}
	left := filepath.Join(u.home, "backups", u.status().Cluster+"-20261225T214125Z-1.unverified") // as by a kill
	kill(server)
	if err := errors.Join(os.MkdirAll(filepath.Dir(left), 0o700), os.WriteFile(left, []byte("kvst"), 0o600)); err != nil {
		t.Fatal(err)
	}

	server = u.serveWithBackups(1, century)
	lastSuccess := func() string {
		_, after, _ := strings.Cut(clitest.Page(t, addressOf(u.port+201), "/metrics"), "\ndriftless_backup_last_success_timestamp_seconds ")
		value, _, _ := strings.Cut(after, "\n")
		return value
	}
	var before string
	u.until("a backup counts", func() bool { before = lastSuccess(); return before != "" && before != "0" })
	kill(server)
	u.serveWithBackups(1, century)
	u.until("the last success is reported", func() bool { return lastSuccess() != "" })
	all := u.filesLike("backups/*")
	if after := lastSuccess(); after != before || len(all) != 1 {
		t.Fatalf("the last success was %s, and is %s after a restart; there are %q", before, after, all)
	}

	second := addressOf(u.port + 102)
	u.serveWithBackups(2, century, "--backup-keep=1")
	u.mustRun("context add new " + second)
	u.mustRun("cluster restore " + all[0] + " 1=" + second + " --context new")
	if value := u.mustRun("kv get key --context new"); value != "value" {
		t.Errorf("the restored value is %q", value)
	}
	u.until("the new cluster has a backup", func() bool { return len(u.filesLike("backups/*.backup")) == 2 })
	if empty := u.filesLike("backups/*-0.backup"); len(empty) > 0 {
		t.Errorf("%q was taken before the restore had ended", empty)
	}
}

func TestALinkDoesNotHideThatABackupIsInTheDataDirectory(t *testing.T) {
	data, link := cli.FollowLinks(t.TempDir()), filepath.Join(t.TempDir(), "link")
	if err := os.Symlink(data, link); err != nil {
		t.Skipf("it takes a symbolic link: %v", err)
	}
	for _, line := range []string{
		"serve --directory " + link + " --backup-to " + filepath.Join(data, "backups"),
		"cluster recover " + link + " --backup " + filepath.Join(data, "saved"),
		"cluster recover " + data + " --backup " + filepath.Join(link, "saved"),
	} {
		checkUsageError(t, line, "in the data directory")
	}
}
