// Package memhosts is the cluster of machines on which tests run servers: a disk in memory for each, one network between
// them, and virtual time. It imports no server, so that the tests within package server can use it. Package memcluster
// runs services on it.
package memhosts

import (
	"fmt"
	"net"
	"sync"

	"github.com/driftless-raft/driftless/internal/environment"
	"github.com/driftless-raft/driftless/internal/harness/memfs"
	"github.com/driftless-raft/driftless/internal/harness/memnet"
	"github.com/driftless-raft/driftless/raft"
)

// Host returns the IP address of a machine. It is reserved for documentation (RFC 5737).
func Host(id raft.ID) string { return fmt.Sprint("192.0.2.", uint32(id)) }

// Address returns a server's address for clients.
func Address(id raft.ID) string { return Host(id) + ":7400" }

// PeerAddress returns a server's address for peers.
func PeerAddress(id raft.ID) string { return Host(id) + ":7300" }

// Hosts are machines with the numbers 1 to 254. Each exists from its first use.
type Hosts struct {
	Network *memnet.Network

	mutex sync.Mutex
	disks map[raft.ID]*memfs.Disk
}

// New returns machines with empty disks. It is called within virtualtime.Test.
func New() *Hosts { return &Hosts{Network: memnet.New(), disks: map[raft.ID]*memfs.Disk{}} }

// Disk returns a machine's disk, which outlives its processes.
func (h *Hosts) Disk(id raft.ID) *memfs.Disk {
	h.mutex.Lock()
	defer h.mutex.Unlock()
	if h.disks[id] == nil {
		h.disks[id] = memfs.New(uint64(id))
	}
	return h.disks[id]
}

// Environment returns the environment of a new process on a machine.
func (h *Hosts) Environment(id raft.ID) environment.Environment {
	process := h.Network.Process(Host(id))
	return environment.Environment{
		FileSystem: h.Disk(id).Mount(),
		Dialer:     process.Dial,
		Listener:   func(address string) (net.Listener, error) { return process.Listen(address), nil },
		Clock:      environment.NewVirtualClock(),
	}
}
