package trace

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
)

// Healed is the prefix of the text of the [Fault] event that ends all faults.
const Healed = "all faults end"

// A Describer describes the events of a trace that explain what happened. It skips heartbeats,
// pre-vote messages and replies that change nothing. Its zero value is ready.
type Describer struct {
	clauses []string // about the present event
	healed  bool     // the faults have ended, so routine progress is omitted
	servers map[uint32]*serverView
}

// A serverView is a server's state as far as the events have shown it.
type serverView struct {
	state    State
	terms    []termRun // of the log's entries
	last     uint64    // the log's last index
	votes    []uint32  // for its present candidacy
	received *Message
	pending  []pendingWrite
}

// A termRun is the entries of one term, up to the next run. Term 0 means unknown.
type termRun struct{ first, term uint64 }

// A pendingWrite is not durable yet.
type pendingWrite struct{ number, step uint64 }

// Describe fills in the Story of the next event.
func (n *Describer) Describe(e *Event) {
	s := n.servers[e.Server]
	if s == nil {
		if n.servers == nil {
			n.servers = map[uint32]*serverView{}
		}
		s = &serverView{}
		n.servers[e.Server] = s
	}
	n.clauses = n.clauses[:0]
	n.describe(e, s)
	e.Story = strings.Join(n.clauses, "; ")
}

// describe adds the clauses for an event.
func (n *Describer) describe(e *Event, s *serverView) {
	switch e.Kind {
	case Start:
		n.describeStart(e, s)
	case Crash:
		lost := ""
		switch count := len(s.pending); {
		case count == 1:
			lost = ", with a write not yet durable"
		case count > 1:
			lost = fmt.Sprintf(", with %d writes not yet durable", count)
		}
		s.pending = s.pending[:0]
		n.add("server %d %s%s", e.Server, cmp.Or(e.Text, "goes down"), lost)
	case Step:
		n.describeStep(e, s)
	case Write:
		n.describeWrite(e, s)
	case Durable:
		n.describeDurable(e, s)
	case Invoke, Answer:
		if e.Client != nil {
			n.addDetail("client %d %s", *e.Client, e.Text)
		}
	case Fault:
		n.healed = n.healed || strings.HasPrefix(e.Text, Healed)
		if e.Server != 0 {
			n.add("server %d %s", e.Server, e.Text)
		} else {
			n.add("%s", e.Text)
		}
	case Verdict, Send, Apply, Checked, Counterfactual, Regression:
	}
}

// add adds a clause to the current event's description.
func (n *Describer) add(format string, arguments ...any) {
	n.clauses = append(n.clauses, fmt.Sprintf(format, arguments...))
}

// addDetail adds a clause unless the faults have ended.
func (n *Describer) addDetail(format string, arguments ...any) {
	if !n.healed {
		n.add(format, arguments...)
	}
}

// describeStart describes a start, except during bootstrap.
func (n *Describer) describeStart(e *Event, s *serverView) {
	again := ""
	if s.state.Role != "" {
		again = " again"
	}
	s.state, s.votes, s.received, s.pending = *e.State, s.votes[:0], nil, s.pending[:0]
	s.truncate(e.State.Last + 1)
	if e.Step > 0 {
		n.add("server %d starts%s in term %d, with its log up to %d and %d committed", e.Server, again, e.State.Term, e.State.Last, e.State.Commit)
	}
}

func (n *Describer) describeStep(e *Event, s *serverView) {
	s.received = e.Message
	n.describeRequest(e)
	m := e.Message
	if m != nil && m.Kind == "VoteReply" && !m.Reject && m.Term == s.state.Term {
		s.votes = append(s.votes, m.From)
	}
	if m != nil && m.Kind == "AppendReply" && !m.Reject && m.Index > 0 && s.state.Role == "leader" && m.Term == s.state.Term {
		n.addDetail("server %d hears from server %d that its log matches up to %d", e.Server, m.From, m.Index)
	}
	if e.State == nil {
		return
	}
	before, now := s.state, e.State
	s.state = *now
	n.describeRoleChange(e, s, &before)
	if m != nil && m.Kind == "Vote" && now.Vote == m.From && (before.Vote != now.Vote || before.Term != now.Term) {
		ahead := ""
		if before.LastTerm > m.LogTerm || before.LastTerm == m.LogTerm && before.Last > m.Index {
			ahead = fmt.Sprintf(", though its own log, which ends with %d of term %d, is ahead of the candidate's, which ends with %d of term %d",
				before.Last, before.LastTerm, m.Index, m.LogTerm)
		}
		n.add("server %d votes for server %d in term %d%s", e.Server, m.From, now.Term, ahead)
	}
	if now.Commit > before.Commit {
		n.describeCommit(e, s)
	}
	if now.Configuration != before.Configuration {
		n.add("server %d uses the configuration %s", e.Server, now.Configuration)
	}
}

// describeRequest describes requests to a node, and its refusals.
func (n *Describer) describeRequest(e *Event) {
	what := map[string]string{
		"Change": "to change the members", "Transfer": "to transfer leadership", "Read": "for a read", "Compact": "to take a snapshot",
	}[e.Input]
	switch {
	case what != "" && e.Refusal != "":
		n.addDetail("server %d is asked %s and refuses: %s", e.Server, what, e.Refusal)
	case what != "":
		n.addDetail("server %d is asked %s", e.Server, what)
	case e.Input == "PeerLost":
		n.add("server %d gets a hint that a peer is gone", e.Server)
	case e.Input == "PeersUnfit":
		n.addDetail("server %d learns which peers are unfit to lead", e.Server)
	case e.Message != nil && e.Message.Kind == "TimeoutNow":
		n.add("server %d is asked by server %d to campaign at once", e.Server, e.Message.From)
	case e.Message != nil && e.Refusal != "":
		n.addDetail("server %d refuses a %s of server %d: %s", e.Server, e.Message.Kind, e.Message.From, e.Refusal)
	}
}

func (n *Describer) describeRoleChange(e *Event, s *serverView, before *State) {
	now := &s.state
	switch {
	case now.Role == "leader" && (before.Role != "leader" || now.Term != before.Term):
		voters := append([]uint32{e.Server}, s.votes...)
		slices.Sort(voters)
		n.add("server %d is elected leader of term %d, with the votes of %s", e.Server, now.Term, list(slices.Compact(voters)))
	case before.Role == "leader" && now.Role != "leader" && now.Term > before.Term:
		n.add("server %d, leader of term %d, hears of term %d and steps down", e.Server, before.Term, now.Term)
	case before.Role == "leader" && now.Role != "leader":
		n.add("server %d no longer leads in term %d", e.Server, before.Term)
	case now.Role == "pre-candidate" && before.Role != "pre-candidate":
		n.add("server %d times out and starts a pre-vote", e.Server)
	case now.Role == "candidate" && now.Term != before.Term:
		ending := "empty"
		if now.Last > 0 {
			ending = fmt.Sprintf("ending with %d", now.Last)
		}
		if term := cmp.Or(now.LastTerm, s.termOf(now.Last)); term > 0 {
			ending += fmt.Sprintf(" of term %d", term)
		}
		n.add("server %d campaigns in term %d, its log %s", e.Server, now.Term, ending)
	}
	if now.Role == "candidate" && now.Term != before.Term {
		s.votes = s.votes[:0]
	}
}

func (n *Describer) describeCommit(e *Event, s *serverView) {
	entry := fmt.Sprintf("entry %d", s.state.Commit)
	term := s.termOf(s.state.Commit)
	if m := s.received; m != nil && m.Kind == "Append" && m.Index < s.state.Commit && s.state.Commit <= m.Last {
		term = m.EntryTerm // it comes with this message, perhaps in the place of another
	}
	if term != 0 {
		entry += fmt.Sprintf(", which is of term %d", term)
	}
	if s.state.Role == "leader" {
		n.addDetail("as leader of term %d server %d commits up to %s", s.state.Term, e.Server, entry)
	} else {
		n.addDetail("server %d learns that the log is committed up to %s", e.Server, entry)
	}
}

// describeWrite describes writes that change a log.
func (n *Describer) describeWrite(e *Event, s *serverView) {
	w := e.Write
	s.pending = append(s.pending, pendingWrite{w.Number, e.Step})
	switch w.Kind {
	case "entries":
		s.put(w.First, w.Last, w.Term)
		what := fmt.Sprintf("entry %d", w.First)
		switch {
		case w.Last > w.First:
			what = fmt.Sprintf("entries %d to %d", w.First, w.Last)
		case w.EntryKind != "":
			what += fmt.Sprintf(" (%s)", w.EntryKind)
		}
		if s.received != nil && s.state.Role != "leader" {
			n.addDetail("server %d writes %s of term %d, from server %d", e.Server, what, w.Term, s.received.From)
		} else {
			n.addDetail("server %d appends %s of term %d", e.Server, what, w.Term)
		}
	case "truncate":
		s.truncate(w.First)
		n.addDetail("server %d removes its log from entry %d on", e.Server, w.First)
	case "install":
		s.truncate(1)
		s.put(w.Last, w.Last, w.Term)
		n.addDetail("server %d replaces its log by a snapshot at %d of term %d", e.Server, w.Last, w.Term)
	case "snapshot", "adopt":
		n.addDetail("server %d has a snapshot at %d of term %d", e.Server, w.Last, w.Term)
	case "repair":
		n.addDetail("server %d repairs entry %d", e.Server, w.First)
	}
}

// put notes the term of some entries.
func (s *serverView) put(first, last, term uint64) {
	s.truncate(first)
	if s.last+1 < first {
		s.terms = append(s.terms, termRun{s.last + 1, 0})
	}
	if len(s.terms) == 0 || s.terms[len(s.terms)-1].term != term {
		s.terms = append(s.terms, termRun{first, term})
	}
	s.last = last
}

// truncate forgets all entries from one on.
func (s *serverView) truncate(from uint64) {
	for len(s.terms) > 0 && s.terms[len(s.terms)-1].first >= from {
		s.terms = s.terms[:len(s.terms)-1]
	}
	s.last = min(s.last, from-1)
}

// termOf is the term of an entry, or 0 if it is not known.
func (s *serverView) termOf(index uint64) uint64 {
	if index > s.last {
		return 0
	}
	for _, run := range slices.Backward(s.terms) {
		if run.first <= index {
			return run.term
		}
	}
	return 0
}

// describeDurable describes a write that becomes durable in a later step. All earlier writes are
// durable with it, though journals have no events for them.
func (n *Describer) describeDurable(e *Event, s *serverView) {
	count := 0
	for count < len(s.pending) && s.pending[count].number <= e.Write.Number {
		count++
	}
	if count == 0 {
		return
	}
	made := s.pending[count-1].step
	s.pending = slices.Delete(s.pending, 0, count)
	if e.Step != made && (e.Write.Kind == "entries" || e.Write.Kind == "hard state") {
		n.addDetail("a write of server %d (%s) becomes durable", e.Server, e.Write.Kind)
	}
}

// list formats numbers as "1, 2 and 3".
func list(numbers []uint32) string {
	var words []string
	for _, n := range numbers {
		words = append(words, fmt.Sprint(n))
	}
	if len(words) < 2 {
		return strings.Join(words, "")
	}
	return strings.Join(words[:len(words)-1], ", ") + " and " + words[len(words)-1]
}
