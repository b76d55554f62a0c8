package faults

import (
	"bytes"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"syscall"
	"time"

	"github.com/driftless-raft/driftless/internal/environment"
	"github.com/driftless-raft/driftless/internal/harness/memfs"
	"github.com/driftless-raft/driftless/server"
	"github.com/driftless-raft/driftless/tools/stacksim/internal/plan"
	"github.com/driftless-raft/driftless/tools/stacksim/internal/result"
	"github.com/driftless-raft/driftless/tools/stacksim/internal/world"
)

func (f *fault) slowDisks() {
	delay := f.upTo(50*time.Millisecond, time.Second)
	f.during(func(m *world.Machine) func() {
		m.DiskDelay += delay
		return func() { m.DiskDelay -= delay }
	})
	time.Sleep(delay) // what is under way stays late
}

func (f *fault) hangDisks() {
	f.during(func(m *world.Machine) func() {
		m.Disk.Hang()
		return m.Disk.Resume
	})
}

// fillDisks leaves little or no free space. A log has reserved up to two segments, so some of these faults use them up.
func (f *fault) fillDisks() {
	if f.oneIn(3) && f.Plan.Cluster.Machine != plan.Typed || f.Plan.Diagnose {
		f.running.Go(func() { f.clients.Fill(2*world.SegmentBytes, f.Lasts) })
	}
	free := plan.OneOf[uint64](f.random, 0, 0, 8<<10, 1<<20)
	f.during(func(m *world.Machine) func() { return fillDisk(m, free) })
}

func fillDisk(m *world.Machine, free uint64) (enlarge func()) {
	end := m.BeginDiskFault()
	m.Disk.SetFree(free)
	return func() {
		m.Disk.SetFree(memfs.AmpleBytes)
		end()
	}
}

// failDisk has some operations of one kind fail with an error.
func (f *fault) failDisk() {
	kind, oneIn := plan.OneOf(f.random, memfs.Write, memfs.Sync, memfs.ChangeName), plan.OneOf(f.random, 1, 5, 20)
	f.during(func(m *world.Machine) func() {
		end := m.BeginDiskFault()
		m.Disk.SetFailure(func(o memfs.Operation) error {
			if o.Kind == kind && f.oneIn(oneIn) {
				return syscall.EIO
			}
			return nil
		})
		return func() {
			m.Disk.SetFailure(nil)
			end()
		}
	})
}

// wipeDisk has a server come back empty. The operator replaces it a while later.
func (f *fault) wipeDisk() {
	m := f.servers[0]
	m.Wipe()
	f.last()
	if !f.Plan.Cluster.AutoJoin && f.oneIn(3) {
		_ = f.attempt(bootScript, f.Members()) // it must not give the server its old vote back
	}
	f.rejoin(m)
}

// awaitRefusal waits until a server with bad data has ended with an error.
func (f *fault) awaitRefusal(m *world.Machine, want error) {
	m.Refusals = nil
	f.Await(result.BadDataRefused, fmt.Sprintf("%s to end with %q", m.Name, want), func() error {
		if !errors.Is(errors.Join(m.Refusals...), want) {
			return fmt.Errorf("it has ended with %q", m.Refusals)
		}
		return nil
	})
}

// rollBackDisk starts a server from an older copy of its disk, which it must refuse, then and at every start.
// docs/internals/wal.md lists when a copy can go unnoticed, and this fault stays clear of that:
// the peers have heard of a later generation of the directory, and answer.
func (f *fault) rollBackDisk() {
	m := f.servers[0]
	peers, old := without(f.Members(), m), m.Disk.Copy()
	f.Logf(m.Name, "DISK COPIED")
	f.outdateCopy(m, peers)
	resume := func() {}
	switch f.random.IntN(4) {
	case 3:
		// The peers have only their disks to remember it by.
		f.restartFrom(m, old, func() { doAll(peers, (*world.Machine).Stop)() })
	case 0:
		// Only the copy and the peers that lag will run. If it took part, they would lose acknowledged writes.
		lagging, rest := peers[:len(peers)/2], peers[len(peers)/2:]
		start := doAll(lagging, (*world.Machine).Stop)
		f.clients.AwaitService()
		resume = doAll(rest, (*world.Machine).Kill)
		f.restartFrom(m, old, func() {
			start()
			time.Sleep(time.Second)
		})
	case 1:
		// It has given up waiting for its peers when it first meets them.
		repair := f.isolate(m)
		f.restartFrom(m, old, f.clients.AwaitService)
		f.last()
		repair()
	default:
		f.restartFrom(m, old, f.last)
	}
	f.awaitRefusal(m, server.ErrOldCopy)
	resume()
	repair := f.isolate(m)
	f.awaitRefusal(m, server.ErrOldCopy)
	f.expectDoubt(m, "was refused as old")
	repair()
	f.replace(m)
}

// generationTime is after how long a directory that is written has a new generation, of which its peers know.
const generationTime = 12 * time.Second

// outdateCopy lets the cluster move on from the copy of a server's disk.
func (f *fault) outdateCopy(m *world.Machine, peers []*world.Machine) {
	if f.oneIn(4) {
		f.replace(peers[0])
		f.AwaitHealth()
	}
	if f.oneIn(4) {
		f.clients.AwaitService()
		time.Sleep(generationTime)
	} else {
		m.Kill()()
	}
	f.AwaitHealth()
	f.clients.AwaitService()
	time.Sleep(time.Second)
	if f.oneIn(4) {
		doAll(peers, (*world.Machine).Stop)()
		f.AwaitHealth()
	}
}

func (f *fault) restartFrom(m *world.Machine, old *memfs.Image, meanwhile func()) {
	defer m.Kill()()
	f.Logf(m.Name, "DISK ROLLED BACK")
	m.Disk.RollBack(old)
	m.BadData = true
	meanwhile()
}

// damageFile spoils one file of a server that is down. The server may repair that or refuse to run, but must serve no
// wrong data. Damage to the end of a log looks like a crash, so the others first commit without it.
func (f *fault) damageFile() {
	m := f.servers[0]
	release := plan.OneOf(f.random, m.Stop, m.Kill)()
	f.clients.AwaitService()
	files, intact := m.Disk.Mount(), m.Files()
	name := plan.OneOf(f.random, world.Must(files.ReadDir(world.Directory))...).Name()
	f.Logf(m.Name, "FILE %s %s", name, world.Must(f.spoil(files, filepath.Join(world.Directory, name))))
	f.checkSalvage(m, intact)
	m.BadData, m.Spoilt = true, true
	release()
	f.last()
	f.clients.Volley(m)
	time.Sleep(time.Second)
	f.Await(result.BadDataRefused, m.Name+" to repair its data or to stop", func() error {
		if now, err := m.Status(); len(m.Refusals) > 0 || err == nil && now.GetCluster() == 0 {
			return nil
		}
		return m.CatchUp()
	})
	f.replace(m)
}

// spoil damages a file, and says how.
func (f *fault) spoil(files environment.FileSystem, path string) (how string, err error) {
	content, err := environment.ReadFile(files, path)
	written := len(bytes.TrimRight(content, "\x00"))
	if err != nil || written == 0 || f.oneIn(5) {
		return "REMOVED", files.RemoveAll(path)
	}
	file, err := files.OpenFile(path, os.O_WRONLY, 0)
	if err != nil {
		return "", err
	}
	at := f.random.IntN(written)
	if f.oneIn(4) {
		return fmt.Sprint("CUT AT ", at), errors.Join(file.Truncate(int64(at)), file.Close())
	}
	at = written - len(bytes.TrimLeft(content[at:written], "\x00")) // most of a log is padding
	if value := bytes.Index(content[at:], []byte("a/")); value >= 0 && f.oneIn(2) {
		at += value // a key in an entry or a snapshot, of which there is no second copy
	}
	_, err = file.WriteAt([]byte{content[at] ^ 1}, int64(at))
	return fmt.Sprint("CHANGED AT ", at), errors.Join(err, file.Close())
}

// removeFile is a cleanup job that takes a file from under a running server.
func (f *fault) removeFile() {
	m := f.servers[0]
	files := m.Disk.Mount()
	name := plan.OneOf(f.random, world.Must(files.ReadDir(world.Directory))...).Name()
	f.Logf(m.Name, "FILE %s REMOVED", name)
	m.BadData, m.Spoilt = true, true
	world.Must(0, files.RemoveAll(filepath.Join(world.Directory, name)))
	f.clients.AwaitService()
	time.Sleep(generationTime)
	defer f.clients.Hush()()
	f.testClaims()
	f.replace(m)
}
