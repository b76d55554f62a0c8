package service

import (
	"bytes"
	"context"
	"errors"
	"testing"
	"time"

	"github.com/driftless-raft/driftless/client"
	"github.com/driftless-raft/driftless/internal/checks/released"
	"github.com/driftless-raft/driftless/raft"
	"github.com/driftless-raft/driftless/server"
	"github.com/driftless-raft/driftless/statemachine"
)

func TestAReleasedMachineOnDiskCountsOn(t *testing.T) {
	t.Parallel()
	for name, from := range map[string]struct {
		directory, database bool
		wantRestores        int
	}{
		"from its records":  {directory: true, database: true},
		"from its snapshot": {directory: true, wantRestores: 1},
		"from its backup":   {wantRestores: 1},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			saved := struct {
				Committed int
				Records   map[string][]byte
			}{Records: map[string][]byte{}}
			if from.database {
				released.Expect(t, "0.8.0/database", &saved)
			}
			machine := &storedCounter{committed: saved.Committed, records: saved.Records}
			config := &Config{Machine: statemachine.Adapt(machine), Server: server.Config{Directory: t.TempDir()}}
			if from.directory {
				config.Server.Directory = released.Unpack(t, "0.8.0/database")
			}
			s, err := New(config)
			if err != nil {
				t.Fatal(err)
			}
			if !from.directory {
				restoreAlone(t, s, released.Read(t, "0.8.0/database.backup"))
			}
			got, err := applyOnce(t.Context(), s.Address())
			if err = errors.Join(err, s.Close(t.Context())); string(got) != "4" || machine.restores != from.wantRestores {
				t.Errorf("got %q and %v after %d restores, want 4 after %d", got, err, machine.restores, from.wantRestores)
			}
		})
	}
}

func restoreAlone(t *testing.T, s *Service, backup []byte) {
	t.Helper()
	identity := raft.Identity{Cluster: 1, Self: raft.Member{ID: 1, Incarnation: 1}}
	initial := raft.Configuration{Members: [raft.MaxMembers]raft.Member{identity.Self}, Voters: 1}
	if err := s.Server().Restore(t.Context(), bytes.NewReader(backup), 1000, &identity, &initial); err != nil {
		t.Error(err)
	}
}

func applyOnce(ctx context.Context, address string) ([]byte, error) {
	c, err := client.New(&client.Config{Servers: []string{address}})
	if err != nil {
		return nil, err
	}
	defer c.Close()
	ctx, cancel := context.WithTimeout(ctx, time.Minute)
	defer cancel()
	return c.Apply(ctx, []byte("count"))
}
