package environment

import (
	"errors"
	"io/fs"
	"os"
	"path/filepath"

	"github.com/driftless-raft/driftless/internal/platform"
)

// SystemFiles is the [FileSystem] of the operating system.
type SystemFiles struct{}

// OpenFile implements [FileSystem].
func (SystemFiles) OpenFile(path string, flag int, mode fs.FileMode) (File, error) {
	return opened(os.OpenFile(path, flag, mode))
}

// MkdirAll implements [FileSystem].
func (SystemFiles) MkdirAll(path string, mode fs.FileMode) error { return os.MkdirAll(path, mode) }

// Rename implements [FileSystem].
func (SystemFiles) Rename(from, to string) error { return os.Rename(from, to) }

// Link implements [FileSystem].
func (SystemFiles) Link(from, to string) error { return os.Link(from, to) }

// Remove implements [FileSystem].
func (SystemFiles) Remove(path string) error { return os.Remove(path) }

// RemoveAll implements [FileSystem].
func (SystemFiles) RemoveAll(path string) error { return os.RemoveAll(path) }

// ReadDir implements [FileSystem].
func (SystemFiles) ReadDir(path string) ([]fs.DirEntry, error) { return os.ReadDir(path) }

// Stat implements [FileSystem].
func (SystemFiles) Stat(path string) (fs.FileInfo, error) { return os.Stat(path) }

// Lstat implements [FileSystem].
func (SystemFiles) Lstat(path string) (fs.FileInfo, error) { return os.Lstat(path) }

// SameFile implements [FileSystem].
func (SystemFiles) SameFile(a, b fs.FileInfo) bool { return os.SameFile(a, b) }

// EvalSymlinks implements [FileSystem].
func (SystemFiles) EvalSymlinks(path string) (string, error) { return filepath.EvalSymlinks(path) }

// FreeBytes implements [FileSystem].
func (SystemFiles) FreeBytes(directory string) (uint64, bool) {
	free, _, known := DiskSpace(directory)
	return free, known
}

// SharedKind implements [FileSystem].
func (SystemFiles) SharedKind(directory string) string { return platform.SharedFileSystem(directory) }

// OpenDirectory implements [FileSystem].
func (SystemFiles) OpenDirectory(path string) (Directory, error) {
	handle, err := openDirectory(path)
	if err != nil {
		return nil, err
	}
	root, err := os.OpenRoot(path)
	if err != nil {
		return nil, errors.Join(err, handle.Close())
	}
	return systemDirectory{root, handle}, nil
}

type systemDirectory struct {
	*os.Root
	handle *os.File // a root can't be synced
}

// OpenFile implements [Directory].
func (d systemDirectory) OpenFile(name string, flag int, mode fs.FileMode) (File, error) {
	return opened(d.Root.OpenFile(name, flag, mode))
}

// Sync implements [Directory].
func (d systemDirectory) Sync() error { return d.handle.Sync() }

// Close implements [Directory].
func (d systemDirectory) Close() error { return errors.Join(d.Root.Close(), d.handle.Close()) }

// A SystemFile is a [File] of the operating system.
type SystemFile struct{ *os.File }

func opened(file *os.File, err error) (File, error) {
	if err != nil {
		return nil, err
	}
	return SystemFile{file}, nil
}

// SyncData implements [File].
func (f SystemFile) SyncData() error { return syncData(f.File) }

// Allocate implements [File].
func (f SystemFile) Allocate(size int64) error { return allocate(f.File, size) }

// StartWriteback implements [File].
func (f SystemFile) StartWriteback(offset, length int64) { startWriteback(f.File, offset, length) }

// DropCache implements [File].
func (f SystemFile) DropCache() error { return dropCache(f.File) }

// DataEnd implements [File].
func (f SystemFile) DataEnd(size uint64) uint64 { return dataEnd(f.File, size) }

// IsLastReference implements [File].
func (f SystemFile) IsLastReference() bool { return isLastReference(f.File) }

// Lock implements [File].
func (f SystemFile) Lock() error { return platform.Lock(f.File) }

// LockAcrossMachines implements [File].
func (f SystemFile) LockAcrossMachines(writing bool) error {
	return platform.LockAcrossMachines(f.File, writing)
}

// Release implements [File].
func (f SystemFile) Release() error { return platform.Unlock(f.File) }
