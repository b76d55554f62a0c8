package embedded

import "github.com/driftless-raft/driftless/raft"

// An Output decides which board may drive an actuator, such as a relay, that at most one board may drive at a time.
// Only the leader may drive it, and only while it holds a read lease (§6.4.1 of the Raft dissertation). No board drives
// the output just after an election, or without a quorum. Set Hold, and then call [Output.MayDrive] regularly. An
// Output is not safe for concurrent use.
//
// When MayDrive returns true, the board may drive the output for Hold, counted from before the call. Use a hardware
// timer to enforce that deadline, because the CPU may hang. A new leader waits until the previous leader must have
// stopped driving.
//
// Mutual exclusion relies on the same assumptions as read leases: clocks drift by at most
// [raft.Settings.MaxClockErrorPPM] and keep running during sleep, and voters stay silent for an election timeout after
// they start. Hold and the [Settings] must therefore be the same on all boards. To change them, switch all boards off.
type Output struct {
	// Hold is how long the board may drive the output after MayDrive has returned true. A shorter Hold lets another
	// board take over sooner. Call MayDrive again after about half of Hold.
	Hold  raft.Duration
	term  raft.Term // the term in which MayDrive last saw this board lead
	since raft.Instant

	retryAt raft.Instant // when to retry a leadership transfer that has failed
	target  uint32       // the slot of the voter that was tried last
}

// MayDrive reports whether the board may drive the output for Hold. If so, the board's state machine has applied every
// acknowledged command. Call MayDrive regularly, on followers too.
//
// A leader whose leadership transfer has failed can't hold a read lease for the rest of its term. MayDrive then retries
// the transfer, to any voter, so that another board can drive the output.
func (o *Output) MayDrive(n *Node) bool {
	if !n.running() {
		o.term = 0
		return false
	}
	now := n.deps.Clock.Now()
	point, refusal := n.driver.Read(raft.Lease)
	n.applyAndAnswer()
	core := n.driver.Node()
	if core.Role() != raft.Leader {
		o.term = 0
		return false
	}
	if o.term != core.Term() {
		o.term, o.since = core.Term(), now
	}
	o.repeatHandover(n, now)
	return refusal.Code == raft.OK && n.driver.Resolve(&point) == raft.ReadReady && raft.Duration(now-o.since) > o.takeoverDelay(n)
}

// repeatHandover retries a failed leadership transfer, to end a term in which no board can drive the output. Once a
// leader has sent TimeoutNow, that message may arrive at any later time, so the core grants no more leases even if the
// transfer fails (§6.4.1). A healthy cluster would otherwise stay in that term forever.
//
// The trigger is the sent TimeoutNow, and not the missing lease, because a slow network denies leases too, and
// elections would only make it slower. The voters are tried in turn, because a voter that responds may still be unable
// to campaign.
func (o *Output) repeatHandover(n *Node, now raft.Instant) {
	hasHandedOver := n.handedOverIn == o.term
	if hasHandedOver && now < o.retryAt {
		return
	}
	// An attempt lasts for about one election timeout, and the leader takes commands only in between.
	o.retryAt = now + 2*raft.Instant(n.settings.ElectionTimeout)
	if !hasHandedOver {
		return
	}
	members, _ := n.driver.Node().Configuration()
	targets := members.Voters & n.heardLately()
	for range raft.MaxMembers {
		o.target = (o.target + 1) % raft.MaxMembers
		if targets>>o.target&1 != 0 && n.driver.Transfer(members.Members[o.target]).Code == raft.OK {
			break
		}
	}
	n.applyAndAnswer()
}

// Term returns the term in which MayDrive last saw this board lead, or 0.
func (o *Output) Term() raft.Term { return o.term }

// takeoverDelay is how long a new leader waits. The previous leader's last
// permission predates the election and lasts for Hold on a clock that may be
// slow, while this board's clock may be fast.
func (o *Output) takeoverDelay(n *Node) raft.Duration {
	const million = 1_000_000
	clockError := raft.Duration(n.settings.MaxClockErrorPPM)
	return (o.Hold/(million-clockError) + 1) * (million + clockError)
}
