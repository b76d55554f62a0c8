package shrinking

import (
	"fmt"
	"slices"
	"strings"

	"github.com/driftless-raft/driftless/trace"
)

// storyMax bounds the lines of a story. A longer one loses its middle.
const storyMax = 48

// A storyWriter turns a trace into text, a line for each significant step.
type storyWriter struct {
	describer trace.Describer
	lines     []string
	step      uint64 // of the last line
	verdict   *trace.Event
}

func (w *storyWriter) add(e *trace.Event) {
	w.describer.Describe(e)
	switch {
	case e.Kind == trace.Verdict:
		verdict := *e
		w.verdict = &verdict
	case e.Story == "":
	case e.Step == w.step && len(w.lines) > 0:
		w.lines[len(w.lines)-1] += "; " + e.Story
	default:
		w.step = e.Step
		w.lines = append(w.lines, fmt.Sprintf("%4d  %s", e.Step, e.Story))
	}
}

// story returns the lines and the verdict.
func (w *storyWriter) story() string {
	lines := w.lines
	if len(lines) > storyMax {
		left := len(lines) - storyMax
		lines = slices.Concat(lines[:storyMax/4], []string{fmt.Sprintf("      … %d more …", left)}, lines[len(lines)-storyMax*3/4:])
	}
	text := strings.Join(lines, "\n") + "\n"
	if w.verdict != nil {
		text += fmt.Sprintf("\nThat breaks %s: %s.\n%s\n", w.verdict.Rule, w.verdict.Text, w.verdict.Why)
	}
	return text
}
