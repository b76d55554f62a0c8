package main

import (
	"context"
	"encoding/json"
	"math"
	"net"
	"path/filepath"
	"sync"
	"testing"
	"time"

	"github.com/driftless-raft/driftless/client"
	"github.com/driftless-raft/driftless/server"
	"github.com/driftless-raft/driftless/service"
	"github.com/driftless-raft/driftless/simtest"
	"github.com/driftless-raft/driftless/statemachine"
	"github.com/driftless-raft/driftless/typed"
)

func TestTheJobsSurviveAllSimulatedFaults(t *testing.T) {
	simtest.Run(t, simtest.Subject{
		New: func() statemachine.Machine { return typed.New(newJobs()) },
		Next: func(c *simtest.Client) simtest.Operation {
			choices := []Command{{EverySeconds: 2}, {StartAt: int64(c.Draw(100))}, {Pause: new(c.Draw(2) == 0)}}
			command, _ := json.Marshal(choices[c.Draw(len(choices))])
			return simtest.Operation{Command: command}
		},
	})
}

func TestAJobWithAHugeIntervalIsNotDueAgain(t *testing.T) {
	now := time.Now()
	for _, interval := range []int64{math.MaxInt64, math.MaxInt64 - now.Unix()} {
		jobs := newJobs()
		claim := Command{Name: "report", StartAt: now.Unix()}
		for _, command := range []Command{{Name: "report", EverySeconds: interval}, claim} {
			if _, err := jobs.Apply(command); err != nil {
				t.Fatal(err)
			}
		}
		if name, due := jobs.next(now.Add(time.Minute)); name != "" {
			t.Errorf("every %d seconds: the job is due again at %v", interval, due)
		}
		if _, err := jobs.Apply(claim); err == nil {
			t.Errorf("every %d seconds: a second run was claimed", interval)
		}
	}
}

// started says which server has started which run.
type started struct{ server, run int }

func TestNoRunIsStartedTwiceWhenTheLeaderStops(t *testing.T) {
	runs := make(chan started, 1000)
	c, stops := startThree(t, t.TempDir(), "", runs)
	if _, err := typed.Apply[Job](t.Context(), c, Command{Name: "report", EverySeconds: 1}); err != nil {
		t.Fatal(err)
	}
	first := <-runs
	stops[first.server]()
	for last := first; last.server == first.server; {
		next := <-runs
		if next.run <= last.run {
			t.Fatalf("got run %d, want one after %d", next.run, last.run)
		}
		last = next
	}
}

// startThree starts three servers, and returns a client and a stop function for each server. The servers report each
// run that they start on the channel runs.
func startThree(t *testing.T, backups, restore string, runs chan<- started) (c *client.Client, stops []func()) {
	var all [3]options
	var members []string
	for i := range all {
		clients, err := net.Listen("tcp", "127.0.0.1:0")
		if err != nil {
			t.Fatal(err)
		}
		all[i].service = service.Config{Listener: clients, Address: clients.Addr().String(), Restore: restore}
		members = append(members, clients.Addr().String())
	}
	for i := range all {
		o := &all[i]
		o.backups = backups
		o.backupEvery = time.Second
		o.service.Members = members
		o.service.Server = server.Config{Directory: filepath.Join(t.TempDir(), "data"), Address: "127.0.0.1:0"}
		ctx, cancel := context.WithCancel(t.Context())
		var running sync.WaitGroup
		running.Go(func() {
			if err := run(ctx, o, func(_ string, run int) { runs <- started{i, run} }); err != nil {
				t.Error(err)
			}
		})
		stops = append(stops, func() {
			cancel()
			running.Wait()
		})
		t.Cleanup(stops[i])
	}
	c, err := client.New(&client.Config{Servers: members})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { c.Close() })
	return c, stops
}
