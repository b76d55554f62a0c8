package serve

import (
	"fmt"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/driftless-raft/driftless/cmd/driftless/internal/clitest"
)

func TestPathsAreRelativeToTheSettingsFileDespiteCopiesInTheWorkingDirectory(t *testing.T) {
	t.Chdir(t.TempDir())
	for _, file := range []string{"ca", "etc/ca", "access", "etc/access", "data/notes", "etc/data/identity"} {
		clitest.WriteText(t, file, "")
	}
	clitest.WriteText(t, "etc/f.yaml", "directory: data\nca: ca\ncertificate: ca\noperators: admin\naccess: access\n")
	s := parseServe(t, "--config", "etc/f.yaml", "--certificate", "flag")
	got := filepath.ToSlash(strings.Join([]string{s.Directory, s.CA, s.Access, s.Certificate}, " "))
	if want := "etc/data etc/ca etc/access flag"; got != want {
		t.Errorf("got %q, want %q", got, want)
	}
}

func TestAServerDoesNotLeaveItsDataOrBackupsInTheWorkingDirectory(t *testing.T) {
	t.Chdir(t.TempDir())
	for _, file := range []string{"data/identity", "etc/data/identity", "saved/a.backup"} {
		clitest.WriteText(t, file, "")
	}
	for _, c := range []struct {
		file, text  string
		wantRefusal bool
	}{
		{"etc/f.yaml", "directory: data", true},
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

func TestTildeAndNullNameFoldersOnlyIfTheseExist(t *testing.T) {
	home := t.TempDir()
	t.Setenv("HOME", home)
	t.Setenv("USERPROFILE", home)
	for name, c := range map[string]struct {
		files               []string
		directory, backupTo string
		warned              bool
	}{
		"a new server": {directory: filepath.Join(home, "data")},
		"data of 0.7.0": {
			files:     []string{"etc/~/data/identity", "etc/null/a.backup"},
			directory: filepath.FromSlash("etc/~/data"), backupTo: filepath.FromSlash("etc/null"), warned: true,
		},
	} {
		t.Run(name, func(t *testing.T) {
			t.Chdir(t.TempDir())
			for _, file := range c.files {
				clitest.WriteText(t, file, "")
			}
			clitest.WriteText(t, "etc/f.yaml", "directory: ~/data\nbackup-to: null\nca: ~\nevents: Null\npeers: null\n")
			s := parseServe(t, "--config", "etc/f.yaml")
			if s.Directory != c.directory || s.BackupTo != c.backupTo || (len(s.settingWarnings()) > 0) != c.warned {
				t.Errorf("got directory %q, backup-to %q, warnings %q; want %+v", s.Directory, s.BackupTo, s.settingWarnings(), c)
			}
		})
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

func TestAnEmptyVariableThatOverridesTheFileIsWarnedOf(t *testing.T) {
	file := clitest.WriteSettings(t, "directory: d\nca: a\ncertificate: b\noperators:\n  - Ada\n  - Lovelace, A.\n")
	t.Chdir(filepath.Dir(file))
	if s := parseServe(t, "--config", file); !slices.Equal(s.Operators, []string{"Ada", "Lovelace, A."}) || len(s.warnings) > 0 {
		t.Errorf("%q, %q", s.Operators, s.warnings)
	}
	byFlag := parseServe(t, "--config", file, "--operators", "")
	t.Setenv("DRIFTLESS_OPERATORS", "")
	for _, s := range []*Settings{byFlag, parseServe(t, "--config", file)} {
		if len(s.warnings) != 1 || !strings.Contains(s.warnings[0], "DRIFTLESS_OPERATORS") {
			t.Errorf("%q", s.warnings)
		}
	}
}

func TestNullDoesNotMakeEveryClientAnOperator(t *testing.T) {
	file := clitest.WriteSettings(t, "ca: a\ncertificate: b\noperators: null\n")
	if s := parseServe(t, "--config", file, "--directory", "d"); len(s.Operators) != 1 || len(s.settingWarnings()) != 1 {
		t.Errorf("got operators %q and warnings %q, want one of each", s.Operators, s.settingWarnings())
	}
}

func TestADirectoryNamedTildeOrNullIsWarnedOf(t *testing.T) {
	for path, want := range map[string]int{"a/~/data": 1, "a/Null": 1, "a~/null/data": 0} {
		if got := (&Settings{Directory: path}).settingWarnings(); len(got) != want {
			t.Errorf("%s: got the warnings %q, want %d", path, got, want)
		}
	}
}
