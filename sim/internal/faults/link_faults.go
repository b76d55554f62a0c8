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
func (w *Faults) filterMessages() {
	w.Coverage[coverage.MessageFilters]++
	f := &w.Network.Filter
	*f = network.Filter{From: 1<<options.ServersMax - 1, To: 1<<options.ServersMax - 1, Until: w.Now + w.FaultLength(), Hold: w.Decisions.Draw(2) == 1}
	if choice := w.Decisions.Draw(uint64(len(filterKinds)) + 2); choice < uint64(len(filterKinds)) {
		f.Kinds = filterKinds[choice]
	} else {
		f.Kinds = uint32(w.Decisions.Draw(1 << (raft.ReadIndexReply + 1)))
	}
	switch w.Decisions.Draw(3) {
	case 1:
		f.From = 1 << w.AnyServer().Slot
	case 2:
		f.To = 1 << w.AnyServer().Slot
	}
}

// flapLinks makes links come and go: one, or all of one server.
func (w *Faults) flapLinks() {
	w.Coverage[coverage.FlappingLinks]++
	length := w.FaultLength()
	f := network.Flapping{Until: w.Now + length, Period: w.Decisions.Between(length/16, length/3) + 1}
	one, other := w.AnyServer().Slot, w.AnyServer().Slot
	all, oneWay := w.Decisions.Draw(2) == 1, w.Decisions.Chance(w.Options.OneWay)
	for to := range uint8(w.Count) {
		if to != one && (all || to == other) {
			w.Network.Links[one][to].Flapping = f
			if !oneWay {
				w.Network.Links[to][one].Flapping = f
			}
		}
	}
}

// staggerStalls stalls the links of a random set of servers one by one, and frees them in another
// order.
func (w *Faults) staggerStalls() {
	w.Coverage[coverage.StaggeredStalls]++
	length := w.FaultLength()
	for slot := range uint8(w.Count) {
		if w.Decisions.Draw(2) == 1 {
			continue
		}
		until := w.Now + length + w.Decisions.Draw(length+1)
		w.Queue.Push(events.Event{
			At: w.Now + w.Decisions.Draw(length+1), Kind: events.Fault, Server: slot, Value: StallServer | until<<8,
		})
	}
}

// stallAround holds up everything to and from a server until a time.
func (w *Faults) stallAround(slot uint8, until uint64) {
	for other := range w.Count {
		for _, l := range [...]*network.Link{&w.Network.Links[slot][other], &w.Network.Links[other][slot]} {
			l.StalledUntil = max(l.StalledUntil, until)
		}
	}
}

// partition cuts links: around one server, between two halves, or anywhere; in
// both directions or in one. A partition replaces the one before.
func (w *Faults) partition() {
	w.Coverage[coverage.Partitions]++
	w.Network.Heal()
	w.Cuts++
	oneWay := w.Decisions.Chance(w.Options.OneWay)
	var side uint64
	switch w.Decisions.Draw(4) {
	case 0: // one, preferably the leader
		s := w.Leader
		if s == nil || w.Decisions.Draw(2) == 1 {
			s = w.AnyServer()
		}
		side = 1 << s.Slot
	case 1: // two sides
		side = w.Decisions.Draw(1 << w.Count)
	case 2: // single links
		for from := range w.Count {
			for to := range w.Count {
				w.Network.Links[from][to].Cut = w.Decisions.Draw(4) == 3
			}
		}
	case 3: // one server does not hear one other
		w.Network.Links[w.Decisions.Draw(uint64(w.Count))][w.Decisions.Draw(uint64(w.Count))].Cut = true
	}
	for from := range w.Count {
		for to := range w.Count {
			if inside, outside := side>>from&1 != 0, side>>to&1 == 0; inside && outside {
				w.Network.Links[from][to].Cut = true
				w.Network.Links[to][from].Cut = !oneWay
			}
		}
	}
	if oneWay && w.Decisions.Draw(2) == 1 { // the other way
		links := &w.Network.Links
		for from := range w.Count {
			for to := range from {
				links[from][to].Cut, links[to][from].Cut = links[to][from].Cut, links[from][to].Cut
			}
		}
	}
	w.Queue.Push(events.Event{At: w.Now + w.FaultLength(), Kind: events.Fault, Value: healPartition | w.Cuts<<8})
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
func (w *Faults) cutLeaderSoon() {
	if w.Decisions.Draw(4) != 3 {
		w.pauseWorkload()
	}
	w.Queue.Push(events.Event{
		At: w.Now + w.Decisions.Between(0, w.Options.Heartbeat), Kind: events.Fault, Value: cutLeaderOneWay | w.Decisions.Draw(OneWayKinds)<<8,
	})
}

// cutLeaderLinks cuts some links around the leader, for longer than an election timeout.
func (w *Faults) cutLeaderLinks(kind uint64) {
	s := w.Leader
	other := w.SpareFollower(s)
	if other == nil {
		return
	}
	w.Coverage[coverage.OneWayLeaderCuts]++
	w.Network.Heal()
	w.Cuts++
	oneWay := w.Decisions.Chance(w.Options.OneWay)
	for slot := range w.Count {
		in, out := &w.Network.Links[slot][s.Slot], &w.Network.Links[s.Slot][slot]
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
	end := w.Now + 2*w.Options.ElectionTimeout + w.FaultLength()
	w.Queue.Push(events.Event{At: end, Kind: events.Fault, Value: healPartition | w.Cuts<<8})
	if w.Decisions.Draw(2) == 1 {
		w.calmUntil = end // or something else would soon take its place
	}
}

// stallLinks holds up everything to, from or between servers.
func (w *Faults) stallLinks() {
	w.Coverage[coverage.LinkStalls]++
	until := w.Now + w.FaultLength()
	one := w.AnyServer().Slot
	kind := w.Decisions.Draw(3)
	for other := range w.Count {
		switch kind {
		case 0:
			w.Network.Links[one][other].StalledUntil = until
		case 1:
			w.Network.Links[other][one].StalledUntil = until
		case 2:
			if w.Decisions.Draw(4) == 3 {
				w.Network.Links[one][other].StalledUntil = until
			}
		}
	}
}
