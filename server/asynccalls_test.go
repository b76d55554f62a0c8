package server_test

import (
	"errors"
	"testing"

	"github.com/driftless-raft/driftless/raft"
	"github.com/driftless-raft/driftless/server"
	"github.com/driftless-raft/driftless/statemachine/register"
)

func TestCallsRunInOrderAndAreAllAnswered(t *testing.T) {
	c := startCluster(t, 1)
	leader := c.leader()
	over := make(chan *server.Call, 2000)
	all := leader.Calls(func(calls []*server.Call) {
		for _, call := range calls {
			over <- call
		}
	})
	calls := make([]*server.Call, 1000)
	for i := range calls {
		var command [register.CommandBytes]byte
		calls[i] = &server.Call{Command: command[:register.PutAdd(command[:], 3, 1)], Of: uint64(i + 1)}
	}
	all.Start(calls[:400])
	all.Start(calls[400:])
	for range calls {
		call := <-over
		if _, value := register.ParseResponse(call.Response); call.Err != nil || value != call.Of {
			t.Fatalf("call %v was answered with %d, %v", call.Of, value, call.Err)
		}
	}
	var seen uint64
	all.Start([]*server.Call{{Mode: raft.Linearizable, Look: func() {
		var question [2]byte
		_, seen = register.ParseResponse(c.machines[1].Query(question[:register.PutRead(question[:], 3)]))
	}}})
	if call := <-over; call.Err != nil || seen != uint64(len(calls)) {
		t.Errorf("after %d additions a read saw %d, %v", len(calls), seen, call.Err)
	}
}

func TestACallThatIsStartedAgainDoesWhatItSaysNow(t *testing.T) {
	c := startCluster(t, 1)
	over := make(chan *server.Call, 1)
	all := c.leader().Calls(func(calls []*server.Call) { over <- calls[0] })
	var buffer [register.CommandBytes]byte
	add, call := buffer[:register.PutAdd(buffer[:], 3, 1)], &server.Call{}
	for i, step := range []struct {
		command []byte
		look    func()
		value   uint64
		err     error
	}{{nil, func() {}, 0, nil}, {add, nil, 1, nil}, {nil, nil, 0, nil}, {make([]byte, 2<<20), nil, 0, server.ErrTooLarge}, {add, nil, 2, nil}} {
		call.Command, call.Look = step.command, step.look
		all.Start([]*server.Call{call})
		<-over
		if _, value := register.ParseResponse(call.Response); value != step.value || !errors.Is(call.Err, step.err) {
			t.Fatalf("use %d was answered with %d, %v; want %d, %v", i, value, call.Err, step.value, step.err)
		}
	}
}

func TestOnlyTheCallThatIsTooLongIsRefused(t *testing.T) {
	c := startCluster(t, 1)
	over := make(chan *server.Call, 2)
	all := c.leader().Calls(func(calls []*server.Call) {
		for _, call := range calls {
			over <- call
		}
	})
	all.Start([]*server.Call{{Command: make([]byte, 2<<20), Of: "long"}, {Command: []byte{0}, Of: "short"}})
	for range 2 {
		if call := <-over; (call.Of == "long") != errors.Is(call.Err, server.ErrTooLarge) {
			t.Errorf("the %v one: %v", call.Of, call.Err)
		}
	}
}

func TestRequestsToAClosedServerFail(t *testing.T) {
	c := startCluster(t, 1)
	leader := c.leader()
	if err := leader.Close(t.Context()); err != nil {
		t.Fatal(err)
	}
	over := make(chan *server.Call, 1)
	all := leader.Calls(func(calls []*server.Call) { over <- calls[0] })
	for range 70_000 { // more than may wait
		if err := leader.Read(t.Context(), raft.Stale, func() {}); !errors.Is(err, server.ErrClosed) {
			t.Fatal(err)
		}
		all.Start([]*server.Call{{Command: []byte{0}}})
		if call := <-over; !errors.Is(call.Err, server.ErrClosed) {
			t.Fatal(call.Err)
		}
	}
}

func TestACallThatIsStillInFlightIsNotStartedAgain(t *testing.T) {
	c := startCluster(t, 1)
	leader, call := c.leader(), &server.Call{Command: []byte{0}}
	defer func() {
		if recover() == nil {
			t.Error("a call was started twice")
		}
	}()
	leader.Calls(func([]*server.Call) {}).Start([]*server.Call{call, call})
}
