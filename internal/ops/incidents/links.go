package incidents

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/driftless-raft/driftless/internal/recording"
)

// A link is the round trip from an observer to a peer. It holds the times of trouble that no fault at either end
// accounts for. Only the peer's own recording can rule out a fault of the peer.
type link struct {
	observer, peer *server
	slow, silent   spans
	onset          spans // onset holds the silences with which the link's slowness began.
	// Unanswered dials can outlast their cause, so they only help to decide which server to blame.
	unanswered spans
	misdialled spans // The peer ran, but not at the address that the observer has for it.
}

// redialMax is for how long dials may still fail after a network has healed.
const redialMax = 10 * second

func (h *History) linkOf(observer, peer *server) *link {
	absent := join(0, observer.absent, peer.absent)
	slowDisks := join(0, observer.own(recording.SlowDisk), peer.own(recording.SlowDisk)).atLeast(blur)
	joining := spans{{0, peer.recorded.hull().from}}
	for _, p := range peer.periods {
		if p.Voters == nil && p.Leader == 0 {
			joining = append(joining, p.span())
		}
	}
	excuses := join(0, observer.mayHavePaused(), peer.mayHavePaused(),
		absent.extended(blur, lull), slowDisks.extended(blur, blur), joining.extended(0, lull))
	unexcused := func(kinds ...recording.Kind) (left spans) {
		for _, kind := range kinds {
			for _, one := range observer.signs[signKey{kind, peer.id}] {
				if rest := (spans{one}).minus(excuses.touching(one)); 2*rest.length() > one.length() {
					left = append(left, rest...)
				} else {
					left = append(left, rest.atLeast(lull)...)
				}
			}
		}
		return join(0, left)
	}
	// A leader fills the link with the entries that a full disk refuses again and again.
	narrow := unexcused(recording.NarrowLink).minus(peer.own(recording.FullDisk).extended(lull, 2*lull))
	silent := slices.DeleteFunc(join(blur, unexcused(recording.Silent)).within(peer.recorded...), func(silence span) bool {
		return !h.ranDuring(observer, silence) || !h.ranDuring(peer, silence)
	})
	return &link{
		observer: observer, peer: peer, slow: join(0, narrow, unexcused(recording.SlowLink, longLink)).within(peer.recorded...),
		silent:     join(0, silent, unexcused(recording.BadCertificate)),
		unanswered: unexcused(recording.NoAnswer, recording.PortClosed).within(peer.recorded...),
		misdialled: join(0,
			unexcused(recording.PortClosed).within(peer.recorded...).atLeast(second),
			join(lull, unexcused(recording.OneWay)).atLeast(redialMax)),
	}
}

// sleepMaxAt returns for how long a server's main loop may have slept. A leader wakes for each heartbeat, but any other server
// sleeps until its election is due.
func (s *server) sleepMaxAt(at int64) (longest int64) {
	for _, p := range s.during(span{at, at}) {
		timeout := cmp.Or(p.ElectionTimeout, assumedTimeout)
		if longest = max(longest, timeout/2); p.Leader != s.id {
			longest = max(longest, 2*timeout)
		}
	}
	return longest
}

// mayHavePaused returns the uncertain beginnings of a server's pauses. A server learns of a pause only by waking up late, so the
// pause may have begun at any time while the server slept.
//
//	main loop  |-----sleeps-----|due             |wakes
//	paused                      |----------------|
//	uncertain  |----------------|
func (s *server) mayHavePaused() (times spans) {
	for _, pause := range s.paused {
		times = append(times, span{pause.from - s.sleepMaxAt(pause.from) - blur, pause.from})
	}
	return times
}

// ranDuring reports whether a server without a recorded pause must have run during a silence. A pause that fits into one sleep
// leaves no sign, and neither does a suspension that the clocks' alignment has not revealed.
func (h *History) ranDuring(s *server, silence span) bool {
	if len(s.jumps.touching(silence.grown(blur))) > 0 && len(s.paused.touching(silence.grown(lull))) == 0 {
		return false
	}
	// Without a leader, no silence is recorded. But a pause that leaves no sign is too brief to outlast three elections.
	outage := h.outages.touching(silence.grown(blur)).hull()
	if outage.length() > electionTimeouts*h.electionTimeoutAt(silence) && len(s.absent.touching(outage.grown(blur))) == 0 {
		return true
	}
	// It takes a running server to end a period, as when it gives up on its leader.
	return silence.length() > s.sleepMaxAt(silence.from)+blur || len(s.during(span{silence.from + blur, silence.to - blur})) > 1
}

func (l *link) has(s *server) bool { return l.observer == s || l.peer == s }

// findLinkFaults blames as few servers as possible for the links that were bad at about one time.
func (h *History) findLinkFaults() {
	var links []*link
	var slow, silent spans
	for _, observer := range h.servers {
		for _, peer := range h.servers {
			links = append(links, h.linkOf(observer, peer))
		}
	}
	for _, l := range links {
		l.silent = slices.DeleteFunc(l.silent, func(silence span) bool {
			// When a link becomes slow, nothing arrives at first.
			begins := slices.ContainsFunc(links, func(other *link) bool {
				return (other.has(l.observer) || other.has(l.peer)) && other.becomesSlowAfter(silence)
			})
			if begins {
				l.onset = append(l.onset, silence)
			}
			return begins
		})
		slow, silent = join(lull, slow, l.slow, l.onset), join(lull, silent, l.silent)
	}
	for _, window := range slow {
		h.blame(SlowLink, window, links)
	}
	for _, silence := range silent {
		window := silence
		for _, outage := range h.outages.touching(window) { // Without a leader, no silence is recorded.
			window.to = max(window.to, outage.to)
		}
		// A brief silence may be the onset of slowness, unless all servers ran on and recorded none.
		if silence.length() >= lull || window.length() >= 2*lull || len(h.unseenDuring(span{silence.to, silence.to + lull})) == 0 {
			h.blame(Partition, window, links)
		}
	}
}

func (l *link) becomesSlowAfter(silence span) bool {
	return silence.length() < lull &&
		slices.ContainsFunc(l.slow.touching(silence.grown(lull)), func(slow span) bool { return slow.from > silence.from-2*lull })
}

func (l *link) shows(cause Cause, window span) bool {
	if cause == Partition {
		return len(l.silent.touching(window)) > 0
	}
	return len(l.slow.touching(window))+len(l.onset.touching(window)) > 0
}

func (h *History) blame(cause Cause, window span, links []*link) {
	links = slices.DeleteFunc(slices.Clone(links), func(l *link) bool {
		return !l.shows(cause, window) && len(l.unanswered.touching(window)) == 0
	})
	peersOf := func(s *server) (ids []uint32) {
		for _, other := range h.servers {
			if other != s && slices.ContainsFunc(links, func(l *link) bool { return l.has(s) && l.has(other) }) {
				ids = append(ids, other.id)
			}
		}
		return ids
	}
	misconfigured := func(s *server) (count int) {
		for _, l := range links {
			if cause == Partition && l.peer == s && l.settingAtFault(s, window) != "" {
				count++
			}
		}
		return count
	}
	secondHalf := span{window.from + window.length()/2, window.to - window.length()/8} // without the election that ends it
	for range h.servers {
		// Of a link's two ends, the server that has gone on leading is less likely to be at fault. If neither has, the
		// former leader is blamed, since its loss is what clients have noticed.
		worst := slices.MaxFunc(h.servers, func(a, b *server) int {
			ledLonger := func(during span) int {
				return cmp.Compare(a.leads.within(during).length(), b.leads.within(during).length())
			}
			return cmp.Or(misconfigured(a)-misconfigured(b), len(peersOf(a))-len(peersOf(b)),
				-ledLonger(secondHalf), ledLonger(span{window.from - blur, window.from + blur}))
		})
		f, evidence := &fault{cause: cause, server: worst, span: window, peers: peersOf(worst)}, []string{}
		if cause == SlowLink { // Silence alone shows no slowness: a server may have been cut off just when another became slow.
			f.peers = slices.DeleteFunc(f.peers, func(id uint32) bool {
				return !slices.ContainsFunc(links, func(l *link) bool {
					return l.has(worst) && l.has(h.server(id)) && len(l.slow.touching(window)) > 0
				})
			})
		}
		links = slices.DeleteFunc(links, func(l *link) bool {
			if len(f.peers) > 0 && l.has(worst) && l.shows(cause, window) {
				evidence = append(evidence, l.describe(cause, window))
			}
			if cause == Partition && l.has(worst) {
				f.detail = cmp.Or(f.detail, l.settingAtFault(worst, window))
			}
			return l.has(worst)
		})
		f.evidence = strings.Join(evidence, ". ")
		if len(evidence) > 0 {
			if f.detail == WrongPeerAddress {
				f.evidence += fmt.Sprintf(". Server %d was not found at its advertised address for peers", worst.id)
			}
			// Only a server that has lost a majority stands out. With fewer bad links, the fault may be at their other ends.
			f.isEitherEnd = f.detail != WrongPeerAddress && (len(f.peers) < 2 || 2*len(f.peers) < len(h.votersAt(window)))
			h.faults = append(h.faults, f)
		}
	}
}

// settingAtFault returns the detailed cause of a partition that is due to a wrong setting rather than the network, or
// "".
func (l *link) settingAtFault(blamed *server, window span) Cause {
	switch {
	case l.observer.worst(signKey{recording.BadCertificate, l.peer.id}, window) > 0:
		return PeerCertificate
	case l.peer == blamed && l.misdialled.fill(window):
		return WrongPeerAddress
	}
	return ""
}

func (l *link) describe(cause Cause, window span) string {
	worst := func(kind recording.Kind) int64 { return l.observer.worst(signKey{kind, l.peer.id}, window) }
	switch from, to := l.observer.id, l.peer.id; {
	case worst(recording.BadCertificate) > 0:
		return fmt.Sprintf("A certificate was refused when server %d dialled server %d", from, to)
	case cause == SlowLink && worst(recording.NarrowLink) > 0:
		return fmt.Sprintf("The link from server %d to server %d was saturated", from, to)
	case cause == SlowLink && worst(recording.SlowLink) > 0:
		return fmt.Sprintf("A round trip from server %d to server %d took up to %s", from, to, lengthOf(worst(recording.SlowLink)))
	default:
		return fmt.Sprintf("Server %d did not hear server %d for %s, although both ran", from, to, lengthOf(worst(recording.Silent)))
	}
}
