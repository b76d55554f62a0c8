package simtest

import (
	"bytes"
	"fmt"
	"slices"

	"github.com/driftless-raft/driftless/internal/hosting"
	"github.com/driftless-raft/driftless/raft"
	"github.com/driftless-raft/driftless/statemachine"
)

// mixedOperations is the number of operations at the start of a run for which the cluster is taken to have both
// versions.
const mixedOperations = 60

// isNew reports whether a command is too new for the old version, according to the Needs method of judge.
func (v *subjectRun) isNew(judge statemachine.Machine, command []byte) bool {
	return hosting.ProgramOf(judge).Needs(command) > hosting.ProgramOf(v.old).Version()
}

// nextAllowed returns a client's next operation. During the upgrade, it skips commands that a leader would reject as
// too new.
func (v *subjectRun) nextAllowed(c *Client) Operation {
	o := v.subject.Next(c)
	for tries := 0; v.old != nil && len(v.history) < mixedOperations && tries < 100 && v.isNew(v.shadow, o.Command); tries++ {
		o = v.subject.Next(c)
	}
	return o
}

// applyToOld checks that the old version could be a member of the same cluster: it must return the same response and
// digest, and each version must load the other version's snapshot.
func (v *subjectRun) applyToOld(index raft.Index, command []byte, s *step) {
	if !v.oldTakes(index, command) {
		return
	}
	fail := func(format string, values ...any) { v.failUpgrade(index, format, values...) }
	v.catchPanic("the old version", func() {
		response := slices.Clone(v.old.Apply(index, slices.Clone(command)))
		upgraded := v.subject.New()
		switch {
		case !bytes.Equal(response, s.response):
			fail(answersDiffer, quoteBytes(response), quoteBytes(s.response))
		case hosting.ProgramOf(v.old).Digest() != hosting.ProgramOf(v.shadow).Digest():
			fail("the two versions have different digests")
		case upgraded.Load(v.save("the old version", v.old)) != statemachine.Intact:
			fail("the new version refuses the old one's snapshot")
		case !bytes.Equal(v.save("the new version", upgraded), s.state):
			fail(statesDiffer)
		case v.old.Load(slices.Clone(s.state)) != statemachine.Intact:
			fail("the old version refuses the new one's snapshot")
		}
	})
}

const (
	answersDiffer = "the old version answers %s, and the new one %s: does Needs know the command?"
	statesDiffer  = "the two versions have different states"
)

func (v *subjectRun) failUpgrade(index raft.Index, format string, values ...any) {
	v.fail(upgradeRule, fmt.Sprintf("command %d, %s: ", index, quoteBytes(v.applied[index].command))+fmt.Sprintf(format, values...))
}

// oldTakes reports whether the old version is to apply a command. The first command that needs the new version
// finalizes the upgrade, and the old version takes no further part.
func (v *subjectRun) oldTakes(index raft.Index, command []byte) bool {
	v.catchPanic("the old version", func() {
		if v.old == nil || !v.isNew(v.shadow, command) {
			return
		}
		if !v.isNew(v.old, command) {
			v.failUpgrade(index, "an old leader would accept it: its Needs must return more than its Version for what it does not know")
		}
		v.old = nil
	})
	return v.old != nil && !v.failed
}

// applyToOldOnDisk does the work of [subjectRun.applyToOld] for a state machine with a database, except for the
// snapshots.
func (v *subjectRun) applyToOldOnDisk(index raft.Index, s *step) {
	if !v.oldTakes(index, s.command) {
		return
	}
	v.catchPanic("the old version", func() {
		if v.isNew(v.old, s.command) {
			v.disk.disputed = index
		}
	})
	if response := v.disk.old.apply(index, s.command); !bytes.Equal(response, s.response) {
		v.failUpgrade(index, answersDiffer, quoteBytes(response), quoteBytes(s.response))
	}
	// No queries are compared, because the old version need not know the new version's queries.
	if found := v.disk.old.show(nil).differenceFrom(s.view); found != "" {
		v.failUpgrade(index, "in the old version, %s", found)
	}
}

// exchangeSnapshotsWithOld has each version of a database restore the snapshot that the other version took after the
// command at index.
func (v *subjectRun) exchangeSnapshotsWithOld(index raft.Index) {
	if v.old == nil || v.failed {
		return
	}
	upgraded, s := v.open("the new version"), &v.applied[index]
	defer upgraded.close()
	if err := upgraded.restore(index, bytes.NewReader(v.disk.old.snapshot(func() {}))); err != nil {
		v.failUpgrade(index, "the new version refuses the old one's snapshot: %v", err)
	} else if found := upgraded.show(s.view.questions).differenceFrom(s.view); found != "" {
		v.failUpgrade(index, "with the old version's state, %s", found)
	} else if err := v.disk.old.restore(index, bytes.NewReader(s.state)); err != nil {
		v.failUpgrade(index, "the old version refuses the new one's snapshot: %v", err)
	} else if !bytes.Equal(upgraded.snapshot(func() {}), s.state) {
		v.judgeDifferentSnapshots(index)
	} else {
		v.disk.disputed = 0
	}
}

// judgeDifferentSnapshots is called if the two versions save different bytes after a command. That alone proves
// nothing, because equal databases may have different files. The run fails at once only if the snapshots are
// reproducible and the two versions also disagree on whether a command is new.
func (v *subjectRun) judgeDifferentSnapshots(index raft.Index) {
	switch d := v.disk; {
	case d.disputed != 0 && v.savesOnlyItsData(index):
		v.failUpgrade(d.disputed, statesDiffer+", and only the old one's Needs calls this command new")
	case d.unexplained == 0:
		d.unexplained = index
	}
}

// endUpgradeOnDisk judges differing snapshots at the end of a run. They fail the run only if no query has compared the
// two versions. Otherwise they cause a warning, because a new version may store the same data in another form.
func (v *subjectRun) endUpgradeOnDisk() {
	switch {
	case v.disk == nil || v.failed || v.disk.unexplained == 0 || !v.savesOnlyItsData(v.disk.unexplained):
	case len(v.latestQuestions()) == 0:
		v.failUpgrade(v.disk.unexplained, statesDiffer+" after this command or a few before it")
	default:
		v.disk.versionsMayDiffer = true
	}
}

// savesOnlyItsData reports whether the snapshot after a command is reproducible: restoring, committing and saving it
// again must always give the same bytes.
func (v *subjectRun) savesOnlyItsData(index raft.Index) bool {
	m, want := v.open("a restored state machine"), v.applied[index].state
	defer m.close()
	for range repeatedSaves {
		if m.restore(index, bytes.NewReader(want)) != nil || !bytes.Equal(m.snapshot(func() {}), want) {
			return false
		}
	}
	return true
}
