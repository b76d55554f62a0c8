package workload

import (
	"slices"

	"github.com/driftless-raft/driftless/internal/sim/register"
	"github.com/driftless-raft/driftless/internal/trace"
	"github.com/driftless-raft/driftless/linearizability"
	"github.com/driftless-raft/driftless/raft"
	"github.com/driftless-raft/driftless/sim/internal/cluster"
	"github.com/driftless-raft/driftless/sim/internal/coverage"
	"github.com/driftless-raft/driftless/sim/internal/events"
	"github.com/driftless-raft/driftless/sim/internal/faults"
	"github.com/driftless-raft/driftless/sim/internal/fifo"
	"github.com/driftless-raft/driftless/sim/internal/machine"
	"github.com/driftless-raft/driftless/statemachine/session"
)

// A Proposal is a proposed command whose outcome a client waits for.
type Proposal struct {
	Index  raft.Index
	Term   raft.Term
	At     uint64 // when the command was proposed
	client int
	serial uint64 // the Client.Serial of the operation
}

// A Query is a read that a client waits for.
type Query struct {
	Point    raft.ReadPoint
	Floor    raft.Index // the highest index acknowledged to any client when the read began; 0 if the read may be stale
	At       uint64     // when the read began
	Register uint8      // the register that is read
	client   *Client    // nil for a read that is checked, but belongs to no client
	serial   uint64     // the Client.Serial of the operation
}

// requests are the proposals and reads that are pending at one server.
type requests struct {
	Proposals fifo.Queue[Proposal] // the proposals of the latest term in which the server accepted any, in index order
	StaleTerm []Proposal           // the proposals of earlier terms
	Queries   []Query
}

// queriesMax is the largest number of reads that may be pending at one server.
const queriesMax = 8

// CommandBytesMax is the length of the longest command, with its length byte but without padding.
const CommandBytesMax = 1 + session.HeaderBytes + register.CommandBytes

// Propose proposes the commands of several clients as one batch. It pads all commands to the same random size.
func (w *Workload) Propose(s *cluster.Server) {
	o := &w.Options
	size := max(w.Decisions.Between(8, uint64(o.CommandMax)), CommandBytesMax)
	count := w.Decisions.Between(1, uint64(o.BatchMax))
	if most := uint64(o.MaxMessageBytes) / size; count > most && w.Decisions.Draw(8) != 7 {
		count = max(most, 1)
	}
	w.proposers = w.proposers[:0]
	w.commands = w.commands[:0]
	for range w.Clients {
		if uint64(len(w.proposers)) == count {
			break
		}
		c := w.next(&w.Turn)
		var command [CommandBytesMax]byte
		n := w.nextCommand(c, command[1:])
		if n == 0 {
			continue
		}
		command[0] = byte(n)
		if w.Decisions.Chance(o.LateRequests) && !w.Healed {
			w.delayRequest(c, command[:])
		}
		w.proposers = append(w.proposers, c)
		start := len(w.commands)
		w.commands = append(w.commands, command[:1+n]...)
		for len(w.commands)-start < int(size) {
			w.commands = append(w.commands, byte(c.Serial))
		}
	}
	if len(w.proposers) > 0 {
		for i := range w.proposers {
			w.Batch[i] = raft.Entry{Data: w.commands[i*int(size) : (i+1)*int(size)]}
		}
		w.submit(s)
	}
}

// A request is a delayed duplicate of a command.
type request struct {
	client int
	serial uint64
	data   []byte
}

// delayRequest schedules the arrival of a duplicate of a command, as if the network had delayed a retry. By the time
// the duplicate arrives, its client may have moved on to other commands.
func (w *Workload) delayRequest(c *Client, command []byte) {
	w.Late = slices.Grow(w.Late, 1)[:len(w.Late)+1]
	r := &w.Late[len(w.Late)-1]
	r.client = c.Number
	r.serial = c.Serial
	r.data = append(r.data[:0], command...)
	at := w.Now + w.Decisions.Between(0, 4*w.Options.ElectionTimeout)
	w.Queue.Push(events.Event{At: at, Kind: events.Request, Value: uint64(len(w.Late) - 1)})
	c.Attempts++
}

// Arrive proposes a delayed duplicate at the leader. The duplicate is dropped if no leader is running, or if the fault
// phase has ended.
func (r *request) Arrive(w *Workload) {
	s := w.Leader
	if s == nil || !s.Responsive() || w.Healed {
		return
	}
	w.Batch[0] = raft.Entry{Data: r.data}
	index, term, refusal := s.Driver.Propose(w.Batch[:1])
	if refusal.Code == raft.OK {
		w.Coverage[coverage.LateRequests]++
		w.expectFate(s, &Proposal{Index: index, Term: term, At: w.Now, client: r.client, serial: r.serial})
	}
	s.AfterDriverCall()
}

// submit proposes the commands in Batch, one for each client in proposers.
func (w *Workload) submit(s *cluster.Server) {
	for _, c := range w.proposers {
		c.Attempts++ // The attempt counts even if the server crashes during Propose.
	}
	first, term, refusal := s.Driver.Propose(w.Batch[:len(w.proposers)])
	for i, c := range w.proposers {
		if refusal.Code != raft.OK {
			c.Attempts--
			c.retryAt = w.Now
			continue
		}
		if c.proposed == 0 {
			c.proposed = term
		}
		w.expectFate(s, &Proposal{Index: first + raft.Index(i), Term: term, At: w.Now, client: c.Number, serial: c.Serial})
	}
	switch refusal.Code {
	case raft.OK:
		w.Coverage[coverage.Proposals]++
	case raft.NotLeader, raft.Transferring, raft.TooLarge, raft.TooMuchUncommitted, raft.NoRoom, raft.HasStopped:
		w.Coverage[coverage.RefusedProposals]++
		if refusal.Code == raft.NoRoom {
			w.Coverage[coverage.FullLogs]++
		}
	default:
		w.Fail("refusal", "server %d refused a proposal: %v", s.ID, refusal.Code)
	}
	s.AfterDriverCall()
}

// expectFate adds a proposal to a server's pending requests, where it stays until its outcome is known.
func (w *Workload) expectFate(s *cluster.Server, p *Proposal) {
	r := &w.Requests[s.Slot]
	if waiting := r.Proposals.Waiting(); len(waiting) > 0 && waiting[0].Term != p.Term {
		r.StaleTerm = append(r.StaleTerm, waiting...)
		r.Proposals.Reset()
	}
	r.Proposals.Push(*p)
}

// Read begins a read at a server. If c is nil, the read is still checked, but belongs to no client.
func (w *Workload) Read(s *cluster.Server, mode raft.ReadMode, c *Client) {
	if len(w.Requests[s.Slot].Queries) == queriesMax {
		return
	}
	target := w.chooseRegister()
	if c != nil && w.Custom == nil {
		var found bool
		target, found = w.History.choose(target)
		if !found {
			return
		}
	}
	if mode == raft.Lease && !s.VoterTimeoutsAllowLease() {
		w.CountRare(coverage.LeaseNotTrusted)
		return
	}
	floor := w.invariants.Acked
	if !w.IsLinearizable(mode) {
		floor = 0
	}
	point, refusal := s.Driver.Read(mode)
	switch refusal.Code {
	case raft.OK:
		q := Query{Point: point, Floor: floor, At: w.Now, Register: target, client: c}
		if c != nil {
			if w.Custom == nil {
				w.beginRead(c, target)
			}
			q.serial = c.Serial
		}
		w.Requests[s.Slot].Queries = append(w.Requests[s.Slot].Queries, q)
		if mode == raft.Lease {
			w.Coverage[coverage.LeaseReads]++
			w.invariants.CheckLease(s)
		}
	case raft.NoLease:
		w.invariants.CountRareInLease(s)
	case raft.NotLeader, raft.NoLeader, raft.Transferring, raft.TermNotCommitted, raft.HasStopped:
		w.CountRare(coverage.ReadRefused)
	default:
		w.Fail("refusal", "server %d refused a read: %v", s.ID, refusal.Code)
	}
	s.AfterDriverCall()
}

func (w *Workload) beginRead(c *Client, target uint8) {
	c.Serial++
	c.Doing = Reading
	c.register = target
	c.Since = w.Now
	c.retryAt = w.Now + w.requestTimeout()
	c.Input = linearizability.RegisterInput{Kind: linearizability.Read}
	w.Invoke(c)
}

// ReadAtDeposedLeader sends reads to the servers that have not yet learned of the latest election, because these
// servers are the most likely to return stale data. A deposed leader gets a lease read or a ReadIndex read, and a
// server that still follows such a leader gets a ReadIndex read.
func (w *Workload) ReadAtDeposedLeader() {
	for i := range w.Count {
		s := w.Servers[i]
		if !s.Responsive() || s.LastState.Term >= w.invariants.Elected {
			continue
		}
		mode := raft.Linearizable
		switch {
		case s.LastState.Role == raft.Leader:
			mode = [...]raft.ReadMode{raft.Lease, raft.Linearizable}[w.Decisions.Draw(2)]
		case s.Driver.Node().Leader() == raft.Member{}:
			continue
		}
		w.Coverage[coverage.ReadsAtDeposedLeader]++
		w.Read(s, mode, w.NextReader())
	}
}

// ReadAtSuspectedLeader sends a lease read to a running leader right after another server was told that this leader is
// gone. A stale read could occur only before the leader's lease expires, and ordinary reads would seldom fall within
// that short time.
func (w *Workload) ReadAtSuspectedLeader(s *cluster.Server) {
	if !w.Healed && s.Responsive() && s.LastState.Role == raft.Leader {
		w.Read(s, raft.Lease, w.NextReader())
	}
}

// Answer responds to the proposals and reads at a server whose outcomes have become known.
func (w *Workload) Answer(s *cluster.Server) {
	r := &w.Requests[s.Slot]
	for len(r.Proposals.Waiting()) > 0 && w.resolve(s, &r.Proposals.Waiting()[0]) {
		r.Proposals.Drop(1)
	}
	r.StaleTerm = slices.DeleteFunc(r.StaleTerm, func(p Proposal) bool { return w.resolve(s, &p) })
	kept := r.Queries[:0]
	for i := range r.Queries {
		q := &r.Queries[i]
		switch s.Driver.Resolve(&q.Point) {
		case raft.ReadPending:
			kept = append(kept, *q)
		case raft.ReadReady:
			w.invariants.CheckRead(s, &q.Point, q.Floor)
			w.ServeRead(s, q)
		case raft.ReadLost:
			w.Coverage[coverage.LostReads]++
			if q.waits() && w.Custom == nil { // A custom workload's client retries the read instead.
				w.History.close(q.Register)
				q.client.Doing = Idle
			}
		}
	}
	r.Queries = kept
}

// resolve checks the outcome of a proposal, and delivers the response if the proposal was committed. It returns false
// if the outcome is not yet known, or if the entry is not yet applied.
func (w *Workload) resolve(s *cluster.Server, p *Proposal) bool {
	fate := s.Driver.Node().Fate(p.Index, p.Term)
	if fate == raft.Pending || (fate == raft.Committed && s.Machine.Index < p.Index) {
		return false
	}
	w.invariants.CheckFate(s, p.Index, p.Term, fate)
	if response := w.response(s, p.Index); fate == raft.Committed && response != nil {
		heard := w.Answered(&w.Clients[p.client], p.serial, response)
		if a := &s.Machine.Recent[p.Index%machine.RecentMax]; heard && a.Index == p.Index {
			w.invariants.RecordAck(s, p.Index, a.State)
		}
		// A deposed leader lacks the command that was just acknowledged, so any read that it served now would be stale.
		if w.askDeposed && heard && p.Term == w.invariants.Elected {
			w.askDeposed = false
			w.Queue.Push(events.Event{At: w.Now, Kind: events.ReadAtDeposedLeader})
			w.Queue.Push(events.Event{At: w.faults.Soon(), Kind: events.ReadAtDeposedLeader})
		}
		w.faults.PowerFailureAfterAnswer()
	}
	return true
}

// response returns the response to the command at an index, or nil if the server does not have that response.
func (w *Workload) response(s *cluster.Server, index raft.Index) []byte {
	if w.Custom == nil {
		return s.Machine.Answer(index)
	}
	if a := s.Custom.At(index); a != nil {
		return a.Response
	}
	return nil
}

// waits reports whether a client is still waiting for this read.
func (q *Query) waits() bool {
	return q.client != nil && q.client.Doing == Reading && q.client.Serial == q.serial
}

// ServeRead answers a read from a server's state machine, and passes the result to the client and to the checks.
func (w *Workload) ServeRead(s *cluster.Server, q *Query) {
	if w.Custom != nil {
		w.serveCustom(s, q)
		return
	}
	value := s.Machine.Read(q.Register)
	fresh := w.IsLinearizable(q.Point.Mode)
	floor := uint64(0)
	if q.client != nil && fresh {
		floor = q.client.floor
	}
	if w.Options.CheckHistories && (q.client == nil || q.waits()) {
		w.failIfBroken(w.witness.Saw(floor, uint64(s.Machine.Index), int(q.Register), value, !fresh))
	}
	if !q.waits() {
		return
	}
	q.client.Doing = Idle
	if w.Emit != nil {
		w.traceClient(trace.Answer, q.client, q.client.describeResponse(linearizability.RegisterOutput{Value: value}))
	}
	if fresh {
		w.History.Complete(q.client, linearizability.RegisterOutput{Value: value})
	} else {
		w.History.close(q.Register)
	}
}

// DropRequests forgets the pending requests of a server that went down.
func (w *Workload) DropRequests(s *cluster.Server) {
	r := &w.Requests[s.Slot]
	r.Proposals.Reset()
	r.StaleTerm = r.StaleTerm[:0]
	r.Queries = r.Queries[:0]
}

// ReadAtNewLeader sends a read to a server that has just been elected.
func (w *Workload) ReadAtNewLeader(s *cluster.Server) {
	w.Coverage[coverage.ReadsAtNewLeader]++
	w.Read(s, raft.Linearizable, w.NextReader())
}

// Elected is called for a new leader. It decides at random which reads and faults follow the election, and schedules
// them.
func (w *Workload) Elected(s *cluster.Server) {
	o := &w.Options
	s.ReadSoon = w.Decisions.Chance(o.ReadAtNewLeader)
	if w.Decisions.Chance(o.ReadAtDeposedLeader) {
		w.askDeposed = true
		w.Queue.Push(events.Event{At: w.Now, Kind: events.ReadAtDeposedLeader})
		w.Queue.Push(events.Event{At: w.Now + w.Decisions.Between(0, o.Heartbeat), Kind: events.ReadAtDeposedLeader})
	}
	w.faults.FaultOnEvent(w.Decisions.Draw(faults.OneWayKinds))
	if !w.Healed && w.Decisions.Chance(o.CrashOnElected) {
		s.CrashAfter = int64(w.Decisions.Draw(16))
	}
}
