package incidents

import (
	"cmp"
	"fmt"
	"slices"

	"github.com/driftless-raft/driftless/internal/protocol"
	"github.com/driftless-raft/driftless/internal/recording"
)

// A Cause is a kind of fault.
type Cause string

// The causes.
const (
	DiskError   Cause = "disk-error"
	Crash       Cause = "crash"
	Restart     Cause = "restart"
	Pause       Cause = "pause"
	FullDisk    Cause = protocol.FullDisk
	SlowDisk    Cause = protocol.SlowDisk
	SlowMachine Cause = protocol.SlowMachine
	SlowLink    Cause = protocol.SlowLink
	Partition   Cause = "partition"
	Overload    Cause = protocol.Overload
	Unknown     Cause = "unknown"

	PortClosed        Cause = Cause(recording.PortClosed)
	Replaced          Cause = "replaced"
	WrongAddress      Cause = "wrong-address"
	FullQuota         Cause = Cause(recording.FullQuota)
	ClientCertificate Cause = Cause(recording.ClientCertificate)
	NotAllowed        Cause = Cause(recording.NotAllowed)
	TooManyClients    Cause = Cause(recording.TooManyClients)
	Restoring         Cause = Cause(recording.Restoring)
)

// These causes only occur as details, so that a script that looks for crashes or partitions finds them all.
const (
	CrashLoop        Cause = "crash-loop"
	PeerCertificate  Cause = "peer-certificate"
	WrongPeerAddress Cause = "wrong-peer-address"
)

// A fault is something that was wrong with one server, or with its links.
type fault struct {
	cause  Cause
	detail Cause // a more exact cause, or empty
	server *server
	span
	failedStarts int // failedStarts counts the failed starts while the server was down.
	isDown       bool
	evidence     string
	peers        []uint32 // the other ends of the bad links
	isEitherEnd  bool     // The evidence does not show at which end of those links the fault was.
}

// name returns the most exact cause.
func (f *fault) name() Cause { return cmp.Or(f.detail, f.cause) }

func (f *fault) isSlowness() bool {
	return f.cause == SlowLink || f.cause == SlowDisk || f.cause == SlowMachine
}

// findFaults turns signs into faults. Absences come first, because they account for signs of slowness and of silence.
func (h *History) findFaults() {
	for _, s := range h.servers {
		h.findAbsences(s)
		h.findImpairments(s)
	}
	h.findLinkFaults()
	h.forgetRemoved()
	for _, s := range h.servers {
		h.findCrashLoops(s)
		h.findReplacements(s)
	}
	slices.SortStableFunc(h.faults, func(a, b *fault) int { return cmp.Compare(a.from, b.from) })
	for _, f := range h.faults {
		f.server.faulty = append(f.server.faulty, f.span)
	}
	for _, s := range h.servers {
		s.faulty = join(0, s.faulty)
	}
}

// forgetRemoved ends the faults of a removed server where the last period that lists it as a voter begins. The
// removal may lie anywhere in that period.
//
//	leader's voters  |--1 2 3--|--1 2 3--|--1 2--|
//	server 3 is down     |------------------------
//	fault                |-----|
func (h *History) forgetRemoved() {
	var latest int64
	voted := map[uint32]int64{}
	for _, s := range h.servers {
		for _, p := range s.periods {
			for _, id := range p.Voters {
				if p.Leader == s.id {
					latest, voted[id] = max(latest, p.span().from), max(voted[id], p.span().from)
				}
			}
		}
	}
	h.faults = slices.DeleteFunc(h.faults, func(f *fault) bool {
		if until, has := voted[f.server.id]; has && until < latest {
			f.to = min(f.to, until)
		}
		return f.length() <= 0
	})
}

// seenOf returns the times at which any server recorded a sign of the given kind about a peer.
func (h *History) seenOf(peer *server, kind recording.Kind) (all spans) {
	for _, s := range h.servers {
		all = join(0, all, s.signs[signKey{kind, peer.id}])
	}
	return all
}

// heard returns when a server has led, or a leader has not missed that server.
func (h *History) heard(s *server) spans {
	silent, heard := h.seenOf(s, recording.Silent), s.leads
	for _, leader := range h.servers {
		heard = join(0, heard, leader.working.minus(silent).atLeast(second))
	}
	return heard
}

// findImpairments finds what a server has noticed of itself. Whatever was under way during a pause looks slow, and so
// does a state machine that waits for the disk. So each sign counts only where no sign above it does:
//
//	absent        |#####|
//	slow disk     |.......#####|
//	slow machine  |.............#####|
func (h *History) findImpairments(s *server) {
	add := func(cause Cause, set spans, evidence func(worst int64, during span) string) {
		for _, one := range join(lull, set) {
			worst := s.worst(signKey{recording.Kind(cause), 0}, one)
			f := &fault{cause: cause, server: s, span: one, evidence: evidence(worst, one)}
			if cause == SlowDisk && worst >= failingOperationMin && h.stoppedByDiskAfter(s, one) {
				f.cause = DiskError
				f.evidence = fmt.Sprintf("An operation on the disk of server %d failed after %s", s.id, lengthOf(worst))
			}
			h.faults = append(h.faults, f)
		}
	}
	add(Pause, s.paused, func(_ int64, during span) string {
		lasted := lengthOf(s.paused.within(during).length())
		return fmt.Sprintf("Server %d did not run for at least %s, until %s", s.id, lasted, timeOfDay(during.to))
	})
	add(FullDisk, s.own(recording.FullDisk), func(room int64, during span) string {
		return fmt.Sprintf("Server %d could reserve no space for %s, and its log had at most %d bytes left", s.id, lengthOf(during.length()), room)
	})
	absent := join(0, s.absent.extended(second, blur), s.mayHavePaused())
	slowDisk := s.own(recording.SlowDisk).minus(absent).atLeast(blur / 2)
	add(SlowDisk, slowDisk, func(worst int64, during span) string {
		return fmt.Sprintf("For %s, operations on the disk of server %d took up to %s", lengthOf(during.length()), s.id, lengthOf(worst))
	})
	add(SlowMachine, s.own(recording.SlowMachine).minus(absent, slowDisk).atLeast(blur/2), func(worst int64, during span) string {
		return fmt.Sprintf("For %s, calls of the state machine of server %d took up to %s", lengthOf(during.length()), s.id, lengthOf(worst))
	})
}

// failingOperationMin is the duration from which a disk operation that ends in an error counts as part of that error,
// rather than as a sign of a slow disk. A server retries an operation that was refused, as for lack of permission, for
// longer than this before it stops.
const failingOperationMin = 10 * second

// stoppedByDiskAfter reports whether an error of its disk has ended a server right after a time.
func (h *History) stoppedByDiskAfter(s *server, during span) bool {
	return slices.ContainsFunc(h.faults, func(f *fault) bool {
		return f.server == s && f.isDown && f.cause == DiskError && distance(f.from, during.to) <= lull
	})
}
