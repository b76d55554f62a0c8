package clientconn

import (
	"context"
	"testing"
	"time"

	"google.golang.org/grpc/connectivity"

	"github.com/driftless-raft/driftless/internal/harness/virtualtime"
)

const idle, connecting, ready = connectivity.Idle, connectivity.Connecting, connectivity.Ready

// A scriptedConnection goes through its states, and stays in the last. It leaves Idle only after Connect.
type scriptedConnection struct {
	states []connectivity.State
	told   bool
}

func (s *scriptedConnection) Connect()                     { s.told = true }
func (s *scriptedConnection) GetState() connectivity.State { return s.states[0] }

func (s *scriptedConnection) WaitForStateChange(ctx context.Context, from connectivity.State) bool {
	if len(s.states) == 1 || from == idle && !s.told {
		<-ctx.Done()
		return false
	}
	s.states, s.told = s.states[1:], false
	return true
}

func TestConnectDoesNotWaitForAConnectionThatHasFallenBackToIdle(t *testing.T) {
	for _, c := range []struct {
		states []connectivity.State
		open   bool
		took   time.Duration
	}{
		{[]connectivity.State{ready}, true, 0},
		{[]connectivity.State{idle, connecting, ready}, true, 0},
		{[]connectivity.State{connecting, idle, connecting, ready}, true, 0},
		{[]connectivity.State{idle, connecting, idle, ready}, false, 0},
		{[]connectivity.State{idle}, false, idleTimeout},
		{[]connectivity.State{idle, connecting, connectivity.TransientFailure}, false, 0},
		{[]connectivity.State{connectivity.Shutdown}, false, 0},
		{[]connectivity.State{connecting}, false, time.Minute},
	} {
		virtualtime.Test(t, func(t *testing.T) {
			ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
			defer cancel()
			begun := time.Now()
			if open := Connect(ctx, &scriptedConnection{states: c.states}); open != c.open || time.Since(begun) != c.took {
				t.Errorf("%v: got %t after %v", c.states, open, time.Since(begun))
			}
		})
	}
}
