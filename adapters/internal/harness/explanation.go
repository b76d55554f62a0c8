package harness

import (
	"fmt"
	"strings"
)

const (
	// listedMax is the most commands or fields that a sentence lists.
	listedMax = 3
	// shownMax is the most bytes that are shown of a command or a result.
	shownMax = 100
)

// explain describes a finding in three sentences: the commands, the crash and its effect, and the differing fields with
// the likely cause. An error or a panic needs only the first two sentences.
func (d *finding) explain(l *Library) string {
	f := d.failure
	setting, event, cause := d.circumstances(l)
	text := setting + ".\n" + event + d.symptom(l) + "."
	switch {
	case f.kind == methodFailed:
		return text
	case f.kind == readVaries:
		return text + "\nDoes Read change the state, or depend on a clock or the order of a map?"
	case len(f.fields) == 0:
		return text + "\nNo field of the state machine's own types shows the difference: " + cause + "?"
	}
	start := "The field "
	if f.earlyFields {
		start = "Before any further command, the field "
	}
	return text + "\n" + start + strings.Join(f.fields[:min(len(f.fields), listedMax)], ", and ") + ": " + cause + "?"
}

// circumstances returns the first sentence, the start of the second, and the likely cause.
func (d *finding) circumstances(l *Library) (setting, event, cause string) {
	f, s := d.failure, &d.script
	switch {
	case f.restored != nil:
		return d.restoreCircumstances(l)
	case f.reopened:
		setting = "A server applied " + d.commandsBetween(0, f.before)
		if f.kind == methodFailed && f.method == l.Open {
			return setting, "After a restart, ", ""
		}
		return setting, fmt.Sprintf("After a restart, %s returned index %d, and %s", l.Open, f.after, d.commandsSince(f.after)),
			"is the index stored together with the whole state, so that no command is applied twice or lost"
	case !f.differs() && len(s.commands(0, d.lastApplied(l))) == 0:
		return "A server started with a new state machine", "Then ", ""
	case !f.differs():
		return "A server applied " + d.commandsBetween(0, d.lastApplied(l)), "Then ", ""
	case s.lends:
		return "A server applied " + d.commandsBetween(0, f.index), fmt.Sprintf("After %s was overwritten, ", l.Lends),
			fmt.Sprintf("does %s keep %s, which is only lent to it", l.Apply, l.Lends)
	case s.batches:
		return "Two servers applied " + d.commandsBetween(0, f.index) + ", one in a batch and the other one by one", "With the batch, ",
			fmt.Sprintf("does %s depend on where a batch begins or ends", l.Apply)
	case s.late:
		return "Two servers applied " + d.commandsBetween(0, f.index) + ", a second apart", "On the later one, ",
			fmt.Sprintf("does %s use a clock", l.Apply)
	case d.tookSnapshot():
		return "A server applied " + d.commandsBetween(0, f.index) + " and took a snapshot", "Then ", "does taking a snapshot change the state"
	}
	return "Two servers applied " + d.commandsBetween(0, f.index) + ", without a crash", "On one of them, ",
		fmt.Sprintf("does %s use a clock, randomness or the order of a map", l.Apply)
}

func (d *finding) restoreCircumstances(l *Library) (setting, event, cause string) {
	f, taken := d.failure, d.failure.restored
	setting = "A server applied " + d.commandsBetween(0, taken.index) + " and took a snapshot"
	if f.method == l.Restore && f.before == 0 {
		return setting, "After a crash, ", ""
	}
	event = "After a crash, a new state machine got that snapshot through " + l.Restore
	cause = fmt.Sprintf("does the snapshot leave something out, or %s", l.Restore)
	if len(d.script.commands(0, f.before)) > 0 {
		event = fmt.Sprintf("A follower that had applied only %s got that snapshot through %s", d.commandsBetween(0, f.before), l.Restore)
		cause = fmt.Sprintf("does %s discard all of the previous state", l.Restore)
	}
	if d.script.overlaps && taken.persistedAt > taken.index {
		setting = fmt.Sprintf("A server applied %s, called %s, and applied %s before %s ran",
			d.commandsBetween(0, taken.index), l.Snapshot, d.commandsBetween(taken.index, taken.persistedAt), l.Persist)
		cause = fmt.Sprintf("does %s share memory with the state machine, so that later commands get into the "+
			"snapshot and are applied twice", l.Snapshot)
	}
	return setting, event + ", and " + d.commandsSince(taken.index), cause
}

// commandsSince names the commands between an index and the failure, as the start of a clause.
func (d *finding) commandsSince(index uint64) string {
	last := d.failure.index
	if d.failure.kind != readDiffers {
		// The last command is left out, because the symptom names it.
		last = max(d.failure.answered, last, 1) - 1
	}
	if len(d.script.commands(index, last)) == 0 {
		return ""
	}
	return "after " + d.commandsBetween(index, last) + ", "
}

// lastApplied returns the index of the last entry before the call that failed.
func (d *finding) lastApplied(l *Library) uint64 {
	if d.failure.method == l.Apply {
		return d.failure.index - 1
	}
	return d.failure.index
}

func (d *finding) tookSnapshot() bool {
	for _, c := range d.failure.calls {
		if c.kind == "snapshot" {
			return true
		}
	}
	return false
}

// symptom says which call went wrong, and how.
func (d *finding) symptom(l *Library) string {
	f := d.failure
	got, want := trimToDifference(f.got.text, f.want.text)
	switch {
	case f.kind == responseDiffers:
		return fmt.Sprintf("%s answered %s with %s instead of %s", f.method, d.commandsBetween(f.answered-1, f.answered), got, want)
	case f.kind == readDiffers:
		return fmt.Sprintf("Read returned %s instead of %s", got, want)
	case f.kind == readVaries:
		return fmt.Sprintf("Read returned %s, and at once %s", want, got)
	case f.method != l.Apply:
		return f.method + " " + f.what
	case !d.script.log[f.index-1].command:
		return fmt.Sprintf("%s got an entry that is not a command, and %s", f.method, f.what)
	}
	return fmt.Sprintf("%s got %s and %s", f.method, d.commandsBetween(f.index-1, f.index), f.what)
}

// commandsBetween names the commands after index after, up to and including index upTo.
func (d *finding) commandsBetween(after, upTo uint64) string {
	var texts []string
	for _, command := range d.script.commands(after, upTo) {
		texts = append(texts, excerpt(literal(string(command)), 0))
	}
	switch last := len(texts) - 1; {
	case last < 0:
		return "no command"
	case last == 0:
		return texts[0]
	case last < listedMax:
		return strings.Join(texts[:last], ", ") + " and " + texts[last]
	default:
		return fmt.Sprintf("%d commands ending with %s", len(texts), texts[last])
	}
}

// trimToDifference shortens two long texts to the part around their first difference.
func trimToDifference(a, b string) (shortA, shortB string) {
	at := 0
	for at < min(len(a), len(b)) && a[at] == b[at] {
		at++
	}
	if max(len(a), len(b)) <= shownMax {
		return a, b
	}
	return excerpt(a, max(at-shownMax/2, 0)), excerpt(b, max(at-shownMax/2, 0))
}

func excerpt(text string, from int) string {
	short := strings.ToValidUTF8(text[from:min(from+shownMax, len(text))], "")
	if from > 0 {
		short = "…" + short
	}
	if from+shownMax < len(text) {
		short += "…"
	}
	return short
}
