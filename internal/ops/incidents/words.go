package incidents

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/driftless-raft/driftless/internal/ops/clusterview"
	"github.com/driftless-raft/driftless/internal/recording"
	"github.com/driftless-raft/driftless/internal/wording"
)

// phrases describe each cause, for one server and for several. A cause without advice here gets the advice of
// [clusterview.AdviceFor].
var phrases = map[Cause]struct{ one, several, advice string }{
	Crash: {
		"%s had crashed", "%s had crashed",
		"Check the end of the server's log, and check the kernel log for an out-of-memory kill or a power failure.",
	},
	Restart: {
		"%s was stopped", "%s were stopped",
		"If that was intended, there is nothing to fix. Stop one server at a time, and let it catch up before the next.",
	},
	Pause: {
		"%s was paused", "%s were paused",
		"Look for a suspended or migrated machine, swapping, a debugger, or a CPU limit.",
	},
	Partition: {
		"%s was cut off", "%s were cut off",
		"Check the network, the firewalls and the certificates between the peer ports. The logs say 'no link', and why.",
	},
	DiskError: {
		"the disk of %s had failed", "the disks of %s had failed",
		"The server's log has the error. If it says 'permission denied', correct the data directory's owner and " +
			"permissions. Check the volume, and use 'driftless cluster replace' if it is damaged.",
	},
	Unknown: {
		"%s was silent for an unknown reason", "%s were silent for an unknown reason",
		"Read the servers' logs from that time. If a server's recording is missing, add its data directory.",
	},
	PortClosed: {
		"%s was down, or its peer port was closed", "%s were down, or their peer ports were closed",
		"Start the server, and read in its log why it ended. If it has been running, check peer-advertise and the firewall.",
	},
	CrashLoop: {
		"%s had crashed again and again", "%s had crashed again and again",
		"This is a crash loop. Look at the end of each run in the server's log, at its memory limit and at its liveness probe.",
	},
	Replaced: {
		"%s was gone, and was replaced", "%s were gone, and were replaced",
		"If that was not intended, check that the data directory is on a persistent volume. Never " +
			"start the old disk again.",
	},
	PeerCertificate: {
		"%s was cut off by a refused certificate", "%s were cut off by refused certificates",
		"Check the dates, names and CA of peer-certificate with 'driftless config check'. The logs " +
			"say 'no link', and why.",
	},
	WrongPeerAddress: {
		"%s could not be reached at its address for peers", "%s could not be reached at their addresses for peers",
		"Correct the setting peer-advertise, or open that port in the firewall. The others log the address with 'no link'.",
	},
	WrongAddress: {
		"%s could not be reached at its address for clients", "%s could not be reached at their addresses for clients",
		"Correct the setting advertise, or open that port in the firewall. 'driftless cluster status' shows the address.",
	},
	FullQuota: {
		"the quota was full at %s", "the quota was full at %s",
		"Delete keys, as with 'driftless kv del --prefix PREFIX', or raise quota-bytes at all servers.",
	},
	ClientCertificate: {
		"a certificate was missing or refused between clients and %s", "a certificate was missing or refused between clients and %s",
		"Check the dates, names and CA of both ends' certificates. The logs say 'a client was refused', and why.",
	},
	NotAllowed: {
		"a client lacked permission at %s", "a client lacked permission at %s",
		"If that was intended, there is nothing to fix. The logs say 'a request was not allowed', with the client's name.",
	},
	TooManyClients: {
		"%s had too many clients", "%s had too many clients",
		"Look for a client that leaks connections. " +
			"If the log says that client connections can't be accepted, raise the memory or the limit of open files.",
	},
	Restoring: {
		"a restore had not ended at %s", "a restore had not ended at %s",
		"If 'driftless cluster restore' was interrupted, run it again.",
	},
	SlowLink: {
		"the network was slow at %s", "the network was slow at %s",
		"If the link was saturated, reduce the write rate, or add bandwidth. " +
			"If the servers are far apart, raise 'election-timeout' to four round trips.",
	},
	FullDisk:    {one: "the disk of %s was full", several: "the disks of %s were full"},
	SlowDisk:    {one: "the disk of %s was slow", several: "the disks of %s were slow"},
	SlowMachine: {one: "the state machine of %s was slow", several: "the state machines of %s were slow"},
	Overload:    {one: "%s was overloaded", several: "%s were overloaded"},
}

// phrasesForLinks describe the faults of links of which neither end can be blamed.
var phrasesForLinks = map[Cause]string{
	Partition:       "messages were lost between %s",
	SlowLink:        "the network was slow between %s",
	PeerCertificate: "a certificate was refused between %s",
}

// describe fills in the exported fields.
func (h *History) describe(i *Incident) {
	i.Start, i.Seconds = time.UnixMilli(i.window.from), float64(i.window.length())/second
	i.Ongoing, i.Cause, i.Servers = i.window.to > h.whole.to-2*blur, i.trigger(), serversOf(i.faults)
	i.Faults, i.Evidence = []Fault{}, []string{}
	i.Planned = i.Effect == NoEffect && i.Cause == Restart && i.window.to < h.whole.to
	var causes []string
	for _, f := range i.faults {
		i.Evidence = append(i.Evidence, f.evidence+".")
		told, clause := i.tell(f)
		if !slices.Contains(causes, clause) {
			i.Faults, causes = append(i.Faults, told), append(causes, clause)
		}
		advice := []string{cmp.Or(phrases[f.name()].advice, clusterview.AdviceFor(string(f.cause)))}
		if f.isDown && f.to > h.whole.to-2*blur && (f.name() == Crash || f.cause == Restart) {
			advice = append(advice, fmt.Sprintf("Start server %d, unless it has come back since the recordings end.", f.server.id))
		}
		for _, line := range advice {
			if !slices.Contains(i.Advice, line) {
				i.Advice = append(i.Advice, line)
			}
		}
	}
	i.Evidence = append(i.Evidence, i.remarks...)
	if causes == nil {
		causes, i.Advice = []string{"the cause is unknown"}, []string{phrases[Unknown].advice}
	}
	i.why = strings.Join(causes, ", and ")
	i.Text = fmt.Sprintf("%s. %s.", h.effectOf(i), capitalized(i.why))
	if i.Refused == 0 { // Elections have no bearing on incidents of refused requests.
		i.Evidence = slices.Concat(i.Evidence, h.transfersDuring(i.window), h.electionsDuring(i.window))
	}
}

// tell returns a fault together with the incident's other faults of the same kind, and as a clause.
func (i *Incident) tell(f *fault) (_ Fault, clause string) {
	if f.isEitherEnd {
		ids := []uint32{f.server.id}
		ends := namesOf(ids) + " and " + namesOf(f.peers)
		if len(f.peers) == 1 {
			ends = namesOf([]uint32{min(ids[0], f.peers[0]), max(ids[0], f.peers[0])})
		}
		return Fault{f.cause, f.detail, ids, f.peers}, fmt.Sprintf(phrasesForLinks[f.name()], ends)
	}
	ids := serversOf(slices.DeleteFunc(slices.Clone(i.faults), func(other *fault) bool {
		return other.cause != f.cause || other.detail != f.detail || other.isEitherEnd
	}))
	words := phrases[f.name()]
	if len(ids) > 1 {
		words.one = words.several
	}
	clause = fmt.Sprintf(words.one, namesOf(ids))
	if len(ids) == 1 && f.name() == Partition {
		first := slices.IndexFunc(i.faults, func(other *fault) bool { return other.name() == Partition && !other.isEitherEnd })
		clause += " from " + namesOf(i.faults[first].peers)
	}
	return Fault{f.cause, f.detail, ids, nil}, clause
}

func capitalized(text string) string { return strings.ToUpper(text[:1]) + text[1:] }

func (h *History) effectOf(i *Incident) string {
	lasted, slowest := lengthOf(i.window.length()), i.slowest
	if i.Ongoing {
		lasted = "the last " + lasted
	}
	slow := signKey{recording.SlowWrites, 0}
	if i.Effect == SlowReads {
		slow.kind = recording.SlowReads
	}
	for _, s := range h.servers {
		slowest = max(slowest, s.worst(slow, i.window))
	}
	switch {
	case i.window.from >= h.whole.to-1:
		return "the recording ends"
	case i.Effect == NoWrites && h.isSeenByMinority(i.window):
		return "no leader for " + lasted + ", as far as a minority can tell"
	case i.Effect == NoWrites && h.isIntermittent(i.window):
		return "writes stopped again and again for " + lasted
	case i.Effect == NoWrites:
		return "no writes for " + lasted
	case i.Refused == 1:
		return "a request was refused"
	case i.Effect == RefusedRequests:
		return "requests were refused for " + lasted
	case i.Effect == SlowReads:
		return fmt.Sprintf("reads took up to %s for %s", lengthOf(slowest), lasted)
	case i.Effect == NoEffect && i.Cause == Replaced && i.window.length() < blur:
		return "a change of members that did not stop writes"
	case i.Planned:
		return "a planned restart of " + lasted
	case i.Effect == RefusedWrites:
		return "writes were refused for " + lasted
	case i.Effect == SlowWrites:
		return fmt.Sprintf("writes took up to %s for %s", lengthOf(slowest), lasted)
	case h.outages.fill(i.window), h.outages.within(i.window).length() >= lull:
		return "a fault for " + lasted + " that coincided with an outage"
	}
	return "a fault for " + lasted + " that did not stop writes"
}

// isIntermittent reports whether some writes got through in a time of outages, or could have between them.
func (h *History) isIntermittent(window span) bool {
	hasWritesWithin := func(p period) bool {
		return p.Writes > 0 && p.span().from > window.from+blur && p.span().to < window.to-blur
	}
	for _, s := range h.servers {
		if slices.ContainsFunc(s.during(window), hasWritesWithin) {
			return true
		}
	}
	outages := h.outages.within(window)
	return len(join(blur, outages)) > 1 || 5*outages.length() < 4*window.length()
}

// silencesDuring says who has missed whom, which is all that is known of an outage whose other recordings are missing.
func (h *History) silencesDuring(window span) (evidence []string) {
	for _, s := range h.servers {
		var missed []uint32
		for _, peer := range h.servers {
			if len(s.signs[signKey{recording.Silent, peer.id}].touching(window)) > 0 {
				missed = append(missed, peer.id)
			}
		}
		if missed != nil {
			evidence = append(evidence, fmt.Sprintf("Server %d did not hear %s.", s.id, namesOf(missed)))
		}
	}
	return evidence
}

func (h *History) transfersDuring(window span) (evidence []string) {
	for _, s := range h.servers {
		if lasted := s.longTransfers().within(window).length(); lasted > 0 {
			evidence = append(evidence,
				fmt.Sprintf("Server %d refused writes for %s while it tried to transfer its leadership.", s.id, lengthOf(lasted)))
		}
	}
	return evidence
}

// termLedAt returns the highest term whose leader any server knew at a time.
func (h *History) termLedAt(at int64) (term uint64) {
	for _, s := range h.servers {
		for _, p := range s.during(span{at, at}) {
			if p.Leader != 0 {
				term = max(term, p.Term)
			}
		}
	}
	return term
}

// electionsDuring describes the elections during a window. It counts only terms that are new to the whole cluster,
// because to a server that joins, the current term is new too.
func (h *History) electionsDuring(window span) []string {
	var last period
	terms, before := map[uint64]bool{}, h.termLedAt(window.from-blur)
	for _, s := range h.servers {
		periods := s.during(window.grown(blur))
		for _, p := range periods {
			if p.Leader == 0 || p.Term == periods[0].Term || p.Term <= before {
				continue
			}
			terms[p.Term] = true
			if last.Summary == nil || p.Term > last.Term || p.Term == last.Term && p.span().from < last.span().from {
				last = p
			}
		}
	}
	if len(terms) == 0 {
		return nil
	}
	how := "after " + wording.Plural(uint64(len(terms)), "election")
	if len(terms) == 1 && last.Asked {
		how = "because the leader had handed over"
	}
	return []string{fmt.Sprintf("Server %d led from %s, %s.", last.Leader, timeOfDay(last.span().from), how)}
}

func namesOf(ids []uint32) string {
	names := wording.Servers(ids)
	if last := strings.LastIndex(names, ", "); last >= 0 {
		return names[:last] + " and " + names[last+2:]
	}
	return names
}

func timeOfDay(at int64) string { return time.UnixMilli(at).Format("15:04:05.0") }

func lengthOf(ms int64) string {
	switch {
	case ms < second:
		return fmt.Sprint(ms, " ms")
	case ms < 10*second:
		return fmt.Sprintf("%.1f s", float64(ms)/second)
	case ms < 3*minute:
		return fmt.Sprintf("%.0f s", float64(ms)/second)
	case ms < 180*minute:
		return fmt.Sprintf("%.0f minutes", float64(ms)/minute)
	}
	return fmt.Sprintf("%.1f hours", float64(ms)/(60*minute))
}
