package wal

import (
	"errors"
	"fmt"
	"strconv"
	"strings"
)

// A FileKind says what one of the log's files contains.
type FileKind uint8

// The kinds of files.
const (
	// IdentityFile records the cluster and the member that the log belongs to. A log has only one identity file, whose
	// number is 0.
	IdentityFile FileKind = iota + 1
	// SegmentFile holds a consecutive part of the write-ahead log.
	SegmentFile
	// SnapshotFile holds the bytes of one snapshot, without any metadata.
	SnapshotFile
	// TemporaryFile is a file that is still being written. After a restart, the log deletes it unread.
	TemporaryFile
)

var prefixes = [...]string{SegmentFile: "log-", SnapshotFile: "snapshot-", TemporaryFile: "temporary-"}

const identityFileName = "identity"

// A File identifies one of the log's files. [File.String] returns its name in the directory.
type File struct {
	// Kind says what the file contains.
	Kind FileKind
	// Number distinguishes files of the same kind. Segments are numbered consecutively from 1.
	Number uint64
}

// String returns the file's name in its directory, such as "log-0000000000000001".
func (f File) String() string {
	if f.Kind == IdentityFile {
		return identityFileName
	}
	return fmt.Sprintf("%s%016x", prefixes[f.Kind], f.Number)
}

// ParseFile is the inverse of [File.String]. It returns false if name is not a name that the log gives to its files.
func ParseFile(name string) (File, bool) {
	if name == identityFileName {
		return File{Kind: IdentityFile}, true
	}
	for kind, prefix := range prefixes {
		digits, found := strings.CutPrefix(name, prefix)
		if prefix == "" || !found {
			continue
		}
		number, err := strconv.ParseUint(digits, 16, 64)
		file := File{FileKind(kind), number}
		return file, err == nil && file.String() == name
	}
	return File{}, false
}

// An OperationKind says what an [Operation] does.
type OperationKind uint8

// These are the kinds of operation. Each applies to [Operation.File], and its comment names any other fields of
// [Operation] that it uses.
const (
	// Create creates an empty file, or truncates the file if it exists.
	Create OperationKind = iota + 1
	// Allocate reserves disk space for Size bytes, and extends the file to that size. Bytes that were never written
	// must read as zeros. If the space can't be reserved, or if fewer than Spare bytes of the disk would stay free, the
	// operation fails with [ErrNoSpace] and takes no space.
	Allocate
	// Write writes Bytes to the file at Offset.
	Write
	// Sync makes the contents and the size of the file durable.
	Sync
	// Rename atomically renames the file to Target, and replaces any file that has that name.
	Rename
	// Remove deletes the file.
	Remove
	// SyncDirectory makes the effects of earlier Create, Rename and Remove operations durable. It does not use File.
	SyncDirectory
)

var kindNames = [...]string{
	Create: "create", Allocate: "allocate", Write: "write to", Sync: "sync",
	Rename: "rename", Remove: "remove", SyncDirectory: "sync the directory",
}

// String returns the kind as a verb.
func (k OperationKind) String() string {
	if int(k) < len(kindNames) && kindNames[k] != "" {
		return kindNames[k]
	}
	return "unknown operation"
}

// An Operation is one change to the files, which a [Log] asks its [Executor] to perform.
type Operation struct {
	// Number identifies the operation in [Log.Complete]. Each Log numbers its operations from 1.
	Number uint64
	// Kind says what to do, and determines which of the following fields are used.
	Kind OperationKind
	// File is the file to operate on.
	File File
	// Target is the new name of the file, for [Rename].
	Target File
	// Offset is the byte offset at which [Write] begins.
	Offset uint64
	// Size is the size of the file in bytes after [Allocate].
	Size uint64
	// Spare is the number of bytes that [Allocate] must leave free on the disk.
	Spare uint64
	// Bytes is the data for [Write]. The log leaves the slice unchanged until the operation is complete, and may then
	// reuse it.
	Bytes []byte
}

// An Executor performs the operations of a [Log], for example on an I/O thread or on a simulated disk. Package
// [github.com/driftless-raft/driftless/internal/datadir/osfile] has executors for real files.
//
// An executor must follow these rules:
//
//   - It reports the result of each operation through [Log.Complete], but never from within Submit.
//   - It performs and reports the operations on one file in the order of their numbers. Operations on different files
//     may complete in any order.
//   - It never reports a [Sync] before it has reported the failure of an earlier [Write].
type Executor interface {
	// Submit queues an operation. The log calls it from [Open] and from its own methods.
	Submit(Operation)
}

// Files is the interface through which a [Log] reads its files. A read must return the data of every completed
// operation. It may return anything for bytes that an incomplete operation is writing.
type Files interface {
	// Settle makes everything durable that any process has written to the files, and drops caches, so that later reads
	// return what is on the device. [Open] calls it once, before it reads anything.
	Settle() error
	// List returns the log's files in any order. It omits files whose names [ParseFile] rejects.
	List() ([]File, error)
	// Size returns the size of a file in bytes.
	Size(File) (uint64, error)
	// ReadAt fills the slice from a byte offset in a file, as [io.ReaderAt] does. It must return [io.EOF] only at the
	// real end of the file, because [Open] then assumes that the rest was never written.
	ReadAt(file File, into []byte, offset uint64) (int, error)
}

// SparseFiles is an optional extension of [Files] that speeds up [Open]. Segments are preallocated at their full size,
// so a segment may consist mostly of zeros. With SparseFiles, Open does not read those zeros.
type SparseFiles interface {
	Files
	// Written returns a byte offset from which the rest of the file contains only zeros. The offset must not exceed the
	// size of the file.
	Written(File) (uint64, error)
}

// ErrNoSpace means that the disk is full. An [Executor] must wrap it in the error of an operation that fails for that
// reason, because the log can survive a lack of space for a new segment or a snapshot.
var ErrNoSpace = errors.New("no space left")

// An OperationError reports that an [Operation] failed. [Log.Cause] and [Log.Taken] return errors of this type.
type OperationError struct {
	// Kind is the kind of operation. A failure to sync a batch is reported as [Write].
	Kind OperationKind
	// File is the file that was operated on. It is the zero File for [SyncDirectory].
	File File
	// Err is the cause, usually the error that was passed to [Log.Complete].
	Err error
}

// Error names the operation, the file and the cause.
func (e *OperationError) Error() string {
	if e.Kind == SyncDirectory {
		return fmt.Sprintf("wal: %v: %v; what is stored is known only after a restart", e.Kind, e.Err)
	}
	return fmt.Sprintf("wal: %v %v: %v; what is stored is known only after a restart", e.Kind, e.File, e.Err)
}

// Unwrap returns Err.
func (e *OperationError) Unwrap() error { return e.Err }
