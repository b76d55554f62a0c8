package serve

import (
	"fmt"
	"path/filepath"
	"strings"
	"testing"

	"github.com/driftless-raft/driftless/cmd/driftless/internal/clitest"
)

func TestPathsAreRelativeToTheSettingsFileDespiteCopiesInTheWorkingDirectory(t *testing.T) {
	t.Chdir(t.TempDir())
	for _, file := range []string{"ca", "etc/ca", "access", "etc/access", "data/notes", "etc/data/identity"} {
		clitest.WriteText(t, file, "")
	}
	clitest.WriteText(t, "etc/f.yaml", "directory: data\nca: ca\ncertificate: ca\npeer-ca: p\npeer-certificate: p\noperators: admin\naccess: access\n")
	s := parseServe(t, "--config", "etc/f.yaml", "--certificate", "flag")
	got := filepath.ToSlash(strings.Join([]string{s.Directory, s.CA, s.Access, s.Certificate}, " "))
	if want := "etc/data etc/ca etc/access flag"; got != want {
		t.Errorf("got %q, want %q", got, want)
	}
}

func TestAServerDoesNotLeaveItsDataOrBackupsInTheWorkingDirectory(t *testing.T) {
	t.Chdir(t.TempDir())
	for _, file := range []string{"data/identity", "etc/data/identity", "saved/a.backup", "only/identity", "etc/only/notes"} {
		clitest.WriteText(t, file, "")
	}
	for _, c := range []struct {
		file, text  string
		wantRefusal bool
	}{
		{"etc/f.yaml", "directory: data", true},
		{"etc/f.yaml", "directory: only", true},
		{"etc/f.yaml", "directory: new\nbackup-to: saved", true},
		{"etc/f.yaml", "directory: new\nbackup-to: new-backups", false},
		{"f.yaml", "directory: data\nbackup-to: saved", false},
	} {
		clitest.WriteText(t, c.file, c.text)
		k, _ := serveParser(t)
		_, err := k.Parse([]string{"serve", "--config", c.file})
		if got := strings.Contains(fmt.Sprint(err), "write the whole path"); got != c.wantRefusal || !got && err != nil {
			t.Errorf("%+v: got %v", c, err)
		}
	}
}

func TestATildeIsTheHomeDirectoryUnlessTheDataIsInADirectoryOfThatName(t *testing.T) {
	home := t.TempDir()
	t.Setenv("HOME", home)
	t.Setenv("USERPROFILE", home)
	for existing, want := range map[string]string{
		"etc/other":           filepath.Join(home, "data"),
		"etc/~/data/identity": filepath.FromSlash("etc/~/data"),
	} {
		t.Chdir(t.TempDir())
		clitest.WriteText(t, existing, "")
		clitest.WriteText(t, "etc/f.yaml", "directory: ~/data\nkey: ~\nevents: Null\npeers: null\n")
		if got := parseServe(t, "--config", "etc/f.yaml").Directory; got != want {
			t.Errorf("beside %s: got %q, want %q", existing, got, want)
		}
	}
}

func TestSpacesAroundTheItemsOfAListAreDropped(t *testing.T) {
	t.Setenv("DRIFTLESS_HOSTS", "a.example, b.example")
	file := clitest.WriteSettings(t, "directory: d\nca: a\ncertificate: b\noperators: server, Bob B\n")
	s := parseServe(t, "--config", file, "--peers", "1=a:1, 2 = b:1")
	const want = `["server" "Bob B"] ["a.example" "b.example"] "b:1"`
	if got := fmt.Sprintf("%q %q %q", s.Operators, s.Hosts, s.Peers[2]); got != want {
		t.Errorf("got %s, want %s", got, want)
	}
}
