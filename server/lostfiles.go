package server

import (
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"slices"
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

// lostFiles notices that someone has removed, emptied or cut short a file without which the server can't start again.
// The server itself does not feel the loss, because it still has the file open and rarely reads it, so the operator
// would otherwise find out only at the next restart. lostFiles also notices that the path of the data directory no
// longer leads to the open directory, for example because a volume was mounted over it, so that the next start would
// find other files.
//
// It lists the sizes of the needed files from time to time, and compares them with what the log expects.
//
//   - A loss is reported, and the server continues. Stopping would lose the state permanently, perhaps on all servers
//     at once. A lost snapshot is replaced: see [snapshotDamage].
//   - A listing never blocks the main loop, because the disk may hang. It runs in another goroutine, one listing at a
//     time, and the loop is never woken just to begin a listing.
//   - The log adds and removes files during a listing. So a file counts as lost only if it was needed both before and
//     after the listing, and only if two listings in a row lack it.
type lostFiles struct {
	*replica
	background *backgroundTasks

	listedAt  time.Time
	isListing bool
	listed    atomic.Pointer[listing] // The goroutine leaves its result here.
	needed    fileSizes               // These files were needed when the listing began.
	suspected []string                // The previous listing lacked these files.
	hadMoved  bool                    // The previous lookup found that the directory had moved.
}

// A listing is the result of one look at the data directory.
type listing struct {
	found     fileSizes
	err       error
	hasMoved  bool
	lookupErr error // If this error is not nil, hasMoved is unknown.
}

// fileSizes has the sizes of files in bytes, by their names.
type fileSizes map[string]uint64

// check evaluates a listing that has finished, and begins the next listing if it is due.
func (l *lostFiles) check() {
	if result := l.listed.Swap(nil); result != nil {
		l.isListing = false
		if result.lookupErr == nil {
			l.reportMove(result.hasMoved)
		}
		if l.hadMoved {
			l.report(nil) // The listing is of another directory, so it says nothing about this server's files.
		} else if result.err == nil && result.lookupErr == nil {
			l.report(lacking(result.found, l.needed, l.neededFiles()))
		}
	}
	if l.isListing || l.now.Sub(l.listedAt) < lostFilesInterval {
		return
	}
	l.listedAt, l.isListing, l.needed = l.now, true, l.neededFiles()
	names := slices.Sorted(maps.Keys(l.needed))
	l.background.tasks.Go(func() { // The disk may hang.
		result := listing{found: fileSizes{}}
		for _, name := range names {
			if info, err := l.directory.Stat(name); err == nil && !l.directory.HasRegrown(name) {
				result.found[name] = uint64(info.Size())
			} else if err != nil && !errors.Is(err, fs.ErrNotExist) {
				result.err = err
			}
		}
		result.hasMoved, result.lookupErr = l.directory.HasMoved()
		l.listed.Store(&result)
		l.background.events.signal()
	})
}

func (l *lostFiles) neededFiles() fileSizes {
	if !l.running {
		return nil
	}
	needed := fileSizes{}
	for file, bytes := range l.log.NeededFiles() {
		needed[file.String()] = bytes
	}
	if l.applier.Kind() == hosting.Custom {
		needed[datadir.Owner] = uint64(len(hosting.Custom))
	}
	return needed
}

// lacking returns the sorted names of the files that a listing has not found in their full size, although they were
// needed both before and after the listing.
func lacking(found, before, after fileSizes) (lost []string) {
	for name, bytes := range before {
		if found[name] < min(bytes, after[name]) {
			lost = append(lost, name)
		}
	}
	slices.Sort(lost)
	return lost
}

// report updates the problems of lost files. It believes only two listings in a row, because a single listing may miss
// a file that is being moved back into place.
func (l *lostFiles) report(lost []string) {
	pattern := "" // A pattern lets the status show the losses of several servers as one.
	for _, name := range lost {
		switch file, _ := wal.ParseFile(name); {
		case !slices.Contains(l.suspected, name):
		case file.Kind == wal.SnapshotFile:
			l.reportDamagedSnapshot(name, "removed or cut short")
		case file.Kind == wal.SegmentFile:
			pattern = "log-*"
		case pattern == "":
			pattern = name
		}
	}
	if pattern == "" {
		l.config.problems.Clear(problems.LostFile, "")
	} else {
		l.config.problems.Set(problems.LostFile, "", l.directory.String(), pattern)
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
