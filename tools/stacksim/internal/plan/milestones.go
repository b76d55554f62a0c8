package plan

import "math/rand/v2"

// A Milestone is a state change of a server. Faults are aimed at milestones, because the new state has not been exercised yet.
type Milestone string

// These are the milestones. The log prints each value after the word "it", which refers to the server.
const (
	Started      Milestone = "has started"
	NewTerm      Milestone = "has a new term"
	Elected      Milestone = "leads"
	SteppedDown  Milestone = "no longer leads"
	Loaded       Milestone = "has installed a snapshot"
	Compacted    Milestone = "has a new snapshot"
	Reconfigured Milestone = "has new members"
	Applied      Milestone = "has applied a command"
)

// drawMilestones returns a value for Timing.FollowUpOneIn. Frequent milestones get a low probability, because
// they would otherwise use up the few strikes that may follow each planned fault.
func drawMilestones(random *rand.Rand) map[Milestone]int {
	oneIn := map[Milestone]int{Loaded: 1, Compacted: OneOf(random, 0, 20), Applied: OneOf(random, 0, 0, 200)}
	for _, rare := range []Milestone{Started, NewTerm, Elected, SteppedDown, Reconfigured} {
		oneIn[rare] = OneOf(random, 0, 0, 3, 8)
	}
	return oneIn
}
