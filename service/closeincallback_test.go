package service_test

import (
	"context"
	"testing"
	"time"

	"github.com/driftless-raft/driftless/api"
	"github.com/driftless-raft/driftless/raft"
	"github.com/driftless-raft/driftless/service"
	"github.com/driftless-raft/driftless/service/internal/expect"
	"github.com/driftless-raft/driftless/service/internal/fixtures"
	"github.com/driftless-raft/driftless/statemachine"
	"github.com/driftless-raft/driftless/statemachine/kv"
)

// A hookedMachine calls a function in Apply.
type hookedMachine struct {
	statemachine.Machine
	hook func()
}

func (m *hookedMachine) Apply(index raft.Index, command []byte) []byte {
	m.hook()
	return m.Machine.Apply(index, command)
}

// withHook runs a test with services that call a function from Apply and from Config.Query.
func withHook(t *testing.T, size int, test func(c *fixtures.Cluster, hook *func())) {
	t.Helper()
	var hook func()
	fixtures.WithCluster(t, size, func(_ raft.ID, c *service.Config) {
		c.Machine = &hookedMachine{kv.New(1), func() { hook() }}
		c.Query = func(context.Context, []byte) []byte {
			hook()
			return nil
		}
	}, func(c *fixtures.Cluster) { test(c, &hook) })
}

var callbackTriggers = map[string]func(ctx context.Context, c *fixtures.Cluster){
	"Apply": func(ctx context.Context, c *fixtures.Cluster) { _, _ = c.Services[1].Apply(ctx, []byte("command")) },
	"Config.Query": func(ctx context.Context, c *fixtures.Cluster) {
		_, _ = api.NewMachineClient(c.Dial(1)).Query(ctx, &api.QueryRequest{})
	},
}

func TestCloseFromACallbackReturnsAndEndsTheService(t *testing.T) {
	for name, trigger := range callbackTriggers {
		t.Run(name, func(t *testing.T) {
			withHook(t, 1, func(c *fixtures.Cluster, hook *func()) {
				s := c.Services[1]
				*hook = func() { _ = s.Close(context.Background()) }
				trigger(c.Ctx, c)
				expect.Success(c, s.Wait())
				time.Sleep(time.Minute) // Virtual time would stop while a second Close waits for the first.
				expect.Success(c, s.Close(c.Ctx))
			})
		})
	}
}

func TestCloseWaitsForASlowCallbackAfterItsDeadline(t *testing.T) {
	for name, trigger := range callbackTriggers {
		t.Run(name, func(t *testing.T) {
			withHook(t, 1, func(c *fixtures.Cluster, hook *func()) {
				*hook = func() { time.Sleep(time.Minute) }
				begun := time.Now()
				trigger(fixtures.WithTimeout(c, time.Second), c)
				c.Kill(1)
				got := time.Since(begun)
				if got < time.Minute {
					c.Errorf("got the end of Close after %v, want a minute or more", got)
				}
			})
		})
	}
}

func TestCloseFromTheQueryOfAnotherServiceWaitsAsUsual(t *testing.T) {
	withHook(t, 3, func(c *fixtures.Cluster, hook *func()) {
		closed := make(chan error, 1)
		*hook = func() { closed <- c.Services[2].Close(c.Ctx) }
		callbackTriggers["Config.Query"](c.Ctx, c)
		expect.Success(c, <-closed)
	})
}
