package server

import (
	"encoding/binary"
	"errors"
	"fmt"
	"time"

	"github.com/driftless-raft/driftless/raft"
)

// leaseTimeouts are settings that decide for how long a voter protects a leader that it has heard from. A leader that serves
// reads by its lease relies on its own settings (dissertation, §6.4.1), so servers tell theirs in the reply to a
// handshake. Zero stands for programs that do not.
type leaseTimeouts struct{ electionTimeout, heartbeat time.Duration }

const timeoutsBytes = 16

func (c *Config) timeouts() leaseTimeouts { return leaseTimeouts{c.ElectionTimeout, c.Heartbeat} }

func (p leaseTimeouts) encode() string {
	into := binary.LittleEndian.AppendUint64(nil, uint64(p.electionTimeout))
	return string(binary.LittleEndian.AppendUint64(into, uint64(p.heartbeat)))
}

func decodeTimeouts(from []byte) (p leaseTimeouts) {
	if len(from) >= timeoutsBytes {
		p.electionTimeout = time.Duration(binary.LittleEndian.Uint64(from))
		p.heartbeat = time.Duration(binary.LittleEndian.Uint64(from[8:]))
	}
	return p
}

var errUnknownTimeouts = errors.New("its program does not tell its election timeout")

// checkLease returns why a leader with other settings can't rely on a voter with these, or nil.
func (p leaseTimeouts) checkLease(leader leaseTimeouts) error {
	switch {
	case p == leaseTimeouts{}:
		return errUnknownTimeouts
	case p.electionTimeout < leader.electionTimeout || p.heartbeat > leader.heartbeat:
		return fmt.Errorf("its election timeout is %v and its heartbeat %v, and those here are %v and %v: they must be the same",
			p.electionTimeout, p.heartbeat, leader.electionTimeout, leader.heartbeat)
	}
	return nil
}

// canUseLease reports whether all voters that may have granted this leader's lease protect it for long enough. A voter
// that was never reached has granted nothing.
func (q *reads) canUseLease() bool {
	if stop := q.lastClockStop(); stop != 0 && q.config.host.clock.Now()-stop < raft.Instant(q.config.ElectionTimeout) {
		return false // the lease may be from before
	}
	configuration, _ := q.driver.Node().Configuration()
	for slot, voter := range configuration.Members {
		peer := q.transport.byPeer[voter.ID]
		if (configuration.Voters|configuration.Outgoing)>>slot&1 == 0 || peer == nil || peer.timeouts.Load() == nil {
			continue
		}
		if err := peer.timeouts.Load().checkLease(q.config.timeouts()); err != nil {
			q.warnings.Warn(q.config.Logger, "no read is served by lease", fmt.Sprint("server ", voter.ID), err)
			return false
		}
	}
	return true
}
