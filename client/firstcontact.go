package client

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"time"

	"google.golang.org/grpc/codes"

	"github.com/driftless-raft/driftless/api"
	"github.com/driftless-raft/driftless/internal/protocol"
)

// surveyTimeout is how long a new client waits for silent servers once one has answered, unless most already agree.
const surveyTimeout = 500 * time.Millisecond

// acceptCluster notes the cluster that a server has named, and returns an error unless that is the client's. A client
// without a cluster chooses one first: the server that answers first may be at a reused address.
func (s *server) acceptCluster(ctx context.Context, named uint64) *Error {
	if named == 0 {
		return nil
	}
	if s.servers.cluster.Load() == 0 {
		// The choice outlasts the request: otherwise requests with short deadlines would never get one.
		chosen := make(chan *Error, 1)
		if !s.servers.start(func() { chosen <- s.chooseCluster(named) }) {
			return undecided()
		}
		select {
		case refusal := <-chosen:
			if refusal != nil {
				return refusal
			}
		case <-ctx.Done():
			return undecided()
		}
	}
	s.servers.confirmCluster(named)
	if own := s.servers.cluster.Load(); own != named {
		return wrongCluster(named, own)
	}
	return nil
}

// chooseCluster gives the client the cluster of most servers, unless it has got one meanwhile.
func (s *server) chooseCluster(named uint64) *Error {
	chosen, rival := mostFrequent(s.survey(s.servers.context, named))
	switch {
	case s.servers.context.Err() != nil: // answers may be missing
		return undecided()
	case rival != 0:
		return &Error{Reason: protocol.WrongCluster, code: codes.FailedPrecondition, final: true, Message: fmt.Sprintf(
			"the servers are evenly split between cluster %016x and cluster %016x: list only the servers of one cluster", min(chosen, rival), max(chosen, rival))}
	}
	s.servers.confirmCluster(cmp.Or(chosen, named))
	return nil
}

// undecided returns the error of a request that ends before the client has chosen its cluster.
func undecided() *Error {
	return &Error{Message: "not all servers have named their cluster yet", code: codes.DeadlineExceeded}
}

// survey counts how many of [Config.Servers] answer for each cluster. This server has already named its own.
func (s *server) survey(ctx context.Context, named uint64) map[uint64]int {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	defer time.AfterFunc(surveyTimeout, cancel).Stop()
	s.servers.mutex.Lock()
	known := slices.DeleteFunc(slices.Clone(s.servers.known), func(other *server) bool { return !other.configured })
	s.servers.mutex.Unlock()
	clusters, asked := make(chan uint64, len(known)), 0
	for _, other := range known {
		ask := func() {
			answer, _ := other.direct().status(ctx, &api.StatusRequest{}) // 0 without one
			clusters <- answer.GetCluster()
		}
		if other == s {
			ask = func() { clusters <- named }
		}
		if s.servers.start(ask) {
			asked++
		}
	}
	belong := map[uint64]int{}
	for range asked {
		if cluster := <-clusters; cluster != 0 {
			belong[cluster]++
			if belong[cluster] > asked/2 {
				break
			}
		}
	}
	return belong
}

// mostFrequent returns the cluster with the most servers, and another with as many or 0.
func mostFrequent(belong map[uint64]int) (most, rival uint64) {
	for cluster, count := range belong {
		if count > belong[most] {
			most, rival = cluster, 0
		} else if count == belong[most] {
			rival = cluster
		}
	}
	return most, rival
}

// wrongCluster returns the error with which a server refuses a request for another cluster.
func wrongCluster(ofServer, requested uint64) *Error {
	return &Error{Reason: protocol.WrongCluster, code: codes.FailedPrecondition, cluster: ofServer, Message: fmt.Sprintf(
		"this server belongs to cluster %016x, and the request is for cluster %016x", ofServer, requested)}
}
