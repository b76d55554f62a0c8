package server

import (
	"context"
	"net"
	"time"

	"github.com/driftless-raft/driftless/internal/environment"
	"github.com/driftless-raft/driftless/internal/platform"
	"github.com/driftless-raft/driftless/internal/protocol"
	"github.com/driftless-raft/driftless/raft"
	"github.com/driftless-raft/driftless/storage/wal"
	"github.com/driftless-raft/driftless/storage/wal/osfile"
)

// environmentSlot lets [Config] carry an environment without exporting a name.
type environmentSlot = environment.Slot //nolint:unused // package environment reaches it through its promoted method

// A host is what a server has chosen from its environment and found out about it. Tests of this package preset parts.
type host struct {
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
	// headerBytes is what a service adds to a program's command.
	headerBytes int
}

// A disk carries out the log's operations, as [osfile.Worker] does.
type disk interface {
	wal.Executor
	Done() <-chan osfile.Completion
	Free() (bytes uint64, known bool)
	Stop()
}

// setDefaults fills in the parts that are not preset.
func (h *host) setDefaults(env environment.Environment, leases bool) {
	if h.machine == nil {
		h.machine = platform.ThisMachine
	}
	if h.sharedFileSystem == nil {
		h.sharedFileSystem = env.Files().SharedKind
	}
	if env.Clock != nil {
		h.clock, h.clockLag = env.Clock, env.Clock.Lag
	}
	if h.clock == nil {
		h.clock, h.clockMayStop = environment.SystemClock(leases), leases && h.machine() != platform.Physical
	}
	if h.clockLag == nil {
		h.clockLag = environment.SystemClock(false).Lag
	}
	if h.dial == nil {
		h.dial = env.DialPeer
	}
	if h.disk == nil {
		h.disk = func(d *osfile.Directory) disk { return osfile.NewWorker(d) }
	}
	h.probeRelease()
	if h.newestClusterVersion == 0 {
		h.newestClusterVersion = protocol.NewestFeatureLevel
	}
}
