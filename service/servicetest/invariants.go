package servicetest

import (
	"runtime/debug"

	"github.com/driftless-raft/driftless/internal/harness/leaks"
	"github.com/driftless-raft/driftless/internal/harness/memcluster"
	"github.com/driftless-raft/driftless/service"
)

// checksInvariants reports whether the running test is one of this module. Those of other modules were not written to
// meet the invariants.
func checksInvariants() bool {
	build, known := debug.ReadBuildInfo()
	return known && build.Main.Path == "github.com/driftless-raft/driftless"
}

// expectInvariants has the end of the test check the cluster.
func (c *Cluster) expectInvariants() {
	if !checksInvariants() {
		return
	}
	leaks.Check(c.TB)
	c.unchecked = true
}

// stopAtEnd stops a service at the end of the test. The first call checks the cluster while all of it still runs.
func (c *Cluster) stopAtEnd(s *service.Service) {
	if c.unchecked {
		c.unchecked = false
		memcluster.ExpectIdleAndEqual(c.TB, c.Services)
	}
	c.kill(s)
	if checksInvariants() {
		memcluster.ExpectNoConnections(c.TB, s)
	}
}
