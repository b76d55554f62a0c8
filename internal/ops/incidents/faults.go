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

	Replaced          Cause = "replaced"
	WrongAddress      Cause = "wrong-address"
	FullQuota         Cause = Cause(recording.FullQuota)
	ClientCertificate Cause = Cause(recording.ClientCertificate)
	NotAllowed        Cause = Cause(recording.NotAllowed)
	TooManyClients    Cause = Cause(recording.TooManyClients)
	Restoring         Cause = Cause(recording.Restoring)
)

// These only occur as the detail of a cause, so that a script that looks for crashes or partitions finds them all.
const (
	CrashLoop        Cause = "crash-loop"
	PeerCertificate  Cause = "peer-certificate"
	WrongPeerAddress Cause = "wrong-peer-address"
)

// A fault is something that was wrong with one server, or with its links.
type fault struct {
	cause  Cause
	detail Cause // a more exact one, or empty
	server *server
	span
	failedStarts int // while it was down
	isDown       bool
	evidence     string
	peers        []uint32 // the other ends of its links
}

// name returns the most exact cause.
func (f *fault) name() Cause { return cmp.Or(f.detail, f.cause) }

func (f *fault) isSlowness() bool {
	return f.cause == SlowLink || f.cause == SlowDisk || f.cause == SlowMachine
}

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

// forgetRemoved ends the faults of a server with the last period that has begun and ended with it as a voter.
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

// seenOf returns when any server has had a sign of a peer.
func (h *History) seenOf(peer *server, kind recording.Kind) (all spans) {
	for _, s := range h.servers {
		all = join(0, all, s.signs[signKey{kind, peer.id}])
	}
	return all
}

// heard returns when a server has led, or a leader has not missed it.
func (h *History) heard(s *server) spans {
	silent, heard := h.seenOf(s, recording.Silent), s.leads
	for _, leader := range h.servers {
		heard = join(0, heard, leader.working.minus(silent).atLeast(second))
	}
	return heard
}

// replacements leaves out a server that comes late to the creation of its cluster, and so replaces one that never ran.
func (h *History) replacements(s *server) spans {
	return slices.DeleteFunc(join(lull, h.seenOf(s, recording.Replaced)), func(one span) bool {
		before := span{h.whole.from, one.from}
		return before.length() < minute && h.heard(s).within(before).length() < second
	})
}

var endings = map[recording.Ending]struct {
	cause Cause
	words string
}{
	"":                  {Crash, "ended without recording a reason"},
	recording.Stopped:   {Restart, "was told to stop"},
	recording.DiskError: {DiskError, "stopped after an error of its disk"},
	recording.NoSpace:   {FullDisk, "stopped because its disk had no space"},
	recording.Failed:    {Crash, "stopped with an error that is in its log"},
}

// findAbsences finds when a server was down.
func (h *History) findAbsences(s *server) {
	silent, heard := h.seenOf(s, recording.Silent), h.heard(s)
	failed := h.seenOf(s, recording.DiskFailed)
	var last *fault
	for i, p := range s.periods {
		down, isOver := span{p.span().to, h.whole.to}, i+1 < len(s.periods)
		if isOver {
			next := s.periods[i+1]
			if next.Run == p.Run || ranUnrecorded(p, next) {
				continue
			}
			down.to = max(next.span().from, s.own(recording.Starting).touching(span{next.span().from, next.span().from + blur}).hull().to)
		} else if p.Ended == "" || p.Ended == recording.Stopped && len(join(0, silent, h.outages).within(down)) == 0 {
			continue
		}
		if later := heard.touching(down.grown(-blur)); p.Ended == "" && len(later) > 0 { // A power cut takes the last seconds.
			down.from = min(later.hull().to, down.to)
		}
		down.to = max(down.to, down.from+1)
		s.absent = append(s.absent, down)
		ending := endings[p.Ended]
		if len(failed.touching(span{p.span().to - second, down.from + second})) > 0 {
			ending = endings[recording.DiskError]
		}
		if last != nil && down.from-last.to < second && ending.cause != Restart && last.cause != Restart { // It fails to start.
			last.to = down.to
			last.failedStarts++
			continue
		}
		last = &fault{cause: cmp.Or(ending.cause, Unknown), server: s, span: down, isDown: true}
		last.evidence = fmt.Sprintf("Server %d %s at %s", s.id, cmp.Or(ending.words, "ended"), timeOfDay(down.from))
		if isOver {
			last.evidence += fmt.Sprintf(", and started again %s later", lengthOf(down.length()))
		}
		h.faults = append(h.faults, last)
	}
	s.absent = join(0, s.absent, s.paused, s.own(recording.Starting))
	h.findUnrecordedAbsences(s, silent)
}

// findUnrecordedAbsences takes the word of its peers for a server whose own summaries have ended or are missing.
func (h *History) findUnrecordedAbsences(s *server, silent spans) {
	closed, failed, recorded := h.seenOf(s, recording.PortClosed), h.seenOf(s, recording.DiskFailed), s.recorded.hull()
	replaced := h.replacements(s)
	for _, gone := range join(lull, silent, closed, h.seenOf(s, recording.NoAnswer)).minus(spans{recorded}, s.absent) {
		hasLed, hasFailed := s.leads.fill(span{gone.from - blur, gone.from}), len(failed.touching(gone.grown(second))) > 0
		wasReplaced := len(replaced.touching(gone.grown(lull))) > 0
		isJoining := gone.to <= recorded.from && gone.length() < minute && !hasLed && !hasFailed && !wasReplaced
		if isJoining || gone.length() < 2*blur || len(silent.touching(gone)) == 0 && h.outages.within(gone).length() < lull {
			continue
		}
		f := &fault{cause: Unknown, server: s, span: gone, isDown: true}
		f.evidence = fmt.Sprintf("Server %d was not heard for %s from %s, and there is no recording of it for that time",
			s.id, lengthOf(gone.length()), timeOfDay(gone.from))
		if hasFailed {
			f.cause, f.evidence = DiskError, f.evidence+". It had told the others that its disk had failed"
		} else if len(closed.touching(gone)) > 0 {
			f.evidence += ". Its port refused connections"
			// A server that is stopped records that, and a leader first hands over.
			if h.outages.fill(span{gone.from, gone.from + 2*blur}) && hasLed || distance(gone.from, recorded.to) < second {
				f.cause = Crash
			}
		}
		h.faults, s.absent = append(h.faults, f), join(0, s.absent, spans{gone})
	}
}

// A crash loop has so many crashes, with at most so much time between a start and the next crash.
const (
	loopCrashes = 3
	loopUptime  = 5 * minute
)

func (h *History) findCrashLoops(s *server) {
	crashes := slices.DeleteFunc(slices.Clone(h.faults), func(f *fault) bool { return f.server != s || f.cause != Crash })
	var down spans
	for _, f := range crashes {
		down = append(down, f.span)
	}
	for _, series := range join(loopUptime, down) {
		loop := slices.DeleteFunc(slices.Clone(crashes), func(f *fault) bool { return !f.overlaps(series) })
		count := len(loop)
		for _, f := range loop {
			count += f.failedStarts
		}
		if count < loopCrashes {
			continue
		}
		for _, f := range loop {
			f.detail = CrashLoop
			f.evidence += fmt.Sprintf(". It crashed %d times within %s", count, lengthOf(series.length()))
		}
	}
}

// findReplacements relies on the leader, since a server's own summaries are lost with its disk.
func (h *History) findReplacements(s *server) {
	for _, replacement := range h.replacements(s) {
		evidence := fmt.Sprintf("Server %d was replaced by an empty server at %s", s.id, timeOfDay(replacement.from))
		at := slices.IndexFunc(h.faults, func(f *fault) bool {
			return f.server == s && f.isDown && f.from <= replacement.from && f.overlaps(replacement.grown(lull))
		})
		if at < 0 {
			h.faults = append(h.faults, &fault{cause: Replaced, server: s, span: replacement, isDown: true, evidence: evidence})
			continue
		}
		f := h.faults[at]
		f.evidence += ". " + evidence
		if f.cause == Unknown {
			f.cause = Replaced
		} else if f.name() == Crash {
			f.detail = Replaced
		}
	}
}

// findImpairments finds what a server has noticed of itself. Whatever was under way during a pause looks slow.
func (h *History) findImpairments(s *server) {
	add := func(cause Cause, set spans, evidence func(worst int64, during span) string) {
		for _, one := range join(lull, set) {
			worst := s.worst(signKey{recording.Kind(cause), 0}, one)
			h.faults = append(h.faults, &fault{cause: cause, server: s, span: one, evidence: evidence(worst, one)})
		}
	}
	add(Pause, s.paused, func(_ int64, during span) string {
		return fmt.Sprintf("Server %d did not run for %s from %s", s.id, lengthOf(s.paused.within(during).length()), timeOfDay(during.from))
	})
	add(FullDisk, s.own(recording.FullDisk), func(room int64, during span) string {
		return fmt.Sprintf("Server %d could reserve no space for %s, and its log had at most %d bytes left", s.id, lengthOf(during.length()), room)
	})
	absent := s.absent.extended(second, blur)
	slowDisk := s.own(recording.SlowDisk).minus(absent).atLeast(blur / 2)
	add(SlowDisk, slowDisk, func(worst int64, during span) string {
		return fmt.Sprintf("For %s, operations on the disk of server %d took up to %s", lengthOf(during.length()), s.id, lengthOf(worst))
	})
	add(SlowMachine, s.own(recording.SlowMachine).minus(absent, slowDisk).atLeast(blur/2), func(worst int64, during span) string {
		return fmt.Sprintf("For %s, calls of the state machine of server %d took up to %s", lengthOf(during.length()), s.id, lengthOf(worst))
	})
}
