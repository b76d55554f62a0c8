package simtest

import (
	"bytes"
	"fmt"
	"slices"

	"github.com/driftless-raft/driftless/internal/hosting"
	"github.com/driftless-raft/driftless/raft"
	"github.com/driftless-raft/driftless/statemachine"
)

// compare checks the outcome of a command against the first server that applied the command. If this server is the
// first, compare records the outcome, and checks it against the shadow and the old version.
func (r *subjectRun) compare(m statemachine.Machine, index raft.Index, command []byte, s *step) {
	first := r.stepAt(index)
	differs := first.server != 0 && r.takesSnapshotAt(index) && !bytes.Equal(first.state, s.state)
	if differs {
		r.checkSaveIsStable(fmt.Sprintf("command %d", index), m)
	}
	switch {
	case r.failed:
	case first.server == 0:
		*first = *s
		first.command = slices.Clone(command)
		r.applyToShadow(index, command, s)
		r.applyToOld(index, command, s)
	case !bytes.Equal(first.response, s.response):
		r.failNamingFields(replicaRule, fmt.Sprintf("the same log made server %d answer command %d with %s, and server %d with %s: %s",
			first.server, index, quoteBytes(first.response), s.server, quoteBytes(s.response), r.advice()))
	case differs:
		r.failNamingFields(replicaRule, fmt.Sprintf("the same log up to command %d made other states on servers %d and %d: %s: %s",
			index, first.server, s.server, difference(first.state, s.state), r.advice()))
	}
}

// repeatedSaves is enough saves to detect iteration over a map. A map of two entries yields its rarer order one time in
// eight, so 70 saves miss that order one time in 10,000.
const repeatedSaves = 70

// checkSaveIsStable is called when two states differ. It fails the run if Save is nondeterministic, so that the report
// names the real cause.
func (r *subjectRun) checkSaveIsStable(where string, m statemachine.Machine) {
	state := r.save(where, m)
	for range repeatedSaves {
		r.saveAgain(where, m, state)
	}
}

// saveAgain checks that saving a state machine again gives the same bytes.
func (r *subjectRun) saveAgain(where string, m statemachine.Machine, before []byte) {
	if again := r.save(where, m); !r.failed && !bytes.Equal(before, again) {
		r.fail(snapshotRule, fmt.Sprintf("%s: %s wrote the same state as other bytes the second time: %s. "+
			"Does it range over a map?", where, r.names.save, difference(before, again)))
	}
}

// advice returns the part of a report that lists the usual causes of nondeterminism.
func (r *subjectRun) advice() string {
	return "does Apply use a clock, randomness, the order of a map or bytes that it was lent, or does " + r.names.save +
		" leave something out?"
}

// applyToShadow applies a new command to the shadow, and compares the outcome with the first server's. At the indexes
// of the expensive checks, it then replaces the shadow with a state machine that has loaded the shadow's snapshot.
func (r *subjectRun) applyToShadow(index raft.Index, command []byte, s *step) {
	rule := replicaRule
	who := "by another state machine with the same log"
	question := r.advice()
	if r.loaded != 0 {
		rule = snapshotRule
		question = fmt.Sprintf("does %s leave something out, or %s?", r.names.save, r.names.load)
		who = fmt.Sprintf("by a state machine that was saved and loaded after command %d", r.loaded)
	}
	endSnapshot := func() {}
	// The Save of a typed state machine calls Freeze, so that Freeze needs no test of its own.
	if r.takesSnapshotAt(index) && !r.comparesJSON {
		endSnapshot = r.freeze(fmt.Sprintf("before command %d", index), r.shadow)
	}
	response, state := r.apply("another state machine", r.shadow, index, command)
	if !r.failed && !bytes.Equal(response, s.response) {
		r.failNamingFields(rule, fmt.Sprintf("command %d was answered %s by server %d, and %s %s: %s",
			index, quoteBytes(s.response), s.server, quoteBytes(response), who, question))
	}
	if !r.failed && !bytes.Equal(state, s.state) {
		r.checkSaveIsStable(fmt.Sprintf("command %d", index), r.shadow)
		r.failNamingFields(rule, fmt.Sprintf("the state after command %d is saved by server %d, and %s, as other bytes: %s: %s",
			index, s.server, who, difference(s.state, state), question))
	}
	if !r.takesSnapshotAt(index) || r.failed {
		endSnapshot()
		return
	}
	where := fmt.Sprintf("after command %d", index)
	next := r.receiver(r.lagging)
	taken := r.snapshotOf(where, r.shadow, state)
	r.loadInto(where, next, taken)
	r.lagging = r.shadow
	r.shadow = next
	r.loaded = index
	r.reloads++
	endSnapshot()
	if !r.failed {
		r.feedGarbage(index, command, taken.saved)
	}
}

// receiver returns the state machine that is to load a snapshot. It alternates between a new state machine, as after a
// restart, and one with an earlier state, as in a follower that has fallen behind. The second case is rare on the
// simulated servers.
func (r *subjectRun) receiver(lagging statemachine.Machine) (m statemachine.Machine) {
	if r.reloads%2 == 1 && lagging != nil {
		return lagging
	}
	r.catchPanic("New", func() { m = r.subject.New() })
	return m
}

// feedGarbage passes truncated and corrupted commands and snapshots to a state machine, which must not panic.
func (r *subjectRun) feedGarbage(index raft.Index, command, state []byte) {
	if r.comparesJSON {
		// The previous shadow may receive invalid commands, because the next Load replaces its whole state. Corrupt
		// snapshots are not tried, because package typed rejects them by their checksum before they reach the user's
		// types.
		r.feedInvalidCommands(r.lagging, index, command)
		return
	}
	m := r.load("a saved state", state)
	r.checkLoaded("a saved state", m, state, r.save("a saved state", m))
	r.feedInvalidCommands(m, index, command)
	r.feedInvalidSnapshots(index, state)
}

// feedInvalidCommands passes corrupted variants of a command to both Apply and Query.
func (r *subjectRun) feedInvalidCommands(m statemachine.Machine, index raft.Index, command []byte) {
	for _, garbage := range corruptions(uint64(index), command) {
		where := fmt.Sprintf("an invalid command, %s", quoteBytes(garbage))
		r.apply(where, m, index+1, garbage)
		r.query(where, m, garbage)
	}
}

// feedInvalidSnapshots passes corrupted variants of a snapshot to Load, and checks that a rejected snapshot leaves the
// state unchanged. A [statemachine.Streaming] state machine is exempt, because it is never used after a failed Restore.
func (r *subjectRun) feedInvalidSnapshots(index raft.Index, state []byte) {
	m := r.load("a saved state", state)
	for _, garbage := range corruptions(uint64(index), state) {
		where := fmt.Sprintf("an invalid snapshot, %s", quoteBytes(garbage))
		damage := statemachine.Intact
		r.catchPanic(where+": "+r.names.load, func() { damage = m.Load(slices.Clone(garbage)) })
		if r.failed {
			return
		}
		if hosting.ProgramOf(m).Streaming != nil || damage == statemachine.Intact {
			m = r.load("a saved state", state)
		} else if after := r.save(where, m); !r.failed && !bytes.Equal(state, after) {
			r.checkSaveIsStable(where, m)
			r.fail(snapshotRule, fmt.Sprintf("%s: %s refused it, and changed the state: %s", where, r.names.load, difference(state, after)))
		}
	}
}

// corruptions returns three invalid variants of b: empty, truncated, and with one bit flipped.
func corruptions(choice uint64, b []byte) [][]byte {
	list := [][]byte{{}}
	if len(b) == 0 {
		return list
	}
	at := choice * 0x9e3779b97f4a7c15 >> 32 % uint64(len(b))
	changed := slices.Clone(b)
	changed[at] ^= 1 << (choice / snapshotInterval % 8)
	return append(list, b[:at], changed)
}
