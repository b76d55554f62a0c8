package faults

import (
	"github.com/driftless-raft/driftless/raft"
	"github.com/driftless-raft/driftless/sim/internal/coverage"
	"github.com/driftless-raft/driftless/sim/internal/events"
	"github.com/driftless-raft/driftless/sim/internal/network"
	"github.com/driftless-raft/driftless/sim/internal/options"
)

// Kinds of messages that belong together.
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

// filterMessages begins a filter, which takes the place of the one before: of kinds
// that belong together or of any, on all links or on those to or from one server.
func (f *Faults) filterMessages() {
	f.Coverage[coverage.MessageFilters]++
	filter := &f.Network.Filter
	*filter = network.Filter{From: 1<<options.ServersMax - 1, To: 1<<options.ServersMax - 1, Until: f.Now + f.FaultLength(), Hold: f.Decisions.Draw(2) == 1}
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

// flapLinks makes links come and go: one, or all of one server.
func (f *Faults) flapLinks() {
	f.Coverage[coverage.FlappingLinks]++
	length := f.FaultLength()
	flapping := network.Flapping{Until: f.Now + length, Period: f.Decisions.Between(length/16, length/3) + 1}
	one, other := f.AnyServer().Slot, f.AnyServer().Slot
	all, oneWay := f.Decisions.Draw(2) == 1, f.Decisions.Chance(f.Options.OneWay)
	for to := range uint8(f.Count) {
		if to != one && (all || to == other) {
			f.Network.Links[one][to].Flapping = flapping
			if !oneWay {
				f.Network.Links[to][one].Flapping = flapping
			}
		}
	}
}

// staggerStalls stalls the links of a random set of servers one by one, and frees them in another
// order.
func (f *Faults) staggerStalls() {
	f.Coverage[coverage.StaggeredStalls]++
	length := f.FaultLength()
	for slot := range uint8(f.Count) {
		if f.Decisions.Draw(2) == 1 {
			continue
		}
		until := f.Now + length + f.Decisions.Draw(length+1)
		f.Queue.Push(events.Event{
			At: f.Now + f.Decisions.Draw(length+1), Kind: events.Fault, Server: slot, Value: StallServer | until<<8,
		})
	}
}

// stallAround holds up everything to and from a server until a time.
func (f *Faults) stallAround(slot uint8, until uint64) {
	for other := range f.Count {
		for _, l := range [...]*network.Link{&f.Network.Links[slot][other], &f.Network.Links[other][slot]} {
			l.StalledUntil = max(l.StalledUntil, until)
		}
	}
}

// partition cuts links: around one server, between two halves, or anywhere; in
// both directions or in one. A partition replaces the one before.
func (f *Faults) partition() {
	f.Coverage[coverage.Partitions]++
	f.Network.Heal()
	f.Cuts++
	oneWay := f.Decisions.Chance(f.Options.OneWay)
	var side uint64
	switch f.Decisions.Draw(4) {
	case 0: // one, preferably the leader
		s := f.Leader
		if s == nil || f.Decisions.Draw(2) == 1 {
			s = f.AnyServer()
		}
		side = 1 << s.Slot
	case 1: // two sides
		side = f.Decisions.Draw(1 << f.Count)
	case 2: // single links
		for from := range f.Count {
			for to := range f.Count {
				f.Network.Links[from][to].Cut = f.Decisions.Draw(4) == 3
			}
		}
	case 3: // one server does not hear one other
		f.Network.Links[f.Decisions.Draw(uint64(f.Count))][f.Decisions.Draw(uint64(f.Count))].Cut = true
	}
	for from := range f.Count {
		for to := range f.Count {
			if inside, outside := side>>from&1 != 0, side>>to&1 == 0; inside && outside {
				f.Network.Links[from][to].Cut = true
				f.Network.Links[to][from].Cut = !oneWay
			}
		}
	}
	if oneWay && f.Decisions.Draw(2) == 1 { // the other way
		links := &f.Network.Links
		for from := range f.Count {
			for to := range from {
				links[from][to].Cut, links[to][from].Cut = links[to][from].Cut, links[from][to].Cut
			}
		}
	}
	f.Queue.Push(events.Event{At: f.Now + f.FaultLength(), Kind: events.Fault, Value: healPartition | f.Cuts<<8})
}

// Which links around the leader are cut. All others work.
const (
	LeaderReceivesNothing = iota // all to the leader
	LeaderSendsNothing           // all from the leader
	followerMissesLeader         // from the leader to one follower; also the higher values that are drawn
	OneWayKinds           = 5
	leaderIsolated        = OneWayKinds // all to and from the leader; it is never drawn
)

// cutLeaderSoon cuts some links around the leader within a heartbeat; most often
// clients have stopped proposing by then, so that all logs are equal, and a server that
// hears nothing of the leader could be elected.
func (f *Faults) cutLeaderSoon() {
	if f.Decisions.Draw(4) != 3 {
		f.pauseWorkload()
	}
	f.Queue.Push(events.Event{
		At: f.Now + f.Decisions.Between(0, f.Options.Heartbeat), Kind: events.Fault, Value: cutLeaderOneWay | f.Decisions.Draw(OneWayKinds)<<8,
	})
}

// cutLeaderLinks cuts some links around the leader, for longer than an election timeout.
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
		in, out := &f.Network.Links[slot][s.Slot], &f.Network.Links[s.Slot][slot]
		switch {
		case kind == LeaderReceivesNothing:
			in.Cut = true
		case kind == LeaderSendsNothing:
			out.Cut = true
		case kind == leaderIsolated:
			in.Cut, out.Cut = true, true
		case slot == int(other.Slot):
			out.Cut, in.Cut = true, !oneWay
		}
	}
	end := f.Now + 2*f.Options.ElectionTimeout + f.FaultLength()
	f.Queue.Push(events.Event{At: end, Kind: events.Fault, Value: healPartition | f.Cuts<<8})
	if f.Decisions.Draw(2) == 1 {
		f.calmUntil = end // or something else would soon take its place
	}
}

// stallLinks holds up everything to, from or between servers.
func (f *Faults) stallLinks() {
	f.Coverage[coverage.LinkStalls]++
	until := f.Now + f.FaultLength()
	one := f.AnyServer().Slot
	kind := f.Decisions.Draw(3)
	for other := range f.Count {
		switch kind {
		case 0:
			f.Network.Links[one][other].StalledUntil = until
		case 1:
			f.Network.Links[other][one].StalledUntil = until
		case 2:
			if f.Decisions.Draw(4) == 3 {
				f.Network.Links[one][other].StalledUntil = until
			}
		}
	}
}
