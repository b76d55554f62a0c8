package service_test

import (
	"context"
	"fmt"
	"io"
	"strings"
	"testing"
	"time"

	"github.com/driftless-raft/driftless/internal/backupfile"
	"github.com/driftless-raft/driftless/internal/harness/memhosts"
	"github.com/driftless-raft/driftless/internal/harness/slow"
	"github.com/driftless-raft/driftless/internal/ops/operator"
	"github.com/driftless-raft/driftless/raft"
	"github.com/driftless-raft/driftless/service/internal/expect"
)

var threeServers = []operator.Server{
	{ID: 1, Address: memhosts.Address(1)}, {ID: 2, Address: memhosts.Address(2)}, {ID: 3, Address: memhosts.Address(3)},
}

// A loadCommand is a command of the operator that makes a server load a snapshot.
type loadCommand struct {
	// firstSlow is the lowest ID of the servers that load slowly.
	firstSlow raft.ID
	// prepare may be nil.
	prepare func(*diaries)
	run     func(context.Context, *diaries, *operator.Session) error
}

func bootstrapTwo(d *diaries) {
	bootstrapAmong(d.Cluster, 2, 1, 2)
	d.awaitReady(1, 2)
}

func bootstrapWithoutThird(d *diaries) {
	bootstrapAmong(d.Cluster, 3, 1, 2)
	d.awaitReady(1, 2)
}

var loadCommands = map[string]loadCommand{
	"bootstrap": {firstSlow: 3, run: func(ctx context.Context, _ *diaries, s *operator.Session) error {
		return expect.ErrOf(s.Bootstrap(ctx, threeServers))
	}},
	"add": {firstSlow: 3, prepare: bootstrapTwo, run: func(ctx context.Context, _ *diaries, s *operator.Session) error {
		return expect.ErrOf(s.Add(ctx, threeServers[2], false))
	}},
	"replace": {firstSlow: 3, prepare: bootstrapWithoutThird, run: func(ctx context.Context, _ *diaries, s *operator.Session) error {
		return expect.ErrOf(s.Replace(ctx, threeServers[2]))
	}},
	"restore": {firstSlow: 1, run: func(ctx context.Context, d *diaries, s *operator.Session) error {
		var file strings.Builder
		expect.Success(d, backupfile.Write(&file, backupfile.Header{MachineVersion: 1}, func(to io.Writer) error {
			return expect.ErrOf(io.WriteString(to, d.texts[1]))
		}))
		backup, err := operator.OpenBackup("a backup", func() (io.ReadCloser, error) {
			return io.NopCloser(strings.NewReader(file.String())), nil
		})
		expect.Success(d, err)
		return expect.ErrOf(s.Restore(ctx, backup, threeServers))
	}},
}

// A slowLoad is a call of Restore, and what the command that waits for it is to do.
type slowLoad struct {
	stateBytes     int
	takes, timeout time.Duration
	failsAfter     time.Duration // It is 0 if the command is to succeed.
}

func TestACommandWaitsForALoadForFiveMinutesAndASecondForEachMebibyteBeyondItsTimeout(t *testing.T) {
	for name, command := range loadCommands {
		for _, load := range []slowLoad{
			{stateBytes: 1, takes: 305 * time.Second, timeout: 10 * time.Second},
			{stateBytes: 1, takes: slow.Pick(6*time.Minute, time.Hour), timeout: 10 * time.Second, failsAfter: 310 * time.Second},
			{stateBytes: 1, takes: 355 * time.Second, timeout: time.Minute},
			{stateBytes: 16 << 20, takes: 321 * time.Second, timeout: 10 * time.Second},
		} {
			t.Run(fmt.Sprintf("%s/%v", name, load.takes), func(t *testing.T) {
				if name != "add" {
					slow.Test(t)
				}
				t.Parallel()
				withDiaries(t, false, [3]string{strings.Repeat("r", load.stateBytes)}, func(d *diaries) { load.check(d, command) })
			})
		}
	}
}

func (l slowLoad) check(d *diaries, command loadCommand) {
	for id := raft.ID(1); id <= 3; id++ {
		d.hook = func(callback string, _ []byte) {
			if callback == "Restore" && id >= command.firstSlow {
				time.Sleep(l.takes)
			}
		}
		d.Start(id)
	}
	if command.prepare != nil {
		command.prepare(d)
	}
	session, err := operator.Open(operator.Target{Servers: d.ClientConfig().Servers, Environment: d.Environment(9)})
	expect.Success(d, err)
	defer session.Close()
	ctx, steps, end := operator.WithStepTimeout(d.Context(), l.timeout)
	defer end()
	var warnings []string
	session.Steps, session.Warn = steps, func(text string) { warnings = append(warnings, text) }
	began := time.Now()
	err = command.run(ctx, d, session)
	took, want := time.Since(began), "server 3 has been loading a snapshot for 5m0s"
	switch {
	case l.failsAfter == 0:
		expect.Success(d, err)
	case err == nil || (took-l.failsAfter).Abs() > 5*time.Second || strings.Count(fmt.Sprint(warnings), want) != 1:
		d.Errorf("got %v after %v with the warnings %q, want an error after %v and %q once", err, took, warnings, l.failsAfter, want)
	}
	time.Sleep(l.takes - took + 10*time.Second) // The server goes on without the command.
	d.awaitReady(3)
}
