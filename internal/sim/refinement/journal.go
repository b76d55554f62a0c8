package refinement

import (
	"fmt"
	"iter"
	"os"
	"slices"

	"github.com/driftless-raft/driftless/internal/trace"
	"github.com/driftless-raft/driftless/raft"
)

// A step is a replayed input. It is valid until the next one is read.
type step struct {
	node *raft.Node
	in   *raft.Input
	out  *raft.Effects
	// started is the node's state before the step if this is the first step of a process, and otherwise nil.
	started *raft.Node
	// missing says what the recording lacks before the step, if anything.
	missing string
}

// resolve returns the state of a read. Journals do not show when a read was served, so it is taken to be served as
// soon as its index is committed.
func (s *step) resolve(point raft.ReadPoint) (raft.Index, raft.ReadOutcome) {
	index, outcome := s.node.Resolve(&point)
	if index > s.node.Commit() {
		return 0, raft.ReadPending
	}
	return index, outcome
}

// stepsOf yields the steps of a server's journals. It stops at an error, which it stores.
func stepsOf(files []string, failed *error) iter.Seq[*step] {
	return func(yield func(*step) bool) {
		var before raft.Node // before is the node's state after the previous step.
		more := true
		for _, name := range files {
			var segments, starts uint64
			*failed = replay(name, func(p *trace.Replayed, in *raft.Input, out *raft.Effects) bool {
				s := step{node: &p.Node, in: in, out: out}
				switch {
				case p.Starts != starts:
					s.started = &p.Began
				case p.Segments == segments:
				case before.Self() == raft.Member{}:
					s.missing = "its beginning"
				case !slices.Equal(fieldsOf(&before), fieldsOf(&p.Began)):
					s.missing = "some inputs"
				}
				segments, starts, before = p.Segments, p.Starts, p.Node
				more = yield(&s)
				return more
			})
			if *failed != nil || !more {
				return
			}
		}
	}
}

// byServer sorts journals by the server that recorded them, and leaves out those without an input.
func byServer(files []string) (map[raft.ID][]string, error) {
	servers := map[raft.ID][]string{}
	for _, name := range files {
		err := replay(name, func(p *trace.Replayed, _ *raft.Input, _ *raft.Effects) bool {
			id := p.Node.Self().ID
			servers[id] = append(servers[id], name)
			return false
		})
		if err != nil {
			return nil, err
		}
	}
	return servers, nil
}

func replay(name string, watch func(*trace.Replayed, *raft.Input, *raft.Effects) bool) error {
	file, err := os.Open(name)
	if err != nil {
		return err
	}
	defer func() { _ = file.Close() }() // it was only read
	if _, err := trace.ReplayJournal(file, watch); err != nil {
		return fmt.Errorf("%s: %w", name, err)
	}
	return nil
}

// fields collects all of a node's state.
type fields []uint64

// Visit implements [raft.Visitor].
func (f *fields) Visit(_, _ int, value uint64) uint64 {
	*f = append(*f, value)
	return value
}

func fieldsOf(n *raft.Node) (all fields) {
	n.Fields(&all)
	return all
}

// A lastTerm finds the term of a node's last entry, for which the node has no method.
type lastTerm uint64

// The numbers of the fields with the term of the log's base, and with the terms of its entries.
const baseTermField, termsField = 89, 162

// Visit implements [raft.Visitor].
func (t *lastTerm) Visit(field, _ int, value uint64) uint64 {
	if field == baseTermField || field == termsField {
		*t = max(*t, lastTerm(value))
	}
	return value
}
