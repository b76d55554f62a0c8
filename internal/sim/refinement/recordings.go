package refinement

import (
	"cmp"
	"errors"
	"fmt"
	"iter"
	"maps"
	"slices"

	"github.com/driftless-raft/driftless/raft"
	"github.com/driftless-raft/driftless/spec"
)

// A Verdict says how far the specification explains recordings.
type Verdict struct {
	Explained uint64 // Explained counts the inputs that were explained.
	// Refused says what no action explains, if anything.
	Refused string
	// Incomplete says why the recordings could not be followed to their ends, if so.
	Incomplete string
	// WithoutReads is the number of explained inputs whose part in reads could not be checked, because a recording
	// lacks a heartbeat, a ReadIndex request or a reply to one.
	WithoutReads uint64
}

// CheckJournals holds the journals of a cluster to the specification, as far as they are complete from the
// cluster's founding on. Each server's files must be listed in the order they were written.
//
// Journals have no payloads, so an entry's value is its term. Nor do they show when a message left:
// it is taken to leave as soon as the write that the core named for it is durable.
func CheckJournals(files []string) (Verdict, error) {
	servers, err := byServer(files)
	if err != nil {
		return Verdict{}, err
	}
	var streams []iter.Seq[*step]
	failed := make([]error, len(servers))
	for n, id := range slices.Sorted(maps.Keys(servers)) {
		streams = append(streams, stepsOf(servers[id], &failed[n]))
	}
	verdict := checkSteps(streams)
	return verdict, errors.Join(failed...)
}

// checkSteps explains the steps of each server.
func checkSteps(streams []iter.Seq[*step]) Verdict {
	f := &journalChecker{sent: map[messageKey]raft.Index{}, rounds: map[roundKey]bool{}}
	f.NumberOf = f.numberOf
	f.Fail = func(format string, arguments ...any) {
		f.Refused = cmp.Or(f.Refused, fmt.Sprintf(format, arguments...))
	}
	var recordings []*recording
	for _, stream := range streams {
		next, stop := iter.Pull(stream)
		defer stop()
		r := &recording{next: next}
		r.head, _ = next()
		recordings = append(recordings, r)
	}
	f.bootstrap(recordings)
	f.follow(recordings)
	// A killed process loses the end of its recording. If only rounds are lost, all but reads can still be checked.
	withReads := f.Explained
	f.reads.unchecked = true
	f.follow(recordings)
	f.WithoutReads = f.Explained - withReads
	for _, r := range recordings {
		f.Incomplete = cmp.Or(f.Incomplete, r.ended)
	}
	for _, r := range recordings {
		if r.head != nil && f.Refused == "" && f.Incomplete == "" {
			m := &r.head.in.Message
			f.Incomplete = fmt.Sprintf("server %d has received a message that no recording of server %d shows", m.To.ID, m.From.ID)
		}
	}
	return f.Verdict
}

type journalChecker struct {
	Checker
	Verdict
	founding spec.Configuration
	members  []raft.Member             // members lists the members by their number in the specification, from 1.
	sent     map[messageKey]raft.Index // sent maps each sent message to the highest Last that it had.
	rounds   map[roundKey]bool         // rounds are the rounds that were sent.
}

// A messageKey holds what the specification reads of a message, but for Round, and for Last, which a driver may lower.
type messageKey struct {
	from, to                 raft.Member
	term, logTerm, entryTerm raft.Term
	index, commit            raft.Index
	kind                     raft.MessageKind
	reject                   bool
}

func keyOf(m *raft.Message) messageKey {
	return messageKey{m.From, m.To, m.Term, m.LogTerm, m.EntryTerm, m.Index, m.Commit, m.Kind, m.Reject}
}

// A roundKey holds what reads depend on in a message.
type roundKey struct {
	from, to raft.Member
	kind     raft.MessageKind
	term     raft.Term
	round    uint64
}

func roundOf(m *raft.Message) roundKey { return roundKey{m.From, m.To, m.Kind, m.Term, m.Round} }

// A recording is the journals of one server, as far as they have been followed.
type recording struct {
	next  func() (*step, bool)
	head  *step
	ended string // why it can't be followed further

	server  Server
	synced  Durable        // synced is what is durable, as far as the recording shows.
	latest  Durable        // latest is what will be durable once all writes complete.
	pending []pendingWrite // oldest first
	durable uint64         // the number of the last durable write
	held    []raft.Message // held are messages that wait for their writes to be durable.
}

type pendingWrite struct {
	number uint64
	Durable
}

func (f *journalChecker) numberOf(m raft.Member) spec.Server {
	if !slices.Contains(f.members, m) {
		if len(f.members) == spec.ServersMax {
			return spec.Nobody
		}
		f.members = append(f.members, m)
	}
	return spec.Server(slices.Index(f.members, m) + 1)
}

// bootstrap takes the founding configuration from a server that starts with nothing else.
func (f *journalChecker) bootstrap(recordings []*recording) {
	for _, r := range recordings {
		if r.head != nil && r.head.started != nil && r.head.started.Last() == 0 && f.founding.Voters == 0 {
			c, _ := r.head.started.Configuration()
			f.founding = f.Configuration(c)
		}
	}
	f.Init(f.founding, false)
}

// follow explains steps until no recording can go on.
func (f *journalChecker) follow(recordings []*recording) {
	// Any order will do in which a message is sent before it arrives: the specification forgets none.
	for before := f.Explained + 1; f.Explained != before; {
		before = f.Explained
		for _, r := range recordings {
			for r.head != nil && f.ready(r) && f.Refused == "" {
				f.explain(r, r.head)
				r.head, _ = r.next()
			}
		}
	}
}

// ready reports whether the next step can be explained now. It explains a start that comes before it.
func (f *journalChecker) ready(r *recording) bool {
	s := r.head
	switch {
	case r.ended != "" || f.Refused != "":
	case len(f.members) == spec.ServersMax:
		r.ended = fmt.Sprintf("the cluster has had more than %d members", spec.ServersMax-1)
	case s.missing != "":
		r.ended = fmt.Sprintf("the recording of server %d lacks %s", s.node.Self().ID, s.missing)
	case s.started != nil:
		f.start(r, s.started)
		r.durable, s.started = s.out.FirstWrite-1, nil
	}
	if r.ended != "" || !receives(s) {
		return r.ended == ""
	}
	m := &s.in.Message
	last, sent := f.sent[keyOf(m)]
	return sent && m.Last <= last && (f.reads.unchecked || f.rounds[roundOf(m)])
}

// receives reports whether a step takes in a message that the specification knows.
func receives(s *step) bool {
	m, code := &s.in.Message, s.out.Refusal.Code
	return s.in.Kind == raft.Receive && m.Kind != 0 && carriesTerm(m) && code != raft.WrongCluster && code != raft.WrongMember
}

// start explains a crash and a start. A process that is killed loses the end of its recording, so a
// state that the recording does not lead to is evidence of a fault only if it is behind a durable one.
func (f *journalChecker) start(r *recording, n *raft.Node) {
	var term lastTerm
	n.Fields(&term)
	stored := Durable{n.Term(), n.Vote(), n.Last(), uint64(term)}
	// Messages may have left for writes of which the core had not yet learned that they are durable.
	if k := slices.IndexFunc(r.pending, func(w pendingWrite) bool { return w.Durable == stored }); k >= 0 && r.server.Member == n.Self() {
		f.persist(r, r.pending[k].number)
		f.release(r)
	}
	if was := r.synced; r.server.Member == n.Self() && (stored.Term < was.Term || stored.Term == was.Term && was.Vote.ID != 0 && stored.Vote != was.Vote) {
		f.Fail("server %d starts in term %d with a vote for %d, but term %d and a vote for %d were durable: its disk is an old one, or its journals are given twice or out of order",
			r.server.ID, stored.Term, stored.Vote.ID, was.Term, was.Vote.ID)
	}
	if f.Refused != "" {
		return
	}
	r.synced = stored
	r.server, r.latest, r.pending, r.held = Server{n.Self(), f.number(n.Self())}, stored, nil, nil
	f.Persisted(r.server, r.latest)
	f.State.Crash(r.server.Number)
	f.Restarted(r.server, n.Commit())
	f.Settled(r.server, viewOf(n))
	if c, _ := n.Configuration(); f.Refused != "" || n.Last() == 0 && c.Voters != 0 && f.Configuration(c) != f.founding {
		f.Refused, r.ended = "", fmt.Sprintf("server %d starts in a state that its recording does not lead to", r.server.ID)
	}
}

func viewOf(n *raft.Node) *View {
	_, configured := n.Configuration()
	return &View{n.Term(), n.Vote(), n.Role(), n.Commit(), n.Last(), configured}
}

// explain explains a step, its writes, and the messages that may leave after it.
func (f *journalChecker) explain(r *recording, s *step) {
	in := s.in
	if in.Kind == raft.Receive && !receives(s) {
		in = &raft.Input{Kind: raft.Tick}
	}
	if in.Kind == raft.Persisted {
		f.persist(r, in.Number)
	}
	if s.node.Role() != raft.Stopped {
		f.Stepped(r.server, s.node, in, s.out)
		f.explainWrites(r, s)
		r.held = append(r.held, s.out.Messages[:s.out.Count]...)
	}
	f.release(r)
	f.Serves(r.server, s.resolve)
	f.Settled(r.server, viewOf(s.node))
	if f.Refused == "" {
		f.Explained++
	}
}

// persist explains that all writes up to a number are durable.
func (f *journalChecker) persist(r *recording, number uint64) {
	r.durable = max(r.durable, number)
	for ; len(r.pending) > 0 && r.pending[0].number <= r.durable; r.pending = r.pending[1:] {
		r.synced = r.pending[0].Durable
		f.Persisted(r.server, r.synced)
	}
}

// release explains the messages whose writes are durable.
func (f *journalChecker) release(r *recording) {
	r.held = slices.DeleteFunc(r.held, func(m raft.Message) bool {
		if m.After > r.durable {
			return false
		}
		f.Sent(r.server, &m)
		key := keyOf(&m)
		f.sent[key] = max(f.sent[key], m.Last)
		f.rounds[roundOf(&m)] = true
		return true
	})
}

// explainWrites notes what the disk holds after each write of a step, in the order of [raft.Effects].
func (f *journalChecker) explainWrites(r *recording, s *step) {
	n, out, number := s.node, s.out, s.out.FirstWrite
	wrote := func() {
		r.pending = append(r.pending, pendingWrite{number, r.latest})
		number++
	}
	wroteLog := func(last raft.Index) {
		_, r.latest.Value, _ = f.State.Entry(r.server.Number, spec.Index(last))
		r.latest.Last = last
		wrote()
	}
	if out.SaveHardState {
		r.latest.Term, r.latest.Vote = n.Term(), n.Vote()
		wrote()
	}
	if out.Truncate != 0 {
		wroteLog(out.Truncate - 1)
	}
	if out.AppendFirst != 0 {
		e := raft.Entry{Term: n.Term(), Kind: out.AppendKind}
		if s.in.Kind == raft.Receive && s.in.Message.Kind == raft.Append {
			e.Term = s.in.Message.EntryTerm
		}
		e.Configuration, _ = n.Configuration()
		for e.Index = out.AppendFirst; e.Index <= out.AppendLast && f.Refused == ""; e.Index++ {
			f.Wrote(r.server, &e, uint64(e.Term))
		}
		wroteLog(out.AppendLast)
	}
	if out.StoreChunk {
		number++
	}
	if out.SaveSnapshot == raft.WriteInstall {
		wroteLog(n.Last())
	}
}
