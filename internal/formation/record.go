package formation

// A Handover says whether a server has got its identity of a plan.
type Handover int

// The handovers.
const (
	Never     Handover = iota // the caller has drawn the plan itself, and not sent it there yet
	Perhaps                   // the caller may have ended between the request and its record
	Certainly                 // it is recorded
)

// FollowRecord is the intent of `driftless up`, which stores its plan and who has got it, to make one server a member.
// That server must be observed and, unless the handover is known, all others too.
type FollowRecord struct {
	Plan     *Plan
	ID       uint32
	Handover Handover
	Through  string // the client address of another member
}

func (r FollowRecord) next(seen Observations) Step {
	if silent := seen.first(Observed.isSilent); silent != nil {
		return Step{Verdict: Refuse, Reason: silent.silence()}
	}
	switch own := *seen.first(func(s Observed) bool { return s.ID == r.ID }); {
	case r.Handover == Never && own.isEmpty():
		return act(r.Plan.Cluster, r.Plan.handTo(own, nil))
	case r.Handover == Perhaps && seen.Rounds == 0:
		return confirm()
	case r.Handover == Perhaps:
		return act(r.Plan.Cluster, r.Plan.handAgain(own, seen)...)
	case r.Handover == Certainly && (own.isEmpty() || r.Plan.isJoining(own)):
		// The request names no cluster, because a record that was lost is replaced by a new plan.
		return act(0, joinRequest(own.Server, r.Through, 0))
	default:
		return act(own.Status.GetCluster())
	}
}
