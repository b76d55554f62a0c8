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
	// restartDelay is how long a server that has exited with an error stays down.
	restartDelay = 700 * time.Millisecond
)

// A Machine is a simulated computer. It runs a server, unless the machine is a spare or a fault keeps the server down.
type Machine struct {
	MachineHardships

	Name, Host string
	Disk       *memfs.Disk
	// ID is the member ID of the machine's server, or 0 if the machine is a spare.
	ID uint32
	// Self is the Raft identity with which the machine's server last ran.
	Self raft.Member
	// Process is nil while the server is down.
	Process *Process
	// RunsOldBinary says that the server has not been upgraded, and so starts with an earlier feature level or state machine version.
	RunsOldBinary bool
	// Misconfigure, unless it is nil, changes the settings with which the server starts.
	Misconfigure func(*service.Config)
	// Until RefusedUntil, all outgoing connections of the server are refused.
	RefusedUntil time.Time
	// Restore is the path of the backup from which the server creates its cluster, or empty.
	Restore string
	// ClockError is the offset of the server's wall clock from the true time, applied when the server starts.
	ClockError time.Duration
	// DiskDelay is the maximum random delay of each sync. Other operations that modify the disk get up to a tenth of DiskDelay.
	DiskDelay time.Duration
	// SyncDelay is a fixed delay that is added to each sync.
	SyncDelay time.Duration
	// StateMachineDelay is how long a custom state machine takes to save or load its state, and to execute an occasional slow query.
	// Commands and other queries take 1% of StateMachineDelay.
	StateMachineDelay time.Duration
	// ApplyDelay is extra time that a custom state machine takes to apply each command.
	ApplyDelay time.Duration
	// SlowCalls maps a method of a custom state machine (see [Callbacks]) to a delay for the next call of that method.
	SlowCalls map[string]time.Duration
	// FailsToLoad makes a custom state machine reject every snapshot. HasState says that the server has applied an entry or loaded
	// a snapshot since its disk was last wiped.
	FailsToLoad, HasState bool
	// HasDamagedFile says that a fault has corrupted or removed a file on this disk.
	HasDamagedFile bool
	// BadData says that a fault has made the server's data invalid, so the server may exit. ExitErrors collects the errors of
	// those exits.
	BadData    bool
	ExitErrors []error

	world     *World
	isForeign bool
	otherHost string // otherHost is the IP address that the machine gets when it moves.

	tls              *tls.Config
	settings         environment.FileSystem // settings is the file system of the access rules, or nil if there are none.
	disk             int                    // disk identifies the disk, and changes with each wipe.
	promised         promises
	holds            int
	powerCuts        int
	diskFaults       int
	diskHealthySince time.Time
	writtenPath      string        // writtenPath is the path in the last operation that modified the disk.
	diskWrite        chan struct{} // diskWrite, unless nil, is closed just before the next modification of the disk.
}

func (w *World) newMachine(name, host, otherHost string) *Machine {
	m := &Machine{Name: name, Host: host, Disk: memfs.New(rand.Uint64()), world: w, otherHost: otherHost}
	m.tls = w.TLS(OperatorName, host, otherHost, "*"+domain)
	m.Disk.SetDelay(m.delayOf)
	if most := w.Plan.Cluster.ClockErrorMax; most > 0 {
		m.ClockError = rand.N(2*most) - most
	}
	return m
}

// NewForeignMachine returns a new machine with the same addresses as m. Its server is not part of the cluster, and the model ignores it.
func (m *Machine) NewForeignMachine() *Machine {
	foreign := m.world.newMachine("stranger", m.Host, m.otherHost)
	foreign.isForeign = true
	return foreign
}

// Address returns the server's address for clients.
func (m *Machine) Address() string { return m.Host + clientPort }

// delayOf returns how long a disk operation takes. It also hashes the operation's path, and wakes callers of AwaitDiskWrites.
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

// AwaitDiskWrites waits for count modifications of the disk, and returns just before the last takes effect, or after the time
// limit. This lets a crash hit between two steps of a sequence of writes, which a crash at a random time would rarely do.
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

// StartAsMember gives a spare machine a member ID, and starts its server.
func (m *Machine) StartAsMember(id uint32) {
	m.ID = id
	m.start()
}

// Decommission kills the server, wipes the disk, and turns the machine into a spare.
func (m *Machine) Decommission() {
	m.ID = 0
	m.Wipe()
}

// Wipe kills the server and empties its disk. The server then restarts, unless the machine is a spare or a fault keeps it down.
func (m *Machine) Wipe() {
	defer m.Kill()()
	m.world.Logf(m.Name, "DISK WIPED")
	m.Disk.Wipe()
	m.HasDamagedFile = false
	m.HasState = false
	m.isVoter = false
	m.world.wipes++
	m.BadData, m.ExitErrors, m.RunsOldBinary, m.disk, m.promised = false, nil, false, m.world.wipes, promises{}
}

// Unmount restarts the server with an empty disk, as if its volume were not mounted. The returned function restores the volume.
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

// CopyDiskFrom replaces the machine's disk with a copy of another machine's disk.
func (m *Machine) CopyDiskFrom(from *Machine) {
	m.Disk.RollBack(from.Disk.Copy())
	m.disk, m.promised = from.disk, from.promised
}

// hold prevents the server from starting until the returned function is called. Several holds may overlap.
func (m *Machine) hold() (release func()) {
	m.holds++
	return func() {
		m.holds--
		m.start()
	}
}

// Kill ends the server's process as kill -9 does. The server stays down until the returned function is called.
func (m *Machine) Kill() (release func()) {
	release = m.hold()
	if p := m.Process; p != nil {
		p.kill()
		m.world.Logf(m.Name, "KILLED")
	}
	return release
}

// PowerOff works like Kill, but also loses unsynced writes, and leaves the other ends of the server's connections unnotified.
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

// Stop shuts the server down gracefully, and waits until it has exited. The server stays down until the returned function is called.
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

// StopWithShortDeadline works like Stop, but gives Service.Close a deadline of at most 20 ms.
func (m *Machine) StopWithShortDeadline() (release func()) {
	if m.Process != nil {
		m.Process.closeWithin = rand.N(seeded.OneOf(time.Microsecond, 20*time.Millisecond))
	}
	return m.Stop()
}

// BeginDiskFault records that the disk returns errors until end is called. A server that runs during that time is allowed to exit.
func (m *Machine) BeginDiskFault() (end func()) {
	m.diskFaults++
	if m.Process != nil {
		m.Process.hadDiskFault = true
	}
	return func() { m.diskFaults, m.diskHealthySince = m.diskFaults-1, time.Now() }
}
