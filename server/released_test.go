package server

import (
	"bytes"
	"encoding/json"
	"log/slog"
	"os"
	"path/filepath"
	"testing"

	"github.com/driftless-raft/driftless/internal/checks/released"
	"github.com/driftless-raft/driftless/internal/datadir"
	"github.com/driftless-raft/driftless/raft"
)

// A server starts without the files beside its log if it can't read them. So a cluster that starts proves nothing
// about them, and these tests look at what was read.

func releasedDirectory(t *testing.T, name string) *Config {
	t.Helper()
	return &Config{Directory: released.Unpack(t, name), Logger: slog.New(slog.NewTextHandler(t.Output(), nil))}
}

func TestAReleasedHistoryIsReadWhole(t *testing.T) {
	config := releasedDirectory(t, "0.7.0/server1")
	var log released.Log
	released.Expect(t, "0.7.0/server1", &log)
	var h directoryHistory
	h.open(directoryAt(config.Directory), config, &log.Stored.Identity, &log.Stored.Snapshot.Configuration)
	got, err := json.Marshal(h.stored(&h.own))
	if err != nil {
		t.Fatal(err)
	}
	want, err := new(directoryHistoryFile).read(directoryAt(config.Directory))
	if err != nil || len(h.peers) == 0 || !bytes.Equal(got, want) {
		t.Errorf("got\n%s\nwant\n%s (%v)", got, want, err)
	}
}

func TestAReleasedFounderKnowsWhereTheOthersAre(t *testing.T) {
	var founders initialMembers
	config := releasedDirectory(t, "0.7.0/founder")
	founders.open(directoryAt(config.Directory), config)
	for id, want := range map[raft.ID]string{6: "127.0.0.1:2936", 7: "127.0.0.1:2937"} {
		if got := founders.addressesOf(id).peer; got != want {
			t.Errorf("server %d: got %q, want %q", id, got, want)
		}
	}
}

func TestAReleasedDigestOfTheMajorityIsReadWhole(t *testing.T) {
	want, err := os.ReadFile(filepath.Join(released.Unpack(t, "0.7.0/custom"), "3", datadir.Mismatch))
	if err != nil {
		t.Fatal(err)
	}
	if got := decodeIndexDigest(want); got == nil || !bytes.Equal(got.encode(nil), want) {
		t.Errorf("got %+v, want what is encoded as %x", got, want)
	}
}
