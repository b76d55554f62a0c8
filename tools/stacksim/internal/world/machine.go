package world

import (
	"crypto/tls"
	"errors"
	"math/rand/v2"
	"strings"
	"time"

	"github.com/driftless-raft/driftless/internal/environment"
	"github.com/driftless-raft/driftless/internal/harness/memfs"
	"github.com/driftless-raft/driftless/raft"
	"github.com/driftless-raft/driftless/service"
	"github.com/driftless-raft/driftless/tools/stacksim/internal/result"
	"github.com/driftless-raft/driftless/tools/stacksim/internal/seeded"
)

const (
	// Directory is the data directory of every server.
	Directory = "/var/lib/driftless"

	clientPort = ":7400"
	peerPort   = ":7300"
	// restartDelay is how long a server that has ended by itself stays down.
	restartDelay = 700 * time.Millisecond
)

// A Machine runs a server unless it is spare or held down.
type Machine struct {
	Plight

	Name, Host string
	Disk       *memfs.Disk
	// ID is that of its member, or 0 if it is spare.
	ID uint32
	// Self is the identity that its server has last had.
	Self raft.Member
	// Process is nil while the server is down.
	Process *Process
	// Held says that the server starts with its earlier program.
	Held bool
	// Misconfigure, unless it is nil, changes the settings with which the server starts.
	Misconfigure func(*service.Config)
	// RefusedUntil is until when the dials of its server are refused.
	RefusedUntil time.Time
	// Restore is the file with which a server creates its cluster, or empty.
	Restore string
	// ClockError is by how much the time of day is wrong when the server starts.
	ClockError time.Duration
	// DiskDelay is the longest time that is added to each operation of the disk.
	DiskDelay time.Duration
	// SyncDelay is added to each sync.
	SyncDelay time.Duration
	// MachineDelay is how long a custom machine takes to save or load its state, and for some queries. Other calls take
	// a hundredth of that.
	MachineDelay time.Duration
	// ApplyDelay is added to each command of a custom machine.
	ApplyDelay time.Duration
	// SlowCalls says how long the next call of some of a custom machine's methods takes.
	SlowCalls map[string]time.Duration
	// FailsToLoad says that a custom machine can't load a snapshot, and HasState that the server has ever applied an entry or
	// loaded a snapshot with this disk.
	FailsToLoad, HasState bool
	// Spoilt says that a file of this disk was damaged or removed.
	Spoilt bool
	// BadData says that the server's data is wrong, so that it may end. Refusals are the errors with which it has.
	BadData  bool
	Refusals []error

	world     *World
	stranger  bool
	otherHost string // which it has after it has moved

	tls           *tls.Config
	settings      environment.FileSystem // has the rules; nil: there are none
	disk          int                    // tells it from those that were wiped
	promised      promises
	metPeerAt     time.Duration // is when a peer first showed its copy to the latest process, or 0.
	holds         int
	powerCuts     int
	diskFaults    int
	diskWellSince time.Time
	writtenPath   string        // is that of the last operation that changed the disk.
	diskWrite     chan struct{} // closed before the next operation that changes the disk; or nil
}

func (w *World) newMachine(name, host, otherHost string) *Machine {
	m := &Machine{Name: name, Host: host, Disk: memfs.New(rand.Uint64()), world: w, otherHost: otherHost}
	m.tls = w.TLS(OperatorName, host, otherHost, "*"+domain)
	m.Disk.SetDelay(m.delayOf)
	if most := w.Plan.Cluster.WrongClocks; most > 0 {
		m.ClockError = rand.N(2*most) - most
	}
	return m
}

// Stranger returns a spare machine at the same addresses, which has nothing to do with the cluster.
func (m *Machine) Stranger() *Machine {
	stranger := m.world.newMachine("stranger", m.Host, m.otherHost)
	stranger.stranger = true
	return stranger
}

// Address returns the server's address for clients.
func (m *Machine) Address() string { return m.Host + clientPort }

func (m *Machine) delayOf(o memfs.Operation) time.Duration {
	m.world.hash([]byte(o.Path))
	if o.Kind == memfs.Read {
		return 0
	}
	m.writtenPath = o.Path
	if m.diskWrite != nil {
		close(m.diskWrite)
		m.diskWrite = nil
	}
	if o.Kind == memfs.Sync {
		return latency(m.world.Plan.Timing.Sync) + rand.N(1+m.DiskDelay) + m.SyncDelay
	}
	return latency(20*time.Microsecond) + rand.N(1+m.DiskDelay/10)
}

// AwaitDiskWrites returns just before the last of some changes of the disk takes effect, or after a time limit. A crash
// at a random time would rarely fall between two steps of a sequence.
func (m *Machine) AwaitDiskWrites(count int, limit time.Duration) {
	late := time.After(limit)
	for range count {
		if m.diskWrite == nil {
			m.diskWrite = make(chan struct{})
		}
		select {
		case <-m.diskWrite:
		case <-late:
			return
		}
	}
}

// AwaitSnapshot returns when the server writes to a snapshot's file, or after a time limit.
func (m *Machine) AwaitSnapshot(limit time.Duration) {
	for end := time.Now().Add(limit); time.Now().Before(end) && !strings.Contains(m.writtenPath, "/snapshot"); {
		m.AwaitDiskWrites(1, time.Until(end))
	}
}

// Employ starts the server of a spare machine, which is to become a member.
func (m *Machine) Employ(id uint32) {
	m.ID = id
	m.start()
}

// Retire makes the machine a spare one, with an empty disk.
func (m *Machine) Retire() {
	m.ID = 0
	m.Wipe()
}

// Wipe kills the server, and empties its disk.
func (m *Machine) Wipe() {
	defer m.Kill()()
	m.world.Logf(m.Name, "DISK WIPED")
	m.Disk.Wipe()
	m.Spoilt = false
	m.HasState = false
	m.isVoter = false
	m.world.disks++
	m.BadData, m.Refusals, m.Held, m.disk, m.promised = false, nil, false, m.world.disks, promises{}
}

// Unmount has the server restart without its volume, and so with an empty directory.
func (m *Machine) Unmount() (mount func()) {
	defer m.Kill()()
	volume, disk, promised := m.Disk.Copy(), m.disk, m.promised
	m.Wipe()
	return func() {
		defer m.Kill()()
		m.world.Logf(m.Name, "VOLUME MOUNTED")
		m.Disk.RollBack(volume)
		m.disk, m.promised = disk, promised
	}
}

// TakeDisk gives a spare machine a copy of another's disk.
func (m *Machine) TakeDisk(from *Machine) {
	m.Disk.RollBack(from.Disk.Copy())
	m.disk, m.promised = from.disk, from.promised
}

// hold keeps a server from starting until it is released. Holds may overlap.
func (m *Machine) hold() (release func()) {
	m.holds++
	return func() {
		m.holds--
		m.start()
	}
}

// Kill is kill -9. The server stays down until it is released.
func (m *Machine) Kill() (release func()) {
	release = m.hold()
	if p := m.Process; p != nil {
		p.kill()
		m.world.Logf(m.Name, "KILLED")
	}
	return release
}

// PowerOff is Kill, but loses what was not synced, and closes no connection.
func (m *Machine) PowerOff() (powerOn func()) {
	m.world.Logf(m.Name, "POWER OFF")
	m.powerCuts++
	host := m.Host // The machine may move while it is off.
	m.world.Network.PowerOff(host)
	release := m.Kill()
	m.Disk.PowerCut()
	m.checkPromises()
	return func() {
		if m.powerCuts--; m.powerCuts == 0 {
			m.world.Network.PowerOn(host)
		}
		release()
	}
}

// Stop has the server close, and waits for that. It stays down until it is released.
func (m *Machine) Stop() (release func()) {
	release = m.hold()
	if p := m.Process; p != nil {
		m.world.Logf(m.Name, "STOPPING")
		p.stop()
		m.world.Await(result.Recovers, m.Name+" to stop", func() error {
			if p.alive() {
				return errors.New("Service.Close does not return")
			}
			return nil
		})
	}
	return release
}

// StopInHaste is Stop by a program that gives its service next to no time.
func (m *Machine) StopInHaste() (release func()) {
	if m.Process != nil {
		m.Process.closeWithin = rand.N(seeded.OneOf(time.Microsecond, 20*time.Millisecond))
	}
	return m.Stop()
}

// BeginDiskFault says that the disk returns errors for a while. A server that runs meanwhile may end soon.
func (m *Machine) BeginDiskFault() (end func()) {
	m.diskFaults++
	if m.Process != nil {
		m.Process.metDiskFault = true
	}
	return func() { m.diskFaults, m.diskWellSince = m.diskFaults-1, time.Now() }
}
