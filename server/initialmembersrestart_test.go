package server_test

import (
	"context"
	"testing"
	"time"

	"github.com/driftless-raft/driftless/server"
)

func TestInitialMembersThatRestartBeforeTheFirstElectionFindEachOther(t *testing.T) {
	t.Parallel()
	noElection := true // until they restart
	c := startClusterWith(t, 3, func(config *server.Config) {
		config.Peers = nil
		if noElection {
			config.ElectionTimeout = time.Hour
		}
	})
	for id, s := range c.servers {
		for other, address := range c.addresses {
			if other != id {
				if err := s.Locate(t.Context(), other, address, ""); err != nil {
					t.Fatal(err)
				}
			}
		}
	}
	ended, cancel := context.WithCancel(t.Context())
	cancel()
	for _, s := range c.servers {
		if err := s.Close(ended); err != nil {
			t.Fatal(err)
		}
	}
	noElection = false
	for id := range c.addresses {
		c.start(id, nil)
	}
	c.leader()
}
