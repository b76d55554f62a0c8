package main

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/driftless-raft/driftless/raft"
)

func TestReplayAndExplainOverwriteOnlyTheirEarlierOutput(t *testing.T) {
	tape, directory := aTape(t, raft.Fingerprint), t.TempDir()
	for _, flag := range []string{"replay --trace ", "explain --output "} {
		output := filepath.Join(directory, "output")
		for _, other := range []string{"kvst", `{"id": 1}` + "\n", ""} {
			if err := os.WriteFile(output, []byte(other), 0o600); err != nil {
				t.Fatal(err)
			}
			if code, _, said := command(t, flag+output+" "+tape); (code == exitUsage) != (other != "") {
				t.Errorf("%sover %q: exit code %d, %s", flag, other, code, said)
			}
		}
		if code, _, said := command(t, flag+tape+" "+tape); code != exitUsage || !strings.Contains(said, "would overwrite") {
			t.Errorf("%sover its input: exit code %d, %s", flag, code, said)
		}
		if code, _, said := command(t, flag+output+" "+tape); code != exitOK {
			t.Errorf("%sover its earlier output: exit code %d, %s", flag, code, said)
		}
	}
}
