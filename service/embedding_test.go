package service

import (
	"errors"
	"strings"
	"testing"
	"time"

	"github.com/driftless-raft/driftless/api"
	"github.com/driftless-raft/driftless/raft"
	"github.com/driftless-raft/driftless/server"
	"github.com/driftless-raft/driftless/statemachine"
	"github.com/driftless-raft/driftless/statemachine/kv"
)

func TestTheServerOfAServiceRefusesCommandsThatLackTheServicesHeader(t *testing.T) {
	for _, adapt := range []func(raft.ID, *Config){shortLog, shortLogAnd(func(c *Config) { c.Machine = kv.New(1) })} {
		WithCluster(t, 1, adapt, func(c *VirtualCluster) {
			s, answered := c.Services[1].Server(), make(chan error, 1)
			calls := s.Calls(func(calls []*server.Call) { answered <- calls[0].Err })
			_, proposed := s.Propose(c.Ctx, []byte{directCommand})
			calls.Start([]*server.Call{{Command: []byte{directCommand}}})
			copied := <-answered
			calls.Start([]*server.Call{{Command: []byte{0, directCommand}, FirstByteReserved: true}})
			for i, err := range []error{proposed, copied, <-answered} {
				if refused, is := errors.AsType[*server.Error](err); !is || refused.Unknown || !strings.Contains(err.Error(), "use package client") {
					c.Errorf("command %d: %v", i, err)
				}
			}
			calls.Start([]*server.Call{{Look: func() {}}})
			mustSucceed(c, <-answered)
			_, barrier := s.Propose(c.Ctx, nil)
			mustSucceed(c, barrier)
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
	WithCluster(t, 1, shortLogAnd(func(c *Config) { machine = &indexMachine{Machine: kv.New(1)}; c.Machine = machine }), func(c *VirtualCluster) {
		mustSucceed(c, errOf(clusterServerOf(c, 1).host.Apply(c.Ctx, &api.ApplyRequest{Command: []byte("rejected")})))
		mustSucceed(c, c.Services[1].Close(c.Ctx))
		c.Start(1)
		mustSucceed(c, c.Services[c.Leader()].Server().Read(c.Ctx, raft.Linearizable, func() {
			if len(machine.applied) > 0 {
				c.Errorf("the commands %v were applied again", machine.applied)
			}
		}))
	})
}

func TestASnapshotOfACustomMachineCoversAllThatWasAcknowledgedOrIsRefused(t *testing.T) {
	WithCluster(t, 3, shortLogAnd(func(c *Config) { c.Machine = kv.New(1) }), func(c *VirtualCluster) {
		leader, follower := c.Leader(), c.Follower()
		c.Isolate(follower)
		mustSucceed(c, errOf(clusterServerOf(c, leader).host.Apply(c.Ctx, &api.ApplyRequest{Command: []byte("a")})))
		if taken, err := clusterServerOf(c, follower).Snapshot(withTimeout(c, time.Minute), nil); err == nil {
			c.Errorf("a server that lacks a command has a snapshot at %d", taken.GetIndex())
		}
		acknowledged := c.Status(leader).Applied
		if taken, err := clusterServerOf(c, leader).Snapshot(c.Ctx, nil); err != nil || taken.GetIndex() < uint64(acknowledged) {
			c.Errorf("got %v, %v; want index %d", taken, err, acknowledged)
		}
	})
}
