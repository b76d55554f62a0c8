package memfs

import (
	"io"
	"io/fs"
	"os"
	"slices"
	"syscall"
	"time"
)

// A handle is an open file or directory.
type handle struct {
	mount    mount
	node     *node
	path     string
	flag     int
	position int64
	lock     lockKind
	closed   bool
}

type lockKind uint8

const (
	unlocked lockKind = iota
	shared
	exclusive
)

func (h *handle) do(kind Kind, verb string, effect func() error) error {
	return h.mount.do(kind, verb, h.path, func(*node) error {
		switch {
		case h.closed:
			return fs.ErrClosed
		case kind == Write && h.flag&(os.O_WRONLY|os.O_RDWR) == 0:
			return syscall.EBADF
		}
		return effect()
	})
}

// read reads at an offset, and advances it.
func (h *handle) read(into []byte, offset *int64) (count int, err error) {
	err = h.do(Read, "read", func() error {
		switch {
		case h.node.mode.IsDir():
			return syscall.EISDIR
		case h.flag&os.O_WRONLY != 0:
			return syscall.EBADF
		case *offset < 0:
			return syscall.EINVAL
		}
		count = h.node.read(into, *offset)
		*offset += int64(count)
		return nil
	})
	return count, err
}

// Read implements [environment.File].
func (h *handle) Read(into []byte) (int, error) {
	count, err := h.read(into, &h.position)
	if err == nil && count == 0 && len(into) > 0 {
		err = io.EOF
	}
	return count, err
}

// ReadAt implements [environment.File].
func (h *handle) ReadAt(into []byte, offset int64) (int, error) {
	count, err := h.read(into, &offset)
	if err == nil && count < len(into) {
		err = io.EOF
	}
	return count, err
}

// write writes at an offset, and advances it. Without enough space it writes nothing.
func (h *handle) write(bytes []byte, offset *int64) (count int, err error) {
	err = h.do(Write, "write", func() error {
		switch {
		case len(bytes) == 0:
			return nil
		case *offset < 0:
			return syscall.EINVAL
		case h.flag&os.O_APPEND != 0:
			*offset = h.node.size
		}
		end := *offset + int64(len(bytes))
		if err := h.resize(max(end, h.node.size)); err != nil {
			return err
		}
		h.node.write(bytes, *offset)
		count, *offset = len(bytes), end
		return nil
	})
	return count, err
}

func (h *handle) resize(size int64) error {
	if size < 0 {
		return syscall.EINVAL
	}
	if more := spaceFor(size) - spaceFor(h.node.size); more > 0 && more > h.mount.disk.free() {
		return syscall.ENOSPC
	}
	h.node.resize(size)
	h.node.modified = time.Now()
	return nil
}

// Write implements [environment.File].
func (h *handle) Write(bytes []byte) (int, error) { return h.write(bytes, &h.position) }

// WriteAt implements [environment.File].
func (h *handle) WriteAt(bytes []byte, offset int64) (int, error) { return h.write(bytes, &offset) }

// Truncate implements [environment.File].
func (h *handle) Truncate(size int64) error {
	return h.do(Write, "truncate", func() error { return h.resize(size) })
}

// Allocate implements [environment.File].
func (h *handle) Allocate(size int64) error {
	return h.do(Write, "fallocate", func() error { return h.resize(max(size, h.node.size)) })
}

// Sync implements [environment.File].
func (h *handle) Sync() error {
	return h.do(Sync, "sync", func() error {
		if h.node.mode.IsDir() {
			h.mount.disk.tree.sync(h.node)
		} else {
			h.node.sync()
		}
		return nil
	})
}

// SyncData implements [environment.File].
func (h *handle) SyncData() error { return h.Sync() }

// StartWriteback implements [environment.File]. A power cut may keep any sector anyway.
func (*handle) StartWriteback(int64, int64) {}

// DropCache implements [environment.File]. Here the cache differs from the disk only in what is still to be written.
func (*handle) DropCache() error { return nil }

// Name implements [environment.File].
func (h *handle) Name() string { return h.path }

// Stat implements [environment.File].
func (h *handle) Stat() (info fs.FileInfo, err error) {
	err = h.do(Read, "stat", func() error {
		info = h.node.info(h.path)
		return nil
	})
	return info, err
}

// DataEnd implements [environment.File].
func (h *handle) DataEnd(size uint64) uint64 {
	_ = h.do(Read, "seek", func() error { // after an error, all of the file counts as data
		size = uint64(h.node.dataEnd())
		return nil
	})
	return size
}

// isOpenElsewhere reports whether another handle of the file has at least such a lock.
func (h *handle) isOpenElsewhere(atLeast lockKind) bool {
	return slices.ContainsFunc(h.mount.disk.handles, func(other *handle) bool {
		return other != h && other.node == h.node && other.lock >= atLeast
	})
}

// IsLastReference implements [environment.File].
func (h *handle) IsLastReference() (isLast bool) {
	_ = h.do(Read, "stat", func() error { // after an error it is not known
		isLast = !h.isOpenElsewhere(unlocked) && !h.mount.disk.tree.named()[h.node]
		return nil
	})
	return isLast
}

// Lock implements [environment.File].
func (h *handle) Lock() error { return h.LockAcrossMachines(true) }

// LockAcrossMachines implements [environment.File].
func (h *handle) LockAcrossMachines(writing bool) error {
	wanted, conflicting := shared, exclusive
	if writing {
		wanted, conflicting = exclusive, shared
	}
	return h.do(Read, "lock", func() error {
		if h.isOpenElsewhere(conflicting) {
			return syscall.EAGAIN
		}
		h.lock = wanted
		return nil
	})
}

// Release implements [environment.File].
func (h *handle) Release() error { return h.Close() }

// Close implements [environment.File]. No fault delays or prevents it.
func (h *handle) Close() error {
	d := h.mount.disk
	d.mutex.Lock()
	defer d.mutex.Unlock()
	if h.closed {
		return &fs.PathError{Op: "close", Path: h.path, Err: fs.ErrClosed}
	}
	h.closed = true
	d.handles = slices.DeleteFunc(d.handles, func(other *handle) bool { return other == h })
	return nil
}
