package memfs

import (
	"io/fs"
	"maps"
	"path"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"time"

	"github.com/driftless-raft/driftless/internal/harness/powercut"
)

// A node is a file or a directory, whatever its names.
type node struct {
	mode     fs.FileMode
	modified time.Time
	contents
	names, durableNames map[string]*node // of a directory
}

func newDirectory(mode fs.FileMode) *node {
	return &node{mode: mode | fs.ModeDir, names: map[string]*node{}, durableNames: map[string]*node{}}
}

func (n *node) sortedNames() []string { return slices.Sorted(maps.Keys(n.names)) }

// clone returns a copy in which everything is durable. A file with two names is copied once.
func (n *node) clone(copies map[*node]*node) *node {
	if copies[n] == nil {
		c := &node{mode: n.mode, modified: n.modified, names: maps.Clone(n.names)}
		c.contents = contents{size: n.size, durableSize: n.size, sectors: slices.Clone(n.sectors)}
		copies[n] = c
		for name, child := range n.names {
			c.names[name] = child.clone(copies)
		}
		c.durableNames = maps.Clone(c.names)
	}
	return copies[n]
}

// An entry is a name in a directory, which need not exist. The empty name stands for the directory itself.
type entry struct {
	directory *node
	name      string
}

func (e entry) node() *node {
	if e.name == "" {
		return e.directory
	}
	return e.directory.names[e.name]
}

func clean(name string) string { return path.Clean("/" + filepath.ToSlash(name)) }

// locate returns the entry for a path below a directory.
func (n *node) locate(path string) (entry, error) {
	at := entry{directory: n}
	for name := range strings.SplitSeq(clean(path)[1:], "/") {
		switch parent := at.node(); {
		case parent == nil:
			return at, syscall.ENOENT
		case !parent.mode.IsDir():
			return at, syscall.ENOTDIR
		default:
			at = entry{parent, name}
		}
	}
	return at, nil
}

// find is locate for an entry that must exist.
func (n *node) find(path string) (entry, error) {
	at, err := n.locate(path)
	if err == nil && at.node() == nil {
		err = syscall.ENOENT
	}
	return at, err
}

// A tree is the directories of a disk, with the changes of names that are not durable, in their order.
type tree struct {
	root     *node
	unsynced []change
}

// A change moves a node in one step. A creation has no from, and a removal no to.
type change struct {
	from, to entry
	node     *node
}

func (t *tree) change(c change) {
	if c.from.directory != nil {
		delete(c.from.directory.names, c.from.name)
	}
	if c.to.directory != nil {
		c.to.directory.names[c.to.name] = c.node
	}
	t.unsynced = append(t.unsynced, c)
}

func (c change) makeDurable() {
	if c.from.directory != nil {
		delete(c.from.directory.durableNames, c.from.name)
	}
	if c.to.directory != nil {
		c.to.directory.durableNames[c.to.name] = c.node
	}
}

// sync makes the names in a directory durable. A rename between two directories also makes the earlier changes of the
// other directory durable, because they could otherwise undo the rename later.
func (t *tree) sync(directory *node) {
	synced, due := map[*node]bool{directory: true}, make([]bool, len(t.unsynced))
	for i, c := range slices.Backward(t.unsynced) {
		due[i] = synced[c.from.directory] || synced[c.to.directory]
		if due[i] && c.from.directory != nil && c.to.directory != nil {
			synced[c.from.directory], synced[c.to.directory] = true, true
		}
	}
	var remaining []change
	for i, c := range t.unsynced {
		if due[i] {
			c.makeDurable()
		} else {
			remaining = append(remaining, c)
		}
	}
	t.unsynced = remaining
}

func (t *tree) cutPower(choices powercut.Choices, allowed powercut.Fate) {
	for _, c := range t.unsynced {
		if powercut.KeepsName(choices) {
			c.makeDurable()
		}
	}
	t.unsynced = nil
	t.root.walk(map[*node]bool{}, func(n *node) {
		n.names = maps.Clone(n.durableNames)
		n.cutPower(choices, allowed)
	})
}

// named returns the nodes to which a path leads.
func (t *tree) named() map[*node]bool {
	seen := map[*node]bool{}
	t.root.walk(seen, func(*node) {})
	return seen
}

// walk visits each node once, a directory before its entries, and those in the order of their names.
func (n *node) walk(seen map[*node]bool, visit func(*node)) {
	if seen[n] {
		return
	}
	seen[n] = true
	visit(n)
	if n.mode.IsDir() {
		for _, name := range n.sortedNames() {
			n.names[name].walk(seen, visit)
		}
	}
}

// A fileInfo describes a node as it was at one instant.
type fileInfo struct {
	node     *node
	name     string
	size     int64
	modified time.Time
}

func (n *node) info(path string) fs.FileInfo {
	return fileInfo{n, filepath.Base(path), n.size, n.modified}
}

// Name implements [fs.FileInfo].
func (i fileInfo) Name() string { return i.name }

// Size implements [fs.FileInfo].
func (i fileInfo) Size() int64 { return i.size }

// Mode implements [fs.FileInfo].
func (i fileInfo) Mode() fs.FileMode { return i.node.mode }

// ModTime implements [fs.FileInfo].
func (i fileInfo) ModTime() time.Time { return i.modified }

// IsDir implements [fs.FileInfo].
func (i fileInfo) IsDir() bool { return i.node.mode.IsDir() }

// Sys implements [fs.FileInfo].
func (i fileInfo) Sys() any { return i.node }
