package memfs

import (
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"time"

	"github.com/driftless-raft/driftless/internal/environment"
)

// A mount is a disk as one process sees it.
type mount struct {
	disk   *Disk
	killed <-chan struct{}
	// base is the open directory at which paths begin, or nil for the root.
	base *handle
}

func (m *mount) isKilled() bool {
	select {
	case <-m.killed:
		return true
	default:
		return false
	}
}

// do carries out an operation. It is the only way by which a process reaches the files, so none escapes a fault.
func (m *mount) do(kind Kind, verb, path string, effect func(base *node) error) error {
	path = m.fullPath(path)
	err := m.await(Operation{kind, path})
	m.disk.mutex.Lock()
	defer m.disk.mutex.Unlock()
	switch {
	case m.isKilled():
		err = ErrKilled
	case err != nil:
	case m.base == nil:
		err = effect(m.disk.tree.root)
	case m.base.closed:
		err = fs.ErrClosed
	default:
		err = effect(m.base.node)
	}
	if err != nil {
		return &fs.PathError{Op: verb, Path: path, Err: err}
	}
	return nil
}

func (m *mount) fullPath(path string) string {
	if m.base == nil {
		return path
	}
	return filepath.Join(m.base.path, path)
}

// await waits while the disk is slow or hangs, and returns the failure that is injected, if any.
func (m *mount) await(o Operation) error {
	m.disk.mutex.Lock()
	delay, resumed, failure := m.disk.delay, m.disk.resumed, m.disk.failure
	m.disk.mutex.Unlock()
	if resumed != nil && o.Kind != Read {
		select {
		case <-resumed:
		case <-m.killed:
		}
	}
	if delay != nil && !m.isKilled() {
		if duration := delay(o); duration > 0 {
			select {
			case <-time.After(duration):
			case <-m.killed:
			}
		}
	}
	if failure != nil && !m.isKilled() {
		return failure(o)
	}
	return nil
}

// doAt is do for a path that must exist.
func (m *mount) doAt(kind Kind, verb, path string, effect func(entry) error) error {
	return m.do(kind, verb, path, func(base *node) error {
		at, err := base.find(path)
		if err != nil {
			return err
		}
		return effect(at)
	})
}

// create gives a new node its name. A directory that was removed takes none, even if it is still open.
func (m *mount) create(at entry, n *node) error {
	if !m.disk.tree.named()[at.directory] {
		return syscall.ENOENT
	}
	n.modified = time.Now()
	m.disk.tree.change(change{to: at, node: n})
	return nil
}

func (m *mount) open(n *node, path string, flag int) *handle {
	h := &handle{mount: mount{disk: m.disk, killed: m.killed}, node: n, path: m.fullPath(path), flag: flag}
	m.disk.handles = append(m.disk.handles, h)
	return h
}

// OpenFile implements [environment.FileSystem].
func (m *mount) OpenFile(path string, flag int, mode fs.FileMode) (file environment.File, err error) {
	kind := Read
	if flag&(os.O_CREATE|os.O_TRUNC) != 0 {
		kind = ChangeName
	}
	err = m.do(kind, "open", path, func(base *node) error {
		at, err := base.locate(path)
		if err != nil {
			return err
		}
		switch n := at.node(); {
		case n == nil && flag&os.O_CREATE == 0:
			err = syscall.ENOENT
		case n == nil:
			err = m.create(at, &node{mode: mode})
		case flag&os.O_EXCL != 0:
			err = syscall.EEXIST
		case n.mode.IsDir() && flag != os.O_RDONLY:
			err = syscall.EISDIR
		case flag&os.O_TRUNC != 0:
			n.resize(0)
			n.modified = time.Now()
		}
		if err == nil {
			file = m.open(at.node(), path, flag)
		}
		return err
	})
	return file, err
}

// A directory is an open directory: its handle, and a mount whose paths begin there.
type directory struct {
	*mount
	*handle
}

// OpenDirectory implements [environment.FileSystem].
func (m *mount) OpenDirectory(path string) (opened environment.Directory, err error) {
	err = m.doAt(Read, "open", path, func(at entry) error {
		if !at.node().mode.IsDir() {
			return syscall.ENOTDIR
		}
		h := m.open(at.node(), path, os.O_RDONLY)
		opened = directory{&mount{disk: m.disk, killed: m.killed, base: h}, h}
		return nil
	})
	return opened, err
}

// MkdirAll implements [environment.FileSystem].
func (m *mount) MkdirAll(path string, mode fs.FileMode) error {
	return m.do(ChangeName, "mkdir", path, func(parent *node) error {
		for name := range strings.SplitSeq(clean(path), "/") {
			at := entry{parent, name}
			if at.node() == nil {
				if err := m.create(at, newDirectory(mode)); err != nil {
					return err
				}
			}
			if parent = at.node(); !parent.mode.IsDir() {
				return syscall.ENOTDIR
			}
		}
		return nil
	})
}

// doBetween is do for a change from a path that exists to another.
func (m *mount) doBetween(verb, from, to string, effect func(source, target entry) error) error {
	return m.do(ChangeName, verb, from, func(base *node) error {
		source, err := base.find(from)
		if err != nil {
			return err
		}
		target, err := base.locate(to)
		if err != nil {
			return err
		}
		return effect(source, target)
	})
}

// Rename implements [environment.FileSystem].
func (m *mount) Rename(from, to string) error {
	return m.doBetween("rename", from, to, func(source, target entry) error {
		switch moved, replaced := source.node(), target.node(); {
		case replaced != nil && replaced.mode.IsDir():
			return syscall.EEXIST
		case source.name == "", strings.HasPrefix(clean(to), clean(from)+"/"):
			return syscall.EINVAL
		case replaced != nil && moved.mode.IsDir():
			return syscall.ENOTDIR
		case replaced != moved:
			m.disk.tree.change(change{source, target, moved})
		}
		return nil
	})
}

// Link implements [environment.FileSystem].
func (m *mount) Link(from, to string) error {
	return m.doBetween("link", from, to, func(source, target entry) error {
		switch {
		case target.node() != nil:
			return syscall.EEXIST
		case source.node().mode.IsDir():
			return syscall.EPERM
		}
		m.disk.tree.change(change{to: target, node: source.node()})
		return nil
	})
}

// Remove implements [environment.FileSystem].
func (m *mount) Remove(path string) error {
	return m.doAt(ChangeName, "remove", path, func(at entry) error {
		if len(at.node().names) > 0 {
			return syscall.ENOTEMPTY
		}
		m.disk.tree.change(change{from: at})
		return nil
	})
}

// RemoveAll implements [environment.FileSystem].
func (m *mount) RemoveAll(path string) error {
	entries, _ := m.ReadDir(path) // Remove reports what is wrong
	for _, e := range entries {
		if err := m.RemoveAll(filepath.Join(path, e.Name())); err != nil {
			return err
		}
	}
	if err := m.Remove(path); !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	return nil
}

// ReadDir implements [environment.FileSystem].
func (m *mount) ReadDir(path string) (entries []fs.DirEntry, err error) {
	err = m.doAt(Read, "open", path, func(at entry) error {
		n := at.node()
		if !n.mode.IsDir() {
			return syscall.ENOTDIR
		}
		for _, name := range n.sortedNames() {
			entries = append(entries, fs.FileInfoToDirEntry(n.names[name].info(name)))
		}
		return nil
	})
	return entries, err
}

// Stat implements [environment.FileSystem].
func (m *mount) Stat(path string) (info fs.FileInfo, err error) {
	err = m.doAt(Read, "stat", path, func(at entry) error {
		info = at.node().info(path)
		return nil
	})
	return info, err
}

// Lstat implements [environment.FileSystem].
func (m *mount) Lstat(path string) (fs.FileInfo, error) { return m.Stat(path) }

// SameFile implements [environment.FileSystem].
func (*mount) SameFile(a, b fs.FileInfo) bool { return a != nil && b != nil && a.Sys() == b.Sys() }

// EvalSymlinks implements [environment.FileSystem].
func (m *mount) EvalSymlinks(path string) (string, error) {
	_, err := m.Stat(path)
	return filepath.Clean(path), err
}

// FreeBytes implements [environment.FileSystem].
func (m *mount) FreeBytes(directory string) (bytes uint64, known bool) {
	err := m.doAt(Read, "statfs", directory, func(entry) error {
		bytes = uint64(m.disk.free())
		return nil
	})
	return bytes, err == nil
}

// SharedKind implements [environment.FileSystem].
func (*mount) SharedKind(string) string { return "" }
