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

func TestTheListOfReleasesIsReadAndSearched(t *testing.T) {
	const list = "# comment\n0.6.0 3cf6074\n0.7.0 abcdef0\n"
	if all, err := releases(list); err != nil || len(all) != 2 || all[1].name != "0.7.0" || all[1].commit != "abcdef0" {
		t.Errorf("%+v, %v", all, err)
	}
	if one, err := releases(list, "0.6.0"); err != nil || len(one) != 1 || one[0].commit != "3cf6074" {
		t.Errorf("%+v, %v", one, err)
	}
	if _, err := releases(list, "1.0.0"); err == nil || !strings.Contains(err.Error(), "0.6.0, 0.7.0") {
		t.Errorf("a release that there is not: %v", err)
	}
}

func TestOldestAndNewestStandForTheEndsOfTheList(t *testing.T) {
	const list = "0.8.0 a\n0.9.0 b\n0.10.0 c\n"
	for wanted, want := range map[string]string{
		"oldest newest": "ac", "newest": "c", "newest 0.9.0": "bc", "oldest 0.8.0": "a",
	} {
		found, err := releases(list, strings.Fields(wanted)...)
		got := ""
		for _, r := range found {
			got += r.commit
		}
		if got != want || err != nil {
			t.Errorf("%s: got the commits %q and %v, want %q", wanted, got, err, want)
		}
	}
}
