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

func (t *storyWriter) add(e *trace.Event) {
	t.describer.Describe(e)
	switch {
	case e.Kind == trace.Verdict:
		verdict := *e
		t.verdict = &verdict
	case e.Story == "":
	case e.Step == t.step && len(t.lines) > 0:
		t.lines[len(t.lines)-1] += "; " + e.Story
	default:
		t.step = e.Step
		t.lines = append(t.lines, fmt.Sprintf("%4d  %s", e.Step, e.Story))
	}
}

// story returns the lines and the verdict.
func (t *storyWriter) story() string {
	lines := t.lines
	if len(lines) > storyMax {
		left := len(lines) - storyMax
		lines = slices.Concat(lines[:storyMax/4], []string{fmt.Sprintf("      … %d more …", left)}, lines[len(lines)-storyMax*3/4:])
	}
	text := strings.Join(lines, "\n") + "\n"
	if t.verdict != nil {
		text += fmt.Sprintf("\nThat breaks %s: %s.\n%s\n", t.verdict.Rule, t.verdict.Text, t.verdict.Why)
	}
	return text
}
