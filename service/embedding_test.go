package service

import (
	"errors"
	"strings"
	"testing"

	"github.com/driftless-raft/driftless/raft"
	"github.com/driftless-raft/driftless/server"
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
		})
	}
}
