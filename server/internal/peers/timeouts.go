package peers

import (
	"encoding/binary"
	"fmt"
	"time"
)

// LeaseTimeouts are the settings that decide for how long a voter refuses to help replace a leader that it has heard
// from. A leader that serves reads under its lease assumes that the voters have the leader's own settings
// (dissertation, §6.4.1), so each server reports its settings in its handshake replies.
type LeaseTimeouts struct{ ElectionTimeout, Heartbeat time.Duration }

// TimeoutsBytes is the length of encoded [LeaseTimeouts].
const TimeoutsBytes = 16

// Encode returns the timeouts as they appear in a handshake reply.
func (p LeaseTimeouts) Encode() string {
	into := binary.LittleEndian.AppendUint64(nil, uint64(p.ElectionTimeout))
	return string(binary.LittleEndian.AppendUint64(into, uint64(p.Heartbeat)))
}

func decodeTimeouts(from []byte) (p LeaseTimeouts) {
	if len(from) >= TimeoutsBytes {
		p.ElectionTimeout = time.Duration(binary.LittleEndian.Uint64(from))
		p.Heartbeat = time.Duration(binary.LittleEndian.Uint64(from[8:]))
	}
	return p
}

// CheckLease returns nil if a leader with the given timeouts can rely for its lease on a voter with the timeouts p. It
// returns an error if the voter's election timeout is shorter than the leader's, or its heartbeat interval is longer.
func (p LeaseTimeouts) CheckLease(leader LeaseTimeouts) error {
	if p.ElectionTimeout < leader.ElectionTimeout || p.Heartbeat > leader.Heartbeat {
		return fmt.Errorf("its election timeout is %v and its heartbeat %v, and those here are %v and %v: they must be the same",
			p.ElectionTimeout, p.Heartbeat, leader.ElectionTimeout, leader.Heartbeat)
	}
	return nil
}
