package server

import (
	"errors"
	"sync"

	"github.com/driftless-raft/driftless/internal/datadir/osfile"
	"github.com/driftless-raft/driftless/storage/wal"
)

var errPower = errors.New("the power has failed")

// A testDisk carries out the log's operations, which tests can hold, refuse for want of space, and fail. Unlike the
// faults of package memfs, that spares the server's other files, and works on the real disks of processes too.
type testDisk struct {
	worker *osfile.Worker
	done   chan osfile.Completion

	mutex  sync.Mutex
	held   bool
	failed bool
	full   bool
	queue  []wal.Operation // that wait for the disk to be released

	volume *volume           // or nil: there is space without end
	free   map[uint64]uint64 // bytes of it, after operations that have reserved some
}

func newTestDisk(directory *osfile.Directory) *testDisk {
	d := &testDisk{worker: osfile.NewWorker(directory), done: make(chan osfile.Completion, 1<<12), free: map[uint64]uint64{}}
	go func() {
		for c := range d.worker.Done() {
			d.mutex.Lock()
			if free, is := d.free[c.Number]; is {
				c.Free, c.Measured = free, true
			}
			d.mutex.Unlock()
			d.done <- c
		}
		d.mutex.Lock() // a server ends at the first failure, and kill may have more of them to tell
		defer d.mutex.Unlock()
		close(d.done)
	}()
	return d
}

func (d *testDisk) Done() <-chan osfile.Completion { return d.done }
func (d *testDisk) Stop()                          { d.worker.Stop() }

// Free implements disk.
func (d *testDisk) Free() (uint64, bool) {
	d.mutex.Lock()
	defer d.mutex.Unlock()
	if d.volume != nil {
		return d.volume.free(), true
	}
	return d.worker.Free()
}

func (d *testDisk) Submit(o wal.Operation) {
	d.mutex.Lock()
	defer d.mutex.Unlock()
	switch {
	case d.failed:
		d.done <- osfile.Completion{Number: o.Number, Err: errPower}
	case d.full && o.Kind == wal.Allocate:
		d.done <- osfile.Completion{Number: o.Number, Err: wal.ErrNoSpace}
	case d.volume != nil && !d.volume.take(&o):
		d.done <- osfile.Completion{Number: o.Number, Err: wal.ErrNoSpace, Free: d.volume.free(), Measured: true}
	case d.held:
		d.queue = append(d.queue, o)
	default:
		if d.volume != nil && o.Kind == wal.Allocate {
			d.free[o.Number] = d.volume.free()
		}
		d.worker.Submit(o)
	}
}

// hold delays all operations until release.
func (d *testDisk) hold() {
	d.mutex.Lock()
	defer d.mutex.Unlock()
	d.held = true
}

func (d *testDisk) release() {
	d.mutex.Lock()
	defer d.mutex.Unlock()
	d.held = false
	for _, o := range d.queue {
		d.worker.Submit(o)
	}
	d.queue = nil
}

// fill lets no file grow any more.
func (d *testDisk) fill() {
	d.mutex.Lock()
	defer d.mutex.Unlock()
	d.full = true
}

// fail lets all operations fail from now on, and those that wait.
func (d *testDisk) fail() {
	d.mutex.Lock()
	defer d.mutex.Unlock()
	d.failed = true
	for _, o := range d.queue {
		d.done <- osfile.Completion{Number: o.Number, Err: errPower}
	}
	d.queue = nil
}

// A volume is the space of a disk. It outlives the server. Only files that the log has created since count.
type volume struct {
	bytes uint64
	files map[wal.File]uint64
}

func newVolume(bytes uint64) *volume { return &volume{bytes, map[wal.File]uint64{}} }

func (v *volume) free() uint64 {
	used := uint64(0)
	for _, bytes := range v.files {
		used += bytes
	}
	return v.bytes - min(v.bytes, used)
}

// take accounts for an operation, and returns false if there is too little space for it.
func (v *volume) take(o *wal.Operation) bool {
	size, counts := v.files[o.File]
	if !counts && o.Kind != wal.Create {
		return true
	}
	switch o.Kind {
	case wal.Create:
		size = 0
	case wal.Allocate:
		size = o.Size
	case wal.Write:
		size = max(size, o.Offset+uint64(len(o.Bytes)))
	case wal.Rename:
		v.files[o.Target] = size
		delete(v.files, o.File)
		return true
	case wal.Remove:
		delete(v.files, o.File)
		return true
	default:
		return true
	}
	if more := size - min(size, v.files[o.File]); more > 0 && v.free() < more+o.Spare {
		return false
	}
	v.files[o.File] = size
	return true
}

// resize changes the size of the volume. 0: what is in use.
func (d *testDisk) resize(bytes uint64) {
	d.mutex.Lock()
	defer d.mutex.Unlock()
	if bytes == 0 {
		bytes = d.volume.bytes - d.volume.free()
	}
	d.volume.bytes = bytes
}
