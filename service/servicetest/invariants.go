package servicetest

import (
	"runtime/debug"

	"github.com/driftless-raft/driftless/internal/harness/leaks"
	"github.com/driftless-raft/driftless/internal/harness/memcluster"
	"github.com/driftless-raft/driftless/service"
)

// checksInvariants reports whether the running test belongs to the Driftless module. The tests of other modules are not
// checked, because they were not written to meet the invariants.
func checksInvariants() bool {
	build, known := debug.ReadBuildInfo()
	return known && build.Main.Path == "github.com/driftless-raft/driftless"
}

// expectInvariants arranges for the end of the test to check that nothing has leaked, and that the servers are idle and
// have equal states.
func (c *Cluster) expectInvariants() {
	if !checksInvariants() {
		return
	}
	leaks.Check(c.TB)
	c.unchecked = true
}

// stopAtEnd stops a service at the end of the test. Its first call checks the cluster's invariants, before any service
// has been stopped by the cleanup.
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
