package service

import (
	"os"
	"path/filepath"
	"testing"

	"github.com/driftless-raft/driftless/internal/datadir"
	"github.com/driftless-raft/driftless/internal/harness/checks/released"
)

// The marker is empty, so its name is all of its format.
func TestAReleasedMarkerOfACompleteClusterIsFound(t *testing.T) {
	if _, err := os.Stat(filepath.Join(released.Unpack(t, "0.7.0/custom"), "1", datadir.VotersJoined)); err != nil {
		t.Errorf("got %v, want the file that the release has written", err)
	}
}

func TestAReleasedMarkerOfAccessRulesIsFound(t *testing.T) {
	for _, sample := range released.All(t, "rules") {
		if _, err := os.Stat(filepath.Join(released.Unpack(t, sample), datadir.HadRules)); err != nil {
			t.Errorf("got %v, want the file that the release has written", err)
		}
	}
}
