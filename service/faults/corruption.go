//go:build linux

package main

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"time"

	"github.com/driftless-raft/driftless/internal/harness/proccluster"
	"github.com/driftless-raft/driftless/internal/harness/verdict"
)

// corruptEntry returns a fault: an entry of a server's log is corrupted on its disk while the server is stopped. The
// other servers have the entry only in their snapshots. They are stopped, too, or continue.
func corruptEntry(all bool) func(context.Context, *experiment, *process, time.Duration) error {
	return func(ctx context.Context, e *experiment, leader *process, _ time.Duration) error {
		victim := e.leaderOrOther(leader)
		value := fmt.Sprintf("%016x", e.random.Uint64())
		within, cancel := context.WithTimeout(ctx, proccluster.Timeout)
		defer cancel()
		if _, err := e.generation.group.Write(within, "spoiled", []byte(strings.Repeat(value, 64))); err != nil {
			return verdict.FindingError(fmt.Sprintf("silent: nothing can be written before the fault: %v", err))
		}
		if _, _, err := e.leader(ctx); err != nil {
			return err
		}
		for _, p := range e.without(victim) {
			if err := p.Snapshot(ctx, e.Client); err != nil {
				return err
			}
		}
		stopped := []*process{victim}
		if all {
			stopped = e.servers
		}
		if err := kill(stopped...); err != nil {
			return err
		}
		spoiled, err := flipBit(victim.Directory, []byte(value))
		if err != nil {
			return err
		}
		if spoiled > 0 {
			e.report.Spoiled++
		}
		for _, p := range stopped {
			err = errors.Join(err, p.start(ctx))
		}
		return err
	}
}

// flipBit changes a bit in each occurrence of a text in a server's log, and returns how many there were.
func flipBit(directory string, text []byte) (places int, err error) {
	segments, err := filepath.Glob(filepath.Join(directory, "log-*"))
	if err != nil {
		return 0, err
	}
	for _, name := range segments {
		content, err := os.ReadFile(name)
		if err != nil {
			return places, err
		}
		at := bytes.Index(content, text)
		if at < 0 {
			continue
		}
		content[at+len(text)/2] ^= 1
		if err := os.WriteFile(name, content, 0o600); err != nil {
			return places, err
		}
		places++
	}
	return places, nil
}
