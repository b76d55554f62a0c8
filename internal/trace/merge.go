package trace

import (
	"cmp"
	"encoding/binary"
	"errors"
	"hash/fnv"
	"iter"
	"maps"
	"slices"

	"github.com/driftless-raft/driftless/raft"
)

// Merge replays the journals of several servers and emits their events as one ordered trace. Each
// server's files must be listed in the order they were written. Servers may have recorded with
// different cores. It returns the number of replayed inputs and the first error of ReplayJournal,
// with the file's name.
//
// Every process has its own clock. No message arrives before it is sent, so the smallest delay in
// each direction bounds the offset between two clocks, and Merge takes the midpoint. Within those
// bounds the order of events on different servers is a guess, except that a send always precedes
// its delivery.
func Merge(files []string, emit func(*Event)) (uint64, error) { return Excerpt{}.Merge(files, emit) }

// A processRun is a server's process from start to exit, or a board from power-on to power-off.
type processRun struct {
	member  raft.Member
	parts   []runPart
	first   raft.Instant
	last    raft.Instant
	offset  int64 // trace time minus the run's clock
	aligned bool
	end     *Event // the final event, if known
}

// A runPart is the portion of a run in one file. A board writes all its runs to one file; a server
// rotates files.
type runPart struct {
	file  string
	start uint64 // the number of starts in the file up to this part
}

// A runInstant is an instant on the clock of a run.
type runInstant struct {
	run int
	at  raft.Instant
}

type merger struct {
	Excerpt
	runs     []processRun
	sent     map[uint64]runInstant // by message
	arrived  []arrival
	minDelay map[[2]int]int64 // by sending and receiving run; includes their clock offset
	inputs   uint64
}

type arrival struct {
	message uint64
	runInstant
}

// messageID hashes a message to an ID that sender and receiver agree on. It omits fields that the
// driver may still change, and has 53 bits so that JavaScript can represent it.
func messageID(m *raft.Message) uint64 {
	hash := fnv.New64a()
	var into [8]byte
	for _, field := range [...]uint64{
		uint64(m.Kind), uint64(m.From.ID)<<32 | uint64(m.From.Incarnation), uint64(m.To.ID)<<32 | uint64(m.To.Incarnation),
		uint64(m.Term), uint64(m.Index), uint64(m.LogTerm), uint64(m.EntryTerm), uint64(m.Commit), m.Round, uint64(m.Stamp), m.Offset,
	} {
		binary.LittleEndian.PutUint64(into[:], field)
		_, _ = hash.Write(into[:]) // never fails
	}
	return hash.Sum64() >> 11
}

// indexMessages replays a file to learn when its messages were sent and received.
func (m *merger) indexMessages(name string) error {
	current, start := -1, uint64(0)
	return m.replayFile(name, func(p *Replayed, in *raft.Input, out *raft.Effects) bool {
		if current < 0 || p.Starts != start {
			start = p.Starts
			current = m.runOf(p, runPart{name, start})
		}
		m.inputs++
		l := &m.runs[current]
		l.last = p.At
		here := runInstant{current, p.At}
		if in.Kind == raft.Receive {
			m.arrived = append(m.arrived, arrival{messageID(&in.Message), here})
		}
		for i := range out.Messages[:out.Count] {
			if name := messageID(&out.Messages[i]); m.sent[name] == (runInstant{}) {
				m.sent[name] = here
			}
		}
		return true
	})
}

// runOf returns the run that a part belongs to: the member's latest run, unless the node has
// restarted or its clock went back.
func (m *merger) runOf(p *Replayed, written runPart) int {
	for i := len(m.runs) - 1; i >= 0 && written.start == 0; i-- {
		l := &m.runs[i]
		if l.member != p.Node.Self() {
			continue
		}
		if p.At >= l.last {
			l.parts = append(l.parts, written)
			return i
		}
		break
	}
	m.runs = append(m.runs, processRun{member: p.Node.Self(), parts: []runPart{written}, first: p.At})
	return len(m.runs) - 1
}

// align computes each run's clock offset.
func (m *merger) align() {
	m.minDelay = map[[2]int]int64{}
	for _, a := range m.arrived {
		from, known := m.sent[a.message]
		if !known || from.run == a.run {
			continue
		}
		link, took := [2]int{from.run, a.run}, int64(a.at)-int64(from.at)
		if before, known := m.minDelay[link]; !known || took < before {
			m.minDelay[link] = took
		}
	}
	m.arrived = nil
	for i := range m.runs {
		if !m.runs[i].aligned {
			m.alignGroup(i)
		}
	}
	earliest := int64(1<<63 - 1)
	for i := range m.runs {
		earliest = min(earliest, int64(m.runs[i].first)+m.runs[i].offset)
	}
	for i := range m.runs {
		m.runs[i].offset -= earliest
	}
	m.markEnds()
}

// copyWindow is how far apart the recordings of running servers may end: they are flushed once a
// second, and copied one after the other.
const copyWindow = 3 * 1_000_000_000 // nanoseconds

// markEnds sets each run's final event. A run followed by a restart has crashed. For a server's
// last run only the end of the recording is known, which is worth an event only if other
// recordings last longer.
func (m *merger) markEnds() {
	latest := int64(0)
	for i := range m.runs {
		latest = max(latest, int64(m.runs[i].last)+m.runs[i].offset)
	}
	for i := range m.runs {
		l := &m.runs[i]
		switch {
		case slices.ContainsFunc(m.runs[i+1:], func(later processRun) bool { return later.member.ID == l.member.ID }):
			l.end = &Event{Kind: Crash}
		case latest-int64(l.last)-l.offset > copyWindow:
			l.end = &Event{Kind: Crash, Text: "is not recorded any more"}
		}
	}
}

// alignGroup places an unaligned run by its time of day, or else right after all earlier runs. Then it aligns the runs
// connected to it by messages.
func (m *merger) alignGroup(first int) {
	for i := range m.runs[:first] {
		m.runs[first].offset = max(m.runs[first].offset, int64(m.runs[i].last)+m.runs[i].offset-int64(m.runs[first].first))
	}
	if own, base := m.Zero[m.runs[first].parts[0].file], m.Zero[m.runs[0].parts[0].file]; !own.IsZero() && !base.IsZero() {
		m.runs[first].offset = int64(own.Sub(base))
	}
	m.runs[first].aligned = true
	for next := []int{first}; len(next) > 0; next = next[1:] {
		for other := range m.runs {
			difference, known := m.clockOffset(next[0], other)
			if !known || m.runs[other].aligned {
				continue
			}
			m.runs[other].offset, m.runs[other].aligned = m.runs[next[0]].offset-difference, true
			next = append(next, other)
		}
	}
}

// clockOffset estimates how far the clock of run other is ahead of that of run of.
func (m *merger) clockOffset(of, other int) (int64, bool) {
	there, sent := m.minDelay[[2]int{of, other}]
	back, answered := m.minDelay[[2]int{other, of}]
	switch {
	case sent && answered:
		return (there - back) / 2, true
	case sent:
		return there, true
	}
	return -back, answered
}

// emitAll replays all files again and emits their events in order.
func (m *merger) emitAll(emit func(*Event)) error {
	var streams []*eventStream
	failed := make([]error, len(m.runs))
	for i := range m.runs {
		next, stop := iter.Pull(m.runs[i].events(&m.Excerpt, &failed[i]))
		defer stop()
		v := &eventStream{run: i, next: next}
		v.head, _ = next()
		if v.head != nil {
			streams = append(streams, v)
		}
	}
	step, at := uint64(0), uint64(0)
	for len(streams) > 0 && (m.Steps == 0 || step < m.Steps) {
		first := slices.MinFunc(streams, func(a, b *eventStream) int {
			return cmp.Or(cmp.Compare(m.blocked(a, streams), m.blocked(b, streams)), cmp.Compare(a.head.At, b.head.At))
		})
		at = max(at, first.head.At)
		first.head.At = at
		if first.head.Kind == Send {
			delete(m.sent, first.head.Message.ID)
		}
		if first.head.Kind == Step || first.head.Kind == Start {
			step++
		}
		first.head.Step = step
		emit(first.head)
		first.head, _ = first.next()
		if first.head == nil {
			streams = slices.DeleteFunc(streams, func(v *eventStream) bool { return v == first })
			// Messages that waited for a write when the recording ended are never emitted.
			maps.DeleteFunc(m.sent, func(_ uint64, from runInstant) bool { return from.run == first.run })
		}
	}
	return errors.Join(failed...)
}

// An eventStream iterates over the events of one run.
type eventStream struct {
	run  int
	next func() (*Event, bool)
	head *Event
}

// blocked returns 1 if a stream's next event must wait, else 0. A delivery waits for its send,
// and a start for the end of the server's previous run.
func (m *merger) blocked(v *eventStream, streams []*eventStream) int {
	waits := false
	switch e := v.head; {
	case e.Kind == Step && e.Message != nil:
		_, waits = m.sent[e.Message.ID]
	case e.Kind == Start:
		waits = slices.ContainsFunc(streams, func(other *eventStream) bool {
			return other.run < v.run && m.runs[other.run].member.ID == m.runs[v.run].member.ID
		})
	}
	if waits {
		return 1
	}
	return 0
}

// events yields the events of a run.
func (l *processRun) events(of *Excerpt, failed *error) iter.Seq[*Event] {
	return func(yield func(*Event) bool) {
		s := stepDecoder{run: l, yield: yield}
		for _, written := range l.parts {
			err := of.replayFile(written.file, func(p *Replayed, in *raft.Input, out *raft.Effects) bool {
				return p.Starts < written.start || p.Starts == written.start && s.step(p, in, out)
			})
			if err != nil || s.stopped {
				*failed = err
				return
			}
		}
		if l.end != nil {
			s.emit(*l.end)
		}
	}
}

// A stepDecoder turns the replayed steps of one run into events.
type stepDecoder struct {
	run     *processRun
	yield   func(*Event) bool
	stopped bool // yield has returned false
	begun   bool
	at      uint64
	state   State
	durable uint64
	held    []raft.Message // until the writes they wait for are durable
}

// emit passes an event on, unless the caller has stopped.
func (s *stepDecoder) emit(e Event) {
	e.At, e.Server = s.at, uint32(s.run.member.ID)
	s.stopped = s.stopped || !s.yield(&e)
}

// step emits a step, its writes and the messages it releases.
func (s *stepDecoder) step(p *Replayed, in *raft.Input, out *raft.Effects) bool {
	s.at = uint64(int64(p.At) + s.run.offset)
	state := StateOf(&p.Node)
	if !s.begun {
		s.begun = true
		s.durable = out.FirstWrite - 1
		s.emit(Event{Kind: Start, State: &state})
		s.state = state
	}
	e := StepOf(in, out, 0)
	if e.Message != nil {
		e.Message.ID = messageID(&in.Message)
	}
	if state != s.state {
		e.State, s.state = &state, state
	}
	s.emit(e)
	if in.Kind == raft.Persisted {
		s.durable = in.Number
		s.emit(Event{Kind: Durable, Write: &StoredWrite{Number: in.Number}})
	}
	s.writes(&p.Node, in, out)
	s.held = append(s.held, out.Messages[:out.Count]...)
	s.held = slices.DeleteFunc(s.held, func(m raft.Message) bool {
		if m.After > s.durable {
			return false
		}
		shown := MessageOf(&m, messageID(&m))
		s.emit(Event{Kind: Send, Message: &shown})
		return true
	})
	return !s.stopped
}

// writes emits the writes of a step, in order.
func (s *stepDecoder) writes(n *raft.Node, in *raft.Input, out *raft.Effects) {
	number := out.FirstWrite
	write := func(kind raft.WriteKind, w StoredWrite) {
		w.Number, w.Kind = number, writeNames[kind]
		number++
		s.emit(Event{Kind: Write, Write: &w})
	}
	if out.SaveHardState {
		write(raft.WriteHardState, StoredWrite{Term: uint64(n.Term()), Vote: uint32(n.Vote().ID)})
	}
	if out.Truncate != 0 {
		write(raft.WriteTruncate, StoredWrite{First: uint64(out.Truncate)})
	}
	if out.AppendFirst != 0 {
		term, kind := n.Term(), entryNames[out.AppendKind]
		if in.Kind == raft.Receive && in.Message.Kind == raft.Append {
			term, kind = in.Message.EntryTerm, "" // the core does not see the kinds of received entries
		}
		write(raft.WriteEntries, StoredWrite{First: uint64(out.AppendFirst), Last: uint64(out.AppendLast), Term: uint64(term), EntryKind: kind})
	}
	if out.StoreChunk {
		write(raft.WriteChunk, StoredWrite{Last: uint64(in.Snapshot.Index), Term: uint64(in.Snapshot.Term), Offset: in.Message.Offset})
	}
	if out.SaveSnapshot != 0 {
		write(out.SaveSnapshot, StoredWrite{Last: uint64(in.Snapshot.Index), Term: uint64(in.Snapshot.Term)})
	}
	if out.Repair {
		write(raft.WriteRepair, StoredWrite{First: uint64(in.Message.Index), Last: uint64(in.Message.Index), Term: uint64(in.Message.LogTerm)})
	}
	if out.CompactIndex != 0 {
		write(raft.WriteCompact, StoredWrite{Last: uint64(out.CompactIndex), Term: uint64(out.CompactTerm)})
	}
}
