package refinement

import (
	"slices"

	"github.com/driftless-raft/driftless/raft"
	"github.com/driftless-raft/driftless/spec"
)

// reads connects the linearizable reads of cores to those of the specification. A core keeps nothing for a read, so
// the checker holds on to each read point, as a caller does. It confirms a read as soon as the specification allows,
// and never asks a core which round it takes to be confirmed.
type reads struct {
	unchecked bool // a recording lacks a message on which reads depend
	begun     spec.Read
	requests  map[requestKey]request
	servers   [spec.ServersMax + 1]serverReads
}

// A requestKey identifies a follower's ReadIndex request, however often it is sent.
type requestKey struct {
	from   spec.Server
	term   raft.Term
	number uint64
}

type request struct {
	read     spec.Read
	accepted bool
}

// serverReads are the reads that one process deals with, oldest first.
type serverReads struct {
	waiting     []waitingRead // waiting are the reads that the process has not served yet.
	unconfirmed []spec.Read   // unconfirmed are the reads that it has accepted as the leader of its present term.
}

type waitingRead struct {
	point raft.ReadPoint
	read  spec.Read
	by    spec.Read  // the read itself, or a later request that has a reply
	index raft.Index // index is the read index in that reply.
}

// explainReads explains a step's part in linearizable reads.
func (x *stepMapping) explainReads(in *raft.Input, out *raft.Effects) {
	if x.reads.unchecked {
		return
	}
	leads := x.view.Role == spec.Leader
	if !leads {
		x.reads.servers[x.i].unconfirmed = nil
	}
	switch m := x.message; {
	case in.Kind == raft.Read && in.Mode == raft.Linearizable && out.Refusal.Code == raft.OK:
		if read := x.awaitRead(out.Point); leads {
			x.acceptRead(read)
		}
	case in.Kind == raft.Read && in.Mode == raft.Lease && out.Refusal.Code == raft.OK && x.ChecksLeases:
		x.explainLeaseRead(out.Point)
	case x.is(raft.ReadIndex) && leads:
		key := requestKey{x.from, m.Term, m.Round}
		if r, sent := x.reads.requests[key]; sent && !r.accepted {
			x.reads.requests[key] = request{read: r.read, accepted: true}
			x.acceptRead(r.read)
		}
	case x.is(raft.HeartbeatReply) && leads:
		x.Require(x.s, x.State.HandleEcho(x.i, x.from, m.Round))
		x.confirmReads(x.i)
	case x.is(raft.ReadIndexReply) && !m.Reject:
		x.noteReadReply(m)
	}
	for n := range out.Messages[:out.Count] {
		switch m := &out.Messages[n]; m.Kind {
		case raft.Heartbeat:
			x.Require(x.s, x.State.SendRound(x.i, m.Round))
		case raft.HeartbeatReply:
			x.Require(x.s, x.State.EchoRound(x.i, spec.Term(m.Term), m.Round))
			x.explainPromise(m)
		case raft.ReadIndex:
			if key := (requestKey{x.i, m.Term, m.Round}); x.reads.requests[key].read == 0 {
				x.reads.requests[key] = request{read: x.beginRead()}
			}
		}
	}
}

// awaitRead begins a read for which the core has returned a point, and keeps it until it is served.
func (x *stepMapping) awaitRead(point raft.ReadPoint) spec.Read {
	read, server := x.beginRead(), &x.reads.servers[x.i]
	// Reads with equal points are served together, and the latest has the most to see.
	server.waiting = slices.DeleteFunc(server.waiting, func(w waitingRead) bool { return w.point == point })
	server.waiting = append(server.waiting, waitingRead{point: point, read: read, by: read})
	return read
}

func (x *stepMapping) beginRead() spec.Read {
	x.reads.begun++
	x.Require(x.s, x.State.BeginRead(x.i, x.reads.begun))
	return x.reads.begun
}

func (x *stepMapping) acceptRead(read spec.Read) {
	x.Require(x.s, x.State.AcceptRead(x.i, read))
	server := &x.reads.servers[x.i]
	server.unconfirmed = append(server.unconfirmed, read)
	x.confirmReads(x.i)
}

// confirmReads confirms the reads for which a leader has enough echoes. A refusal only means that a read still waits.
func (r *Checker) confirmReads(i spec.Server) {
	server := &r.reads.servers[i]
	for len(server.unconfirmed) > 0 && r.State.ConfirmRead(i, server.unconfirmed[0]) == nil {
		server.unconfirmed = server.unconfirmed[1:]
	}
}

// noteReadReply lets the reads that began before a request rely on its reply. A core may go by any such reply, so
// the one with the lowest index counts. A lease read is confirmed already, even if its leader has stepped down since.
func (x *stepMapping) noteReadReply(m *raft.Message) {
	answered, waiting := x.reads.requests[requestKey{x.i, m.Term, m.Round}].read, x.reads.servers[x.i].waiting
	for n := range waiting {
		w := &waiting[n]
		if w.point.Mode != raft.Lease && w.read < answered && (w.by == w.read || m.Index < w.index) {
			w.by, w.index = answered, m.Index
		}
	}
}

// Serves explains each read that a server would serve now. For a read that is ready, resolve returns the index of
// the state from which it is served.
func (r *Checker) Serves(s Server, resolve func(raft.ReadPoint) (raft.Index, raft.ReadOutcome)) {
	if r.reads.unchecked {
		return
	}
	server := &r.reads.servers[s.Number]
	server.waiting = slices.DeleteFunc(server.waiting, func(w waitingRead) bool {
		applied, outcome := resolve(w.point)
		if outcome == raft.ReadReady {
			r.Require(s, r.State.ServeRead(s.Number, w.read, w.by, spec.Index(applied)))
		}
		// A follower's lost read becomes ready with a later reply, and its caller may not have looked in between.
		return outcome == raft.ReadReady || outcome == raft.ReadLost && !w.point.Asked
	})
}
