package server

import (
	"errors"

	"github.com/driftless-raft/driftless/internal/platform"
	"github.com/driftless-raft/driftless/internal/problems"
)

var errClockMayStop = errors.New("it may be a virtual machine, whose clock can stop while it is paused or migrated. " +
	"Lease reads are served as linearizable ones; if that never happens to this machine, set trust-vm-clock")

// distrustsClock reports whether lease reads must be served as linearizable reads, because this server's clock may
// stop. A leader whose clock has stopped would use its lease after another leader was elected. The clocks of the other
// voters don't matter here, because a voter whose clock has stopped only protects its leader for longer.
func (c *Config) distrustsClock() bool {
	return c.LeaseReads && c.host.clockMayStop && !c.TrustVMClock
}

// clockErrorPPM returns the bound on clock errors for the core, which is the configured drift plus the rate at which a
// time service may slew a clock.
func (c *Config) clockErrorPPM() uint32 {
	return min(c.MaxClockErrorPPM+platform.MaxSlewPPM, clockErrorPPMMax)
}

// warnOfPlatform reports a problem if the server can't rely on this computer's clock, or on the locks of its file
// system.
func (c *Config) warnOfPlatform() {
	if c.distrustsClock() {
		c.problems.Set(problems.NoLease, "clock", "this machine", errClockMayStop)
	}
	if kind := c.host.sharedFileSystem(c.Directory); kind != "" {
		c.problems.Set(problems.SharedFileSystem, "", kind, "use a local disk or a block volume: "+
			"only the file system's locks keep a second machine out, and they can be off or expire")
	}
}
