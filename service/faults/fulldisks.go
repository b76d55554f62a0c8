//go:build linux

package main

import (
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"syscall"
	"time"

	"github.com/driftless-raft/driftless/internal/serverprocess"
	"github.com/driftless-raft/driftless/internal/verdict"
)

// smallDisk is the size of disks that faults fill.
const smallDisk = "96m"

// ownMountsVariable is in the environment of a process that has a mount namespace of its own.
const ownMountsVariable = "DRIFTLESS_FAULTS_MOUNTS"

// enterMountNamespace restarts this program in a mount namespace of its own, if it has the right to. The small disks then vanish
// with the program, however it ends.
func enterMountNamespace() {
	if os.Geteuid() != 0 || os.Getenv(ownMountsVariable) != "" {
		return
	}
	runtime.LockOSThread() // the namespace is the thread's, and by Exec the process's
	defer runtime.UnlockOSThread()
	if syscall.Unshare(syscall.CLONE_NEWNS) != nil || syscall.Mount("none", "/", "", syscall.MS_REC|syscall.MS_PRIVATE, "") != nil {
		return
	}
	if program, err := os.Executable(); err == nil {
		_ = syscall.Exec(program, os.Args, append(os.Environ(), ownMountsVariable+"=1")) // otherwise the mounts are this machine's
	}
}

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
		p.disk = filepath.Join(c.folder, fmt.Sprintf("disk-%d", p.Number))
		if err := os.Mkdir(p.disk, 0o700); err != nil {
			return err
		}
		if out, err := exec.Command("mount", "-t", "tmpfs", "-o", "size="+smallDisk, "tmpfs", p.disk).CombinedOutput(); err != nil {
			return fmt.Errorf("a small disk can't be mounted; run this as root, or --without %s,%s,%s: %w: %s", oneFull, mostFull, allFull, err, out)
		}
		p.small = true
		p.Directory, p.SegmentBytes, p.JournalBytes = filepath.Join(p.disk, "store"), 1<<20, 8<<20
	}
	return nil
}

// keepDisks copies the content of small disks to the folder, and unmounts them.
func (c *cluster) keepDisks() (err error) {
	for _, p := range c.all {
		if !p.small {
			continue
		}
		if _, missing := os.Stat(p.Directory); missing == nil {
			kept := filepath.Join(c.folder, fmt.Sprint(p.Number))
			err = errors.Join(err, copyDirectory(p.Directory, kept))
			p.Directory = kept
		}
		p.small = false
		err = errors.Join(err, syscall.Unmount(p.disk, syscall.MNT_DETACH))
	}
	return err
}

// fillerPath returns the name of the file that fills the disk.
func (p *process) fillerPath() string { return filepath.Join(p.disk, "filler") }

// fillDisk fills a server's disk. Repeated calls fill the space that the server has freed since.
func (p *process) fillDisk() error {
	file, err := os.OpenFile(p.fillerPath(), os.O_CREATE|os.O_APPEND|os.O_WRONLY, 0o600)
	if err != nil {
		return err
	}
	for size := 1 << 20; size >= 4096; {
		if _, err := file.Write(make([]byte, size)); err != nil {
			size /= 2
		}
	}
	return file.Close()
}

// fillOne fills one disk for a while. Clients must make progress meanwhile.
func fillOne(ctx context.Context, e *experiment, leader *process, duration time.Duration) error {
	victim, before := e.leaderOrOther(leader), e.logs.Length()
	err := e.awaitFullDisk(ctx, victim, before)
	if err == nil {
		err = e.awaitProgress(ctx, "a disk was full")
	}
	if err == nil {
		err = serverprocess.Sleep(ctx, duration)
	}
	if err == nil {
		err = e.awaitProgress(ctx, "a disk was full for a while")
	}
	return errors.Join(err, os.Remove(victim.fillerPath()))
}

// awaitFullDisk keeps a server's disk full until the server logs that it has no space. Until then it uses the space that
// it has reserved, and frees some by compacting its log.
func (c *cluster) awaitFullDisk(ctx context.Context, p *process, after int) error {
	for late := time.Now().Add(serverprocess.Timeout); ; {
		if err := p.fillDisk(); err != nil {
			return err
		}
		within, cancel := context.WithTimeout(ctx, time.Second)
		_, err := c.logs.Await(within, after, serverprocess.HasMessage(p.Number, "there is no space for a snapshot"))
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
			err = serverprocess.Sleep(ctx, duration)
		}
		if err == nil {
			_, err = e.callAll(ctx, "", e.servers...)
		}
		for _, p := range victims {
			err = errors.Join(err, os.Remove(p.fillerPath()))
		}
		return err
	}
}

// awaitRefusal keeps disks full until writes are refused. Until then the servers use the space that they have reserved,
// and free some by compacting their logs.
func (e *experiment) awaitRefusal(ctx context.Context, victims []*process) error {
	for late := time.Now().Add(serverprocess.Timeout); ; {
		for _, p := range victims {
			if err := p.fillDisk(); err != nil {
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
		if err := serverprocess.Sleep(ctx, 100*time.Millisecond); err != nil {
			return err
		}
	}
}
