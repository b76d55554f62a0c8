//go:build !linux

package environment

import "github.com/driftless-raft/driftless/raft"

// On other systems than Linux there is no such clock here, and the core refuses to hold leases.
const hasBootTime = false

func bootTime() raft.Instant { return 1 }
