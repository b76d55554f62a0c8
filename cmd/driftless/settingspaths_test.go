package main

import (
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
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
				writeText(t, file, "")
			}
			writeText(t, "etc/f.yaml", "directory: data\nca: ca\ncertificate: ca\n")
			s := parseServe(t, "--config", "etc/f.yaml", "--certificate", "flag")
			if s.Directory != filepath.FromSlash(test.directory) || s.CA != filepath.FromSlash(test.ca) || s.Certificate != "flag" || len(s.warnings) != test.warnings {
				t.Errorf("directory %s, ca %s, certificate %s, warnings %q", s.Directory, s.CA, s.Certificate, s.warnings)
			}
		})
	}
}

func TestADirectoryThatCannotBeCreatedBesideTheSettingsIsInTheWorkingDirectory(t *testing.T) {
	t.Chdir(t.TempDir())
	writeText(t, "etc/f.yaml", "directory: var/data\n")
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
				writeText(t, file, "")
			}
			writeText(t, "etc/f.yaml", "directory: ~/data\nbackup-to: null\nca: ~\nevents: Null\npeers: null\n")
			s := parseServe(t, "--config", "etc/f.yaml")
			if s.Directory != c.directory || s.BackupTo != c.backupTo || (len(s.settingWarnings()) > 0) != c.warned {
				t.Errorf("got directory %q, backup-to %q, warnings %q; want %+v", s.Directory, s.BackupTo, s.settingWarnings(), c)
			}
		})
	}
}

func TestSpacesAroundTheItemsOfAListAreDropped(t *testing.T) {
	t.Setenv("DRIFTLESS_HOSTS", "a.example, b.example")
	file := writeSettings(t, "directory: d\nca: a\ncertificate: b\noperators: server, Bob B\n")
	s := parseServe(t, "--config", file, "--peers", "1=a:1, 2 = b:1")
	const want = `["server" "Bob B"] ["a.example" "b.example"] "b:1"`
	if got := fmt.Sprintf("%q %q %q", s.Operators, s.Hosts, s.Peers[2]); got != want {
		t.Errorf("got %s, want %s", got, want)
	}
}

func TestAServerFindsItsFilesFromAnotherWorkingDirectory(t *testing.T) {
	t.Parallel()
	u, directory := newUser(t), filepath.Join(newCertificates(t), "servers", "127.0.0.1")
	writeText(t, filepath.Join(directory, "f.yaml"), "directory: data\nca: ca.pem\ncertificate: server.pem\n")
	u.expect("config check "+filepath.Join(directory, "f.yaml"), exitOK, "valid")
}

func TestAnEmptyVariableThatOverridesTheFileIsWarnedOf(t *testing.T) {
	file := writeSettings(t, "directory: d\nca: a\ncertificate: b\noperators:\n  - Ada\n  - Lovelace, A.\n")
	t.Chdir(filepath.Dir(file))
	if s := parseServe(t, "--config", file); !slices.Equal(s.Operators, []string{"Ada", "Lovelace, A."}) || len(s.warnings) > 0 {
		t.Errorf("%q, %q", s.Operators, s.warnings)
	}
	byFlag := parseServe(t, "--config", file, "--operators", "")
	t.Setenv("DRIFTLESS_OPERATORS", "")
	for _, s := range []*settings{byFlag, parseServe(t, "--config", file)} {
		if len(s.warnings) != 1 || !strings.Contains(s.warnings[0], "DRIFTLESS_OPERATORS") {
			t.Errorf("%q", s.warnings)
		}
	}
}

func TestTheSettingsOfTheManualAreValid(t *testing.T) {
	t.Parallel()
	directory, text := filepath.Join(newCertificates(t), "servers", "127.0.0.1"), ""
	for _, rest := range strings.Split(readText(t, "../../docs/operating.md"), "```yaml\n")[1:] {
		block, _, _ := strings.Cut(rest, "```")
		text += block
	}
	writeText(t, filepath.Join(directory, "f.yaml"), text)
	if code, _, said := command(t, "config check "+filepath.Join(directory, "f.yaml")); code != exitOK || said != "" {
		t.Errorf("exit code %d, %s", code, said)
	}
}
