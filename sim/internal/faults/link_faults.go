package faults

import (
	"github.com/driftless-raft/driftless/raft"
	"github.com/driftless-raft/driftless/sim/internal/coverage"
	"github.com/driftless-raft/driftless/sim/internal/events"
	"github.com/driftless-raft/driftless/sim/internal/network"
	"github.com/driftless-raft/driftless/sim/internal/options"
)

// filterKinds are sets of related message kinds that a filter affects together. Each set has a bit for each kind.
var filterKinds = [...]uint32{
	1 << raft.TimeoutNow,
	1<<raft.PreVote | 1<<raft.Vote,
	1<<raft.PreVoteReply | 1<<raft.VoteReply,
	1<<raft.Append | 1<<raft.SnapshotChunk,
	1<<raft.AppendReply | 1<<raft.SnapshotReply,
	1 << raft.Heartbeat,
	1 << raft.HeartbeatReply,
	1<<raft.ReadIndex | 1<<raft.ReadIndexReply,
}

// filterMessages replaces the network's filter with a new filter, which drops or holds back a set from filterKinds or a
// random set of message kinds. The filter applies to all links, or to the links to or from one server.
func (f *Faults) filterMessages() {
	f.Coverage[coverage.MessageFilters]++
	filter := &f.Network.Filter
	const allServers = 1<<options.ServersMax - 1
	*filter = network.Filter{From: allServers, To: allServers, Until: f.Now + f.FaultLength(), Hold: f.Decisions.Draw(2) == 1}
	if choice := f.Decisions.Draw(uint64(len(filterKinds)) + 2); choice < uint64(len(filterKinds)) {
		filter.Kinds = filterKinds[choice]
	} else {
		filter.Kinds = uint32(f.Decisions.Draw(1 << (raft.ReadIndexReply + 1)))
	}
	switch f.Decisions.Draw(3) {
	case 1:
		filter.From = 1 << f.AnyServer().Slot
	case 2:
		filter.To = 1 << f.AnyServer().Slot
	}
}

// flapLinks makes the links from one server to one peer, or to all its peers, go down and up repeatedly. With the
// chance Options.OneWay, the links in the opposite direction are spared.
func (f *Faults) flapLinks() {
	f.Coverage[coverage.FlappingLinks]++
	length := f.FaultLength()
	flapping := network.Flapping{Until: f.Now + length, Period: f.Decisions.Between(length/16, length/3) + 1}
	slot := f.AnyServer().Slot
	other := f.AnyServer().Slot
	all := f.Decisions.Draw(2) == 1
	oneWay := f.Decisions.Chance(f.Options.OneWay)
	for to := range uint8(f.Count) {
		if to != slot && (all || to == other) {
			f.Network.Links[slot][to].Flapping = flapping
			if !oneWay {
				f.Network.Links[to][slot].Flapping = flapping
			}
		}
	}
}

// staggerStalls stalls the links of a random set of servers one by one, and resumes the links in another order.
// FoundationDB calls this fault "swizzle-clogging".
func (f *Faults) staggerStalls() {
	f.Coverage[coverage.StaggeredStalls]++
	length := f.FaultLength()
	for slot := range uint8(f.Count) {
		if f.Decisions.Draw(2) == 1 {
			continue
		}
		until := f.Now + length + f.Decisions.Draw(length+1)
		f.Queue.Push(events.Event{
			At: f.Now + f.Decisions.Draw(length+1), Kind: events.Fault, Server: slot, Value: eventValue(StallServer, until),
		})
	}
}

// stallAround holds back all new messages to and from a server until the given time.
func (f *Faults) stallAround(slot uint8, until uint64) {
	for other := range f.Count {
		for _, l := range [...]*network.Link{&f.Network.Links[slot][other], &f.Network.Links[other][slot]} {
			l.StalledUntil = max(l.StalledUntil, until)
		}
	}
}

// partition replaces the current partition with a new random partition, which cuts links in both directions or in only
// one direction.
func (f *Faults) partition() {
	f.Coverage[coverage.Partitions]++
	f.Network.Heal()
	f.Cuts++
	oneWay := f.Decisions.Chance(f.Options.OneWay)
	var side uint64 // the servers on one side of the partition, with one bit for each server
	switch f.Decisions.Draw(4) {
	case 0: // One server, preferably the leader, is cut off from the rest.
		s := f.Leader
		if s == nil || f.Decisions.Draw(2) == 1 {
			s = f.AnyServer()
		}
		side = 1 << s.Slot
	case 1: // The servers are split into two random groups.
		side = f.Decisions.Draw(1 << f.Count)
	case 2: // About a quarter of all links are cut.
		for from := range f.Count {
			for to := range f.Count {
				f.Network.Links[from][to].Cut = f.Decisions.Draw(4) == 3
			}
		}
	case 3: // A single link is cut.
		f.Network.Links[f.Decisions.Draw(uint64(f.Count))][f.Decisions.Draw(uint64(f.Count))].Cut = true
	}
	for from := range f.Count {
		for to := range f.Count {
			fromInside := side&(1<<from) != 0
			toOutside := side&(1<<to) == 0
			if fromInside && toOutside {
				f.Network.Links[from][to].Cut = true
				f.Network.Links[to][from].Cut = !oneWay
			}
		}
	}
	if oneWay && f.Decisions.Draw(2) == 1 { // Reverse the direction of all cuts.
		links := &f.Network.Links
		for from := range f.Count {
			for to := range from {
				links[from][to].Cut, links[to][from].Cut = links[to][from].Cut, links[from][to].Cut
			}
		}
	}
	f.schedule(f.Now+f.FaultLength(), eventValue(endPartition, f.Cuts))
}

// These constants say which of the leader's links cutLeaderLinks cuts.
const (
	LeaderReceivesNothing = iota        // all links to the leader
	LeaderSendsNothing                  // all links from the leader
	followerMissesLeader                // the link to one follower; 3 and 4 mean the same, to make this cut more likely
	OneWayKinds           = 5           // a randomly chosen cut is a number below this value
	leaderIsolated        = OneWayKinds // all links to and from the leader; a random cut never has this value
)

// cutLeaderSoon schedules a random cut of the leader's links within a heartbeat interval. It usually pauses the
// clients' proposals first, so that a follower that no longer hears the leader keeps an up-to-date log and could win an
// election.
func (f *Faults) cutLeaderSoon() {
	if f.Decisions.Draw(4) != 3 {
		f.pauseWorkload()
	}
	at := f.Now + f.Decisions.Between(0, f.Options.Heartbeat)
	f.schedule(at, eventValue(cutAroundLeader, f.Decisions.Draw(OneWayKinds)))
}

// cutLeaderLinks replaces the current partition by cutting the leader's links that kind selects, such as
// [LeaderSendsNothing]. It schedules the end of the cut for at least two election timeouts later. It does nothing
// unless there is a leader with at least three voters in its configuration.
func (f *Faults) cutLeaderLinks(kind uint64) {
	s := f.Leader
	other := f.SpareFollower(s)
	if other == nil {
		return
	}
	f.Coverage[coverage.OneWayLeaderCuts]++
	f.Network.Heal()
	f.Cuts++
	oneWay := f.Decisions.Chance(f.Options.OneWay)
	for slot := range f.Count {
		in := &f.Network.Links[slot][s.Slot]
		out := &f.Network.Links[s.Slot][slot]
		switch {
		case kind == LeaderReceivesNothing:
			in.Cut = true
		case kind == LeaderSendsNothing:
			out.Cut = true
		case kind == leaderIsolated:
			in.Cut = true
			out.Cut = true
		case slot == int(other.Slot):
			out.Cut = true
			in.Cut = !oneWay
		}
	}
	end := f.Now + 2*f.Options.ElectionTimeout + f.FaultLength()
	f.schedule(end, eventValue(endPartition, f.Cuts))
	if f.Decisions.Draw(2) == 1 {
		f.calmUntil = end // Otherwise, the next fault could soon replace this cut.
	}
}

// stallLinks holds back messages for a while: all messages from one server, all messages to one server, or the messages
// from one server to some of its peers.
func (f *Faults) stallLinks() {
	f.Coverage[coverage.LinkStalls]++
	until := f.Now + f.FaultLength()
	slot := f.AnyServer().Slot
	kind := f.Decisions.Draw(3)
	for other := range f.Count {
		switch kind {
		case 0:
			f.Network.Links[slot][other].StalledUntil = until
		case 1:
			f.Network.Links[other][slot].StalledUntil = until
		case 2:
			if f.Decisions.Draw(4) == 3 {
				f.Network.Links[slot][other].StalledUntil = until
			}
		}
	}
}
