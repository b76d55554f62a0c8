package main

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
)

func TestACloneWithoutAReleasedCommitGetsFetchInstructions(t *testing.T) {
	run := func(folder string, words ...string) string {
		t.Helper()
		out, err := output(t.Context(), folder, []string{"GIT_CONFIG_GLOBAL=/dev/null", "GIT_AUTHOR_NAME=a", "GIT_AUTHOR_EMAIL=a", "GIT_COMMITTER_NAME=a", "GIT_COMMITTER_EMAIL=a"}, words...)
		if err != nil {
			t.Fatal(err)
		}
		return out
	}
	whole, shallow := t.TempDir(), t.TempDir()
	run(whole, "git", "init", "--quiet")
	if err := os.WriteFile(filepath.Join(whole, "file"), []byte("released"), 0o600); err != nil {
		t.Fatal(err)
	}
	run(whole, "git", "add", "file")
	run(whole, "git", "commit", "--quiet", "--message=old")
	old := &release{name: "0.1.0", commit: run(whole, "git", "rev-parse", "HEAD")}
	run(whole, "git", "rm", "--quiet", "file")
	run(whole, "git", "commit", "--quiet", "--message=new")
	run(shallow, "git", "clone", "--quiet", "--depth=1", "file://"+whole, ".")

	err := old.checkOut(t.Context(), shallow, t.TempDir())
	if err == nil || !strings.Contains(err.Error(), "release 0.1.0") || !strings.Contains(err.Error(), "git fetch --unshallow") {
		t.Errorf("in a shallow clone: %v", err)
	}
	run(shallow, "git", "fetch", "--quiet", "--unshallow")
	if err := old.checkOut(t.Context(), shallow, t.TempDir()); err != nil {
		t.Fatal(err)
	}
	if text, err := os.ReadFile(filepath.Join(old.source, "file")); string(text) != "released" {
		t.Errorf("the released source has %q, %v", text, err)
	}
	if changed := run(shallow, "git", "status", "--porcelain"); changed != "" {
		t.Errorf("the repository was changed: %s", changed)
	}
	unknown := &release{name: "0.2.0", commit: strings.Repeat("1", 40)}
	if err := unknown.checkOut(t.Context(), whole, t.TempDir()); err == nil || !strings.Contains(err.Error(), "git fetch origin 1111") {
		t.Errorf("in a whole clone: %v", err)
	}
}
