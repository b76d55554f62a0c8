package serve

import (
	"fmt"
	"io"
	"os"
	"path/filepath"
	"reflect"
	"strings"
	"testing"
	"time"

	"github.com/alecthomas/kong"

	"github.com/driftless-raft/driftless/cmd/driftless/internal/cli"
	"github.com/driftless-raft/driftless/cmd/driftless/internal/clitest"
)

// parseServe parses a command line of `driftless serve` and returns its settings.
func parseServe(t *testing.T, arguments ...string) *Settings {
	t.Helper()
	k, parsed := serveParser(t)
	if _, err := k.Parse(append([]string{"serve"}, arguments...)); err != nil {
		t.Fatal(err)
	}
	return &parsed.Settings
}

// serveParser returns a parser of the command serve alone, and the command that it fills in.
func serveParser(t testing.TB) (*kong.Kong, *Command) {
	t.Helper()
	var only struct {
		Serve Command `cmd:""`
	}
	k, err := cli.NewParser(&only, cli.Streams{Out: io.Discard, Err: os.Stderr}, kong.PostBuild(NameVariables))
	if err != nil {
		t.Fatal(err)
	}
	return k, &only.Serve
}

func TestFlagsPrecedeVariablesAndThoseTheFileAndThatTheDefaults(t *testing.T) {
	file := clitest.WriteSettings(t, "directory: file\nid: 1\nelection-timeout: 7s\nheartbeat: 1s\nplaintext: yes\njoin: a:1\npeers:\n  1: a:1\n  2: b:2\n")
	t.Setenv("DRIFTLESS_ID", "2")
	t.Setenv("DRIFTLESS_ELECTION_TIMEOUT", "8s")
	s := parseServe(t, "--config", file, "--election-timeout", "9s")
	if s.ElectionTimeout != 9*time.Second || s.ID != 2 || s.Heartbeat != time.Second || filepath.Base(s.Directory) != "file" || !s.Plaintext || s.Events != 10000 {
		t.Errorf("%+v", s)
	}
	if len(s.Peers) != 2 || s.Peers[2] != "b:2" {
		t.Errorf("peers: %v", s.Peers)
	}
}

func TestTheExampleHoldsEverySettingAndChangesNothing(t *testing.T) {
	k, _ := serveParser(t)
	var printed strings.Builder
	if err := (configExample{}).Run(cli.Streams{Out: &printed}, k); err != nil {
		t.Fatal(err)
	}
	example := printed.String()
	defaults := parseServe(t, "--directory", "d")
	same := parseServe(t, "--config", clitest.WriteSettings(t, example), "--directory", "d")
	same.fromFile = nil // It says where the settings come from.
	if !reflect.DeepEqual(same, defaults) {
		t.Errorf("with the example: %+v\nwithout: %+v", same, defaults)
	}
	for _, flag := range cli.CommandNode(k, "serve").Flags {
		if IsSetting(flag) && !strings.Contains(example, "\n"+flag.Name+": ") && !strings.Contains(example, "\n#"+flag.Name+":") {
			t.Errorf("%s is missing", flag.Name)
		}
	}
}

func TestALineOfDashesBesideOneDocumentChangesNothing(t *testing.T) {
	for _, text := range []string{"---\ndirectory: d\n", "directory: d\n---\n", "directory: d\n...\n# the end\n"} {
		if s := parseServe(t, "--config", clitest.WriteSettings(t, text)); filepath.Base(s.Directory) != "d" {
			t.Errorf("%q: %+v", text, s)
		}
	}
}

func TestNumbersWithLeadingZerosAreDecimal(t *testing.T) {
	s := parseServe(t, "--config", clitest.WriteSettings(t, "directory: d\njoin: a:1\nid: 010\npeers: {09: 'a:1'}"), "--events", "0x10", "--journal-bytes=-010", "--quota-bytes", "00")
	if s.ID != 10 || s.Peers[9] == "" || s.Events != 16 || s.JournalBytes != -10 || s.QuotaBytes != 0 {
		t.Errorf("%+v", s)
	}
}

func TestFlagsVariablesAndTheFileTakeUnitsBesidePlainNumbers(t *testing.T) {
	t.Setenv("DRIFTLESS_SEGMENT_BYTES", "8MiB")
	t.Setenv("DRIFTLESS_BACKUP_EVERY", "1d")
	file := clitest.WriteSettings(t, "directory: d\nbackup-to: b\nbackup-keep-for: 7d\nquota-bytes: 2GiB\njournal-bytes: -1\n")
	s := parseServe(t, "--config", file, "--snapshot-rate", "10MB")
	got := fmt.Sprint(s.SegmentBytes, *s.BackupEvery, s.BackupKeepFor, s.QuotaBytes, s.JournalBytes, s.SnapshotRate)
	if want := "8388608 24h0m0s 168h0m0s 2147483648 -1 10000000"; got != want {
		t.Errorf("got %s, want %s", got, want)
	}
}

func TestASizeDoesNotWrapAroundIntoItsRange(t *testing.T) {
	k, _ := serveParser(t)
	_, err := k.Parse([]string{"serve", "--directory=d", "--segment-bytes=5GiB"})
	if want := "5GiB is too large"; err == nil || !strings.Contains(err.Error(), want) {
		t.Errorf("got %v, want %q", err, want)
	}
}
