package server

import (
	"context"
	"net"
	"time"

	"github.com/driftless-raft/driftless/internal/memnet"
	"github.com/driftless-raft/driftless/internal/platform"
	"github.com/driftless-raft/driftless/raft"
	"github.com/driftless-raft/driftless/storage/wal"
	"github.com/driftless-raft/driftless/storage/wal/osfile"
)

// An environment is what a server reaches outside of itself. Tests replace parts of it.
type environment struct {
	clock raft.Clock
	dial  func(ctx context.Context, address string) (net.Conn, error)
	disk  func(*osfile.Directory) disk
	// machine and sharedFileSystem are the answers of package platform.
	machine          func() platform.Machine
	sharedFileSystem func(directory string) string
	// clockLag grows while the machine is suspended.
	clockLag func() time.Duration
	// clockMayStop: it may be that of a virtual machine.
	clockMayStop bool
	// newestClusterVersion is the newest that this program supports.
	newestClusterVersion uint32
}

// A disk carries out the log's operations, as [osfile.Worker] does.
type disk interface {
	wal.Executor
	Done() <-chan osfile.Completion
	Free() (bytes uint64, known bool)
	Stop()
}

// maxSilence is for how long a peer's system may acknowledge nothing. A host without power does not close its
// connections, and without this limit the system would go on sending to its old address for a quarter of an hour.
const maxSilence = 2 * time.Second

// useMemoryNetwork has a server that listens on a network in memory dial there too, and use the time of its test.
func (w *environment) useMemoryNetwork(listener net.Listener) {
	if dial := memnet.DialerOf(listener); dial != nil && w.dial == nil {
		w.dial, w.clock = dial, virtualClock{newClock(false)}
	}
}

// A virtualClock is Go's, which a test may replace by one that is never suspended.
type virtualClock struct{ clock }

// CountsSuspendedTime implements [raft.Clock].
func (virtualClock) CountsSuspendedTime() bool { return true }

// setDefaults fills in the real parts.
func (w *environment) setDefaults(leases bool) {
	if w.machine == nil {
		w.machine = platform.ThisMachine
	}
	if w.sharedFileSystem == nil {
		w.sharedFileSystem = platform.SharedFileSystem
	}
	if w.clock == nil {
		w.clock, w.clockMayStop = newClock(leases), leases && w.machine() != platform.Physical
	}
	if w.clockLag == nil {
		w.clockLag = newClock(false).lag
	}
	if w.dial == nil {
		dialer := &net.Dialer{
			KeepAliveConfig: net.KeepAliveConfig{Enable: true, Idle: maxSilence / 2, Interval: maxSilence / 2, Count: 2},
			Control:         setUserTimeout,
		}
		w.dial = func(ctx context.Context, address string) (net.Conn, error) {
			return dialer.DialContext(ctx, "tcp", address)
		}
	}
	if w.disk == nil {
		w.disk = func(d *osfile.Directory) disk { return osfile.NewWorker(d) }
	}
	if w.newestClusterVersion == 0 {
		w.newestClusterVersion = newestClusterVersion
	}
}
