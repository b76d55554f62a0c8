package server

import (
	"bytes"
	"errors"
	"testing"
	"time"

	"github.com/driftless-raft/driftless/raft"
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

func TestAVoterThatTellsNoTimeoutsIsNamedAsSuch(t *testing.T) {
	own := leaseTimeouts{time.Second, time.Millisecond}
	if err := decodeTimeouts([]byte(own.encode())[:timeoutsBytes-1]).checkLease(own); !errors.Is(err, errUnknownTimeouts) {
		t.Error(err)
	}
}

func TestOnlyAVoterWithAShorterTimeoutPreventsLeaseReads(t *testing.T) {
	for _, c := range []struct {
		roles    string
		down     bool
		outcome  string
		warnings int
	}{{"vvv", false, "refused: no lease is held", 1}, {"vvl", false, "ok", 0}, {"vvv", true, "ok", 0}} {
		withScriptedServer(t, nil, func(s *scriptedServer) {
			s.timeouts[3], s.down[3] = leaseTimeouts{scriptedTimeout - 1, scriptedHeartbeat}, c.down
			s.lead(c.roles)
			s.leadFor(scriptedHeartbeat, 2)
			s.read(raft.Lease).is(c.outcome)
			s.expectCount(c.warnings, `msg="no read is served by lease" from="server 3" error="its election timeout is 1.999999999s`)
			s.read(raft.Stale).is("ok")
			s.depose()
			s.read(raft.Lease).is("refused: not the leader; server 2 leads")
		})
	}
}

func TestALeaseReadNeedsARoundIfTheClockMayStop(t *testing.T) {
	withScriptedServer(t, func(c *Config) { c.host.clockMayStop = true }, func(s *scriptedServer) {
		s.expectCount(1, `msg="no read is served by lease" from="this machine"`)
		s.lead("vvv")
		s.leadFor(scriptedHeartbeat, 2)
		s.read(raft.Stale).is("ok")
		read := s.read(raft.Lease).is("pending")
		s.answerHeartbeats(false, 2)
		read.is("ok")
	})
}

func TestALeaseFromBeforeTheClockStoodStillIsNotUsed(t *testing.T) {
	var suspended suspendedTime
	withScriptedServer(t, suspended.adapt, func(s *scriptedServer) {
		s.lead("vvv")
		s.leadFor(scriptedHeartbeat, 2)
		s.read(raft.Lease).is("ok")
		suspended.Store(int64(time.Hour))
		s.read(raft.Lease).is("refused: " + raft.NoLease.String())
		s.leadFor(scriptedTimeout, 2)
		s.read(raft.Lease).is("ok")
	})
}
