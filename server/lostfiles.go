package server

import (
	"io/fs"
	"sync/atomic"
	"time"

	"github.com/driftless-raft/driftless/internal/datadir"
	"github.com/driftless-raft/driftless/internal/hosting"
	"github.com/driftless-raft/driftless/internal/problems"
	"github.com/driftless-raft/driftless/storage/wal"
)

// lostFilesInterval is the shortest time between two listings of the directory.
const lostFilesInterval = time.Second

// lostFiles notices that a file was removed without which the server can't start again. The server continues in the
// open file: to stop would lose its contents for good, perhaps on all servers. It never wakes the loop for a listing.
type lostFiles struct {
	*replica
	background *backgroundTasks
	snapshot   *snapshotTask

	listedAt  time.Time
	isListing bool
	listed    atomic.Pointer[listing]
	needed    fileCounts // when the listing began
	suspected string     // by the listing before
}

type listing struct {
	entries []fs.DirEntry
	err     error
}

// fileCounts are those of the kinds of files that a start needs.
type fileCounts struct{ segments, snapshots, owners int }

// check takes in a listing, or begins the next.
func (l *lostFiles) check() {
	if result := l.listed.Swap(nil); result != nil {
		l.isListing = false
		if result.err == nil {
			l.report(lacking(countFiles(result.entries), l.needed, l.neededFiles()))
		}
	}
	if l.isListing || l.now.Sub(l.listedAt) < lostFilesInterval {
		return
	}
	l.listedAt, l.isListing, l.needed = l.now, true, l.neededFiles()
	l.background.tasks.Go(func() { // The disk may hang.
		entries, err := l.directory.List()
		l.listed.Store(&listing{entries, err})
		l.background.events.signal()
	})
}

func (l *lostFiles) neededFiles() (needed fileCounts) {
	segments, _ := l.log.Segments()
	needed.segments = int(segments)
	if l.snapshot.updateCompaction().Snapshot > 0 {
		needed.snapshots = 1
	}
	if l.applier.Kind() == hosting.Custom {
		needed.owners = 1
	}
	return needed
}

func countFiles(entries []fs.DirEntry) (found fileCounts) {
	for _, entry := range entries {
		switch file, isOfLog := wal.ParseFile(entry.Name()); {
		case isOfLog && file.Kind == wal.SegmentFile:
			found.segments++
		case isOfLog && file.Kind == wal.SnapshotFile:
			found.snapshots++
		case entry.Name() == datadir.Owner:
			found.owners++
		}
	}
	return found
}

// lacking returns the pattern of a file that was needed before and after a listing which lacks it, or "".
func lacking(found, before, after fileCounts) string {
	switch {
	case found.segments < min(before.segments, after.segments):
		return "log-*"
	case found.snapshots < min(before.snapshots, after.snapshots):
		return "snapshot-*"
	case found.owners < before.owners:
		return datadir.Owner
	}
	return ""
}

// report believes two listings in a row, since one may miss a file that is being renamed.
func (l *lostFiles) report(lost string) {
	switch {
	case lost == "":
		l.config.problems.Clear(problems.LostFile, "")
	case lost == l.suspected:
		l.config.problems.Set(problems.LostFile, "", l.directory.String(), lost)
	}
	l.suspected = lost
}
