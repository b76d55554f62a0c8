package server

import (
	"fmt"
	"io/fs"
	"strings"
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
//
// It also notices that the path no longer leads to the open directory, so that the next start would find other files.
type lostFiles struct {
	*replica
	background *backgroundTasks
	snapshot   *snapshotTask

	listedAt  time.Time
	isListing bool
	listed    atomic.Pointer[listing]
	needed    fileCounts // when the listing began
	suspected string     // by the listing before
	hadMoved  bool       // according to the listing before
}

type listing struct {
	entries   []fs.DirEntry
	err       error
	hasMoved  bool
	lookupErr error // Unless it is nil, hasMoved is unknown.
}

// fileCounts are those of the kinds of files that a start needs.
type fileCounts struct{ segments, snapshots, owners int }

// check takes in a listing, or begins the next.
func (l *lostFiles) check() {
	if result := l.listed.Swap(nil); result != nil {
		l.isListing = false
		if result.lookupErr == nil {
			l.reportMove(result.hasMoved)
		}
		if l.hadMoved {
			l.report("") // The listing is of another directory, so it says nothing about this server's files.
		} else if result.err == nil {
			l.report(lacking(countFiles(result.entries), l.needed, l.neededFiles()))
		}
	}
	if l.isListing || l.now.Sub(l.listedAt) < lostFilesInterval {
		return
	}
	l.listedAt, l.isListing, l.needed = l.now, true, l.neededFiles()
	l.background.tasks.Go(func() { // The disk may hang.
		var result listing
		result.entries, result.err = l.directory.List()
		result.hasMoved, result.lookupErr = l.directory.HasMoved()
		l.listed.Store(&result)
		l.background.events.signal()
	})
}

func (l *lostFiles) neededFiles() (needed fileCounts) {
	if !l.running {
		return needed
	}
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

// reportMove believes two lookups in a row, since one may fall into the moment in which a link is being replaced.
func (l *lostFiles) reportMove(hasMoved bool) {
	switch {
	case !hasMoved:
		l.config.problems.Clear(problems.MovedDirectory, "")
	case l.hadMoved:
		l.config.problems.Set(problems.MovedDirectory, "", l.directory.String())
	}
	l.hadMoved = hasMoved
}

// checkNotMoved keeps an empty server from becoming a member in a directory that its next start would not find. It
// looks for itself, because the volume may have been mounted since the last listing.
func (l *lostFiles) checkNotMoved() error {
	for range 2 {
		if hasMoved, _ := l.directory.HasMoved(); !hasMoved { // A lookup that fails proves nothing.
			return nil
		}
	}
	return fmt.Errorf("the path %s %w. %s",
		l.directory, datadir.ErrMoved, strings.TrimSuffix(problems.MovedDirectory.Remedy, "."))
}
