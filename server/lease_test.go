package server

import (
	"bytes"
	"testing"
	"time"
)

func TestALeaseNeedsVotersThatDoNotElectSooner(t *testing.T) {
	leader := leaseTimeouts{time.Second, 200 * time.Millisecond}
	for said, counts := range map[string]bool{
		"":              false, // by programs up to 0.5.0
		leader.encode(): true,
		leaseTimeouts{2 * time.Second, 100 * time.Millisecond}.encode():        true,
		leaseTimeouts{999 * time.Millisecond, 200 * time.Millisecond}.encode(): false,
		leaseTimeouts{time.Second, 201 * time.Millisecond}.encode():            false,
	} {
		var reply bytes.Buffer
		if err := writeHandshakeReply(&reply, 3, newestProtocol, said); err != nil {
			t.Fatal(err)
		}
		answered, err := readHandshakeReply(&reply, 3)
		if err != nil {
			t.Fatal(err)
		}
		if doubt := answered.timeouts.checkLease(leader); (doubt == nil) != counts {
			t.Errorf("%+v is doubted by a leader of %+v: %v", answered.timeouts, leader, doubt)
		}
	}
}
