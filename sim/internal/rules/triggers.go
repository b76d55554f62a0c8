package rules

// A Trigger is a kind of moment at which invariants are checked. A run counts triggers instead of counting each
// invariant's checks, because the counting would take longer than some of the checks.
type Trigger uint8

// These are the triggers. The last constant, Triggers, is their number.
const (
	AtStep     Trigger = iota
	AtProposal         // a leader accepts a proposal
	AtLeaderStep
	AtReply // a leader receives a follower's reply about its log
	AtLeaderCommit
	AtCommit
	AtHardState
	AtTruncation
	AtEntry
	AtCompaction
	AtInstall
	AtRepair
	AtEntryDataCheck
	AtPersist
	AtSend
	AtVote
	AtAcknowledgement
	AtElection
	AtChange
	AtApply
	AtSnapshot
	AtRestart
	AtExecution
	AtAnswer
	AtProposalOutcome
	AtRead
	AtLease
	AtRequest
	AtRun
	AtLeaderAwaited
	AtMembershipAwaited
	AtAnswersAwaited
	AtConvergenceAwaited
	AtStableLeader
	AtLinearizabilitySearch
	AtScan
	AtReplay
	AtRefinement
	AtDegradation
	Triggers
)

// Evaluations holds, for each Trigger, how often a run has reached that kind of moment and checked its invariants.
type Evaluations [Triggers]uint64

// Of returns how often the named invariant was checked, which is the sum over its triggers.
func (e *Evaluations) Of(rule string) uint64 {
	count := uint64(0)
	for _, trigger := range byName[rule].At {
		count += e[trigger]
	}
	return count
}
