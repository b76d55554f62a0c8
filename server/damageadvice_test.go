package server

import (
	"context"
	"errors"
	"fmt"
	"path/filepath"
	"strings"
	"testing"
	"time"
)

// cutLog has the leader take a snapshot of new commands and cut its log, and returns the snapshot's file.
func cutLog(ctx context.Context, leader *testServer) (string, error) {
	if err := proposeMany(leader, 64); err != nil {
		return "", err
	}
	if err := leader.server.Compact(ctx); err != nil {
		return "", err
	}
	time.Sleep(electionTimeout)
	names, err := leader.files.glob(leader.directory(), "snapshot-*")
	if len(names) != 1 {
		return "", errors.Join(err, fmt.Errorf("the snapshots are %q", names))
	}
	return names[0], nil
}

// expectSafeAdvice checks that an error names the damaged file, advises to replace the server, and warns of older copies.
func expectSafeAdvice(ended error, file string) error {
	for _, want := range []string{filepath.Base(file), "driftless cluster replace", "don't put an older copy back"} {
		if !strings.Contains(fmt.Sprint(ended), want) {
			return fmt.Errorf("the error does not say %q: %w", want, ended)
		}
	}
	return nil
}

func TestTheAdviceForMissingAndTruncatedFilesWarnsOfOlderCopies(t *testing.T) {
	for name, damage := range map[string]func(files testFiles, snapshot string) (file string, err error){
		"the snapshot is missing": func(files testFiles, snapshot string) (string, error) {
			return snapshot, files.Remove(snapshot)
		},
		"the snapshot is truncated": func(files testFiles, snapshot string) (string, error) {
			return snapshot, files.truncate(snapshot, 10)
		},
		"the log is missing": func(files testFiles, snapshot string) (string, error) {
			segments, err := files.glob(filepath.Dir(snapshot), "log-*")
			for _, segment := range segments {
				err = errors.Join(err, files.Remove(segment))
			}
			return firstSegmentName, err
		},
	} {
		t.Run(name, func(t *testing.T) {
			withCluster(t, 3, func(ctx context.Context, c *testCluster) error {
				s := c.leader(ctx)
				snapshot, err := cutLog(ctx, s)
				if err != nil {
					return err
				}
				s.crash()
				file, err := damage(s.files, snapshot)
				if err != nil {
					return err
				}
				return expectSafeAdvice(s.start(nil), file)
			})
		})
	}
}
