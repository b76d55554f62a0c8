// Package memfs is a machine's file system in memory, for simulations. The product's own file code runs on it.
//
//	disk := memfs.New(seed)
//	env := environment.Environment{FileSystem: disk.Mount()} // for each process anew
//	…
//	disk.PowerCut()
//
// Invariants:
//
//   - Only a sync makes anything durable. Package powercut decides what becomes of the rest, as it does for internal/sim/disk.
//   - After Kill, PowerCut, Wipe or RollBack, no earlier mount or handle changes anything, or holds a lock or space.
//   - The same seed and the same calls give the same bytes.
//   - Sectors of zeros take no memory, and copies share their sectors.
//   - All waiting lets the virtual time of package synctest pass.
//
// There are no symbolic links, permissions are not enforced, and relative paths begin at the root.
package memfs

import (
	"fmt"
	"math/rand/v2"
	"sync"
	"syscall"
	"time"

	"github.com/driftless-raft/driftless/internal/environment"
	"github.com/driftless-raft/driftless/internal/harness/powercut"
)

// AmpleBytes is the free space of a new disk.
const AmpleBytes = 64 << 30

// ErrKilled is what a process gets after it has died.
var ErrKilled = fmt.Errorf("the process was killed: %w", syscall.EIO)

// A Kind is a class of operations.
type Kind uint8

// The kinds.
const (
	Read       Kind = iota // Read is any operation that changes nothing.
	Write                  // Write changes a file's bytes or size.
	Sync                   // Sync makes a file or a directory durable.
	ChangeName             // ChangeName is a creation, link, rename or removal.
)

// An Operation is a call that is about to take effect.
type Operation struct {
	Kind Kind
	Path string
}

// A Disk holds the files of one machine. Its methods may be called by any goroutine.
type Disk struct {
	mutex    sync.Mutex // mutex also guards all mounts, handles and nodes.
	choices  choices
	tree     tree
	handles  []*handle // those that are open
	capacity int64     // in bytes

	killed  chan struct{} // closed when the present processes die
	resumed chan struct{} // nil unless the disk hangs
	delay   func(Operation) time.Duration
	failure func(Operation) error
}

type choices struct{ *rand.Rand }

// Draw implements [powercut.Choices].
func (c choices) Draw(bound uint64) uint64 { return c.Uint64N(bound) }

// New returns an empty disk. The seed decides what its power cuts lose.
func New(seed uint64) *Disk {
	return &Disk{
		choices: choices{rand.New(rand.NewPCG(seed, 0))}, tree: tree{root: newDirectory(0o755)},
		capacity: AmpleBytes, killed: make(chan struct{}),
	}
}

// Mount returns the file system for a new process.
func (d *Disk) Mount() environment.FileSystem {
	d.mutex.Lock()
	defer d.mutex.Unlock()
	return &mount{disk: d, killed: d.killed}
}

// Kill ends all processes. What they have written stays in the cache, and a later power cut may still lose it.
func (d *Disk) Kill() {
	d.mutex.Lock()
	defer d.mutex.Unlock()
	d.kill()
}

func (d *Disk) kill() {
	close(d.killed)
	d.killed, d.handles = make(chan struct{}), nil
}

// PowerCut ends all processes, and loses, tears or keeps what was not synced.
func (d *Disk) PowerCut() {
	d.mutex.Lock()
	defer d.mutex.Unlock()
	d.kill()
	// If every cut allowed every fate, a long write would nearly always end as garbage.
	allowed := powercut.Fate(d.choices.Draw(uint64(powercut.AnyFate) + 1))
	d.tree.cutPower(d.choices, allowed)
}

// Wipe ends all processes, and leaves an empty disk.
func (d *Disk) Wipe() { d.RollBack(&Image{newDirectory(0o755)}) }

// An Image is a copy of a disk at one instant. It never changes.
type Image struct{ root *node }

// Copy returns all that a process would read now, whether it is durable or not.
func (d *Disk) Copy() *Image {
	d.mutex.Lock()
	defer d.mutex.Unlock()
	return &Image{d.tree.root.clone(map[*node]*node{})}
}

// RollBack ends all processes, and durably replaces all files by those of an image, which may be of another disk.
func (d *Disk) RollBack(to *Image) {
	d.mutex.Lock()
	defer d.mutex.Unlock()
	d.kill()
	d.tree = tree{root: to.root.clone(map[*node]*node{})}
}

// SetDelay makes each operation wait for as long as delay returns. Nil removes the delay. The function may call the
// disk's methods, for example to cut the power just before an operation.
func (d *Disk) SetDelay(delay func(Operation) time.Duration) {
	d.mutex.Lock()
	defer d.mutex.Unlock()
	d.delay = delay
}

// SetFailure makes an operation fail without effect if failure returns an error for it. Nil ends the failures. The
// function is called after the delay, and may call the disk's methods.
func (d *Disk) SetFailure(failure func(Operation) error) {
	d.mutex.Lock()
	defer d.mutex.Unlock()
	d.failure = failure
}

// Hang has operations wait until Resume, or until their process dies. Reads are still served, as from a cache.
func (d *Disk) Hang() {
	d.mutex.Lock()
	defer d.mutex.Unlock()
	if d.resumed == nil {
		d.resumed = make(chan struct{})
	}
}

// Resume ends Hang.
func (d *Disk) Resume() {
	d.mutex.Lock()
	defer d.mutex.Unlock()
	if d.resumed != nil {
		close(d.resumed)
		d.resumed = nil
	}
}

// SetFree resizes the disk so that so many bytes are free now. Zero fills it, and [AmpleBytes] ends that. Files can
// still be overwritten on a full disk, and removing one frees its space.
func (d *Disk) SetFree(bytes uint64) {
	d.mutex.Lock()
	defer d.mutex.Unlock()
	d.capacity = d.used() + int64(min(bytes, 1<<62))
}

// OpenFiles returns the paths of the handles that living processes have not closed.
func (d *Disk) OpenFiles() (paths []string) {
	d.mutex.Lock()
	defer d.mutex.Unlock()
	for _, h := range d.handles {
		paths = append(paths, h.path)
	}
	return paths
}

// spaceFor returns how much of the disk a file of a size takes.
func spaceFor(size int64) int64 {
	const blockBytes = 4096
	return (size + blockBytes - 1) / blockBytes * blockBytes
}

// used returns the space of all files that have a name or are open.
func (d *Disk) used() (bytes int64) {
	nodes := d.tree.named()
	for _, h := range d.handles {
		nodes[h.node] = true
	}
	for n := range nodes {
		bytes += spaceFor(n.size)
	}
	return bytes
}

func (d *Disk) free() int64 { return max(0, d.capacity-d.used()) }
