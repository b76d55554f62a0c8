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

// lostFiles notices that someone has removed a file without which the server can't start again. The server itself does
// not feel the loss, because it still has the file open, so the operator would otherwise find out only at the next
// restart. lostFiles also notices that the path of the data directory no longer leads to the open directory, for
// example because a volume was mounted over it, so that the next start would find other files.
//
// It lists the directory from time to time, and compares the number of files of each kind with what the log needs.
//
//   - A loss is only reported, and the server continues with the open file. Stopping would lose the file's contents
//     permanently, perhaps on all servers at once.
//   - A listing never blocks the main loop, because the disk may hang. It runs in another goroutine, one listing at a
//     time, and the loop is never woken just to begin a listing.
//   - The log adds and removes files during a listing. So a file counts as lost only if it was needed both before and
//     after the listing, and only if two listings in a row lack it.
type lostFiles struct {
	*replica
	background *backgroundTasks
	snapshot   *snapshotTask

	listedAt  time.Time
	isListing bool
	listed    atomic.Pointer[listing] // The goroutine leaves its result here.
	needed    fileCounts              // These files were needed when the listing began.
	suspected string                  // The previous listing lacked a file with this pattern, unless it is "".
	hadMoved  bool                    // The previous lookup found that the directory had moved.
}

// A listing is the result of one look at the data directory.
type listing struct {
	entries   []fs.DirEntry
	err       error
	hasMoved  bool
	lookupErr error // If this error is not nil, hasMoved is unknown.
}

// fileCounts counts the files of each kind that a server needs in order to start.
type fileCounts struct{ segments, snapshots, owners int }

// check evaluates a listing that has finished, and begins the next listing if it is due.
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

// lacking returns the name pattern of a file that a listing has not found, although the file was needed both before and
// after the listing. It returns "" if no file is missing.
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

// report updates the problem of a lost file. It believes only two listings in a row, because a single listing may miss
// a file that is being renamed.
func (l *lostFiles) report(lost string) {
	switch {
	case lost == "":
		l.config.problems.Clear(problems.LostFile, "")
	case lost == l.suspected:
		l.config.problems.Set(problems.LostFile, "", l.directory.String(), lost)
	}
	l.suspected = lost
}

// reportMove updates the problem of a moved directory. It believes only two lookups in a row, because a single lookup
// may fall into the moment in which a symbolic link is being replaced.
func (l *lostFiles) reportMove(hasMoved bool) {
	switch {
	case !hasMoved:
		l.config.problems.Clear(problems.MovedDirectory, "")
	case l.hadMoved:
		l.config.problems.Set(problems.MovedDirectory, "", l.directory.String())
	}
	l.hadMoved = hasMoved
}

// checkNotMoved keeps an empty server from becoming a member in a directory that its next start would not find. It does
// its own lookups, because a volume may have been mounted since the last listing.
func (l *lostFiles) checkNotMoved() error {
	for range 2 {
		if hasMoved, _ := l.directory.HasMoved(); !hasMoved { // A lookup that fails proves nothing.
			return nil
		}
	}
	return fmt.Errorf("the path %s %w. %s",
		l.directory, datadir.ErrMoved, strings.TrimSuffix(problems.MovedDirectory.Remedy, "."))
}
