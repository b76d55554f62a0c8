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

// filterSome begins a filter, which takes the place of the one before: of kinds
// that belong together or of any, on all links or on those to or from one server.
func (w *Faults) filterSome() {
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

// flap makes links come and go: one, or all of one server.
func (w *Faults) flap() {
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
