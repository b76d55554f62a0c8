package service_test

import (
	"context"
	"errors"
	"testing"
	"time"

	"github.com/driftless-raft/driftless/client"
	"github.com/driftless-raft/driftless/internal/harness/checks/released"
	"github.com/driftless-raft/driftless/server"
	"github.com/driftless-raft/driftless/service"
	"github.com/driftless-raft/driftless/service/internal/fixtures"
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
		for _, sample := range released.All(t, "database") {
			t.Run(sample+" "+name, func(t *testing.T) {
				t.Parallel()
				saved := struct {
					Committed int
					Records   map[string][]byte
				}{Records: map[string][]byte{}}
				if from.database {
					released.Expect(t, sample, &saved)
				}
				machine := &storedCounter{committed: saved.Committed, records: saved.Records}
				config := &service.Config{Machine: statemachine.Adapt(machine), Server: server.Config{Directory: t.TempDir()}}
				if from.directory {
					config.Server.Directory = released.Unpack(t, sample)
				}
				s, err := service.New(config)
				if err != nil {
					t.Fatal(err)
				}
				if !from.directory {
					fixtures.RestoreAlone(t, s, released.Read(t, sample+".backup"))
				}
				got, err := applyOnce(t.Context(), s.Address())
				if err = errors.Join(err, s.Close(t.Context())); string(got) != "4" || machine.restores != from.wantRestores {
					t.Errorf("got %q and %v after %d restores, want 4 after %d", got, err, machine.restores, from.wantRestores)
				}
			})
		}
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
