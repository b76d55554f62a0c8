package main

import (
	"archive/tar"
	"bytes"
	"encoding/json"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/driftless-raft/driftless/cmd/driftless/internal/cli"
	"github.com/driftless-raft/driftless/cmd/driftless/internal/simulate"
	"github.com/driftless-raft/driftless/internal/harness/slow"
	"github.com/driftless-raft/driftless/internal/trace"
	"github.com/driftless-raft/driftless/raft"
)

func TestWhateverWasRecordedIsExplained(t *testing.T) {
	directory := t.TempDir()
	tape := aTape(t, raft.Fingerprint)
	if code, _, err := command(t, "replay --trace "+directory+"/run.trace --journal "+directory+" "+tape); code != cli.ExitOK {
		t.Fatal(err)
	}
	report := filepath.Join(directory, "report.html")
	for _, what := range []string{
		"--seed 7", tape, directory + "/run.trace", directory + "/server-1.journal",
		directory + "/server-1.journal " + directory + "/server-2.journal " + directory + "/server-3.journal",
		archived(t, directory+"/server-1.journal") + " " + archived(t, directory+"/server-2.journal"),
	} {
		code, out, err := command(t, "explain --json -o "+report+" "+what)
		var r simulate.ExplainResult
		if failure := json.Unmarshal([]byte(out), &r); failure != nil || code != cli.ExitOK || r.Report != report {
			t.Errorf("%s: exit code %d, %v, %s, %s", what, code, failure, out, err)
		}
		page, failure := os.ReadFile(report)
		if failure != nil || !strings.Contains(string(page), "data-recording") || strings.Contains(string(page), "://") {
			t.Errorf("%s: %v, or the report has no recording, or asks for something elsewhere", what, failure)
		}
	}
}

func TestATapeWhoseReplayDiffersIsExplainedAsAFailure(t *testing.T) {
	name := aTape(t, raft.Fingerprint)
	content, err := os.ReadFile(name)
	if err != nil {
		t.Fatal(err)
	}
	tape, err := trace.ReadTape(bytes.NewReader(content))
	if err != nil {
		t.Fatal(err)
	}
	tape.Hash++
	for rule, want := range map[string]string{"": "differs from the recording", "own-term-commit": "recorded run broke own-term-commit"} {
		tape.Rule = rule
		if err := cli.WriteFile(name, tape.Write); err != nil {
			t.Fatal(err)
		}
		code, out, _ := command(t, "explain -o "+name+".html "+name)
		if code != cli.ExitFailed || !strings.Contains(out, want) || strings.Contains(out, "No invariant") {
			t.Errorf("got exit code %d and %q, want %d and %q", code, out, cli.ExitFailed, want)
		}
	}
}

func TestAReportHasTheNameOfWhatItIsAbout(t *testing.T) {
	directory := filepath.Join(t.TempDir(), "node1")
	if err := os.Mkdir(directory, 0o700); err != nil {
		t.Fatal(err)
	}
	t.Chdir(directory)
	if code, _, err := command(t, "replay --journal . "+aTape(t, raft.Fingerprint)); code != cli.ExitOK {
		t.Fatal(err)
	}
	if err := os.Rename("server-1.journal", "journal-0000000000000001"); err != nil {
		t.Fatal(err)
	}
	for what, name := range map[string]string{"--seed 0": "seed-0.html", ".": "node1.html"} {
		code, out, err := command(t, "explain "+what)
		if _, failure := os.Stat(name); failure != nil || code != cli.ExitOK {
			t.Errorf("driftless explain %s: exit code %d, %s%s, %v", what, code, out, err, failure)
		}
	}
}

// archived is a flight recorder as the admin port gives it out.
func archived(t *testing.T, journal string) string {
	t.Helper()
	text, err := os.ReadFile(journal)
	if err != nil {
		t.Fatal(err)
	}
	var file bytes.Buffer
	archive := tar.NewWriter(&file)
	if err := archive.WriteHeader(&tar.Header{Name: "journal-0000000000000001", Mode: 0o600, Size: int64(len(text))}); err != nil {
		t.Fatal(err)
	}
	_, _ = archive.Write(text) // its end tells
	if err := archive.Close(); err != nil {
		t.Fatal(err)
	}
	name := journal + ".tar"
	if err := os.WriteFile(name, file.Bytes(), 0o600); err != nil {
		t.Fatal(err)
	}
	return name
}

func TestWhatCannotBeExplainedExitsWithTwoAndSaysWhy(t *testing.T) {
	letter := filepath.Join(t.TempDir(), "letter")
	if err := os.WriteFile(letter, []byte("to my aunt"), 0o600); err != nil {
		t.Fatal(err)
	}
	for line, why := range map[string]string{
		"explain":                                "--seed N",
		"explain --seed 1 " + letter:             "--seed N",
		"explain " + letter:                      "neither a tape nor a journal",
		"explain /nowhere":                       "no such file",
		"explain " + filepath.Dir(letter):        "no journal",
		"explain " + letter + " " + letter + "2": "no such file",
	} {
		checkUsageError(t, line, why)
	}
}

func TestAReportThatCannotBeWrittenExitsWithThree(t *testing.T) {
	if code, _, err := command(t, "explain --seed 7 -o /nowhere/at/all.html"); code != cli.ExitOutput {
		t.Errorf("exit code %d, %q", code, err)
	}
}

func TestAClustersArchiveShowsItsIncidentAndNoData(t *testing.T) {
	slow.Test(t)
	t.Parallel()
	u := newUser(t)
	places, ends := u.servers(1, 3)
	u.mustRun("context add prod " + address(places[0]))
	u.mustRun("cluster bootstrap " + strings.Join(places, " "))
	u.mustRun("kv put confidential-key confidential-value")
	ends[1]()
	u.servers(2, 1)
	ends[2]()
	u.mustRun("kv put confidential-key confidential-value")
	archive, report := filepath.Join(u.home, "saved.tar"), " -o "+filepath.Join(u.home, "report.html")
	if got := u.mustRun("explain --cluster --since 1h --save " + archive + report); !strings.Contains(got, "recording of server 3") {
		t.Errorf("got %q, want it to name the dead server", got)
	}
	if _, got, _ := command(t, "explain "+archive+report); !regexp.MustCompile(`Server 2 .* and started again`).MatchString(got) {
		t.Errorf("got %q, want the restart of server 2", got)
	}
	if got, _ := os.ReadFile(archive); regexp.MustCompile(`confidential|127\.0\.0`).Match(got) || !bytes.Contains(got, []byte("journal-")) {
		t.Errorf("got an archive of %d bytes, want journals without keys, values or addresses", len(got))
	}
}
