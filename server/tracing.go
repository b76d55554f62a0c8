package server

import (
	"context"
	"time"

	"github.com/driftless-raft/driftless/raft"
	"github.com/driftless-raft/driftless/server/internal/peers"
	"github.com/driftless-raft/driftless/storage/wal"
)

// A Tracer connects a server to a distributed tracing system, such as OpenTelemetry. It receives the spans of sampled
// commands, of elections and of installed snapshots: see [Span]. Its methods must be safe for concurrent use.
type Tracer interface {
	// Sampled returns the trace that the context of a call of [Server.Propose] belongs to, or the zero Trace if the
	// command is not to be traced.
	Sampled(context.Context) Trace
	// Ended receives a span that has ended, and may keep it. It should return quickly and must not wait for the server,
	// because commands and reads may be blocked while it runs. Spans may arrive in any order, and a server that is under
	// load may drop some.
	Ended(*Span)
}

// A Trace identifies a trace, and the parent of new spans in that trace, as the W3C Trace Context does. The zero Trace
// stands for no trace.
type Trace struct {
	// ID is the trace ID.
	ID [16]byte
	// Parent is the ID of the span under which new spans are recorded, which is the parent-id of a W3C traceparent.
	Parent [8]byte
}

// A Span is a timed step of a server's work. A sampled command has these spans on the leader:
//
//	append  from the call of Propose until the command is in the log and on its way to the peers
//	fsync   from the end of append until the command is durable on this server
//	quorum  from the end of append until the command is committed
//	apply   from the end of quorum until the state machine has applied the command
//	reply   from the end of apply until the caller continues
//
// On each follower that has a tracer, the command has the spans append (from its arrival), fsync and apply.
//
// Two other spans each form a trace of their own. A new leader reports "election", which begins with the loss of the
// previous leader, and has the parts "prevote" and "vote". A server that receives a snapshot reports "install
// snapshot", which has the parts "receive" and "load".
type Span struct {
	// Trace is the trace that the span belongs to. It is zero if the span forms a trace of its own.
	Trace Trace
	// Name is one of the names above.
	Name string
	// Begin and End are the times at which the step began and ended, by this server's clock.
	Begin, End time.Time
	// Server is the member ID of the server that took the step.
	Server raft.ID
	// Term is the term of the command's entry, of the snapshot's last entry, or of the election.
	Term raft.Term
	// Index is the index of the command's entry, or of the snapshot's last entry. For an election, it is the last index
	// in the new leader's log.
	Index raft.Index
	// Parts are the child spans. They are not passed to [Tracer.Ended] separately.
	Parts []Span
}

// A tracedCommand is the progress of a sampled command at this server.
type tracedCommand struct {
	trace    Trace
	index    raft.Index
	term     raft.Term
	proposed bool      // This server has proposed the command. Otherwise the leader has announced it.
	since    time.Time // This is when Propose was called, or when the leader's announcement arrived.

	appended, committed time.Time // Each is zero until that step has ended.
	durable, applied    bool
}

// tracedCommands follows the sampled commands that are in flight at this server.
//
// Followers must learn which entries are sampled, but tracing must change neither the entries nor the core's messages.
// So the leader announces a sampled entry separately, by sending a [peers.TracedEntry] ahead of each message that
// contains the entry.
type tracedCommands struct {
	ended   func(*Span) // It is nil if there is no tracer.
	current []tracedCommand
	// recent is a ring of finished commands that were proposed here, which a slow peer may still have to be sent.
	recent     [maxRecentCommands]tracedCommand
	nextRecent int        // This position in recent is overwritten next.
	newest     raft.Index // This is the index of the last sampled command that was proposed here.
}

const (
	maxTracedCommands = 1024        // While this many commands are in flight, further samples are not traced.
	maxRecentCommands = 64          // A peer that lags by more sampled commands misses their announcements.
	traceExpiry       = time.Minute // After this time, a command's entry has probably been superseded.
)

// addBatch adds the sampled commands of a batch that is about to be proposed. It returns the previous number of
// commands, so that the caller can remove the new commands if the core refuses the batch.
func (p *tracedCommands) addBatch(batch []*request, first raft.Index, term raft.Term) int {
	before := len(p.current)
	if p.ended == nil {
		return before
	}
	for i, r := range batch {
		if r.trace != (Trace{}) && len(p.current) < maxTracedCommands {
			p.newest = first + raft.Index(i)
			p.current = append(p.current, tracedCommand{trace: r.trace, index: first + raft.Index(i), term: term, proposed: true, since: r.since})
		}
	}
	return before
}

// addFromLeader adds a command that the leader has announced.
func (p *tracedCommands) addFromLeader(named *tracedCommand) {
	if p.ended == nil || len(p.current) == maxTracedCommands {
		return
	}
	for i := range p.current {
		if p.current[i].index == named.index && p.current[i].term == named.term {
			return // The leader has sent the entry again.
		}
	}
	p.current = append(p.current, *named)
}

// announce tells the receiver of a message which of its entries are sampled. It is called before the message is sent.
func (p *tracedCommands) announce(m *raft.Message, to *peers.Link) {
	if m.Index >= p.newest {
		return // This is true of most messages if few commands are sampled.
	}
	for _, some := range [][]tracedCommand{p.recent[:], p.current} {
		for i := range some {
			if one := &some[i]; one.proposed && one.term == m.EntryTerm && one.index > m.Index && one.index <= m.Last {
				to.SendTraced(&peers.TracedEntry{Index: one.index, Term: one.term, Trace: one.trace.ID, Parent: one.trace.Parent})
			}
		}
	}
}

// update reports the spans that have ended since the last call, and drops the commands that are finished or have
// expired.
func (p *tracedCommands) update(n *raft.Node, log *wal.Log, applied raft.Index) {
	if len(p.current) == 0 {
		return
	}
	now := time.Now()
	kept := p.current[:0]
	for i := range p.current {
		one := &p.current[i]
		if term, _, _, there := log.Header(one.index); there && term == one.term {
			p.reportProgress(one, n, applied, now)
		}
		if !(one.durable && one.applied) && now.Sub(one.since) < traceExpiry {
			kept = append(kept, *one)
		} else if one.proposed {
			p.recent[p.nextRecent] = *one
			p.nextRecent = (p.nextRecent + 1) % maxRecentCommands
		}
	}
	p.current = kept
}

func (p *tracedCommands) reportProgress(one *tracedCommand, n *raft.Node, applied raft.Index, now time.Time) {
	ended := func(name string, since time.Time) {
		p.ended(&Span{Trace: one.trace, Name: name, Begin: since, End: now, Server: n.Self().ID, Term: one.term, Index: one.index})
	}
	if one.appended.IsZero() {
		one.appended = now
		ended("append", one.since)
	}
	if !one.durable && n.Durable() >= one.index {
		one.durable = true
		ended("fsync", one.appended)
	}
	if one.committed.IsZero() && n.Commit() >= one.index {
		one.committed = now
		if one.proposed {
			ended("quorum", one.appended)
		}
	}
	if !one.applied && applied >= one.index {
		one.applied = true
		ended("apply", one.committed)
	}
}
