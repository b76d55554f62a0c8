package plan

import "math/rand/v2"

// A Milestone is a change of a server after which its state is new, and has not been put to the test.
type Milestone string

// The milestones.
const (
	Started      Milestone = "has started"
	Voted        Milestone = "has a new term"
	Elected      Milestone = "leads"
	Deposed      Milestone = "no longer leads"
	Loaded       Milestone = "has installed a snapshot"
	Compacted    Milestone = "has a new snapshot"
	Reconfigured Milestone = "has new members"
	Applied      Milestone = "has applied a command"
)

// drawMilestones returns at one in how many of each a further fault begins. Frequent ones would take all turns.
func drawMilestones(random *rand.Rand) map[Milestone]int {
	oneIn := map[Milestone]int{Loaded: 1, Compacted: OneOf(random, 0, 20), Applied: OneOf(random, 0, 0, 200)}
	for _, rare := range []Milestone{Started, Voted, Elected, Deposed, Reconfigured} {
		oneIn[rare] = OneOf(random, 0, 0, 3, 8)
	}
	return oneIn
}
