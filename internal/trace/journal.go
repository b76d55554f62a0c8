package trace

import (
	"io"
	"strconv"

	"github.com/driftless-raft/driftless/internal/trace/record"
	"github.com/driftless-raft/driftless/raft"
)

// journalVersion is the version of the format that is written.
const journalVersion = 2

// segmentInputs is how many inputs a segment has before the next begins.
const segmentInputs = 4096

// A Journal records all inputs of one node. Each segment begins with a copy of the node's state,
// so it can be replayed on its own. A driver's observer calls Begin after the start, or Continue
// if another journal has the earlier steps, and then Stepped for every step.
type Journal struct {
	w        *blockWriter
	recorder record.Recorder
	inputs   uint64 // in all
	left     int    // until the next segment
}

// NewJournal begins a journal. The tool is the version of the program that writes it.
func NewJournal(out io.Writer, tool string) *Journal {
	w := newBlockWriter(out, journalMagic)
	w.header(
		field{"version", strconv.Itoa(journalVersion)},
		field{"core", raft.Fingerprint},
		field{"tool", tool},
		field{"members", strconv.Itoa(raft.MaxMembers)},
	)
	return &Journal{w: w}
}

// Begin begins a segment with a node that has just started.
func (j *Journal) Begin(n *raft.Node) {
	j.recorder.Started(n, j)
	j.left = segmentInputs
}

// Continue begins a segment with a node that is already running, such as after a file rotation.
func (j *Journal) Continue(n *raft.Node) {
	j.recorder.Continue(n, j)
	j.left = segmentInputs
}

// Stepped records a step of the node and a hash of its effects.
func (j *Journal) Stepped(n *raft.Node, now raft.Instant, in *raft.Input, out *raft.Effects) {
	j.recorder.Stepped(now, in, out, j)
	j.left--
	if j.left == 0 {
		j.Continue(n)
	}
}

// Whether a segment follows a start of the node or continues the previous segment.
const (
	afterStart = 0
	continued  = 1
)

// Record implements [record.Sink]. It also accepts pieces recorded elsewhere, such as on a board.
func (j *Journal) Record(kind record.Kind, piece []byte) {
	switch kind {
	case record.NodeStarted:
		j.beginSegment(afterStart)
	case record.Continued:
		j.beginSegment(continued)
	case record.MoreState:
	case record.Step:
		j.w.begin(inputsBlock)
		j.inputs++
	}
	j.w.pending = append(j.w.pending, piece...)
}

// beginSegment begins a segment's block, which the node's state follows.
func (j *Journal) beginSegment(how uint64) {
	j.w.end()
	j.w.begin(segmentBlock)
	j.w.number(how)
}

// Flush writes all buffered data and returns the first error so far.
func (j *Journal) Flush() error { return j.w.flush() }

// Close ends the journal and returns the first error.
func (j *Journal) Close() error { return j.w.close(j.inputs) }
