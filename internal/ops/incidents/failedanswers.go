package incidents

import (
	"cmp"
	"fmt"
	"maps"
	"slices"

	"github.com/driftless-raft/driftless/internal/protocol"
	"github.com/driftless-raft/driftless/internal/recording"
	"github.com/driftless-raft/driftless/internal/wording"
)

// Servers count every failed response. The failures that no other incident covers form an incident of their own. So the
// lists in this file name only exceptions, and a reason for failure that nobody has thought of is still reported.

// reasonsOfRefusals lists, for each cause of refusals, the error reasons that an incident with that cause covers. Such
// an incident must not hide any other failure.
var reasonsOfRefusals = map[Cause][]string{
	FullQuota:         {protocol.QuotaExceeded, protocol.Busy},
	ClientCertificate: {protocol.NotAllowed},
	NotAllowed:        {protocol.NotAllowed, protocol.NotOperator},
	TooManyClients:    {protocol.Busy},
	Restoring:         {protocol.Restoring},
}

// failures are the requests that one server has failed for one reason, within one period.
type failures struct {
	span
	server *server
	reason string
	count  uint64
}

// failedAnswersBeside returns an incident for each time of failed responses that the incidents in told don't cover.
func (h *History) failedAnswersBeside(told []*Incident) (all []*Incident) {
	var untold []failures
	for _, s := range h.servers {
		untold = append(untold, h.untoldFailures(s, told)...)
	}
	slices.SortStableFunc(untold, func(a, b failures) int { return cmp.Compare(a.from, b.from) })
	for _, window := range join(refusalLull, timesOfFailures(untold)) {
		end := slices.IndexFunc(untold, func(f failures) bool { return f.from >= window.to })
		if end < 0 {
			end = len(untold)
		}
		all, untold = append(all, h.incidentOfFailures(window, untold[:end])), untold[end:]
	}
	return all
}

func timesOfFailures(all []failures) (times spans) {
	for _, f := range all {
		times = append(times, f.span)
	}
	return join(0, times)
}

// untoldFailures returns a server's failures that the incidents in told don't cover. It judges each sign only by its
// two ends, since requests may have been served in between:
//
//	handovers  --|--------------|--
//	sign         x..............x    two brief failures, which are both expected
//	sign         x.......x           the second failure is untold
//
// If clients have waited, only an incident excuses an end of the sign, because such failures may last from a server's start to its stop.
func (h *History) untoldFailures(s *server, told []*Incident) (untold []failures) {
	type class struct {
		reason    string
		hasWaited bool
	}
	covered, excuses := map[class]spans{}, map[class]spans{}
	for _, p := range s.periods {
		for _, sign := range p.Signs {
			if sign.Kind != recording.FailedAnswer || slices.Contains(protocol.CallersMistakes, sign.Reason) {
				continue
			}
			c := class{sign.Reason, sign.Worst >= recording.Noticeable.Milliseconds()}
			if _, has := excuses[c]; !has {
				times := timesThatTellOf(c.reason, told)
				covered[c], excuses[c] = times.extended(2*blur, lull), h.excusesAt(s, times, c.hasWaited)
			}
			during := span{p.zero + sign.From, p.zero + sign.To}
			rest := spans{during}.within(h.whole).minus(excuses[c].touching(during)).hull()
			open := rest
			if c.hasWaited {
				open = spans{during}.minus(covered[c].touching(during)).hull()
			}
			if rest.length() > 0 && (open.from == during.from || open.to == during.to) {
				untold = append(untold, failures{rest, s, sign.Reason, uint64(sign.Count)})
			}
		}
	}
	return untold
}

// excusesAt returns the times at which a server's failed responses are expected: around the times in told, before the
// server has its first leader, and while it is absent. Failures are also expected when a server starts or stops, or the
// leader changes, because clients retry a request that is refused at once. But that does not excuse a failure for which
// a client has waited.
func (h *History) excusesAt(s *server, told spans, hasWaited bool) spans {
	var hasLeader, changes spans
	for _, peer := range h.servers {
		hasLeader = join(0, hasLeader, s.follows[peer.id])
		for _, begun := range slices.Concat(peer.leads, peer.absent) {
			changes = append(changes, span{begun.from - blur, begun.from})
		}
	}
	unready := join(0, spans{{h.whole.from, hasLeader.hull().from}}, s.absent)
	if hasWaited {
		return join(0, told.extended(2*blur, lull), unready.extended(second, second))
	}
	return join(0, told, unready, changes, s.own(recording.Transferring)).extended(second, lull)
}

// timesThatTellOf returns the times of the incidents that explain responses which failed for the given reason.
func timesThatTellOf(reason string, told []*Incident) (times spans) {
	for _, i := range told {
		reasons, isRefusal := reasonsOfRefusals[i.trigger()]
		if i.Effect != NoEffect && (!isRefusal || slices.Contains(reasons, reason)) {
			times = append(times, i.window)
		}
	}
	return times
}

// incidentOfFailures blames faults only if each failure lies within a fault of its server, or of that server's leader.
func (h *History) incidentOfFailures(window span, all []failures) *Incident {
	i := &Incident{window: window, Effect: RefusedRequests}
	isAccounted := true
	for _, s := range h.servers {
		own := slices.DeleteFunc(slices.Clone(all), func(f failures) bool { return f.server != s })
		counts := map[string]uint64{}
		for _, f := range own {
			counts[cmp.Or(f.reason, "an error of a connection")] += f.count
			i.Refused += f.count
		}
		for _, reason := range slices.Sorted(maps.Keys(counts)) {
			requests := wording.Plural(counts[reason], "request")
			i.remarks = append(i.remarks, fmt.Sprintf("Server %d answered %s with %s.", s.id, requests, reason))
		}
		rest := timesOfFailures(own)
		for _, f := range h.faults {
			reach := span{f.from - second, f.to + lull}
			if len(rest.touching(reach)) == 0 || !f.hinders(s) {
				continue
			}
			rest = rest.minus(spans{reach})
			if !slices.Contains(i.faults, f) {
				i.faults = append(i.faults, f)
			}
		}
		isAccounted = isAccounted && len(rest) == 0
	}
	if !isAccounted {
		i.faults = nil
	}
	return i
}

// hinders reports whether a fault has hit a server, one of its links, or its leader.
func (f *fault) hinders(s *server) bool {
	return f.server == s || slices.Contains(f.peers, s.id) || len(s.follows[f.server.id].touching(f.span)) > 0
}
