package server

import (
	"context"
	"time"

	"github.com/driftless-raft/driftless/raft"
	"github.com/driftless-raft/driftless/server/internal/peers"
	"github.com/driftless-raft/driftless/storage/wal"
)

// A Tracer receives sampled commands, elections and snapshots.
type Tracer interface {
	// Sampled returns the trace that a caller's context belongs to, or the zero Trace if it is not
	// sampled.
	Sampled(context.Context) Trace
	// Ended is called when a span has ended. It may keep the span. Commands and reads wait while it runs.
	Ended(*Span)
}

// A Trace identifies a trace and the parent of new spans in it, as the W3C's trace context does.
type Trace struct {
	ID     [16]byte
	Parent [8]byte
}

// A Span is a step that has ended. A sampled command has these at the leader:
//
//	append  from the call of Propose until it is in the log and on its way to the peers
//	fsync   from the end of append until it is durable on this server
//	quorum  from the end of append until it is committed
//	apply   from the end of quorum until the state machine has applied it
//	reply   from the end of apply until the caller continues
//
// and at each follower append (from its arrival), fsync and apply. Two other spans have a trace of their
// own: "election" at a new leader, from the loss of the previous one, with the parts "prevote" and "vote";
// and "install snapshot" at a server that receives one, with the parts "receive" and "load".
type Span struct {
	Trace      Trace // zero: a trace of its own
	Name       string
	Begin, End time.Time
	Server     raft.ID
	Term       raft.Term
	Index      raft.Index // of the entry, or the snapshot
	Parts      []Span
}

// A tracedCommand is the progress of a sampled command at this server.
type tracedCommand struct {
	trace    Trace
	index    raft.Index
	term     raft.Term
	proposed bool      // by this server; otherwise the leader has named it
	since    time.Time // when it was proposed, or the leader has named it

	appended, committed time.Time // zero: not yet
	durable, applied    bool
}

// tracedCommands are the sampled commands in flight. The leader names them to its peers: in front of each
// message with such an entry it sends a [peers.TracedEntry], so that entries and messages stay the
// same.
type tracedCommands struct {
	ended      func(*Span) // nil without a tracer
	current    []tracedCommand
	recent     [maxRecentCommands]tracedCommand // proposed here, and perhaps not yet sent to a slow peer
	nextRecent int                              // in recent
	newest     raft.Index                       // sampled command that was proposed here
}

const (
	maxTracedCommands = 1024        // further samples are not traced
	maxRecentCommands = 64          // for peers that lag
	traceExpiry       = time.Minute // its entry was probably superseded
)

// addBatch adds the sampled commands of a batch that is about to be proposed. It returns how many were there before.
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

// addFromLeader adds a command that the leader has named.
func (p *tracedCommands) addFromLeader(named *tracedCommand) {
	if p.ended == nil || len(p.current) == maxTracedCommands {
		return
	}
	for i := range p.current {
		if p.current[i].index == named.index && p.current[i].term == named.term {
			return // it was sent again
		}
	}
	p.current = append(p.current, *named)
}

// announce names the sampled entries of a message to its receiver, before the message is sent.
func (p *tracedCommands) announce(m *raft.Message, to *peers.Link) {
	if m.Index >= p.newest {
		return // most messages, if few commands are sampled
	}
	for _, some := range [][]tracedCommand{p.recent[:], p.current} {
		for i := range some {
			if one := &some[i]; one.proposed && one.term == m.EntryTerm && one.index > m.Index && one.index <= m.Last {
				to.SendTraced(&peers.TracedEntry{Index: one.index, Term: one.term, Trace: one.trace.ID, Parent: one.trace.Parent})
			}
		}
	}
}

// update reports the steps that have ended since the last call.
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
