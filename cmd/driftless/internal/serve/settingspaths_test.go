package serve

import (
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/driftless-raft/driftless/cmd/driftless/internal/clitest"
)

func TestPathsAreRelativeToTheSettingsFileUnlessTheyExistInTheWorkingDirectory(t *testing.T) {
	for name, test := range map[string]struct {
		files         []string
		directory, ca string
		warnings      int
	}{
		"a new server":                    {[]string{"etc/ca"}, "etc/data", "etc/ca", 1},
		"one of 0.6.0":                    {[]string{"ca", "data/identity"}, "data", "ca", 2},
		"one of 0.6.0 that lost its data": {[]string{"ca"}, "data", "ca", 2},
		"one of 0.6.0 with another store": {[]string{"etc/ca", "data/identity", "etc/data/identity"}, "data", "etc/ca", 1},
		"an unrelated directory":          {[]string{"etc/ca", "data/notes", "etc/data/identity"}, "etc/data", "etc/ca", 0},
	} {
		t.Run(name, func(t *testing.T) {
			t.Chdir(t.TempDir())
			for _, file := range test.files {
				clitest.WriteText(t, file, "")
			}
			clitest.WriteText(t, "etc/f.yaml", "directory: data\nca: ca\ncertificate: ca\n")
			s := parseServe(t, "--config", "etc/f.yaml", "--certificate", "flag")
			if s.Directory != filepath.FromSlash(test.directory) || s.CA != filepath.FromSlash(test.ca) || s.Certificate != "flag" || len(s.warnings) != test.warnings {
				t.Errorf("directory %s, ca %s, certificate %s, warnings %q", s.Directory, s.CA, s.Certificate, s.warnings)
			}
		})
	}
}

func TestADirectoryThatCannotBeCreatedBesideTheSettingsIsInTheWorkingDirectory(t *testing.T) {
	t.Chdir(t.TempDir())
	clitest.WriteText(t, "etc/f.yaml", "directory: var/data\n")
	if err := os.Symlink("nowhere", "etc/var"); err != nil { // Permissions would not stop root.
		t.Skip(err)
	}
	if got := parseServe(t, "--config", "etc/f.yaml").Directory; got != "var/data" {
		t.Errorf("got %s, want var/data", got)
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
		"one of 0.6.0": {files: []string{"~/data/identity"}, directory: "~/data", warned: true},
		"one of 0.7.0": {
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

func TestTheRulesBesideTheSettingsWinOverAStrayCopy(t *testing.T) {
	t.Chdir(t.TempDir())
	file := clitest.WriteSettings(t, "ca: a\ncertificate: b\noperators: admin\naccess: access.txt\n")
	want := filepath.Join(filepath.Dir(file), "access.txt")
	clitest.WriteText(t, want, "")
	clitest.WriteText(t, "access.txt", "")
	got := parseServe(t, "--config", file, "--directory", "d")
	if got.Access != want || len(got.warnings) != 1 {
		t.Errorf("got %s and the warnings %q, want %s and one warning", got.Access, got.warnings, want)
	}
}

func TestADirectoryNamedTildeOrNullIsWarnedOf(t *testing.T) {
	for path, want := range map[string]int{"a/~/data": 1, "a/Null": 1, "a~/null/data": 0} {
		if got := (&Settings{Directory: path}).settingWarnings(); len(got) != want {
			t.Errorf("%s: got the warnings %q, want %d", path, got, want)
		}
	}
}
