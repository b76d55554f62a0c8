package peers

import (
	"encoding/binary"
	"errors"
	"fmt"
	"time"
)

// LeaseTimeouts are settings that decide for how long a voter protects a leader that it has heard from. A leader that
// serves reads by its lease relies on its own settings (dissertation, §6.4.1), so servers tell theirs in the reply to a
// handshake. Zero stands for programs that do not.
type LeaseTimeouts struct{ ElectionTimeout, Heartbeat time.Duration }

// TimeoutsBytes is their length in a reply.
const TimeoutsBytes = 16

// Encode returns their part of a reply.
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

var errUnknownTimeouts = errors.New("its binary does not report its election timeout")

// CheckLease returns why a leader with other settings can't rely on a voter with these, or nil.
func (p LeaseTimeouts) CheckLease(leader LeaseTimeouts) error {
	switch {
	case p == LeaseTimeouts{}:
		return errUnknownTimeouts
	case p.ElectionTimeout < leader.ElectionTimeout || p.Heartbeat > leader.Heartbeat:
		return fmt.Errorf("its election timeout is %v and its heartbeat %v, and those here are %v and %v: they must be the same",
			p.ElectionTimeout, p.Heartbeat, leader.ElectionTimeout, leader.Heartbeat)
	}
	return nil
}
