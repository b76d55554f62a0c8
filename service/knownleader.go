package service

import (
	"context"
	"fmt"
	"sync"
	"time"

	"github.com/driftless-raft/driftless/raft"
	"github.com/driftless-raft/driftless/server"
)

// A leader that is suspended, or whose machine has lost its power, keeps its connections open and answers nothing.
// So a request that was forwarded to it ends soon after this server knows of another leader. By then, a leader that
// merely stepped down has answered.
const (
	leaderCheckInterval = 250 * time.Millisecond // how often forwarded requests check who leads
	formerLeaderTimeout = time.Second            // how long a replaced leader may still answer
)

// A knownLeader is the leader as this server knows it. Concurrent requests share one status check.
type knownLeader struct {
	mutex   sync.Mutex
	checked time.Time
	address string // the leader's client address; empty: unknown
}

func (v *knownLeader) check(ctx context.Context, s *server.Server) string {
	v.mutex.Lock()
	defer v.mutex.Unlock()
	if time.Since(v.checked) < leaderCheckInterval/2 {
		return v.address
	}
	if status, err := s.Status(ctx); err == nil {
		v.checked, v.address = time.Now(), leaderAddress(&status)
	}
	return v.address
}

// leaderAddress returns the leader's client address, or nothing if it is unknown.
func leaderAddress(status *server.Status) string {
	for i := range status.Members {
		if status.Leader != (raft.Member{}) && status.Members[i].Member == status.Leader {
			return status.Members[i].ClientAddress
		}
	}
	return ""
}

// whileLeading returns a context for a request to the leader at an address. It ends some time after another server
// has become the leader, with a cause that names both.
func (h *host) whileLeading(ctx context.Context, address string) (context.Context, context.CancelFunc) {
	return untilReplaced(ctx, address, func(ctx context.Context) string { return h.leader.check(ctx, h.server) })
}

func untilReplaced(ctx context.Context, address string, check func(context.Context) string) (context.Context, context.CancelFunc) {
	ctx, end := context.WithCancelCause(ctx)
	go func() { // it ends with the context
		replaced := time.Time{}
		for {
			select {
			case <-ctx.Done():
				return
			case <-time.After(leaderCheckInterval):
			}
			switch leader := check(ctx); {
			case leader == "" || leader == address:
				replaced = time.Time{}
			case replaced.IsZero():
				replaced = time.Now()
			case time.Since(replaced) >= formerLeaderTimeout:
				end(fmt.Errorf("%s does not answer, and the server at %s leads now", address, leader))
			}
		}
	}()
	return ctx, func() { end(nil) }
}
