package server

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/driftless-raft/driftless/internal/harness/memnet"
	"github.com/driftless-raft/driftless/raft"
	"github.com/driftless-raft/driftless/server/internal/fixtures"
	"github.com/driftless-raft/driftless/statemachine"
	"github.com/driftless-raft/driftless/storage/wal"
)

func TestAMachineThatHasServedIsRefusedWhereItWouldApplyTheLogAgain(t *testing.T) {
	fixtures.RunInVirtualTime(t, func(t *testing.T) {
		directory, used := t.TempDir(), new(fixtures.Letters)
		open := func(machine statemachine.Machine) (*Server, error) {
			return New(&Config{
				Directory: directory, Listener: memnet.New().Listen("peer-1"),
				Storage: wal.Options{SegmentBytes: builtSegmentBytes},
			}, machine)
		}
		s, err := open(used)
		mustSucceed(t, err)
		withoutFirstSnapshot(s) // as if it was closed before that was complete
		mustSucceed(t, s.Bootstrap(t.Context(), &raft.Identity{Cluster: 1, Self: firstIncarnation(1)}, membersOf("v")))
		time.Sleep(time.Minute) // virtual, for the election
		_, err = s.Propose(t.Context(), []byte("a"))
		mustSucceed(t, err, s.Close(t.Context()))

		t.Chdir(directory)
		spellings := []string{directory, directory + "/", "."}
		if link := filepath.Join(t.TempDir(), "link"); os.Symlink(directory, link) == nil { // Windows may forbid it
			spellings = append(spellings, link)
		}
		for _, directory = range spellings {
			if s, err = open(used); err == nil {
				mustSucceed(t, s.Close(t.Context()))
			}
			if err == nil || !strings.Contains(err.Error(), "would apply its commands twice") {
				t.Errorf("with the same machine in %s: %v", directory, err)
			}
		}
		s, err = open(new(fixtures.Letters))
		mustSucceed(t, err)
		time.Sleep(time.Minute)
		mustSucceed(t, s.Compact(t.Context()))
		time.Sleep(time.Minute)
		mustSucceed(t, s.Close(t.Context()))

		s, err = open(used) // the snapshot replaces its state
		mustSucceed(t, err)
		mustSucceed(t, s.Close(t.Context()))
	})
}
