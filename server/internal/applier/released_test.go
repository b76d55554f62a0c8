package applier

import (
	"os"
	"path/filepath"
	"testing"

	"github.com/driftless-raft/driftless/internal/checks/released"
	"github.com/driftless-raft/driftless/internal/firststate"
	"github.com/driftless-raft/driftless/raft"
)

func TestAReleasedChoiceOfTheInitialStateIsReadWhole(t *testing.T) {
	segment, err := os.ReadFile(filepath.Join(released.Unpack(t, "0.11.0/chosen"), "1", "log-0000000000000001"))
	if err != nil {
		t.Fatal(err)
	}
	// A snapshot covers the command, so the log no longer returns it, but it is still in the segment.
	const offset, length = 28672, 56
	want := firststate.Source{
		Member: raft.Member{ID: 1, Incarnation: 3535650913},
		State: firststate.Fingerprint{
			Version: 1, Bytes: 40, Filled: 22, Digest: 0, Varies: true, Kind: firststate.InMemory,
			Sum: [16]byte{78, 37, 41, 91, 55, 214, 65, 129, 146, 154, 211, 106, 126, 90, 101, 72},
		},
	}
	if got, valid := DecodeSource(segment[offset : offset+length]); !valid || got != want {
		t.Errorf("got %+v (valid: %v), want %+v", got, valid, want)
	}
}
