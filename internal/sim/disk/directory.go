package disk

import (
	"cmp"
	"slices"

	"github.com/driftless-raft/driftless/storage/wal"
)

// A directory lists file names in sorted order, each with the file that has the name.
type directory []directoryEntry

type directoryEntry struct {
	wal.File
	*inode
}

func (d directory) search(file wal.File) (int, bool) {
	return slices.BinarySearchFunc(d, file, func(n directoryEntry, file wal.File) int {
		return cmp.Or(cmp.Compare(n.Kind, file.Kind), cmp.Compare(n.Number, file.Number))
	})
}

// find returns the file with the given name, or nil.
func (d directory) find(file wal.File) *inode {
	if i, found := d.search(file); found {
		return d[i].inode
	}
	return nil
}

// put gives a name to a file, and returns the file that had the name before, or nil.
func (d *directory) put(file wal.File, node *inode) (before *inode) {
	i, found := d.search(file)
	if !found {
		*d = slices.Insert(*d, i, directoryEntry{file, node})
		return nil
	}
	before = (*d)[i].inode
	(*d)[i].inode = node
	return before
}

// drop removes a name, and returns the file that had the name, or nil.
func (d *directory) drop(file wal.File) *inode {
	i, found := d.search(file)
	if !found {
		return nil
	}
	f := (*d)[i].inode
	*d = slices.Delete(*d, i, i+1)
	return f
}

func (d directory) references(node *inode) bool {
	return slices.ContainsFunc(d, func(n directoryEntry) bool { return n.inode == node })
}
