package server

import (
	"errors"

	"github.com/driftless-raft/driftless/internal/platform"
	"github.com/driftless-raft/driftless/internal/problems"
)

var errClockMayStop = errors.New("it may be a virtual machine, whose clock can stop while it is paused or migrated. " +
	"Lease reads are served as linearizable ones; if that never happens to this machine, set trust-vm-clock")

// distrustsClock reports whether lease reads must be served as linearizable ones. A leader whose clock has stopped would
// use its lease after another leader was elected. A voter whose clock has stopped only protects its leader for longer.
func (c *Config) distrustsClock() bool {
	return c.LeaseReads && c.host.clockMayStop && !c.TrustVMClock
}

// clockErrorPPM returns the bound for the core: the configured drift, and what a time service may add to it. Only the
// leader's bound counts, so it also covers voters of earlier releases.
func (c *Config) clockErrorPPM() uint32 {
	const largest = 999_999
	if c.MaxClockErrorPPM > largest {
		return c.MaxClockErrorPPM // the core refuses it
	}
	return min(c.MaxClockErrorPPM+platform.MaxSlewPPM, largest)
}

// warnOfPlatform logs what the server can't rely on here.
func (c *Config) warnOfPlatform() {
	if c.distrustsClock() {
		c.problems.Set(problems.NoLease, "clock", "this machine", errClockMayStop)
	}
	if kind := c.host.sharedFileSystem(c.Directory); kind != "" {
		c.problems.Set(problems.SharedFileSystem, "", kind, "use a local disk or a block volume: "+
			"only the file system's locks keep a second machine out, and they can be off or expire")
	}
}
