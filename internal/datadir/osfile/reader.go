package osfile

import (
	"errors"
	"fmt"
	"io"
	"path/filepath"
	"slices"

	"github.com/driftless-raft/driftless/internal/environment"
	"github.com/driftless-raft/driftless/storage/wal"
)

// A Reader gives read-only access to the files of a [wal.Log], so that a tool can inspect the data directory of a
// stopped server. Pass it to [wal.Open] as both the [wal.Files] and the [wal.Executor]. As an executor, it discards
// every operation, so the files never change. A Reader is not safe for concurrent use.
type Reader struct {
	path  string
	files environment.FileSystem
	locks locks
	cut   wal.File // the last segment that the reader shows, if Cut has been called
	end   uint64   // the offset at which that segment is cut off
}

// Read opens and locks an existing directory for reading only. It returns a [*LockedError] if another process has the
// directory open. Call [Reader.Close] to release the lock.
func Read(path string) (*Reader, error) { return readIn(environment.SystemFiles{}, path) }

// Read is like the function [Read], but uses the Opener's file system.
func (o *Opener) Read(path string) (*Reader, error) { return readIn(environment.Of(o).Files(), path) }

func readIn(files environment.FileSystem, path string) (*Reader, error) {
	if info, err := files.Stat(path); err != nil {
		return nil, err
	} else if !info.IsDir() {
		return nil, fmt.Errorf("osfile: %s is no directory", path)
	}
	taken, err := lockDirectory(files, path, false)
	if err != nil {
		return nil, err
	}
	return &Reader{path: path, files: files, locks: taken}, nil
}

// Cut makes the log appear to end at a byte offset in a segment: the rest of that segment reads as zeros, and later
// segments are not listed. The files do not change. After [wal.Open] has returned a [wal.DamageError], call Cut and
// open the log again to read the part before the damage.
func (r *Reader) Cut(segment wal.File, offset uint64) { r.cut, r.end = segment, offset }

// Close releases the lock on the directory.
func (r *Reader) Close() error { return r.locks.release() }

// Submit implements [wal.Executor], and does nothing.
func (*Reader) Submit(wal.Operation) {}

// Settle implements [wal.Files], and does nothing.
func (*Reader) Settle() error { return nil }

// List implements [wal.Files].
func (r *Reader) List() ([]wal.File, error) {
	files, err := list(r.files, r.path)
	return slices.DeleteFunc(files, func(f wal.File) bool {
		return r.cut != (wal.File{}) && f.Kind == wal.SegmentFile && f.Number > r.cut.Number
	}), err
}

// The size of a complete segment is a multiple of sizeUnit.
const sizeUnit = 64 << 10

// Size implements [wal.Files].
func (r *Reader) Size(file wal.File) (uint64, error) {
	info, err := r.files.Stat(filepath.Join(r.path, file.String()))
	if err != nil {
		return 0, err
	}
	if file == r.cut { // The file may be an incomplete copy, whose missing part reads as never written.
		return (uint64(info.Size()) + sizeUnit - 1) / sizeUnit * sizeUnit, nil
	}
	return uint64(info.Size()), nil
}

// ReadAt implements [wal.Files].
func (r *Reader) ReadAt(file wal.File, into []byte, offset uint64) (int, error) {
	if offset > 1<<62 {
		return 0, io.EOF
	}
	handle, err := environment.Open(r.files, filepath.Join(r.path, file.String()))
	if err != nil {
		return 0, err
	}
	defer handle.Close() //nolint:errcheck // nothing was written
	count, err := handle.ReadAt(into, int64(offset))
	if file == r.cut && errors.Is(err, io.EOF) {
		if size, failed := r.Size(file); failed == nil && offset+uint64(len(into)) <= size {
			clear(into[count:])
			count, err = len(into), nil
		}
	}
	if file == r.cut && offset+uint64(count) > r.end {
		clear(into[max(r.end, offset)-offset : count])
	}
	return count, err
}
