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

// Reader reads the files of a store and changes none of them, whatever the log wants done: for looking at what
// a server has left. It is a [wal.Files] and a [wal.Executor] that carries nothing out.
type Reader struct {
	path  string
	files environment.FileSystem
	locks locks
	cut   wal.File // the last segment that is shown, if Cut has said so
	end   uint64   // and where it ends
}

// Read opens a directory for reading only. It returns a *LockedError where another process has it open.
func Read(path string) (*Reader, error) { return readIn(environment.SystemFiles{}, path) }

// Read is the function [Read].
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

// Cut has the log end at an offset of a segment, as if nothing had been written since: for what is before
// damage that a log can't be opened with.
func (r *Reader) Cut(segment wal.File, offset uint64) { r.cut, r.end = segment, offset }

// Close lets others use the directory.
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

// sizeUnit is what the size of a whole segment is a multiple of.
const sizeUnit = 64 << 10

// Size implements [wal.Files].
func (r *Reader) Size(file wal.File) (uint64, error) {
	info, err := r.files.Stat(filepath.Join(r.path, file.String()))
	if err != nil {
		return 0, err
	}
	if file == r.cut { // a copy that has broken off: the rest reads as never written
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
