package server

import (
	"testing"

	"github.com/driftless-raft/driftless/server/internal/peers"
)

// Servers of 0.6.0 have stored no addresses until their first leader has.
func TestARestartedServerSaysWhoseAddressItLacks(t *testing.T) {
	withSteppedServer(t, Config{}, func(s *steppedServer) {
		s.Expect("no link")
		mustSucceed(s.T, s.transport.addresses.initialMembers.add(2, peers.Addresses{Peer: "peer-2"}))
		s.restart()
		s.ExpectCount(1, "its address is not known")
		s.ExpectCount(1, `msg="no link" peer=3`)
	})
}
