package formation

// A Handover says whether a server has received the identity that a plan has for it.
type Handover int

// The handovers.
const (
	Never     Handover = iota // The caller has drawn the plan itself, and not yet sent it to this server.
	Perhaps                   // The caller may have exited between sending the plan and recording that.
	Certainly                 // The caller has recorded that the server received the plan.
)

// FollowRecord is the intent of `driftless up` to make one server a member. That command stores its plan, and which
// servers have received it. The server must be observed, and so must all other servers if Handover is Perhaps.
type FollowRecord struct {
	Plan     *Plan
	ID       uint32
	Handover Handover
	Through  string // the client address of another member
}

func (r FollowRecord) next(seen Observations) Step {
	if silent := seen.first(Observed.isSilent); silent != nil {
		return Step{Verdict: Refuse, Reason: silent.Silence()}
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
