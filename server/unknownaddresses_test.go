package server

import "testing"

// Servers of 0.6.0 have stored no addresses until their first leader has.
func TestARestartedServerSaysWhoseAddressItLacks(t *testing.T) {
	withSteppedServer(t, Config{}, func(s *steppedServer) {
		s.expect("no link")
		mustSucceed(s.t, s.transport.addresses.initialMembers.add(2, addresses{peer: "peer-2"}))
		s.restart()
		s.expectCount(1, "its address is not known")
		s.expectCount(1, `msg="no link" peer=3`)
	})
}
