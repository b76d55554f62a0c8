package incidents

import (
	"cmp"
	"fmt"
	"slices"

	"github.com/driftless-raft/driftless/internal/recording"
)

// This file finds when a server was down, and why. In its sketches time runs to the right, and === is a time of which
// the server has summaries. Times of two servers may disagree by [blur], so a span is widened or narrowed by that much
// before it is compared with another server's. A break shorter than [lull] does not end a fault.

// An ending is the cause of a downtime, with the words for it.
type ending struct {
	cause Cause
	words string
}

var endings = map[recording.Ending]ending{
	"":                  {Crash, "ended without recording a reason"},
	recording.Stopped:   {Restart, "was told to stop"},
	recording.DiskError: {DiskError, "stopped after an error of its disk"},
	recording.NoSpace:   {FullDisk, "stopped because its disk had no space"},
	recording.Failed:    {Crash, "stopped with an error that is in its log"},
}

// A peerView is what the rest of the cluster has seen of one server.
type peerView struct {
	server     *server
	heard      spans
	silent     spans
	unanswered spans // dials got no answer
	portClosed spans
	diskFailed spans // the server said so before it stopped
	replaced   spans
	outages    spans // outages matter because without a leader, nobody records the server's silence.

	// missedByMajority is when the server was silent to a leader that heard a majority. Only that singles the server out.
	missedByMajority spans
}

func (h *History) peerViewOf(s *server) *peerView {
	var missed spans
	for _, leader := range h.servers {
		missed = join(0, missed, leader.signs[signKey{recording.Silent, s.id}].within(leader.working...))
	}
	return &peerView{
		server: s, heard: h.heard(s), replaced: h.replacements(s), outages: h.outages, missedByMajority: missed,
		silent: h.seenOf(s, recording.Silent), unanswered: h.seenOf(s, recording.NoAnswer),
		portClosed: h.seenOf(s, recording.PortClosed), diskFailed: h.seenOf(s, recording.DiskFailed),
	}
}

// findAbsences finds when a server was down. It uses the server's own summaries first, and its peers' summaries for the
// times before and after those.
func (h *History) findAbsences(s *server) {
	peers := h.peerViewOf(s)
	h.findRecordedAbsences(s, peers)
	s.absent = join(0, s.absent, s.paused, s.own(recording.Starting))
	h.findUnrecordedAbsences(s, peers)
}

// findRecordedAbsences makes a fault of the downtime after each run.
func (h *History) findRecordedAbsences(s *server, peers *peerView) {
	var last *fault
	for i, p := range s.periods {
		var down span
		var wasDown bool
		hasReturned := i+1 < len(s.periods)
		if hasReturned {
			down, wasDown = s.gapBetweenRuns(p, s.periods[i+1])
		} else {
			down, wasDown = peers.gapAfterLastRun(p, h.whole.to)
		}
		if !wasDown {
			continue
		}
		if p.Ended == "" {
			down.from = peers.momentOfCrash(down)
		}
		down.to = max(down.to, down.from+1) // An empty span would be dropped.
		s.absent = append(s.absent, down)
		ended := peers.endingOf(p, down)
		if p.Ended == "" && ended.cause == Crash && (h.lacksWitness(s, down.from) || peers.wasCutOffAt(p.span().to)) {
			ended.cause = Unknown // Only a peer that has heard the server can tell a crash from a failed disk.
		}
		if isFailedStart(last, down, ended.cause) {
			last.to = down.to
			last.failedStarts++
			continue
		}
		last = &fault{cause: ended.cause, server: s, span: down, isDown: true}
		last.evidence = fmt.Sprintf("Server %d %s at %s", s.id, ended.words, timeOfDay(down.from))
		if hasReturned {
			last.evidence += fmt.Sprintf(", and started again %s later", lengthOf(down.length()))
		}
		h.faults = append(h.faults, last)
	}
}

// lacksWitness reports whether the recordings are missing of all peers that may have run when a server ended.
func (h *History) lacksWitness(s *server, at int64) (lacks bool) {
	for _, peer := range h.servers {
		if peer != s && len(peer.recorded.touching(span{at - blur, at + blur})) > 0 {
			return false
		}
		lacks = lacks || len(peer.periods) == 0
	}
	return lacks
}

// wasCutOffAt reports whether a server that still ran at a time had not been heard for a second.
func (v *peerView) wasCutOffAt(at int64) bool {
	return v.silent.within(span{at - second, at}).length() == second
}

// gapBetweenRuns returns the downtime between two periods. It lasts until the next run has loaded its data.
//
//	server  ==run 1==|         |=loads=|==run 2==
//	down             |-----------------|
func (s *server) gapBetweenRuns(before, after period) (down span, wasDown bool) {
	if before.Run == after.Run || ranUnrecorded(before, after) {
		return span{}, false
	}
	started := after.span().from
	loaded := s.own(recording.Starting).touching(span{started, started + blur}).hull().to
	return span{before.span().to, max(started, loaded)}, true
}

// gapAfterLastRun returns the downtime of a server that has not come back. Summaries that merely break off prove
// nothing, since they may have been copied early. A stop counts only if the cluster has missed the server.
//
//	server  =========|stopped
//	peers               |--silent, or an outage--|
//	down             |---------------------------| the end of the history
func (v *peerView) gapAfterLastRun(last period, end int64) (down span, wasDown bool) {
	down = span{last.span().to, end}
	if last.Ended == recording.Stopped {
		return down, len(join(0, v.silent, v.outages).within(down)) > 0
	}
	return down, last.Ended != ""
}

// momentOfCrash returns when peers last heard from the server. The end of the server's own recording is not reliable,
// because a power failure also loses its last summaries.
//
//	server  =====|  lost  |         |=====
//	peers   -----heard----|
//	down                  |---------|
func (v *peerView) momentOfCrash(gap span) int64 {
	if heard := v.heard.touching(gap.grown(-blur)); len(heard) > 0 {
		return min(heard.hull().to, gap.to)
	}
	return gap.from
}

// endingOf returns why a run has ended. A failed disk may not have stored the last summary, so what the peers have
// recorded takes precedence.
func (v *peerView) endingOf(last period, down span) ending {
	if len(v.diskFailed.touching(span{last.span().to, down.from}.grown(second))) > 0 {
		return endings[recording.DiskError]
	}
	return cmp.Or(endings[last.Ended], ending{Unknown, "ended"})
}

// isFailedStart reports whether a downtime continues the previous fault, since the run between them has ended by
// itself within a second.
//
//	server  =====|     |=|     |=|     |=====
//	fault        |---------------------|        with two failed starts
func isFailedStart(previous *fault, down span, cause Cause) bool {
	return previous != nil && down.from-previous.to < second && cause != Restart && previous.cause != Restart
}

// findUnrecordedAbsences relies on the peers' summaries for the times at which a server's own summaries have ended or
// are missing.
//
//	server  =======|
//	peers        |--silent--|  |--port closed--|
//	gone           |---------------------------|
func (h *History) findUnrecordedAbsences(s *server, peers *peerView) {
	unreached := join(lull, peers.silent, peers.portClosed, peers.unanswered)
	for _, gone := range unreached.minus(spans{s.recorded.hull()}, s.absent) {
		isLate := gone.to < h.whole.to-second && h.isLateToCreation(s, gone.to)
		if isLate || peers.wasJoining(gone) || !peers.wasMissed(gone) {
			continue
		}
		f := &fault{cause: Unknown, server: s, span: gone, isDown: true}
		f.evidence = fmt.Sprintf("Server %d was not heard for %s from %s, and there is no recording of it for that time",
			s.id, lengthOf(gone.length()), timeOfDay(gone.from))
		switch {
		case peers.toldOfFailedDisk(gone):
			f.cause, f.evidence = DiskError, f.evidence+". It had told the others that its disk had failed"
		case peers.portClosed.fill(gone):
			f.cause, f.evidence = PortClosed, f.evidence+". Its port refused connections"
			// Only its own recording, which breaks off without an ending, tells a crash from a stop. A leader that has not handed
			// over may have tried to.
			if distance(gone.from, s.recorded.hull().to) < second {
				f.cause = Crash
			}
		case h.seenOf(s, recording.BadCertificate).fill(gone):
			continue // It ran, or there would have been no handshake.
		case !peers.missedByMajority.fill(gone) && len(peers.replaced.touching(gone.grown(lull))) == 0:
			continue // The fault may as well be that of the servers that did not hear it.
		}
		h.faults, s.absent = append(h.faults, f), join(0, s.absent, spans{gone})
	}
}

// wasJoining reports whether the peers were only waiting for a new member's first start. That requires that there is no
// evidence of an earlier run.
//
//	server                      |=======
//	gone    |--under a minute---|
func (v *peerView) wasJoining(gone span) bool {
	hasRunBefore := v.ledUntil(gone.from) || v.toldOfFailedDisk(gone) || len(v.replaced.touching(gone.grown(lull))) > 0
	return gone.to <= v.server.recorded.hull().from && gone.length() < minute && !hasRunBefore
}

// wasMissed reports whether more than failed dials show an absence: heartbeats were missing, or there was an outage.
func (v *peerView) wasMissed(gone span) bool {
	return gone.length() >= 2*blur && (len(v.silent.touching(gone)) > 0 || v.outages.within(gone).length() >= lull)
}

func (v *peerView) ledUntil(at int64) bool { return v.server.leads.fill(span{at - blur, at}) }

func (v *peerView) toldOfFailedDisk(gone span) bool {
	return len(v.diskFailed.touching(gone.grown(second))) > 0
}

// A crash loop has at least loopCrashes crashes, with at most loopUptime between a start and the next crash.
const (
	loopCrashes = 3
	loopUptime  = 5 * minute
)

// findCrashLoops marks each crash of a series. A failed start counts as a crash.
//
//	server  ====|  |====|  |====|  |======over five minutes======|  |====
//	loop        |------------------|                             a single crash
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

// findReplacements relies on the leader, since a server's own summaries are lost with its disk. A replacement
// belongs to the absence that it ends, and is a fault of its own only if there was no absence.
//
//	server  |-----gone-----|==empty server==
//	leader               replaced
func (h *History) findReplacements(s *server) {
	for _, replacement := range h.replacements(s) {
		evidence := fmt.Sprintf("Server %d was replaced by an empty server at %s", s.id, timeOfDay(replacement.from))
		at := slices.IndexFunc(h.faults, func(f *fault) bool {
			return f.server == s && f.isDown && f.from <= replacement.from && f.overlaps(replacement.grown(lull))
		})
		if at < 0 {
			f := &fault{cause: Replaced, server: s, span: replacement, isDown: true, evidence: evidence}
			h.faults = append(h.faults, f)
			continue
		}
		f := h.faults[at]
		f.evidence += ". " + evidence
		if f.cause == Unknown || f.cause == PortClosed {
			f.cause = Replaced
		} else if f.name() == Crash {
			f.detail = Replaced
		}
	}
}

// replacements returns when a server was replaced. It leaves out a server that comes late to the creation of its
// cluster, and so replaces a member that never ran.
func (h *History) replacements(s *server) spans {
	return slices.DeleteFunc(join(lull, h.seenOf(s, recording.Replaced)), func(one span) bool { return h.isLateToCreation(s, one.from) })
}

// isLateToCreation reports whether a time is in the history's first minute, and the server has hardly been heard until then.
func (h *History) isLateToCreation(s *server, at int64) bool {
	before := span{h.whole.from, at}
	return before.length() < minute && h.heard(s).within(before).length() < second
}
