package wal_test

import (
	"bytes"
	"errors"
	"io"
	"io/fs"
	"maps"
	"slices"
	"strings"

	"github.com/driftless-raft/driftless/storage/wal"
)

const unstableBlockBytes = 512

// An unstableDisk is worse than internal/sim/disk: a block whose write was interrupted reads as any of its
// versions, anew at each start, until it is written again and synced.
type unstableDisk struct {
	*random
	queue    []wal.Operation
	names    map[wal.File]*unstableFile
	durable  map[wal.File]*unstableFile
	changes  []func(map[wal.File]*unstableFile) // of names, since the directory's last sync
	capacity int                                // in bytes, 0 for no limit
	rot      *rottenBlock
}

type unstableFile struct {
	blocks  []unstableBlock
	size    int
	synced  int              // its durable size
	earlier map[int][][]byte // what blocks have held, also in former files of this name
}

type unstableBlock struct {
	content  []byte   // nil is zeros
	versions [][]byte // what a restart may find, unless it was synced
	dirty    bool
}

// A rottenBlock reads as other bytes, or not at all.
type rottenBlock struct {
	file       *unstableFile
	number     int
	content    []byte
	unreadable bool
}

var errUnstable = errors.New("input/output error")

func (d *unstableDisk) Submit(o wal.Operation) { d.queue = append(d.queue, o) }

func (d *unstableDisk) change(c func(map[wal.File]*unstableFile)) {
	c(d.names)
	d.changes = append(d.changes, c)
}

func (d *unstableDisk) execute(o wal.Operation) error {
	f := d.names[o.File]
	switch {
	case o.Kind == wal.SyncDirectory:
		d.durable, d.changes = maps.Clone(d.names), nil
	case o.Kind == wal.Create:
		empty := &unstableFile{earlier: map[int][][]byte{}}
		if f != nil {
			empty.earlier = f.earlier
		}
		d.change(func(names map[wal.File]*unstableFile) { names[o.File] = empty })
	case f == nil:
		return fs.ErrNotExist
	case o.Kind == wal.Allocate:
		return d.extend(f, int(o.Size), int(o.Spare))
	case o.Kind == wal.Write:
		return d.write(f, int(o.Offset), o.Bytes)
	case o.Kind == wal.Sync:
		f.sync()
	case o.Kind == wal.Rename:
		d.change(func(names map[wal.File]*unstableFile) { delete(names, o.File); names[o.Target] = f })
	case o.Kind == wal.Remove:
		d.change(func(names map[wal.File]*unstableFile) { delete(names, o.File) })
	}
	return nil
}

func (d *unstableDisk) used() (bytes int) {
	for _, f := range d.names {
		bytes += f.size
	}
	return bytes
}

func (d *unstableDisk) extend(f *unstableFile, size, spare int) error {
	if size > f.size && d.capacity != 0 && d.used()+size-f.size+spare > d.capacity {
		return wal.ErrNoSpace
	}
	f.size = max(f.size, size)
	f.blocks = append(f.blocks, make([]unstableBlock, max(0, f.size/unstableBlockBytes+1-len(f.blocks)))...)
	return nil
}

func (d *unstableDisk) write(f *unstableFile, at int, data []byte) error {
	if err := d.extend(f, at+len(data), 0); err != nil {
		return err
	}
	for len(data) > 0 {
		number := at / unstableBlockBytes
		b, content := &f.blocks[number], make([]byte, unstableBlockBytes)
		copy(content, b.content)
		count := copy(content[at%unstableBlockBytes:], data)
		if b.versions == nil {
			b.versions = [][]byte{nil, b.content}
		}
		b.content, b.versions, b.dirty = content, append(b.versions, content), true
		if bytes.HasPrefix(content, []byte("DWAL")) {
			f.earlier[number] = append(f.earlier[number], content)
		}
		if d.rot != nil && d.rot.file == f && d.rot.number == number {
			d.rot = nil
		}
		at, data = at+count, data[count:]
	}
	return nil
}

func (f *unstableFile) sync() {
	f.synced = f.size
	for i := range f.blocks {
		if b := &f.blocks[i]; b.dirty {
			b.versions, b.dirty = nil, false
		}
	}
}

// interrupt is what a power failure or a failed sync does to a file: no later sync makes up for it.
func (d *unstableDisk) interrupt(f *unstableFile) {
	for i := range f.blocks {
		f.blocks[i].dirty = false
	}
	if f.synced < f.size && d.Draw(2) == 0 {
		f.size, f.blocks = f.synced, f.blocks[:f.synced/unstableBlockBytes+1]
	}
}

func (d *unstableDisk) losePower() {
	for _, c := range d.changes {
		if d.Draw(2) == 0 {
			c(d.durable)
		}
	}
	d.names, d.changes = maps.Clone(d.durable), nil
	files, _ := d.List()
	for _, file := range files {
		d.interrupt(d.names[file])
	}
}

// Settle also decides what the unstable blocks read as until the next start.
func (d *unstableDisk) Settle() error {
	d.durable, d.changes = maps.Clone(d.names), nil
	files, _ := d.List()
	odds := []uint64{1, 1, 3, 1000}[d.Draw(4)] // against a block's reading as anything but its last version
	for _, file := range files {
		f := d.names[file]
		f.sync()
		for i := range f.blocks {
			if b := &f.blocks[i]; b.versions != nil {
				if b.content = b.versions[len(b.versions)-1]; d.Draw(odds) == 0 {
					b.content = b.versions[d.Draw(uint64(len(b.versions)))]
				}
			}
		}
	}
	return nil
}

func (d *unstableDisk) List() ([]wal.File, error) {
	return slices.SortedFunc(maps.Keys(d.names), func(a, b wal.File) int { return strings.Compare(a.String(), b.String()) }), nil
}

func (d *unstableDisk) Size(file wal.File) (uint64, error) {
	if d.names[file] == nil {
		return 0, fs.ErrNotExist
	}
	return uint64(d.names[file].size), nil
}

func (d *unstableDisk) ReadAt(file wal.File, into []byte, offset uint64) (count int, _ error) {
	f := d.names[file]
	if f == nil {
		return 0, fs.ErrNotExist
	}
	clear(into)
	for at := int(offset); count < len(into); at = int(offset) + count {
		if at >= f.size {
			return count, io.EOF
		}
		number, within := at/unstableBlockBytes, at%unstableBlockBytes
		content := f.blocks[number].content
		if d.rot != nil && d.rot.file == f && d.rot.number == number {
			if content = d.rot.content; d.rot.unreadable {
				return 0, errUnstable
			}
		}
		if content != nil {
			copy(into[count:], content[within:])
		}
		count += min(unstableBlockBytes-within, len(into)-count, f.size-at)
	}
	return count, nil
}
