//go:build linux

package main

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"time"

	"github.com/driftless-raft/driftless/internal/harness/proccluster"
	"github.com/driftless-raft/driftless/internal/harness/verdict"
)

// refusalTime is how long a server with an old store may take to end with an error.
const refusalTime = 20 * time.Second

// renewal is how long a server must run after a copy was taken until the other servers can distinguish the copy from the
// present store, even if nothing was written since.
const renewal = 12 * time.Second

// restoreOldDisk returns a fault: a server's disk goes back to an older state, as when a snapshot of a machine or volume is
// restored. The copy is taken while the server runs, or while it is stopped. If other servers lag behind, the old store
// could help them to elect a leader that lacks acknowledged changes.
//
// The lagging servers have heard from the store after it was copied: only then can they know that the copy is old.
func restoreOldDisk(running, behind bool) func(context.Context, *experiment, *process, time.Duration) error {
	return func(ctx context.Context, e *experiment, leader *process, _ time.Duration) error {
		victim := e.leaderOrOther(leader)
		old, err := e.copyDisk(ctx, victim, running)
		if err != nil {
			return err
		}
		defer os.RemoveAll(old) //nolint:errcheck // it is removed with the folder at the latest
		if _, _, err := e.leader(ctx); err != nil {
			return err
		}
		if err := e.awaitProgress(ctx, "a disk was copied"); err != nil {
			return err
		}
		lagging, rest := []*process(nil), e.without(victim)
		if behind {
			lagging, rest = rest[:(len(e.servers)-1)/2], rest[(len(e.servers)-1)/2:]
			if err := kill(lagging...); err != nil {
				return err
			}
			if err := e.awaitProgress(ctx, "a minority was stopped"); err != nil {
				return err
			}
			if err := kill(rest...); err != nil {
				return err
			}
		}
		if err := errors.Join(victim.Wipe(), copyDirectory(old, victim.Directory)); err != nil {
			return err
		}
		for _, p := range lagging {
			if err := p.start(ctx); err != nil {
				return err
			}
		}
		refused, err := e.refusesToStart(ctx, victim)
		if err != nil {
			return err
		}
		if behind {
			for _, p := range rest {
				if err := p.start(ctx); err != nil {
					return err
				}
			}
		}
		if !refused {
			return errors.Join(e.finish(ctx), verdict.FindingError(fmt.Sprintf("hidden: server %d has restarted with an old disk, and reports no error", victim.Number)))
		}
		return e.replace(ctx, victim)
	}
}

// copyDisk takes a consistent copy of a server's directory.
func (e *experiment) copyDisk(ctx context.Context, p *process, running bool) (old string, err error) {
	old = filepath.Join(e.processes.Folder, "old")
	if !running {
		return old, errors.Join(p.Kill(), copyDirectory(p.Directory, old), p.start(ctx))
	}
	err = errors.Join(p.Pause(), copyDirectory(p.Directory, old), p.Resume())
	return old, errors.Join(err, proccluster.Sleep(ctx, renewal))
}

// refusesToStart starts a server twice, and reports whether it ends with an error each time.
func (e *experiment) refusesToStart(ctx context.Context, p *process) (bool, error) {
	for range 2 {
		command, err := p.command()
		if err != nil {
			return false, err
		}
		before := e.logs.Length()
		if err := errors.Join(p.Kill(), p.Launch(command)); err != nil {
			return false, err
		}
		within, cancel := context.WithTimeout(ctx, refusalTime)
		line, err := e.logs.Await(within, before, proccluster.HasMessage(p.Number, eventEnded))
		cancel()
		if err != nil {
			return false, context.Cause(ctx)
		}
		if line.Error == "" {
			return false, verdict.FindingError(fmt.Sprintf("silent: server %d has ended with an old disk, and logs no error", p.Number))
		}
	}
	return true, p.Kill()
}
