//go:build !linux

package environment

import "github.com/driftless-raft/driftless/raft"

// hasBootTime is false because only on Linux is a clock used that counts suspended time. Without such a clock, the core
// refuses to hold leases.
const hasBootTime = false

func bootTime() raft.Instant { return 1 }
