//go:build slow

package main

import (
	"flag"
	"os"
	"path/filepath"
	"strings"
	"testing"
)

var fromGit = flag.Bool("from-git", false, "also install the modules from a git URL")

const modulePath = "github.com/driftless-raft/driftless"

// useLocalRepository has the go command fetch this module from a git URL on this machine. That repository has the
// commit that is checked out, and no tags.
func useLocalRepository(t *testing.T) {
	t.Helper()
	if !*fromGit {
		t.Skip("it downloads and builds for a minute: run it with -from-git")
	}
	repository := t.TempDir()
	mustRun(t, repository, "git", "init", "--quiet", "--bare", "--initial-branch=main")
	mustRun(t, ".", "git", "push", "--quiet", "--no-follow-tags", repository, "HEAD:refs/heads/main")
	setting := func(name string) string { return strings.TrimSpace(mustRun(t, ".", "go", "env", name)) }
	for name, value := range map[string]string{
		"GIT_CONFIG_COUNT":   "1",
		"GIT_CONFIG_KEY_0":   "url.file://" + filepath.ToSlash(repository) + ".insteadOf",
		"GIT_CONFIG_VALUE_0": "https://" + modulePath,
		"GIT_ALLOW_PROTOCOL": "file",
		"GOPRIVATE":          modulePath,
		"GOWORK":             "off",
		// The usual cache may hold a version that the repository lacks, so it only supplies the other modules.
		"GOMODCACHE": t.TempDir(),
		"GOPROXY":    "file://" + filepath.ToSlash(setting("GOMODCACHE")) + "/cache/download," + setting("GOPROXY"),
		// With the flags of a release, most packages are compiled already.
		"GOFLAGS":     "-modcacherw -trimpath",
		"CGO_ENABLED": "0",
	} {
		t.Setenv(name, value)
	}
}

func TestTheProgramFromAGitURLStoresAKey(t *testing.T) {
	useLocalRepository(t)
	folder := t.TempDir()
	t.Setenv("GOBIN", folder)
	mustRun(t, folder, "go", "install", modulePath+"/cmd/driftless@latest")
	m := &machine{T: t, program: filepath.Join(folder, "driftless"), home: t.TempDir()}
	m.storesAKey()
}

// The program is a typical one: raft-boltdb needs a package that newer versions of go-metrics have dropped.
func TestTheAdaptersFromAGitURLFitAProgramOnHashicorpRaft(t *testing.T) {
	useLocalRepository(t)
	folder := t.TempDir()
	run := func(line string) string { return mustRun(t, folder, "go", strings.Fields(line)...) }
	const source = "package program\n\nimport _ \"github.com/hashicorp/raft-boltdb/v2\"\n"
	if err := os.WriteFile(filepath.Join(folder, "program.go"), []byte(source), 0o600); err != nil {
		t.Fatal(err)
	}
	run("mod init program")
	run("get github.com/hashicorp/raft@v1.7.1 github.com/hashicorp/raft-boltdb/v2@v2.3.1")
	const versions = "list -m github.com/hashicorp/raft github.com/hashicorp/go-metrics github.com/armon/go-metrics"
	want := run(versions)

	run("get " + modulePath + "/adapters/hashicorptest")
	if got := run(versions); got != want {
		t.Errorf("with the adapter the program has\n%swant\n%s", got, want)
	}
	run("build . " + modulePath + "/adapters/hashicorptest")
	// Only here are the adapters compiled with the version of the main module that they require.
	run("build -mod=mod " + modulePath + "/adapters/...")
}
