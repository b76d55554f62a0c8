package trace

import (
	"errors"
	"fmt"
	"io"
	"strconv"

	"github.com/driftless-raft/driftless/internal/trace/record"
	"github.com/driftless-raft/driftless/raft"
)

// Replayed is the result of replaying a journal.
type Replayed struct {
	Core     string // the fingerprint of the core that it was written with
	Tool     string
	Segments uint64
	Starts   uint64 // of these, those that began with a node that had just started
	// Unlike counts the segments whose recorded state differs from the replayed state at the end
	// of the previous segment. The replay adopts the recorded state: either inputs are missing,
	// or the core now represents its state differently.
	Unlike uint64
	Inputs uint64
	Node   raft.Node // as it was after the last input
	// Began is the node as it was at the beginning of the latest segment.
	Began raft.Node
	At    raft.Instant
	// Cut reports that the journal is truncated, as after a crash. All complete blocks were
	// replayed.
	Cut bool
}

// A DifferenceError is a step whose replay had other effects than were recorded: the core has
// changed, or the journal lacks an input.
type DifferenceError struct {
	Segment, Input uint64 // from 1
	What           string
	Why            string // a possible cause, such as changes to the core; or empty
}

// Error implements error.
func (d *DifferenceError) Error() string {
	text := fmt.Sprintf("input %d, in segment %d: %s", d.Input, d.Segment, d.What)
	if d.Why != "" {
		text += ". " + d.Why
	}
	return text
}

// ReplayJournal feeds a journal's inputs to the core and compares their effects with the recorded
// ones, whichever core recorded them. After each input it calls watch, if not nil, and stops if
// that returns false. The error is an [*Error] if the journal can't be read and a
// [*DifferenceError] if the effects differ. In both cases the result covers the inputs replayed
// so far.
func ReplayJournal(in io.Reader, watch func(*Replayed, *raft.Input, *raft.Effects) bool) (*Replayed, error) {
	p := &replayer{watch: watch}
	var err error
	p.r, err = newBlockReader(in, journalMagic)
	if err != nil {
		return &p.Replayed, err
	}
	if err := p.r.header(journalVersion, p.parseHeaderField); err != nil {
		return &p.Replayed, err
	}
	for !p.ended && err == nil {
		err = p.block()
	}
	return &p.Replayed, err
}

// A replayer replays a journal.
type replayer struct {
	Replayed
	r      *blockReader
	watch  func(*Replayed, *raft.Input, *raft.Effects) bool
	ended  bool
	layout *layout // of a node's memory, in version 1
	// leaseless: the recording core's heartbeats did not carry the lease duration.
	leaseless bool
	members   int // raft.MaxMembers where it was recorded
	input     raft.Input
	effects   raft.Effects

	reader   record.Reader
	recorder record.Recorder
}

func (p *replayer) parseHeaderField(f field) (bool, error) {
	switch f.name {
	case "core":
		p.Core = f.value
		at := listedAt(f.value)
		p.leaseless = at >= 0 && at < listedAt(firstWithLeases)
	case "tool":
		p.Tool = f.value
	case "layout":
		return p.r.version == 1, p.parseLayout(f.value)
	case "members":
		var err error
		p.members, err = strconv.Atoi(f.value)
		if err == nil && (p.members < 1 || p.members > membersMax) {
			err = errors.New("no cluster has so many members")
		}
		return p.r.version > 1, err
	default:
		return false, nil
	}
	return true, nil
}

// membersMax exceeds raft.MaxMembers of every build.
const membersMax = 64

// parseLayout reads the memory layout of a version 1 journal.
func (p *replayer) parseLayout(description string) (err error) {
	p.layout, err = layoutOf(description)
	if err == nil {
		p.members = p.layout.members
	}
	return err
}

// block replays a block.
func (p *replayer) block() error {
	kind, err := p.r.next()
	if broken, is := errors.AsType[*Error](err); is && broken.Problem == Truncated {
		kind, err = 0, nil // a process may crash while it writes a block
	}
	if err != nil {
		return err
	}
	switch kind {
	case segmentBlock:
		return p.segment()
	case inputsBlock:
		for len(p.r.rest) > 0 && !p.ended {
			if err := p.step(); err != nil {
				return err
			}
		}
		return nil
	case endBlock:
		p.ended = true
		if count := p.r.number(); count != p.Inputs {
			return p.r.problem(Malformed, "it ends after %d inputs of %d", p.Inputs, count)
		}
		return nil
	case 0:
		p.ended, p.Cut = true, true
		return nil
	}
	return p.r.problem(Malformed, "a block of kind %q", kind)
}

// segment begins a segment. Unless the node restarted, the recorded state should equal the
// replayed one.
func (p *replayer) segment() error {
	how := p.r.number()
	state := newNodeState()
	var whole bool
	if p.layout != nil {
		state, whole = p.layout.read(p.r)
	} else {
		whole = state.read(p.r)
	}
	var node raft.Node
	if how > continued || !whole || !state.restore(&node) {
		return p.r.problem(Malformed, "a segment does not begin with a valid node state. %s", p.capacityAdvice())
	}
	p.Segments++
	p.At, p.Began = 0, node
	switch {
	case how == afterStart:
		p.Starts++
	case p.Segments == 1:
	case state.equals(stateOf(&p.Node)):
		return nil
	default:
		p.Unlike++
	}
	p.Node = node
	return nil
}

// step replays an input.
func (p *replayer) step() error {
	if p.Segments == 0 {
		return p.r.problem(Malformed, "inputs stand before the first segment")
	}
	p.input, p.reader.Members = raft.Input{}, p.members
	var (
		since  raft.Duration
		wanted uint64
		whole  bool
	)
	p.r.rest, whole = p.reader.Step(p.r.rest, &since, &p.input, &wanted)
	if !whole {
		return p.r.problem(Malformed, "an incomplete input")
	}
	if int(p.input.Kind) >= len(inputNames) || int(p.input.Message.Kind) >= len(messageNames) {
		return p.r.problem(Malformed, "an input of kind %d with a message of kind %d, which no node is given", p.input.Kind, p.input.Message.Kind)
	}
	p.At += raft.Instant(since)
	p.Inputs++
	if broken := p.stepNode(); broken != nil {
		return p.differenceError("the core ends with an assertion: %v", broken)
	}
	if p.leaseless {
		p.withoutLeases()
	}
	if found := p.recorder.Hash(&p.effects); found != wanted {
		return p.differenceError("an input of kind %d has effects with hash %016x, and had some with %016x", p.input.Kind, found, wanted)
	}
	if p.watch != nil && !p.watch(&p.Replayed, &p.input, &p.effects) {
		p.ended = true
	}
	return nil
}

// withoutLeases clears the lease durations that earlier cores did not send.
func (p *replayer) withoutLeases() {
	for i := range p.effects.Messages[:p.effects.Count] {
		if m := &p.effects.Messages[i]; m.Kind == raft.Heartbeat {
			m.Offset = 0
		}
	}
}

// stepNode steps the node and returns the core's panic value, if any.
func (p *replayer) stepNode() (broken any) {
	defer func() { broken = recover() }()
	p.Node.Step(p.At, &p.input, &p.effects)
	return nil
}

func (p *replayer) differenceError(format string, arguments ...any) error {
	why := p.capacityAdvice()
	if why == "" {
		why = ChangesSince(p.Core)
	}
	return &DifferenceError{Segment: p.Segments, Input: p.Inputs, What: fmt.Sprintf(format, arguments...), Why: why}
}

// capacityAdvice names the build to use if the journal was recorded with other capacities than this
// program has.
func (p *replayer) capacityAdvice() string {
	switch {
	case p.members < raft.MaxMembers:
		return "It was recorded with the capacities of a board: replay it with a driftless that was built with -tags driftless_board"
	case p.members > raft.MaxMembers:
		return "It was recorded with the capacities of a server: replay it with a driftless that was built without -tags driftless_board"
	}
	return ""
}
