package main

import (
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/driftless-raft/driftless/cmd/driftless/internal/cli"
	"github.com/driftless-raft/driftless/cmd/driftless/internal/clitest"
	"github.com/driftless-raft/driftless/cmd/driftless/internal/simulate"
	"github.com/driftless-raft/driftless/internal/harness/checks/released"
	"github.com/driftless-raft/driftless/internal/trace"
	"github.com/driftless-raft/driftless/raft"
	"github.com/driftless-raft/driftless/sim"
)

func TestATapeIsReplayedAndItsTraceAndJournalsAreToo(t *testing.T) {
	name := aTape(t, raft.Fingerprint)
	directory := t.TempDir()
	code, out, err := command(t, "replay --trace "+directory+"/run.trace --journal "+directory+" "+name)
	if code != cli.ExitOK || !strings.Contains(out, "as recorded") {
		t.Fatalf("exit code %d, %q, %q", code, out, err)
	}
	for _, file := range []string{"run.trace", "server-1.journal", "server-2.journal", "server-3.journal"} {
		if code, out, err := command(t, "replay "+filepath.Join(directory, file)); code != cli.ExitOK {
			t.Errorf("%s: exit code %d, %.200q, %q", file, code, out, err)
		}
	}
}

func TestATraceIsPrintedAsText(t *testing.T) {
	var text strings.Builder
	lines := trace.NewLines(&text, trace.Heading{Servers: 1})
	lines.WriteEvent(&trace.Event{Kind: trace.Verdict, Rule: "rule", Text: "a\x1bc"})
	if err := lines.Close(); err != nil {
		t.Fatal(err)
	}
	name := filepath.Join(t.TempDir(), "run.trace")
	clitest.WriteText(t, name, text.String())
	if _, got, said := command(t, "replay "+name); strings.Contains(got, "\x1b") || !strings.Contains(got, `a\x1bc`) {
		t.Errorf("got %q and %q, want the escape character spelled out", got, said)
	}
}

func TestAReplayStopsAnywhere(t *testing.T) {
	name := aTape(t, raft.Fingerprint)
	for _, until := range []string{"100", "900ms"} {
		code, out, err := command(t, "replay --json --until "+until+" "+name)
		var r simulate.ReplayResult
		if failure := json.Unmarshal([]byte(out), &r); failure != nil || code != cli.ExitOK || !r.Halted || len(r.Servers) != 3 {
			t.Errorf("until %s: exit code %d, %v, %s, %s", until, code, failure, out, err)
		}
		if until == "100" && r.Events != 100 {
			t.Errorf("%d events instead of 100", r.Events)
		}
	}
}

func TestNoFolderIsKeptWhereNothingWasUnpacked(t *testing.T) {
	unpacked := t.TempDir()
	if _, err := simulate.RecordingsGiven([]string{aTape(t, raft.Fingerprint)}, unpacked); err != nil {
		t.Fatal(err)
	}
	if _, err := os.Stat(unpacked); err == nil {
		t.Error("it stays if this process is ended")
	}
}

// Of one journal and of several the same can be asked as of a tape.
func TestJournalsAreReplayedUpToAnyMomentAndAsATrace(t *testing.T) {
	directory := t.TempDir()
	if code, _, err := command(t, "replay --journal "+directory+" "+aTape(t, raft.Fingerprint)); code != cli.ExitOK {
		t.Fatal(err)
	}
	first := directory + "/server-1.journal"
	for _, recorded := range []string{first, first + " " + directory + "/server-2.journal"} {
		kept := filepath.Join(t.TempDir(), "kept")
		if code, _, err := command(t, "replay --trace "+kept+" "+recorded); code != cli.ExitOK {
			t.Error(err)
		} else if code, _, err := command(t, "replay "+kept); code != cli.ExitOK {
			t.Errorf("there is no trace of %s: %s", recorded, err)
		}
		for _, until := range []string{"10", "900ms"} {
			_, out, err := command(t, "replay --json --until "+until+" "+recorded)
			var r simulate.ReplayResult
			if failure := json.Unmarshal([]byte(out), &r); failure != nil || !r.Halted || until == "10" && r.Events != 10 {
				t.Errorf("%s until %s: %v, %s, %s", recorded, until, failure, out, err)
			}
		}
		checkUsageError(t, "replay --journal "+directory+" "+recorded, "--journal is for tapes")
	}
}

func TestATraceOfTwoFilesOfAServerIsOfOneServer(t *testing.T) {
	directory := t.TempDir()
	if code, _, err := command(t, "replay --journal "+directory+" "+aTape(t, raft.Fingerprint)); code != cli.ExitOK {
		t.Fatalf("exit code %d, %s", code, err)
	}
	journal, written := filepath.Join(directory, "server-1.journal"), filepath.Join(directory, "server-1.trace")
	if code, _, err := command(t, "replay --trace "+written+" "+journal+" "+journal); code != cli.ExitOK {
		t.Fatalf("exit code %d, %s", code, err)
	}
	file, failure := os.Open(written)
	if failure != nil {
		t.Fatal(failure)
	}
	defer file.Close()
	if h, failure := trace.ReadLines(file, func(*trace.Event) bool { return false }); failure != nil || h.Servers > 1 {
		t.Errorf("its heading tells of %d servers, %v", h.Servers, failure)
	}
}

func TestAFileThatCannotBeReplayedExitsWithTwoAndSaysWhy(t *testing.T) {
	directory := t.TempDir()
	whole, failure := os.ReadFile(aTape(t, raft.Fingerprint))
	if failure != nil {
		t.Fatal(failure)
	}
	for name, contents := range map[string][]byte{
		"cut": whole[:len(whole)-3], "foreign": []byte("a letter to my aunt"), "empty": nil,
		"garbled": append([]byte(string(whole[:40])+"x"), whole[41:]...),
	} {
		if failure := os.WriteFile(filepath.Join(directory, name), contents, 0o600); failure != nil {
			t.Fatal(failure)
		}
	}
	for line, why := range map[string]string{
		"replay " + directory + "/cut":           "ends too early",
		"replay " + directory + "/foreign":       "neither a tape nor a journal",
		"replay " + directory + "/empty":         "neither a tape nor a journal",
		"replay " + directory + "/garbled":       "bytes have changed",
		"replay " + directory + "/missing":       "no such file",
		"replay --until noon " + directory:       "--until",
		"replay":                                 "<file>",
		"replay --until 0 " + directory + "/cut": "--until",
	} {
		checkUsageError(t, line, why)
	}
}

func TestWhatAnEarlierReleaseHasRecordedIsReplayedAndExplained(t *testing.T) {
	directory := released.Unpack(t, "0.6.0/journals")
	recorded := fmt.Sprintf("%[1]s/node1 %[1]s/node2 %[1]s/node3", directory)
	for _, line := range []string{"replay " + recorded, "replay --any-core " + recorded, "explain -o " + directory + "/report.html " + recorded} {
		if code, out, err := command(t, line); code != cli.ExitOK {
			t.Errorf("%s: exit code %d, %q, %q", line, code, out, err)
		}
	}
}

func TestATapeOfAnotherCoreIsRunAndSaysSoWhereItComesOutOtherwise(t *testing.T) {
	name := aTape(t, "5cf44aa2eb60adb9")
	if code, out, err := command(t, "replay "+name); code != cli.ExitOK || !strings.Contains(out, "as recorded") {
		t.Errorf("exit code %d, %q, %q", code, out, err)
	}
	changeHash(t, name)
	if code, out, _ := command(t, "replay "+name); code != cli.ExitFailed || !strings.Contains(out, "\n  4fea409e36fa47b4: a leader ") {
		t.Errorf("exit code %d, %q", code, out)
	}
}

func TestATapeThatComesOutOtherwiseExitsWithOne(t *testing.T) {
	tape := aTape(t, raft.Fingerprint)
	changeHash(t, tape)
	if code, out, _ := command(t, "replay "+tape); code != cli.ExitFailed || !strings.Contains(out, "NOT as recorded") {
		t.Errorf("exit code %d, %q", code, out)
	}
}

func TestTheReplayOfAFixedFailureSaysThatTheInvariantHolds(t *testing.T) {
	name := filepath.Join(t.TempDir(), "fixed.tape")
	tape := &trace.Tape{Core: raft.Fingerprint, Options: new(sim.OptionsFromSeed(1, 3)).Listed(), Rule: "own-term-commit"}
	if err := cli.WriteFile(name, tape.Write); err != nil {
		t.Fatal(err)
	}
	const want = "The recorded run broke own-term-commit. In this replay, all invariants held."
	if code, out, _ := command(t, "replay "+name); code != cli.ExitFailed || !strings.Contains(out, want) {
		t.Errorf("exit code %d, %q", code, out)
	}
	if _, out, _ := command(t, "replay --until 3 "+name); strings.Contains(out, want) {
		t.Errorf("a replay that stopped early says %q", out)
	}
}

// changeHash makes a tape end with another hash.
func changeHash(t *testing.T, name string) {
	t.Helper()
	file, failure := os.Open(name)
	if failure != nil {
		t.Fatal(failure)
	}
	defer file.Close()
	read, failure := trace.ReadTape(file)
	if failure != nil {
		t.Fatal(failure)
	}
	read.Hash++
	if failure := cli.WriteFile(name, read.Write); failure != nil {
		t.Fatal(failure)
	}
}

func TestAResultOfAReplayThatCannotBeWrittenExitsWithThree(t *testing.T) {
	name := aTape(t, raft.Fingerprint)
	for _, flag := range []string{"--trace /nowhere/at/all", "--trace /dev/full", "--journal /dev/null/x"} {
		if code, _, err := command(t, "replay "+flag+" "+name); code != cli.ExitOutput {
			t.Errorf("%s: exit code %d, %q", flag, code, err)
		}
	}
}

// aTape is a file with a tape of quiet choices only.
func aTape(t *testing.T, core string) string {
	t.Helper()
	tape := &trace.Tape{Core: core, Seed: 1}
	for option := range strings.FieldsSeq(sim.OptionsFromSeed(1, 3).String()) {
		name, value, _ := strings.Cut(option, "=")
		tape.Options = append(tape.Options, trace.Option{Name: name, Value: value})
	}
	replayed, err := sim.Replay(tape, sim.ReplayOptions{})
	if err != nil {
		t.Fatal(err)
	}
	tape.Hash = replayed.Hash
	name := filepath.Join(t.TempDir(), "quiet.tape")
	if err := cli.WriteFile(name, tape.Write); err != nil {
		t.Fatal(err)
	}
	return name
}
