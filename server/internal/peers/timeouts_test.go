package peers

import (
	"bytes"
	"testing"
	"time"
)

func TestALeaseNeedsVotersThatDoNotElectSooner(t *testing.T) {
	leader := LeaseTimeouts{time.Second, 200 * time.Millisecond}
	for said, counts := range map[string]bool{
		"":              false, // by programs up to 0.5.0
		leader.Encode(): true,
		LeaseTimeouts{2 * time.Second, 100 * time.Millisecond}.Encode():        true,
		LeaseTimeouts{999 * time.Millisecond, 200 * time.Millisecond}.Encode(): false,
		LeaseTimeouts{time.Second, 201 * time.Millisecond}.Encode():            false,
	} {
		var reply bytes.Buffer
		if err := WriteHandshakeReply(&reply, 3, NewestProtocol, said); err != nil {
			t.Fatal(err)
		}
		answered, err := ReadHandshakeReply(&reply, 3)
		if err != nil {
			t.Fatal(err)
		}
		if doubt := answered.Timeouts.CheckLease(leader); (doubt == nil) != counts {
			t.Errorf("%+v is doubted by a leader of %+v: %v", answered.Timeouts, leader, doubt)
		}
	}
}
