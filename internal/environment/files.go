package environment

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"math/rand/v2"
	"os"
	"path/filepath"
)

// A FileSystem is what a process sees of its disks. Methods without a comment are the functions of packages os and
// filepath, with their errors. Only a sync makes anything durable: of a file for its contents, and of a directory for
// the names in it.
type FileSystem interface {
	OpenFile(path string, flag int, mode fs.FileMode) (File, error)
	MkdirAll(path string, mode fs.FileMode) error
	Rename(from, to string) error
	Link(from, to string) error
	Remove(path string) error
	RemoveAll(path string) error
	ReadDir(path string) ([]fs.DirEntry, error)
	Stat(path string) (fs.FileInfo, error)
	Lstat(path string) (fs.FileInfo, error)
	SameFile(a, b fs.FileInfo) bool
	EvalSymlinks(path string) (string, error)

	// OpenDirectory opens a directory that exists.
	OpenDirectory(path string) (Directory, error)
	// FreeBytes returns how much can still be written to a directory's disk.
	FreeBytes(directory string) (bytes uint64, known bool)
	// SharedKind names a directory's file system if other machines may use it too, and is empty otherwise.
	SharedKind(directory string) string
}

// A Directory is an open directory. It stays the same one if it is renamed, or the working directory changes. Its files
// can be renamed and removed while they are open, on Windows too.
type Directory interface {
	OpenFile(name string, flag int, mode fs.FileMode) (File, error)
	Rename(from, to string) error
	Remove(name string) error
	Sync() error
	Close() error
}

// A File is an open file. Methods without a comment are those of [os.File].
type File interface {
	io.ReadWriteCloser
	io.ReaderAt
	io.WriterAt
	Name() string
	Stat() (fs.FileInfo, error)
	Truncate(size int64) error
	Sync() error

	// SyncData is Sync without the file's times.
	SyncData() error
	// Allocate makes the file that long, and reserves the space where the system can. If it fails, the size is
	// unchanged.
	Allocate(size int64) error
	// StartWriteback starts to write a part to the disk, and does not wait. The next sync reports a failure.
	StartWriteback(offset, length int64)
	// DropCache has later reads come from the disk, except for what is still to be written.
	DropCache() error
	// DataEnd returns an offset from which a file of the given size was never written.
	DataEnd(size uint64) uint64
	// IsLastReference reports whether the file is known to have no name, and to be open nowhere else.
	IsLastReference() bool

	// Lock, LockAcrossMachines and Release are Take, TakeAcrossMachines and Release of package lock.
	Lock() error
	LockAcrossMachines(writing bool) error
	Release() error
}

// Open is [os.Open].
func Open(files FileSystem, path string) (File, error) { return files.OpenFile(path, os.O_RDONLY, 0) }

// ReadFile is [os.ReadFile].
func ReadFile(files FileSystem, path string) ([]byte, error) {
	file, err := Open(files, path)
	if err != nil {
		return nil, err
	}
	defer file.Close() //nolint:errcheck // nothing was written
	var content bytes.Buffer
	if info, err := file.Stat(); err == nil && info.Size() < 1<<30 {
		content.Grow(int(info.Size()) + bytes.MinRead)
	}
	_, err = content.ReadFrom(file)
	return content.Bytes(), err
}

// CreateTemp creates a new file that only its owner can read. Its name is the prefix and a random number.
func CreateTemp(files FileSystem, directory, prefix string) (file File, err error) {
	for range 100 {
		path := filepath.Join(directory, fmt.Sprint(prefix, rand.Uint32()))
		file, err = files.OpenFile(path, os.O_RDWR|os.O_CREATE|os.O_EXCL, 0o600)
		if !errors.Is(err, fs.ErrExist) {
			break
		}
	}
	return file, err
}

// PartSuffix ends the name of a file that [ReplaceFile] has not finished.
const PartSuffix = ".part"

// ReplaceFile writes a small file as a whole or not at all. It is durable once the directory is synced.
func ReplaceFile(directory Directory, name string, content []byte) error {
	part := name + PartSuffix
	file, err := directory.OpenFile(part, os.O_WRONLY|os.O_CREATE|os.O_TRUNC, 0o600)
	if err != nil {
		return err
	}
	if len(content) > 0 {
		err = file.Allocate(int64(len(content))) // With this, a later overwrite needs no space, even on btrfs.
	}
	if err == nil {
		_, err = file.Write(content)
	}
	if err = errors.Join(err, file.Sync(), file.Close()); err == nil {
		err = directory.Rename(part, name)
	}
	if err != nil {
		return errors.Join(err, directory.Remove(part))
	}
	return nil
}
