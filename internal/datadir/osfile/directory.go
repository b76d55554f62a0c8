// Package osfile connects a [wal.Log] to the operating system's file system. It keeps the log's files in a directory
// and executes the log's I/O operations.
//
//	directory, err := osfile.Open(path)
//	log, report, err := wal.Open(options, directory, directory)
//	…
//	directory.Perform(log) // executes the pending operations in this goroutine
//
// To do the disk I/O on a separate thread, use a [Worker]:
//
//	worker := osfile.NewWorker(directory)
//	log, report, err := wal.Open(options, directory, worker)
//	…
//	case done := <-worker.Done():
//		log.Complete(done.Number, done.Err)
package osfile

import (
	"errors"
	"fmt"
	"io"
	"os"
	"sync"

	"github.com/driftless-raft/driftless/internal/environment"
	"github.com/driftless-raft/driftless/storage/wal"
)

// A Directory is an open directory that holds the files of one [wal.Log]. It is locked against use by other processes.
// A Directory implements [wal.SparseFiles]. It is also a [wal.Executor] that queues operations until you call
// [Directory.Perform].
//
// Call Submit, Perform and Close from one goroutine at a time. That goroutine may read through the Directory while a
// [Worker] performs operations on it.
type Directory struct {
	path    string
	files   environment.FileSystem
	root    environment.Directory
	locks   locks
	waiting []wal.Operation

	executing sync.Mutex // held during an operation, and guards the next two fields
	owner     any        // the first *Worker, or *wal.Log in Perform, to use the directory since a log was opened
	reclaimer *reclaimer // the reclaimer of the Worker whose operation is running, or nil

	mutex   sync.Mutex // guards the next two fields, because a Worker writes while the log reads
	open    map[wal.File]environment.File
	regrown []wal.File // see [Directory.HasRegrown]
}

// Open opens and locks the directory at path, and creates the directory and its parents if necessary. It does not wait
// for the lock, but returns a [*LockedError] if another process has the directory open. Call [Directory.Close] to
// release the lock.
func Open(path string) (*Directory, error) { return openIn(environment.SystemFiles{}, path) }

// An Opener opens directories as [Open] and [Read] do. It exists so that Driftless's own simulator can substitute
// another file system. Applications should call the functions instead.
type Opener struct {
	environmentSlot //nolint:unused // Package environment reaches it through its promoted method.
}

type environmentSlot = environment.Slot //nolint:unused // It is embedded, so that no name is exported for it.

// Open is like the function [Open], but uses the Opener's file system.
func (o *Opener) Open(path string) (*Directory, error) {
	return openIn(environment.Of(o).Files(), path)
}

func openIn(files environment.FileSystem, path string) (*Directory, error) {
	if err := files.MkdirAll(path, 0o700); err != nil {
		return nil, fmt.Errorf("osfile: making the directory of a store: %w", err)
	}
	taken, err := lockDirectory(files, path, true)
	if err != nil {
		return nil, err
	}
	if err := syncParents(files, path); err != nil {
		return nil, errors.Join(fmt.Errorf("osfile: making the directory of a store durable: %w", err), taken.release())
	}
	root, err := files.OpenDirectory(path)
	if err != nil {
		return nil, errors.Join(fmt.Errorf("osfile: opening the directory of a store: %w", err), taken.release())
	}
	return &Directory{path: path, files: files, root: root, locks: taken, open: map[wal.File]environment.File{}}, nil
}

// Close closes all files and releases the lock. It discards any operations that are still queued. If a [Worker] uses
// the directory, stop the worker and wait for its Done channel to close first.
func (d *Directory) Close() error {
	d.mutex.Lock()
	defer d.mutex.Unlock()
	err := d.root.Close()
	for file, handle := range d.open {
		err = errors.Join(err, handle.Close())
		delete(d.open, file)
	}
	d.waiting = nil
	return errors.Join(err, d.locks.release())
}

// Submit implements [wal.Executor]. It queues the operation for the next call of [Directory.Perform].
func (d *Directory) Submit(o wal.Operation) { d.waiting = append(d.waiting, o) }

// Perform performs the queued operations in the order of their numbers, and reports each result to [wal.Log.Complete].
// It blocks until the queue is empty, including any operations that the log submits in response.
//
// If two logs use the same Directory, the operations of one log fail, because the logs would overwrite each other's
// files.
func (d *Directory) Perform(log *wal.Log) {
	for done := 0; done < len(d.waiting); done++ {
		o := d.waiting[done]
		d.succeedEndedWorker(log)
		log.Complete(o.Number, d.executeFor(log, nil, &o))
	}
	clear(d.waiting)
	d.waiting = d.waiting[:0]
}

// succeedEndedWorker lets another executor take over the directory once its worker has ended.
func (d *Directory) succeedEndedWorker(next any) {
	d.executing.Lock()
	defer d.executing.Unlock()
	if w, is := d.owner.(*Worker); is && w.ended.Load() {
		d.owner = next
	}
}

// executeFor does an operation, unless the directory has another owner.
func (d *Directory) executeFor(user any, r *reclaimer, o *wal.Operation) error {
	d.executing.Lock()
	defer d.executing.Unlock()
	if d.owner != nil && d.owner != user {
		return fmt.Errorf("osfile: two logs use %s: give each a directory of its own", d.path)
	}
	d.owner, d.reclaimer = user, r
	defer func() { d.reclaimer = nil }()
	return d.execute(o)
}

// execute does an operation. Only one goroutine may do so.
func (d *Directory) execute(o *wal.Operation) error {
	err := d.attempt(o)
	if outOfSpace(err) || o.Kind == wal.Create && tooManyOpenFiles(err) { // Nothing was written, so a retry may succeed.
		return fmt.Errorf("%w: %w", wal.ErrNoSpace, err)
	}
	return err
}

func (d *Directory) attempt(o *wal.Operation) error {
	switch o.Kind {
	case wal.Create:
		return retryWhileHeld(logRetryTimeout, func() error { return d.create(o.File) })
	case wal.Rename:
		return d.rename(o.File, o.Target)
	case wal.Remove:
		return d.remove(o.File)
	case wal.SyncDirectory:
		return d.root.Sync()
	}
	handle, err := d.handleOf(o.File)
	if err != nil {
		return err
	}
	switch o.Kind {
	case wal.Allocate:
		if free, known := d.files.FreeBytes(d.path); known && o.Spare > 0 && free < o.Size+o.Spare {
			return fmt.Errorf("%w: %d bytes are free, of which %d are kept for a snapshot", wal.ErrNoSpace, free, o.Spare)
		}
		return handle.Allocate(int64(o.Size))
	case wal.Write:
		d.noteRegrowth(handle, o)
		_, err = handle.WriteAt(o.Bytes, int64(o.Offset))
		if o.File.Kind == wal.TemporaryFile { // Syncing a whole snapshot at once would block the log for seconds.
			handle.StartWriteback(int64(o.Offset), int64(len(o.Bytes)))
		}
		return err
	case wal.Sync:
		return handle.SyncData()
	}
	return fmt.Errorf("osfile: %v is no operation", o.Kind)
}

// create creates an empty file, and replaces any existing file of that name.
func (d *Directory) create(file wal.File) error {
	if err := d.closeFile(file); err != nil {
		return err
	}
	handle, err := d.root.OpenFile(file.String(), os.O_RDWR|os.O_CREATE|os.O_TRUNC, 0o600)
	if err != nil {
		return err
	}
	d.mutex.Lock()
	defer d.mutex.Unlock()
	if d.open[file] != nil { // The log may have opened the file meanwhile, to read the snapshot.
		return handle.Close()
	}
	d.open[file] = handle
	return nil
}

// rename moves the handle along with the file, but only after the file has its new name: reads
// by the old name need the handle until then.
func (d *Directory) rename(file, target wal.File) error {
	if err := d.closeFile(target); err != nil {
		return err
	}
	if err := retryWhileHeld(logRetryTimeout, func() error { return d.root.Rename(file.String(), target.String()) }); err != nil {
		return err
	}
	d.mutex.Lock()
	defer d.mutex.Unlock()
	if handle := d.open[file]; handle != nil {
		d.open[target] = handle
		delete(d.open, file)
	}
	return nil
}

// remove removes a file's name. Its space is freed when its handle is closed: now, or by the reclaimer.
func (d *Directory) remove(file wal.File) error {
	if err := retryWhileHeld(logRetryTimeout, func() error { return d.root.Remove(file.String()) }); err != nil {
		return errors.Join(err, d.closeFile(file))
	}
	handle := d.takeHandle(file)
	if handle == nil {
		return nil
	}
	if d.reclaimer == nil || !d.reclaimer.accepts(handle) {
		return errors.Join(handle.Close(), d.settleRemoval(file))
	}
	if err := d.root.Sync(); err != nil { // Otherwise a crash could bring the file back with only a part of its contents.
		return errors.Join(err, handle.Close())
	}
	d.reclaimer.files <- handle
	return nil
}

// settleRemoval makes the removal of a segment durable. The segment may be damaged, and the log could not be opened if a
// crash brought it back. A full disk is no failure here, because removing files is the way out of it.
func (d *Directory) settleRemoval(file wal.File) error {
	if file.Kind != wal.SegmentFile {
		return nil
	}
	if err := d.root.Sync(); !outOfSpace(err) {
		return err
	}
	return nil
}

func (d *Directory) closeFile(file wal.File) error {
	if handle := d.takeHandle(file); handle != nil {
		return handle.Close()
	}
	return nil
}

// takeHandle returns the handle of an open file, which the caller must close, or nil.
func (d *Directory) takeHandle(file wal.File) environment.File {
	d.mutex.Lock()
	defer d.mutex.Unlock()
	handle := d.open[file]
	delete(d.open, file)
	return handle
}

// handleOf returns the file's handle. Files stay open until they are removed.
func (d *Directory) handleOf(file wal.File) (environment.File, error) {
	d.mutex.Lock()
	defer d.mutex.Unlock()
	if handle := d.open[file]; handle != nil {
		return handle, nil
	}
	handle, err := d.root.OpenFile(file.String(), os.O_RDWR, 0)
	if err == nil {
		d.open[file] = handle
	}
	return handle, err
}

// Settle implements [wal.Files]. It syncs all of the log's files and the directory. On 64-bit Linux, it also drops the
// files from the page cache, where a failed sync may have left data that is not on the disk.
func (d *Directory) Settle() error {
	d.executing.Lock()
	d.owner = nil
	d.executing.Unlock()
	files, err := d.List()
	if err != nil {
		return err
	}
	for _, file := range files {
		handle, err := d.handleOf(file)
		if err != nil {
			return err
		}
		if err := handle.Sync(); err != nil {
			return err
		}
		if err := handle.DropCache(); err != nil {
			return err
		}
	}
	return d.root.Sync()
}

// List implements [wal.Files].
func (d *Directory) List() ([]wal.File, error) { return list(d.files, d.path) }

// list returns the files of a store in a directory.
func list(system environment.FileSystem, path string) ([]wal.File, error) {
	entries, err := system.ReadDir(path)
	if err != nil {
		return nil, err
	}
	var files []wal.File
	for _, entry := range entries {
		if file, is := wal.ParseFile(entry.Name()); is {
			files = append(files, file)
		}
	}
	return files, nil
}

// Size implements [wal.Files].
func (d *Directory) Size(file wal.File) (uint64, error) {
	handle, err := d.handleOf(file)
	if err != nil {
		return 0, err
	}
	info, err := handle.Stat()
	if err != nil {
		return 0, err
	}
	return uint64(info.Size()), nil
}

// Written implements [wal.SparseFiles].
func (d *Directory) Written(file wal.File) (uint64, error) {
	handle, err := d.handleOf(file)
	if err != nil {
		return 0, err
	}
	size, err := d.Size(file)
	if err != nil {
		return 0, err
	}
	return min(handle.DataEnd(size), size), nil
}

// ReadAt implements [wal.Files].
func (d *Directory) ReadAt(file wal.File, into []byte, offset uint64) (int, error) {
	if offset > 1<<62 {
		return 0, io.EOF
	}
	handle, err := d.handleOf(file)
	if err != nil {
		return 0, err
	}
	return handle.ReadAt(into, int64(offset))
}
