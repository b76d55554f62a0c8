package spec_test

import (
	"fmt"

	"github.com/driftless-raft/driftless/spec"
)

// This example runs an election step by step. One step is refused, because a server tries to send a vote that is not
// yet durable, and that it would forget in a crash.
func Example() {
	var s spec.State
	s.Init(spec.Configuration{Voters: spec.SetOf(1, 2, 3)})
	for _, refusal := range []*spec.Refusal{
		s.Restart(1, 0), s.Restart(2, 0),
		s.Timeout(1), s.Persist(1, 1, 1, 0, 0), // term 1, a vote for server 1, and no log
		s.RequestVote(1, 2, 1, 0, 0),
		s.UpdateTerm(2, 1, 1), s.HandleRequestVote(2, 1),
		s.GrantVote(2, 1, 1), // refused, because the vote is not yet durable
		s.Persist(2, 1, 1, 0, 0),
		s.GrantVote(2, 1, 1),
		s.HandleGrantedVote(1, 2), s.BecomeLeader(1),
	} {
		if refusal != nil {
			fmt.Println(refusal)
		}
	}
	fmt.Println("server 1 is a", s.View(1).Role)
	// Output:
	// GrantVote(2): its vote for 1 in term 1 is not durable
	// server 1 is a leader
}
