package incidents

import (
	"fmt"

	"github.com/driftless-raft/driftless/internal/recording"
	"github.com/driftless-raft/driftless/internal/wording"
)

// refusalKinds lists the kinds of refusals. A service knows why it refuses a client, so these incidents need no
// inference. They are reported separately from other incidents, because a client that is refused all day must not hide
// an outage.

var refusalKinds = []struct {
	kind     recording.Kind
	effect   Effect
	evidence string
}{
	{recording.FullQuota, RefusedWrites, "that would have exceeded its quota"},
	{recording.ClientCertificate, RefusedRequests, "in the TLS handshake"},
	{recording.NotAllowed, RefusedRequests, "by its access rules or its operators setting"},
	{recording.TooManyClients, RefusedRequests, "at its limit of connections, long lists or waiters for locks"},
	{recording.Restoring, RefusedRequests, "while it waited for the end of the restore"},
}

// refusalLull is the longest break within a time of refusals. Clients that are refused back off.
const refusalLull = 30 * second

func (h *History) refusals() (all []*Incident) {
	for _, r := range refusalKinds {
		var windows spans
		for _, s := range h.servers {
			windows = join(refusalLull, windows, s.own(r.kind))
		}
		for _, window := range windows {
			i := &Incident{window: window, Effect: r.effect}
			for _, s := range h.servers {
				if count := s.refusedDuring(r.kind, window); count > 0 {
					evidence := fmt.Sprintf("Server %d refused %s %s", s.id, wording.Plural(count, "request"), r.evidence)
					i.faults = append(i.faults, &fault{cause: Cause(r.kind), server: s, span: window, evidence: evidence})
					i.Refused += count
				}
			}
			all = append(all, i)
		}
	}
	return all
}

func (s *server) refusedDuring(kind recording.Kind, window span) (count uint64) {
	for _, sign := range s.signsDuring(signKey{kind, 0}, window) {
		count += uint64(sign.Count)
	}
	return count
}

// failedForwarding returns when followers heard their leader, but did not reach it at its address for clients.
func (h *History) failedForwarding() (all []*Incident) {
	for _, leader := range h.servers {
		var failed spans
		for _, s := range h.servers {
			failed = join(0, failed, s.own(recording.NotForwarded).within(s.follows[leader.id]...))
		}
		told := join(0, h.outages, leader.absent, leader.own(recording.ClientCertificate)).extended(second, lull)
		for _, window := range join(refusalLull, failed.minus(told)).atLeast(second) {
			all = append(all, &Incident{window: window, Effect: RefusedRequests, faults: h.whyUnreachable(leader, window)})
		}
	}
	return all
}

// whyUnreachable returns the faults that explain why followers could not forward requests to a leader. It blames the
// leader's address only if bad links don't account for the window.
func (h *History) whyUnreachable(leader *server, window span) (badLinks []*fault) {
	rest := spans{window}
	for _, f := range h.faults {
		if (f.cause == Partition || f.cause == SlowLink) && f.grown(lull).overlaps(window) {
			badLinks, rest = append(badLinks, f), rest.minus(spans{f.grown(lull)})
		}
	}
	if rest.length() < second {
		return badLinks
	}
	evidence := fmt.Sprintf("Followers heard server %d as their leader, but could not forward requests to it", leader.id)
	return []*fault{{cause: WrongAddress, server: leader, span: window, evidence: evidence}}
}
