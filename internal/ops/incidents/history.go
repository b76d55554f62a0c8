// Package incidents finds out from the summaries of a cluster's servers when clients were not served, and why.
//
//	history := incidents.Read(files)
//	found := history.Incidents(since, until)
//
// It takes four steps, each in its file: it aligns the servers' clocks, works out when there was a working leader, turns
// signs into faults, and gives each time of trouble the faults that can account for it.
//
// A sign is a symptom that a server has recorded, such as a slow sync or a silent peer. A fault is what was wrong with a
// server or its links. Trouble is what clients have noticed: outages, and slow or refused requests.
//
// Invariants:
//
//   - It reads no clock and no disk.
//   - A sign that another fault accounts for is no fault itself. A crashed server is silent, but not cut off.
//   - Faults explain trouble only if they hit the leader, or leave no healthy majority. They explain an outage only
//     for as long as they do, and one election more. Otherwise its cause is unknown.
//   - Trouble is an incident whether or not a fault accounts for it.
//   - That nothing was recorded proves nothing. Neither does the moment at which a pause seems to begin.
//   - A silence has two ends. A server is blamed for it only if a majority has missed that server.
package incidents

import (
	"cmp"
	"fmt"
	"slices"
	"sort"
	"time"

	"github.com/driftless-raft/driftless/internal/recording"
	"github.com/driftless-raft/driftless/internal/wording"
)

// Times are in milliseconds.
const (
	second = 1000
	minute = 60 * second
	// blur is how far the times of two servers may disagree, and how long a handover may take.
	blur = 150
	// lull is the longest break within one fault or incident.
	lull = 2 * second
)

// A period is a summary on the cluster's common clock.
type period struct {
	*recording.Summary
	zero int64
}

func (p period) span() span { return span{p.zero + p.From, p.zero + p.To} }

// longLink is a slow link on which writes are still not slow. If that lasts, the servers are just far apart.
const longLink recording.Kind = "long-link"

type signKey struct {
	kind recording.Kind
	peer uint32
}

// A server is what is known about one server ID. It has no periods if only the summaries of other servers mention it.
type server struct {
	id      uint32
	periods []period
	signs   map[signKey]spans
	follows map[uint32]spans // follows holds when it followed each leader, which may be itself.

	recorded spans
	lost     spans // it ran, but its summaries are missing
	paused   spans
	jumps    spans // its time of day leapt forward, as after a suspension
	working  spans // it led, ran, and heard a majority
	leads    spans // it was working, or its followers say that it led
	absent   spans // it is known to have been down or paused
	faulty   spans // it had any fault
}

func (s *server) own(kind recording.Kind) spans { return s.signs[signKey{kind, 0}] }

// longTransfers returns when a transfer of leadership has kept writes out for as long as the shortest outage. Clients
// double their pauses, so they may wait twice as long as they were refused.
func (s *server) longTransfers() spans { return s.own(recording.Transferring).atLeast(blur) }

// A History is what the servers of one cluster have recorded.
type History struct {
	// Notes say what is missing or left out.
	Notes []string

	servers                []*server
	whole                  span
	outages, slow, refused spans
	slowReads              spans
	faults                 []*fault
}

// Read builds a history from files of summaries. Each server's files must be in the order in which they were written.
func Read(files []recording.File) *History {
	h := &History{}
	h.collect(files)
	align(h.servers)
	var recorded spans
	for _, s := range h.servers {
		s.index()
		recorded = join(0, recorded, s.recorded)
		if len(s.periods) == 0 {
			h.Notes = append(h.Notes, fmt.Sprintf("the summaries of server %d", s.id))
		}
	}
	h.whole = recorded.hull()
	h.leaveOutShutdown()
	h.findTrouble()
	h.findFaults()
	return h
}

// Period returns the time that is recorded, and false if there is none.
func (h *History) Period() (from, to time.Time, isRecorded bool) {
	return time.UnixMilli(h.whole.from), time.UnixMilli(h.whole.to), h.whole.length() > 0
}

// collect assigns the summaries to their servers. It drops duplicates, and keeps only the summaries of the cluster that
// ran last.
func (h *History) collect(files []recording.File) {
	var all []*recording.Summary
	for _, file := range files {
		all = slices.AppendSeq(all, recording.Decode(file.Content))
	}
	if len(all) == 0 {
		return
	}
	cluster := slices.MaxFunc(all, func(a, b *recording.Summary) int { return cmp.Compare(a.Zero+a.To, b.Zero+b.To) }).Cluster
	runs := map[uint32]int{} // runs numbers the runs in the order of their first summaries.
	for i, one := range all {
		runs[one.Run] = cmp.Or(runs[one.Run], i+1)
		if one.Cluster != cluster {
			h.Notes = []string{"the recordings of other clusters than " + wording.ClusterName(cluster)}
			continue
		}
		for _, id := range one.Voters {
			h.server(id)
		}
		if one.Leader != 0 { // A new member's first period has a leader, but no voters yet.
			h.server(one.Leader)
		}
		s := h.server(one.Server)
		s.periods = append(s.periods, period{Summary: one})
	}
	for _, s := range h.servers {
		slices.SortStableFunc(s.periods, func(a, b period) int {
			return cmp.Or(cmp.Compare(runs[a.Run], runs[b.Run]), cmp.Compare(a.Number, b.Number), cmp.Compare(b.To, a.To))
		})
		s.periods = slices.CompactFunc(s.periods, func(a, b period) bool { return a.Run == b.Run && a.Number == b.Number })
	}
}

func (h *History) server(id uint32) *server {
	at, known := slices.BinarySearchFunc(h.servers, id, func(s *server, id uint32) int { return cmp.Compare(s.id, id) })
	if !known {
		h.servers = slices.Insert(h.servers, at, &server{id: id, signs: map[signKey]spans{}, follows: map[uint32]spans{}})
	}
	return h.servers[at]
}

// index converts the server's periods into sets of spans, such as recorded, paused and signs.
func (s *server) index() {
	var jumpedAt int64
	for i, p := range s.periods {
		own := p.span()
		if i > 0 && s.periods[i-1].Run == p.Run && p.Zero-s.periods[i-1].Zero > blur {
			jumpedAt, s.jumps = own.from, join(0, s.jumps, spans{{own.from - 1, own.from}})
		}
		if i > 0 && s.periods[i-1].Run == p.Run {
			switch gap := (span{s.periods[i-1].span().to, own.from}); {
			case s.periods[i-1].Number+1 != p.Number:
				s.lost = append(s.lost, gap)
			case gap.length() > blur && p.Zero-s.periods[i-1].Zero > blur: // Only the time of day counts a suspension.
				s.paused, s.recorded = append(s.paused, gap), append(s.recorded, gap)
			default:
				own.from = min(own.from, gap.from)
			}
		} else if i > 0 && ranUnrecorded(s.periods[i-1], p) {
			s.lost = append(s.lost, span{s.periods[i-1].span().to, own.from}.grown(lull))
		}
		s.recorded, s.follows[p.Leader] = append(s.recorded, own), append(s.follows[p.Leader], own)
		for _, sign := range p.Signs {
			if sign.Peer == s.id && sign.Kind != recording.Replaced {
				continue // In summaries up to 0.10.0, a replacement may have taken its predecessor for a silent peer.
			}
			key := signKey{sign.Kind, sign.Peer}
			if sign.Kind == recording.SlowLink && sign.Worst < 2*blur {
				key.kind = longLink
			}
			// What was under way during a suspension may seem to have lasted all that time.
			s.signs[key] = append(s.signs[key], span{max(p.zero+sign.From, jumpedAt), p.zero + sign.To})
		}
	}
	for key, set := range s.signs {
		s.signs[key] = join(0, set)
		if key.kind == longLink {
			s.signs[key] = s.signs[key].minus(join(minute, set).atLeast(5 * minute))
		}
	}
	for key, set := range s.signs {
		if key.kind == recording.PortClosed { // The sign reaches back to the link's first error, which may have been another.
			s.signs[key] = set.minus(s.signs[signKey{recording.NoAnswer, key.peer}], s.signs[signKey{recording.BadCertificate, key.peer}])
		}
	}
	s.recorded, s.paused = join(0, s.recorded), join(0, s.paused, s.own(recording.Paused))
	for leader, set := range s.follows {
		s.follows[leader] = join(0, set).minus(s.paused, s.signs[signKey{recording.Silent, leader}])
	}
	s.working = s.follows[s.id].minus(s.own(recording.NoMajority))
}

// ranUnrecorded reports whether a server has stored entries between two runs, as with an older release.
func ranUnrecorded(before, after period) bool {
	return before.Ended != "" && after.StartedWith > before.EndedWith
}

// crashAfterService returns when a server's first run crashed, if the server's log had grown by the time given in by.
// The growth proves that the cluster had a leader, even if a power failure has lost all summaries that say so.
func (s *server) crashAfterService(by int64) (at int64, had bool) {
	const creationEntries = 1
	next := slices.IndexFunc(s.periods, func(p period) bool { return p.Run != s.periods[0].Run })
	hasGrown := func(p period) bool {
		return p.span().from <= by && p.StartedWith > s.periods[0].StartedWith+creationEntries
	}
	if next < 0 || s.periods[next-1].Ended != "" || !slices.ContainsFunc(s.periods, hasGrown) {
		return 0, false
	}
	return s.periods[next-1].span().to, true
}

// during returns the periods around a window.
func (s *server) during(window span) []period {
	rest := s.periods[sort.Search(len(s.periods), func(i int) bool { return s.periods[i].span().to >= window.from }):]
	return rest[:sort.Search(len(rest), func(i int) bool { return rest[i].span().from > window.to })]
}

// signsDuring returns the signs of one kind around a window.
func (s *server) signsDuring(key signKey, window span) (found []recording.Sign) {
	for _, p := range s.during(window) {
		for _, sign := range p.Signs {
			if key == (signKey{sign.Kind, sign.Peer}) && window.overlaps(span{p.zero + sign.From, p.zero + sign.To}) {
				found = append(found, sign)
			}
		}
	}
	return found
}

// worst returns the highest value of a sign around a window.
func (s *server) worst(key signKey, window span) (worst int64) {
	for _, sign := range s.signsDuring(key, window) {
		worst = max(worst, sign.Worst)
	}
	return worst
}

// leaveOutShutdown ends the history where an operator began to stop all servers that were left.
func (h *History) leaveOutShutdown() {
	end := h.whole.to
	for _, s := range h.servers {
		if last := len(s.periods) - 1; last >= 0 && s.periods[last].span().to > h.whole.to-5*second {
			if s.periods[last].Ended == recording.Stopped {
				end = min(end, s.periods[last].span().to)
			} else if s.periods[last].span().to > h.whole.to-second {
				// Extend the history by a moment, so that an error that ended the last server becomes an incident.
				h.whole.to++
				return
			}
		}
	}
	h.whole.to = max(end, h.whole.from)
}

// leads returns when a server was a working leader. Where its own summaries are missing, its followers' summaries are
// used.
func (h *History) leads(leader *server) spans {
	var heard spans
	for _, s := range h.servers {
		heard = join(0, heard, s.follows[leader.id])
	}
	return join(0, leader.working, heard.minus(leader.recorded))
}

// findTrouble finds what clients have noticed.
func (h *History) findTrouble() {
	var served, lost, recorded, awake spans
	startsAtBeginning := false
	for _, s := range h.servers {
		s.leads = h.leads(s)
		served = join(0, served, s.leads.minus(s.own(recording.Stalled)))
		h.slow = join(0, h.slow, s.own(recording.SlowWrites).within(s.working...).atLeast(blur))
		h.slowReads = join(0, h.slowReads, s.own(recording.SlowReads).within(s.working...))
		h.refused = join(0, h.refused, s.own(recording.Refused).within(s.working...), s.longTransfers())
		lost, recorded = join(0, lost, s.lost), join(0, recorded, s.recorded)
		awake = join(0, awake, s.recorded.minus(s.paused, s.mayHavePaused()))
		if len(s.periods) > 0 && s.periods[0].span().from <= h.whole.from {
			startsAtBeginning = s.periods[0].Number == 0
		}
	}
	expected := h.whole
	if startsAtBeginning && len(served) > 0 { // The first election is no incident.
		expected.from = served[0].from
		for _, s := range h.servers {
			if crashed, had := s.crashAfterService(served[0].from); had {
				expected.from = min(expected.from, crashed)
			}
		}
	}
	// While the recorded servers were down or paused, a majority of others may have served.
	unseen := slices.DeleteFunc(spans{h.whole}.minus(awake), func(gap span) bool { return !h.isSeenByMinority(gap) })
	h.outages = spans{expected}.minus(served, lost.minus(recorded), unseen).atLeast(blur)
}
