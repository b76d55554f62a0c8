package rules

// A Trigger is a kind of moment at which rules are checked. Each is counted once, and a rule is
// evaluated at one or several of them: counting every rule by itself would take
// longer than some of them do.
type Trigger uint8

// The triggers.
const (
	AtStep     Trigger = iota
	AtProposal         // that a leader takes
	AtLeaderStep
	AtReply // that tells a leader how far a follower's log goes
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

// Evaluations counts triggers.
type Evaluations [Triggers]uint64

// Of is how often a rule was evaluated.
func (e *Evaluations) Of(rule string) uint64 {
	count := uint64(0)
	for _, o := range byName[rule].At {
		count += e[o]
	}
	return count
}
