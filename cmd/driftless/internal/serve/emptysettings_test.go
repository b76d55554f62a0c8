package serve

import (
	"fmt"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/driftless-raft/driftless/cmd/driftless/internal/clitest"
)

func expectRefusal(t *testing.T, want string, arguments ...string) {
	t.Helper()
	k, _ := serveParser(t)
	if _, err := k.Parse(append([]string{"serve", "--directory=d"}, arguments...)); !strings.Contains(fmt.Sprint(err), want) {
		t.Errorf("%q: got %v, want %q", arguments, err, want)
	}
}

func TestAnEmptyProtectiveSettingIsRefusedWhereverItComesFrom(t *testing.T) {
	for _, name := range []string{
		"access", "operators", "peer-name", "ca", "certificate", "peer-ca", "peer-certificate", "backup-to",
	} {
		t.Run(name, func(t *testing.T) {
			for _, empty := range []string{"", "null", "~", `""`, `" "`, "{}"} {
				expectRefusal(t, name+": it is empty", "--config", clitest.WriteSettings(t, name+": "+empty))
			}
			expectRefusal(t, "--"+name+": it is empty", "--"+name, "")
			variable := "DRIFTLESS_" + strings.ToUpper(strings.ReplaceAll(name, "-", "_"))
			t.Setenv(variable, "")
			expectRefusal(t, variable+": it is empty")
		})
	}
}

func TestAnEmptySettingThatProtectsNothingKeepsItsDefault(t *testing.T) {
	t.Setenv("DRIFTLESS_JOIN", "")
	t.Setenv("DRIFTLESS_ACCESS", "") // The flag takes precedence.
	file := clitest.WriteSettings(t, "directory: d\nkey:\nevents: null\nhosts: []\n")
	if got := parseServe(t, "--config", file, "--admin-address=", "--access=none").Events; got != 10000 {
		t.Errorf("got %d events, want the default", got)
	}
}

func TestOperatorsNeedNames(t *testing.T) {
	const usual = "directory: d\nca: a\ncertificate: b\noperators: "
	for _, list := range []string{"[]", "[admin, null]", "[~]", "[admin, '']", "[' ']", "',admin'", "a, ,b"} {
		expectRefusal(t, "empty", "--config", clitest.WriteSettings(t, usual+list))
	}
	want := []string{"null", "Lovelace, A."}
	got := parseServe(t, "--config", clitest.WriteSettings(t, usual+`["null", "Lovelace, A."]`)).Operators
	if !slices.Equal(got, want) {
		t.Errorf("got %q, want %q", got, want)
	}
}

func TestAnEmptyFlagOrVariableDoesNotOverrideTheFile(t *testing.T) {
	file := clitest.WriteSettings(t, "admin-address: 127.0.0.1:1\n")
	expectRefusal(t, "--admin-address is empty, and would override", "--config", file, "--admin-address=")
	t.Setenv("DRIFTLESS_ADMIN_ADDRESS", "")
	expectRefusal(t, "DRIFTLESS_ADMIN_ADDRESS is empty, and would override", "--config", file)
}

func TestAccessNoneNeverHidesAFileOfThatName(t *testing.T) {
	t.Chdir(t.TempDir())
	clitest.WriteText(t, "etc/f.yaml",
		"directory: d\nca: a\ncertificate: b\npeer-ca: c\npeer-certificate: e\noperators: admin\naccess: none\n")
	if got := parseServe(t, "--config", "etc/f.yaml").rulesFile(); got != "" {
		t.Errorf("got the rules %q, want none", got)
	}
	clitest.WriteText(t, "etc/none", "")
	if got, want := parseServe(t, "--config", "etc/f.yaml").rulesFile(), filepath.Join("etc", "none"); got != want {
		t.Errorf("got the rules %q, want %q", got, want)
	}
	t.Chdir("etc")
	expectRefusal(t, "rename the file", "--config", "f.yaml")
}
