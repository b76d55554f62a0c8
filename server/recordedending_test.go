package server_test

import (
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/driftless-raft/driftless/internal/datadir"
	"github.com/driftless-raft/driftless/internal/harness/memfs"
	"github.com/driftless-raft/driftless/internal/recording"
	"github.com/driftless-raft/driftless/server"
	"github.com/driftless-raft/driftless/storage/wal"
)

// A log that has run out of reserved space fails with wal.ErrNoSpace alone, without an error of the system.
func TestAServerThatStopsForLackOfSpaceIsNotRecordedAsAFailedDisk(t *testing.T) {
	for failure, want := range map[error]recording.Ending{wal.ErrNoSpace: recording.NoSpace, syscall.EIO: recording.DiskError} {
		withVirtualServers(t, func(v virtualServers) {
			records := func(c *server.Config) { c.JournalBytes = 0 }
			all := v.startCluster(1, 3, records)
			v.Disk(3).SetFailure(func(o memfs.Operation) error {
				if strings.HasPrefix(filepath.Base(o.Path), "log-") {
					return failure
				}
				return nil
			})
			_, err := all[0].Propose(v.within(time.Minute), []byte{1})
			v.succeed(err)
			time.Sleep(time.Minute)
			var ended recording.Ending
			isToldOfFailure := false
			for _, s := range all {
				for _, file := range recording.Summaries(datadir.At(v.Environment(s.host), "/data"), time.Time{}) {
					for summary := range recording.Decode(file.Content) {
						ended += summary.Ended
						for _, sign := range summary.Signs {
							isToldOfFailure = isToldOfFailure || sign.Kind == recording.DiskFailed
						}
					}
				}
			}
			if ended != want || isToldOfFailure != (want == recording.DiskError) {
				v.Errorf("%v: got the ending %q, and peers told of a failed disk: %t, want %q", failure, ended, isToldOfFailure, want)
			}
		})
	}
}
