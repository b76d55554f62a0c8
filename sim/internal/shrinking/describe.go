package shrinking

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/driftless-raft/driftless/internal/trace"
)

// storyMax is the largest number of steps that the description of a failure shows. A longer description has its middle
// left out.
const storyMax = 48

// A storyWriter turns a trace into a story: a description of the failure with a line of text for each step that
// [trace.Describer] finds worth telling.
type storyWriter struct {
	describer trace.Describer
	lines     []storyLine // in the order of their steps
	verdict   *trace.Event

	// sentIn holds the step in which each message was sent, by the message's ID. It is nil for a run that was not
	// shrunk, whose story is too long for such details.
	sentIn map[uint64]uint64
}

// A storyLine describes one step.
type storyLine struct {
	step uint64
	text string
}

// add adds the next event of the trace to the story.
func (w *storyWriter) add(e *trace.Event) {
	w.describer.Describe(e)
	if e.Kind == trace.Send && w.sentIn != nil {
		w.sentIn[e.Message.ID] = e.Step
	}
	if e.Kind == trace.Step && e.Message != nil && e.Story != "" {
		w.mentionSend(e.Message)
	}
	last := len(w.lines) - 1
	switch {
	case e.Kind == trace.Verdict:
		verdict := *e
		w.verdict = &verdict
	case e.Story == "":
	case last >= 0 && w.lines[last].step == e.Step:
		w.lines[last].text += "; " + e.Story
	default:
		w.lines = append(w.lines, storyLine{e.Step, e.Story})
	}
}

// mentionSend is called for a message whose delivery appears in the story. It adds a line for the step that sent the
// message, unless that step already has a line. The describer skips the sending of routine messages, but even a reply
// to a heartbeat can cause a commit.
func (w *storyWriter) mentionSend(m *trace.Message) {
	step, known := w.sentIn[m.ID]
	if !known {
		return
	}
	at, found := slices.BinarySearchFunc(w.lines, step, func(line storyLine, step uint64) int { return cmp.Compare(line.step, step) })
	if !found {
		text := fmt.Sprintf("server %d sends its %s to server %d", m.From, m.Kind, m.To)
		w.lines = slices.Insert(w.lines, at, storyLine{step, text})
	}
}

// story returns the story's lines, followed by the violated invariant, as text.
func (w *storyWriter) story() string {
	var lines []string
	for _, line := range w.lines {
		lines = append(lines, fmt.Sprintf("%4d  %s", line.step, line.text))
	}
	if len(lines) > storyMax {
		omitted := fmt.Sprintf("      … %d more …", len(lines)-storyMax)
		lines = slices.Concat(lines[:storyMax/4], []string{omitted}, lines[len(lines)-storyMax*3/4:])
	}
	text := strings.Join(lines, "\n") + "\n"
	if w.verdict != nil {
		text += fmt.Sprintf("\nThat breaks %s: %s.\n%s\n", w.verdict.Rule, w.verdict.Text, w.verdict.Why)
	}
	return text
}
