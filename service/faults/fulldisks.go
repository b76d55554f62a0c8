//go:build linux

package main

import (
	"context"
	"errors"
	"fmt"
	"path/filepath"
	"time"

	"github.com/driftless-raft/driftless/internal/harness/proccluster"
	"github.com/driftless-raft/driftless/internal/harness/verdict"
)

// smallDiskBytes is the size of disks that faults fill.
const smallDiskBytes = 96 << 20

// logEntries is how many entries a small log holds. A server takes a snapshot when it is half full.
const logEntries = 4096

// useSmallLogs gives the servers small logs, so that they take snapshots all the time, and small disks if needed.
func (c *cluster) useSmallLogs(disks bool) error {
	for _, p := range c.all {
		p.Entries = logEntries
	}
	if disks {
		return c.shrinkDisks()
	}
	return nil
}

// shrinkDisks gives each server a small disk of its own, in memory.
func (c *cluster) shrinkDisks() error {
	for _, p := range c.all {
		disk := filepath.Join(c.processes.Folder, fmt.Sprint("disk-", p.Number))
		if err := p.MountDisk(disk, smallDiskBytes); err != nil {
			return fmt.Errorf("a small disk can't be mounted; run this as root, or --without %s,%s,%s: %w",
				oneFull, mostFull, allFull, err)
		}
		p.SegmentBytes, p.JournalBytes = 1<<20, 8<<20
	}
	return nil
}

// fillOne fills one disk for a while. Clients must make progress meanwhile.
func fillOne(ctx context.Context, e *experiment, leader *process, duration time.Duration) error {
	victim, before := e.leaderOrOther(leader), e.logs.Length()
	err := e.awaitFullDisk(ctx, victim, before)
	if err == nil {
		err = e.awaitProgress(ctx, "a disk was full")
	}
	if err == nil {
		err = proccluster.Sleep(ctx, duration)
	}
	if err == nil {
		err = e.awaitProgress(ctx, "a disk was full for a while")
	}
	return errors.Join(err, victim.FreeDisk())
}

// awaitFullDisk keeps a server's disk full until the server logs that it has no space. Until then it uses the space that
// it has reserved, and frees some by compacting its log.
func (c *cluster) awaitFullDisk(ctx context.Context, p *process, after int) error {
	for late := time.Now().Add(proccluster.Timeout); ; {
		if err := p.FillDisk(); err != nil {
			return err
		}
		within, cancel := context.WithTimeout(ctx, time.Second)
		_, err := c.logs.Await(within, after, proccluster.HasMessage(p.Number, "there is no space for a snapshot"))
		cancel()
		switch {
		case err == nil, ctx.Err() != nil:
			return err
		case time.Now().After(late):
			return verdict.FindingError(fmt.Sprintf("silent: server %d does not log that its disk is full", p.Number))
		}
	}
}

// fillUntilRefused returns a fault: the disks of a majority, or all, are full until writes are refused. All calls must be answered
// in time.
func fillUntilRefused(all bool) func(context.Context, *experiment, *process, time.Duration) error {
	return func(ctx context.Context, e *experiment, leader *process, duration time.Duration) (err error) {
		victims := e.servers
		if !all {
			first := e.leaderOrOther(leader)
			victims = append([]*process{first}, e.without(first)[:len(e.servers)/2]...)
		}
		err = e.awaitRefusal(ctx, victims)
		if err == nil {
			err = proccluster.Sleep(ctx, duration)
		}
		if err == nil {
			_, err = e.callAll(ctx, "", e.servers...)
		}
		for _, p := range victims {
			err = errors.Join(err, p.FreeDisk())
		}
		return err
	}
}

// awaitRefusal keeps disks full until writes are refused. Until then the servers use the space that they have reserved,
// and free some by compacting their logs.
func (e *experiment) awaitRefusal(ctx context.Context, victims []*process) error {
	for late := time.Now().Add(proccluster.Timeout); ; {
		for _, p := range victims {
			if err := p.FillDisk(); err != nil {
				return err
			}
		}
		refused, err := e.callAll(ctx, "LOG_FULL", e.servers...)
		if err != nil || refused > 0 {
			return err
		}
		if time.Now().After(late) {
			return verdict.FindingError("silent: with full disks no write is refused with LOG_FULL")
		}
		if err := proccluster.Sleep(ctx, 100*time.Millisecond); err != nil {
			return err
		}
	}
}
