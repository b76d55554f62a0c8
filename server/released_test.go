package server

import (
	"bytes"
	"log/slog"
	"os"
	"path/filepath"
	"testing"

	"github.com/driftless-raft/driftless/internal/datadir"
	"github.com/driftless-raft/driftless/internal/harness/checks/released"
	"github.com/driftless-raft/driftless/raft"
	"github.com/driftless-raft/driftless/server/internal/divergence"
)

// A server starts without the files beside its log if it can't read them. So a cluster that starts proves nothing
// about them, and these tests look at what was read.

func releasedDirectory(t *testing.T, name string) *Config {
	t.Helper()
	return &Config{Directory: released.Unpack(t, name), Logger: slog.New(slog.NewTextHandler(t.Output(), nil))}
}

func TestAReleasedFounderKnowsWhereTheOthersAre(t *testing.T) {
	var founders initialMembers
	config := releasedDirectory(t, "0.7.0/founder")
	founders.open(realFiles.directoryAt(config.Directory), config)
	for id, want := range map[raft.ID]string{6: "127.0.0.1:2936", 7: "127.0.0.1:2937"} {
		if got := founders.addressesOf(id).Peer; got != want {
			t.Errorf("server %d: got %q, want %q", id, got, want)
		}
	}
}

func TestAReleasedDigestOfTheMajorityIsReadWhole(t *testing.T) {
	want, err := os.ReadFile(filepath.Join(released.Unpack(t, "0.7.0/custom"), "3", datadir.Mismatch))
	if err != nil {
		t.Fatal(err)
	}
	if got := divergence.DecodeFrame(want); got == nil || !bytes.Equal(got.Encode(nil), want) {
		t.Errorf("got %+v, want what is encoded as %x", got, want)
	}
}
