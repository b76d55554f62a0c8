package simtest

import (
	"bytes"
	"fmt"
	"slices"

	"github.com/driftless-raft/driftless/internal/hosting"
	"github.com/driftless-raft/driftless/raft"
	"github.com/driftless-raft/driftless/statemachine"
)

// mixedOperations is the number of operations at the start of a run during which the rolling upgrade is in progress, so
// that clients avoid commands that the old version does not support.
const mixedOperations = 60

// needsNewVersion reports whether a command is too new for the old version, according to the Needs method of judge.
func (r *subjectRun) needsNewVersion(judge statemachine.Machine, command []byte) bool {
	return hosting.ProgramOf(judge).Needs(command) > hosting.ProgramOf(r.old).Version()
}

// nextAllowed returns a client's next operation. During the upgrade, it skips commands that a leader would reject as
// too new.
func (r *subjectRun) nextAllowed(c *Client) Operation {
	o := r.subject.Next(c)
	for tries := 0; r.old != nil && len(r.history) < mixedOperations && tries < 100 && r.needsNewVersion(r.shadow, o.Command); tries++ {
		o = r.subject.Next(c)
	}
	return o
}

// applyToOld checks that the old version could be a member of the same cluster: it must return the same response and
// digest, and each version must load the other version's snapshot.
func (r *subjectRun) applyToOld(index raft.Index, command []byte, s *step) {
	if !r.oldVersionApplies(index, command) {
		return
	}
	fail := func(format string, values ...any) { r.failUpgrade(index, format, values...) }
	r.catchPanic("the old version", func() {
		response := slices.Clone(r.old.Apply(index, slices.Clone(command)))
		upgraded := r.subject.New()
		switch {
		case !bytes.Equal(response, s.response):
			fail(answersDiffer, quoteBytes(response), quoteBytes(s.response))
		case hosting.ProgramOf(r.old).Digest() != hosting.ProgramOf(r.shadow).Digest():
			fail("the two versions have different digests")
		case upgraded.Load(r.save("the old version", r.old)) != statemachine.Intact:
			fail("the new version refuses the old one's snapshot")
		case !bytes.Equal(r.save("the new version", upgraded), s.state):
			fail(statesDiffer)
		case r.old.Load(slices.Clone(s.state)) != statemachine.Intact:
			fail("the old version refuses the new one's snapshot")
		}
	})
}

const (
	answersDiffer = "the old version answers %s, and the new one %s: does Needs know the command?"
	statesDiffer  = "the two versions have different states"
)

func (r *subjectRun) failUpgrade(index raft.Index, format string, values ...any) {
	r.fail(upgradeRule, fmt.Sprintf("command %d, %s: ", index, quoteBytes(r.applied[index].command))+fmt.Sprintf(format, values...))
}

// oldVersionApplies reports whether the old version is to apply a command. The first command that needs the new version
// finalizes the upgrade, and the old version takes no further part.
func (r *subjectRun) oldVersionApplies(index raft.Index, command []byte) bool {
	r.catchPanic("the old version", func() {
		if r.old == nil || !r.needsNewVersion(r.shadow, command) {
			return
		}
		if !r.needsNewVersion(r.old, command) {
			r.failUpgrade(index, "an old leader would accept it: its Needs must return more than its Version for what it does not know")
		}
		r.old = nil
	})
	return r.old != nil && !r.failed
}

// applyToOldOnDisk does the work of [subjectRun.applyToOld] for a state machine with a database, except for the
// snapshots.
func (r *subjectRun) applyToOldOnDisk(index raft.Index, s *step) {
	if !r.oldVersionApplies(index, s.command) {
		return
	}
	r.catchPanic("the old version", func() {
		if r.needsNewVersion(r.old, s.command) {
			r.disk.disputed = index
		}
	})
	if response := r.disk.old.apply(index, s.command); !bytes.Equal(response, s.response) {
		r.failUpgrade(index, answersDiffer, quoteBytes(response), quoteBytes(s.response))
	}
	// No queries are compared, because the old version need not know the new version's queries.
	if found := r.disk.old.show(nil).differenceFrom(s.view); found != "" {
		r.failUpgrade(index, "in the old version, %s", found)
	}
}

// exchangeSnapshotsWithOld has each version of a database restore the snapshot that the other version took after the
// command at index.
func (r *subjectRun) exchangeSnapshotsWithOld(index raft.Index) {
	if r.old == nil || r.failed {
		return
	}
	upgraded := r.open("the new version")
	s := &r.applied[index]
	defer upgraded.close()
	if err := upgraded.restore(index, bytes.NewReader(r.disk.old.snapshot(func() {}))); err != nil {
		r.failUpgrade(index, "the new version refuses the old one's snapshot: %v", err)
	} else if found := upgraded.show(s.view.questions).differenceFrom(s.view); found != "" {
		r.failUpgrade(index, "with the old version's state, %s", found)
	} else if err := r.disk.old.restore(index, bytes.NewReader(s.state)); err != nil {
		r.failUpgrade(index, "the old version refuses the new one's snapshot: %v", err)
	} else if !bytes.Equal(upgraded.snapshot(func() {}), s.state) {
		r.judgeDifferentSnapshots(index)
	} else {
		r.disk.disputed = 0
	}
}

// judgeDifferentSnapshots is called if the two versions save different bytes after a command. Different bytes alone
// prove nothing, because equal databases may have different files. The run fails at once only if the snapshots are
// reproducible and the two versions also disagree on whether a command needs the new version.
func (r *subjectRun) judgeDifferentSnapshots(index raft.Index) {
	switch d := r.disk; {
	case d.disputed != 0 && r.savesOnlyItsData(index):
		r.failUpgrade(d.disputed, statesDiffer+", and only the old one's Needs calls this command new")
	case d.unexplained == 0:
		d.unexplained = index
	}
}

// endUpgradeOnDisk judges differing snapshots at the end of a run. They fail the run only if no query has compared the
// two versions. Otherwise they cause a warning, because a new version may store the same data in another form.
func (r *subjectRun) endUpgradeOnDisk() {
	switch {
	case r.disk == nil || r.failed || r.disk.unexplained == 0 || !r.savesOnlyItsData(r.disk.unexplained):
	case len(r.latestQuestions()) == 0:
		r.failUpgrade(r.disk.unexplained, statesDiffer+" after this command or a few before it")
	default:
		r.disk.versionsMayDiffer = true
	}
}

// savesOnlyItsData reports whether the snapshot after a command is reproducible: restoring, committing and saving it
// again must always give the same bytes.
func (r *subjectRun) savesOnlyItsData(index raft.Index) bool {
	m := r.open("a restored state machine")
	want := r.applied[index].state
	defer m.close()
	for range repeatedSaves {
		if m.restore(index, bytes.NewReader(want)) != nil || !bytes.Equal(m.snapshot(func() {}), want) {
			return false
		}
	}
	return true
}
