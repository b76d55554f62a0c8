package servicetest

import (
	"crypto/tls"
	"testing"

	"github.com/driftless-raft/driftless/raft"
	"github.com/driftless-raft/driftless/service"
)

// Trio is the name that [Cluster] had in release 0.6.0.
//
// Deprecated: use [Cluster].
type Trio = Cluster

// Patience is the name that [Timeout] had in release 0.6.0.
//
// Deprecated: use [Timeout].
const Patience = Timeout

// Found is the name that [StartCluster] had in release 0.6.0.
//
// Deprecated: use [StartCluster].
func Found(t testing.TB, settings *tls.Config, adapt func(raft.ID, *service.Config)) *Cluster {
	t.Helper()
	return StartCluster(t, settings, adapt)
}
