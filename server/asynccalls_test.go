package server

import (
	"context"
	"errors"
	"fmt"
	"testing"

	"github.com/driftless-raft/driftless/internal/sim/register"
	"github.com/driftless-raft/driftless/raft"
)

func TestCallsRunInOrderAndAreAllAnswered(t *testing.T) {
	withProgram(t, 1, program{newMachine: newRegisters}, func(ctx context.Context, c *testCluster) error {
		leader := c.leader(ctx).server
		over := make(chan *Call, 2000)
		all := leader.Calls(func(calls []*Call) {
			for _, call := range calls {
				over <- call
			}
		})
		calls := make([]*Call, 1000)
		for i := range calls {
			var command [register.CommandBytes]byte
			calls[i] = &Call{Command: command[:register.PutAdd(command[:], 3, 1)], Of: uint64(i + 1)}
		}
		all.Start(calls[:400])
		all.Start(calls[400:])
		for range calls {
			call := <-over
			if _, value := register.ParseResponse(call.Response); call.Err != nil || value != call.Of {
				return fmt.Errorf("call %v was answered with %d, %w", call.Of, value, call.Err)
			}
		}
		var seen uint64
		all.Start([]*Call{{Mode: raft.Linearizable, Read: func() {
			var question [2]byte
			_, seen = register.ParseResponse(c.at(1).machine.Query(question[:register.PutRead(question[:], 3)]))
		}}})
		if call := <-over; call.Err != nil || seen != uint64(len(calls)) {
			t.Errorf("after %d additions a read saw %d, %v", len(calls), seen, call.Err)
		}
		return nil
	})
}

func TestACallThatIsStartedAgainDoesWhatItSaysNow(t *testing.T) {
	withProgram(t, 1, program{newMachine: newRegisters}, func(ctx context.Context, c *testCluster) error {
		over := make(chan *Call, 1)
		all := c.leader(ctx).server.Calls(func(calls []*Call) { over <- calls[0] })
		var buffer [register.CommandBytes]byte
		add, call := buffer[:register.PutAdd(buffer[:], 3, 1)], &Call{}
		for i, step := range []struct {
			command []byte
			look    func()
			value   uint64
			err     error
		}{
			{nil, func() {}, 0, nil},
			{add, nil, 1, nil},
			{nil, nil, 0, nil},
			{make([]byte, 2<<20), nil, 0, ErrTooLarge},
			{add, nil, 2, nil},
		} {
			call.Command, call.Read = step.command, step.look
			all.Start([]*Call{call})
			<-over
			if _, value := register.ParseResponse(call.Response); value != step.value || !errors.Is(call.Err, step.err) {
				return fmt.Errorf("use %d was answered with %d, %w; want %d, %w", i, value, call.Err, step.value, step.err)
			}
		}
		return nil
	})
}

func TestOnlyTheCallThatIsTooLongIsRefused(t *testing.T) {
	withProgram(t, 1, program{newMachine: newRegisters}, func(ctx context.Context, c *testCluster) error {
		over := make(chan *Call, 2)
		all := c.leader(ctx).server.Calls(func(calls []*Call) {
			for _, call := range calls {
				over <- call
			}
		})
		all.Start([]*Call{{Command: make([]byte, 2<<20), Of: "long"}, {Command: []byte{0}, Of: "short"}})
		for range 2 {
			if call := <-over; (call.Of == "long") != errors.Is(call.Err, ErrTooLarge) {
				t.Errorf("the %v one: %v", call.Of, call.Err)
			}
		}
		return nil
	})
}

func TestRequestsToAClosedServerFail(t *testing.T) {
	withProgram(t, 1, program{newMachine: newRegisters}, func(ctx context.Context, c *testCluster) error {
		leader := c.leader(ctx).server
		if err := leader.Close(ctx); err != nil {
			return err
		}
		over := make(chan *Call, 1)
		all := leader.Calls(func(calls []*Call) { over <- calls[0] })
		for range 70_000 { // more than may wait
			if err := leader.Read(ctx, raft.Stale, func() {}); !errors.Is(err, ErrClosed) {
				return fmt.Errorf("a read: got %w, want %w", err, ErrClosed)
			}
			all.Start([]*Call{{Command: []byte{0}}})
			if call := <-over; !errors.Is(call.Err, ErrClosed) {
				return fmt.Errorf("a call: got %w, want %w", call.Err, ErrClosed)
			}
		}
		return nil
	})
}

func TestACallThatIsStillInFlightIsNotStartedAgain(t *testing.T) {
	withProgram(t, 1, program{newMachine: newRegisters}, func(ctx context.Context, c *testCluster) error {
		leader, call := c.leader(ctx).server, &Call{Command: []byte{0}}
		defer func() {
			if recover() == nil {
				t.Error("a call was started twice")
			}
		}()
		leader.Calls(func([]*Call) {}).Start([]*Call{call, call})
		return nil
	})
}
