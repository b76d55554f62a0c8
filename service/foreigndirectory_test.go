package service

import (
	"errors"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/driftless-raft/driftless/internal/harness/slow"
	"github.com/driftless-raft/driftless/internal/hosting"
	"github.com/driftless-raft/driftless/raft"
	"github.com/driftless-raft/driftless/server"
	"github.com/driftless-raft/driftless/service/internal/hosted"
	"github.com/driftless-raft/driftless/service/internal/poll"
	"github.com/driftless-raft/driftless/statemachine/kv"
)

// unmarkedDirectory returns a directory with commands, which does not name its program, like those of 0.6.0.
func unmarkedDirectory(t *testing.T, commands []string) string {
	t.Helper()
	directory, self := t.TempDir(), raft.Member{ID: 1, Incarnation: 1}
	// With a short election timeout a slow flush counts as a stalled disk, and the server takes a snapshot.
	// Like a machine of 0.6.0, the store takes no snapshot of its first state.
	described := hosted.NewCustom(kv.New(1)).Described()
	described.Kind = hosting.Store
	s, err := server.New(&server.Config{Directory: directory}, described)
	if err != nil {
		t.Fatal(err)
	}
	err = s.Bootstrap(t.Context(), &raft.Identity{Cluster: 1, Self: self}, &raft.Configuration{Members: [raft.MaxMembers]raft.Member{self}, Voters: 1})
	if err == nil {
		err = poll.Until(t.Context(), func() (bool, error) {
			status, err := s.Status(t.Context())
			return status.Role == raft.Leader, err
		})
	}
	for i := 0; i < len(commands) && err == nil; i++ {
		_, err = hosting.ServerOf(s).Propose(t.Context(), []byte(commands[i]), 0)
	}
	if err := errors.Join(err, s.Close(t.Context()), os.Remove(filepath.Join(directory, "package"))); err != nil {
		t.Fatal(err)
	}
	return directory
}

func TestTheStoreRefusesAnUnmarkedDirectoryOfAnotherProgramAndMarksItsOwn(t *testing.T) {
	slow.Test(t)
	t.Parallel()
	const put, open, header = "\x01\x01\x00kv", "\x02\x01", "\x02\x02sessionssequence"
	for name, c := range map[string]struct {
		commands        []string
		refused, marked bool
	}{
		"text":                 {commands: []string{"add"}, refused: true},
		"package kv":           {commands: []string{put}, refused: true},
		"like an open session": {commands: []string{open, "\x02\x02"}, refused: true},
		"no changes":           {commands: []string{open, ""}},
		"a put":                {commands: []string{"\x01" + put}, marked: true},
		"a put in a session":   {commands: []string{open, header + put}, marked: true},
		"both":                 {commands: []string{"add", "\x01" + put}},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			directory := unmarkedDirectory(t, c.commands)
			_, recovering := ReadForRecovery(directory)
			s, starting := New(&Config{Server: server.Config{Directory: directory}})
			if starting == nil {
				_ = s.Close(t.Context())
			}
			for _, err := range []error{recovering, starting} {
				if (err != nil) != c.refused || err != nil && !strings.Contains(err.Error(), "none is for the key-value store") {
					t.Error(err)
				}
			}
			if mark, _ := os.ReadFile(filepath.Join(directory, "package")); (string(mark) == "service") != c.marked {
				t.Errorf("the mark is %q", mark)
			}
		})
	}
}
