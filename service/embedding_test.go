package service_test

import (
	"errors"
	"strings"
	"testing"
	"time"

	"github.com/driftless-raft/driftless/api"
	"github.com/driftless-raft/driftless/raft"
	"github.com/driftless-raft/driftless/server"
	"github.com/driftless-raft/driftless/service"
	"github.com/driftless-raft/driftless/service/internal/expect"
	"github.com/driftless-raft/driftless/service/internal/fixtures"
	"github.com/driftless-raft/driftless/service/internal/hosted"
	"github.com/driftless-raft/driftless/statemachine"
	"github.com/driftless-raft/driftless/statemachine/kv"
)

func TestTheServerOfAServiceRefusesCommandsThatLackTheServicesHeader(t *testing.T) {
	for _, adapt := range []func(raft.ID, *service.Config){
		fixtures.ShortLog, fixtures.ShortLogAnd(func(c *service.Config) { c.Machine = kv.New(1) }),
	} {
		fixtures.WithCluster(t, 1, adapt, func(c *fixtures.Cluster) {
			s, answered := c.Services[1].Server(), make(chan error, 1)
			calls := s.Calls(func(calls []*server.Call) { answered <- calls[0].Err })
			_, proposed := s.Propose(c.Ctx, []byte{hosted.DirectCommand})
			calls.Start([]*server.Call{{Command: []byte{hosted.DirectCommand}}})
			copied := <-answered
			calls.Start([]*server.Call{{Command: []byte{0, hosted.DirectCommand}, FirstByteReserved: true}})
			for i, err := range []error{proposed, copied, <-answered} {
				if refused, is := errors.AsType[*server.Error](err); !is || refused.Unknown ||
					!strings.Contains(err.Error(), "use package client") {
					c.Errorf("command %d: %v", i, err)
				}
			}
			calls.Start([]*server.Call{{Read: func() {}}})
			expect.Success(c, <-answered)
			_, barrier := s.Propose(c.Ctx, nil)
			expect.Success(c, barrier)
		})
	}
}

// An indexMachine notes the indexes of the commands that it applies.
type indexMachine struct {
	statemachine.Machine
	applied []raft.Index
}

func (m *indexMachine) Apply(index raft.Index, command []byte) []byte {
	m.applied = append(m.applied, index)
	return m.Machine.Apply(index, command)
}

func TestTheNextProgramRepeatsNoCommandThatAClosedServiceHasAnswered(t *testing.T) {
	var machine *indexMachine
	fixtures.WithCluster(t, 1, fixtures.ShortLogAnd(func(c *service.Config) {
		machine = &indexMachine{Machine: kv.New(1)}
		c.Machine = machine
	}), func(c *fixtures.Cluster) {
		expect.Success(c, expect.ErrOf(fixtures.RequestsOf(c.Services[1]).Apply(c.Ctx, &api.ApplyRequest{Command: []byte("rejected")})))
		expect.Success(c, c.Services[1].Close(c.Ctx))
		c.Start(1)
		expect.Success(c, c.Services[c.Leader()].Server().Read(c.Ctx, raft.Linearizable, func() {
			if len(machine.applied) > 0 {
				c.Errorf("the commands %v were applied again", machine.applied)
			}
		}))
	})
}

func TestASnapshotOfACustomMachineCoversAllThatWasAcknowledgedOrIsRefused(t *testing.T) {
	fixtures.WithCluster(t, 3, fixtures.ShortLogAnd(func(c *service.Config) { c.Machine = kv.New(1) }), func(c *fixtures.Cluster) {
		leader, follower := c.Leader(), c.Follower()
		c.Isolate(follower)
		expect.Success(c, expect.ErrOf(fixtures.RequestsOf(c.Services[leader]).Apply(c.Ctx, &api.ApplyRequest{Command: []byte("a")})))
		if taken, err := fixtures.ClusterServerOf(c, follower).Snapshot(fixtures.WithTimeout(c, time.Minute), nil); err == nil {
			c.Errorf("a server that lacks a command has a snapshot at %d", taken.GetIndex())
		}
		acknowledged := c.Status(leader).Applied
		if taken, err := fixtures.ClusterServerOf(c, leader).Snapshot(c.Ctx, nil); err != nil || taken.GetIndex() < uint64(acknowledged) {
			c.Errorf("got %v, %v; want index %d", taken, err, acknowledged)
		}
	})
}
