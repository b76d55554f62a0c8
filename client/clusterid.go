package client

import (
	"time"

	"google.golang.org/grpc/connectivity"

	"github.com/driftless-raft/driftless/api"
	"github.com/driftless-raft/driftless/internal/protocol"
)

// A client belongs to one cluster: [Config.Cluster], or else that of most servers that answer at first. Its requests name the
// cluster, and servers of other clusters refuse them. So while the client's own cluster can be reached, an address
// that now belongs to another cluster does no harm.
//
// If no server of the cluster is left, and most of [Config.Servers] belong to one other cluster, the cluster was
// replaced, for example by a restore. The client then changes to the new one: its sessions end, its watches end with
// FORGOTTEN, and changes that depend on a revision of the old cluster are refused. While the client's own servers
// are unreachable only for a moment, an address that has long belonged to another cluster does not make it change.

// confirmCluster notes the cluster of a server that has answered. 0: it has not named one.
func (s *servers) confirmCluster(cluster uint64) {
	if cluster == 0 || s.cluster.Load() == cluster && !s.clusterRefused.Load() {
		return
	}
	s.mutex.Lock()
	defer s.mutex.Unlock()
	if s.cluster.CompareAndSwap(0, cluster) || s.cluster.Load() == cluster {
		s.clearRefusals()
	}
}

// clearRefusals forgets which servers have refused the client.
func (s *servers) clearRefusals() {
	for _, known := range s.known {
		known.outsideCluster, known.otherCluster = false, 0
	}
	s.clusterRefused.Store(false)
}

// handleClusterRefusal handles the refusal of a server that belongs to another cluster, or to none. Once all servers refuse
// the client, it changes to the successor of its cluster, or the refusal is final. Unreachable servers count as well, but
// only after a while.
func (s *servers) handleClusterRefusal(asked *server, failure *Error) {
	own := s.cluster.Load()
	otherCluster := failure.cluster != 0 && failure.cluster != own && own != 0
	if !otherCluster && (failure.Reason != protocol.NoCluster || s.clusterFixed) {
		return
	}
	if failure.Reason == protocol.NotAllowed { // The rules of another cluster say nothing about the client's.
		unknown := failure.Unknown
		*failure = *wrongCluster(failure.cluster, own)
		failure.Unknown = unknown
	}
	s.mutex.Lock()
	defer s.mutex.Unlock()
	if !s.clusterRefused.Swap(true) {
		s.clusterRefusedSince = time.Now()
	}
	asked.outsideCluster, asked.otherCluster = true, failure.cluster
	if asked.connection.GetState() == connectivity.TransientFailure { // a server of 0.6.0 answers what it should forward
		asked.otherCluster = 0
	}
	for _, known := range s.known {
		gone := known.connection.GetState() == connectivity.TransientFailure && time.Since(s.clusterRefusedSince) > requestTimeout
		if !known.outsideCluster && !gone {
			return
		}
	}
	if own == 0 || s.clusterFixed {
		failure.final = true
		s.clearRefusals()
	} else if next := s.successor(); next != 0 && !s.addMembers(own) { // without one, a client that had a cluster waits
		s.cluster.CompareAndSwap(own, next)
		s.clearRefusals()
	}
}

// noteMembers keeps the members that a status lists.
func (s *servers) noteMembers(answer *api.StatusResponse) {
	s.mutex.Lock()
	defer s.mutex.Unlock()
	if len(answer.GetMembers()) > 0 {
		s.members[answer.GetCluster()] = answer.GetMembers()
	}
}

// learnMembers asks the server for the members of its cluster unless a status has listed them, and does not wait.
func (s *server) learnMembers(cluster uint64) {
	s.servers.mutex.Lock()
	listed := s.servers.members[cluster] != nil
	s.servers.mutex.Unlock()
	if cluster != 0 && !listed {
		s.servers.start(func() { _, _ = s.servers.identify(s.servers.context, s.connection) }) // the next stream asks again
	}
}

// addMembers makes the members of a cluster known, and reports whether any was not. [Config.Servers] may list only some,
// whose addresses were reused while the cluster continues. The caller holds the mutex.
func (s *servers) addMembers(cluster uint64) bool {
	before := len(s.known)
	for _, m := range s.members[cluster] {
		if address := m.GetClientAddress(); address != "" {
			_, _ = s.atLocked(address) // nothing answers at an invalid one
		}
	}
	return len(s.known) > before
}

// successor returns the other cluster that most of [Config.Servers] belong to, or 0. The caller holds the mutex.
func (s *servers) successor() uint64 {
	configured, belong := 0, map[uint64]int{}
	for _, known := range s.known {
		if known.configured {
			configured++
			belong[known.otherCluster]++
		}
	}
	for cluster, count := range belong {
		if count > configured/2 {
			return cluster
		}
	}
	return 0
}
