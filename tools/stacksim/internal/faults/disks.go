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
	time.Sleep(delay) // Wait for the slow operations that are still in progress.
}

func (f *fault) hangDisks() {
	f.during(func(m *world.Machine) func() {
		m.Disk.Hang()
		return m.Disk.Resume
	})
}

// fillDisks leaves little or no free space on disks. A log preallocates up to two segments, so the fault sometimes also writes
// enough data to use up those segments.
func (f *fault) fillDisks() {
	if f.oneIn(3) && f.Plan.Cluster.Machine != plan.Typed || f.Plan.Diagnose {
		f.running.Go(func() { f.clients.Fill(2*world.SegmentBytes, f.Duration) })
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

// failDisk makes some or all disk operations of one kind fail with EIO.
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

// wipeDisk restarts a server with an empty disk. The operator replaces the member a while later.
func (f *fault) wipeDisk() {
	m := f.servers[0]
	m.Wipe()
	f.waitOut()
	if !f.Plan.Cluster.AutoJoin && f.oneIn(3) {
		_ = f.attempt(bootstrapOnce, f.Members()) // A rerun of the bootstrap script must not give the server its old vote back.
	}
	f.rejoin(m)
}

// awaitRefusal waits until a server that has bad data has stopped with the wanted error.
func (f *fault) awaitRefusal(m *world.Machine, want error) {
	m.ExitErrors = nil
	f.Await(result.BadDataRefused, fmt.Sprintf("%s to end with %q", m.Name, want), func() error {
		if !errors.Is(errors.Join(m.ExitErrors...), want) {
			return fmt.Errorf("it has ended with %q", m.ExitErrors)
		}
		return nil
	})
}

// rollBackDisk starts a server from an older copy of its disk. The server must refuse to run once it reaches its peers, and again at a
// later start while it is cut off. The fault avoids the cases in which, according to storage/wal/README.md, a rollback goes undetected.
func (f *fault) rollBackDisk() {
	m := f.servers[0]
	peers, old := without(f.Members(), m), m.Disk.Copy()
	f.Logf(m.Name, "DISK COPIED")
	f.outdateCopy(m, peers)
	resume := func() {}
	switch f.random.IntN(4) {
	case 3:
		// The peers restart, so they must have stored on their disks that the server's directory had a later generation.
		f.restartFrom(m, old, func() { doAll(peers, (*world.Machine).Stop)() })
	case 0:
		// Only the rolled-back server and the lagging peers will run. If they formed a quorum, they would lose acknowledged writes.
		lagging, rest := peers[:len(peers)/2], peers[len(peers)/2:]
		start := doAll(lagging, (*world.Machine).Stop)
		f.clients.AwaitService()
		resume = doAll(rest, (*world.Machine).Kill)
		f.restartFrom(m, old, func() {
			start()
			time.Sleep(time.Second)
		})
	case 1:
		// The server is cut off at first, so it may have given up waiting for its peers by the time that it reaches them.
		repair := f.isolate(m)
		f.restartFrom(m, old, f.clients.AwaitService)
		f.waitOut()
		repair()
	default:
		f.restartFrom(m, old, f.waitOut)
	}
	f.awaitRefusal(m, server.ErrOldCopy)
	resume()
	repair := f.isolate(m)
	f.awaitRefusal(m, server.ErrOldCopy)
	f.expectRecoveryWarning(m, "was refused as old")
	repair()
	f.replace(m)
}

// generationTime is long enough for a server that is writing to raise its directory's generation, and to tell
// its peers. The generation is the version number by which the peers detect an old copy of the directory.
const generationTime = 12 * time.Second

// outdateCopy makes an earlier copy of a server's disk detectably old. It restarts the server or waits for
// generationTime, so that the server's directory gets a new generation.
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

// damageFile corrupts one file of a stopped server. The server may repair the damage or refuse to run, but must not serve wrong data.
// Damage to the end of a log is indistinguishable from a crash, so the other servers first commit entries while this server is down.
func (f *fault) damageFile() {
	m := f.servers[0]
	release := plan.OneOf(f.random, m.Stop, m.Kill)()
	f.clients.AwaitService()
	files, intact := m.Disk.Mount(), m.Files()
	name := plan.OneOf(f.random, world.Must(files.ReadDir(world.Directory))...).Name()
	f.Logf(m.Name, "FILE %s %s", name, world.Must(f.corrupt(files, filepath.Join(world.Directory, name))))
	f.checkSalvage(m, intact)
	m.BadData, m.HasDamagedFile = true, true
	release()
	f.waitOut()
	f.clients.SendOnAllRoutes(m)
	time.Sleep(time.Second)
	f.Await(result.BadDataRefused, m.Name+" to repair its data or to stop", func() error {
		if now, err := m.Status(); len(m.ExitErrors) > 0 || err == nil && now.GetCluster() == 0 {
			return nil
		}
		return m.CatchUp()
	})
	f.replace(m)
}

// corrupt removes a file, truncates it or flips one of its bits, and returns a description for the log.
func (f *fault) corrupt(files environment.FileSystem, path string) (how string, err error) {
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
	at = written - len(bytes.TrimLeft(content[at:written], "\x00")) // Skip ahead to a nonzero byte, because most of a log is padding.
	if value := bytes.Index(content[at:], []byte("a/")); value >= 0 && f.oneIn(2) {
		at += value // Aim at the bytes of a key, which probably belong to a log entry or a snapshot.
	}
	_, err = file.WriteAt([]byte{content[at] ^ 1}, int64(at))
	return fmt.Sprint("CHANGED AT ", at), errors.Join(err, file.Close())
}

// removeFile simulates a cleanup job that deletes a file from the directory of a running server.
func (f *fault) removeFile() {
	m := f.servers[0]
	files := m.Disk.Mount()
	name := plan.OneOf(f.random, world.Must(files.ReadDir(world.Directory))...).Name()
	f.Logf(m.Name, "FILE %s REMOVED", name)
	m.BadData, m.HasDamagedFile = true, true
	world.Must(0, files.RemoveAll(filepath.Join(world.Directory, name)))
	f.clients.AwaitService()
	time.Sleep(generationTime)
	defer f.clients.PauseCallers()()
	f.testClaims()
	f.replace(m)
}
