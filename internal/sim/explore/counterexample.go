package explore

import (
	"fmt"

	"github.com/driftless-raft/driftless/internal/wording"
	"github.com/driftless-raft/driftless/raft"
)

// A counterexample is a path to a violation, with a description of each step.
type counterexample struct {
	*stateSpace
	at      state
	path    []string
	failure string
}

func newCounterexample(space *stateSpace, first state) *counterexample {
	return &counterexample{stateSpace: space, at: append(state(nil), first...)}
}

// follow extends the path by the first enabled action whose result satisfies wanted. The successor state is passed to
// wanted in its canonical form, because the visited set holds only canonical states.
func (c *counterexample) follow(wanted func(into state, failure string) bool) {
	into := make(state, c.width)
	canonical := make(state, c.width)
	for _, a := range c.actions(c.at, nil) {
		failure, happened := c.apply(c.at, &a, into)
		copy(canonical, into)
		if failure == "" {
			c.canonical(canonical)
		}
		if !happened || !wanted(canonical, failure) {
			continue
		}
		c.take(&a, into, failure)
		return
	}
	panic("explore: cannot reconstruct the path to a visited state")
}

// take appends the description of an action to the path, and moves on to the state that the action has produced.
func (c *counterexample) take(a *action, into state, failure string) {
	c.failure = failure
	line := c.describeAction(a)
	if server := int(a.server); failure == "" && c.at[server] != into[server] && a.makesStep() {
		line += " → " + c.describe(into, server)
	}
	c.path = append(c.path, line)
	copy(c.at, into)
}

// makesStep reports whether the action steps a server, as opposed to changing only the network.
func (a *action) makesStep() bool {
	return a.kind == localStep || a.kind == deliverNext || a.kind == deliverDelayed
}

// describeAction formats an action.
func (c *counterexample) describeAction(a *action) string {
	server := fmt.Sprintf("server %d", a.server+1)
	var text string
	switch a.kind {
	case localStep:
		text = server + c.describeStep(a)
	default:
		p := c.packets.load(a.input)
		text = fmt.Sprintf("server %d's %s", p.message.From.ID, p.describe())
		text += [...]string{
			deliverNext: " reaches ", deliverDelayed: " reaches, late or again, ", dropNext: " is lost on its way to ",
			duplicateNext: " is duplicated on its way to ", delayNext: " is delayed on its way to ",
		}[a.kind]
		text += fmt.Sprintf("server %d", p.message.To.ID)
	}
	if a.call == receiveLate {
		text += ", which protects no leader any more"
	}
	if a.slowDisk {
		text += " (from now on its disk is slow)"
	}
	return text
}

func (c *counterexample) describeStep(a *action) string {
	switch a.call {
	case electionDue:
		return "'s election timer fires"
	case heartbeatDue:
		return "'s heartbeat timer fires"
	case pauseEnds:
		return " resumes after a pause of an election timeout"
	case diskHangs:
		return "'s heartbeat timer fires; its disk hangs"
	case propose:
		return fmt.Sprintf(" is given command %c", 'a'+rune(a.input)-1)
	case persist:
		return "'s oldest pending write becomes durable"
	case restart:
		text := " crashes and restarts"
		if a.input > 0 {
			text += fmt.Sprintf("; %s became durable", wording.Plural(a.input, "pending write"))
		}
		if a.lossy {
			text += "; what was on its way to it is lost"
		}
		return text
	case change:
		return " is asked to make these the voters:" + names(raft.MemberSet(a.input))
	case compact:
		return " takes a snapshot"
	case hint:
		return " gets the hint that its leader is gone"
	case receive, receiveLate:
	}
	return ""
}
