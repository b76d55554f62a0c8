package explore

import (
	"github.com/driftless-raft/driftless/raft"
)

// An actionKind is what an action does to the cluster.
type actionKind uint8

const (
	localStep      actionKind = iota // a server steps without receiving a packet
	deliverNext                      // the first packet of a link arrives
	deliverDelayed                   // a delayed packet arrives
	dropNext                         // the first packet of a link is lost
	duplicateNext                    // a copy of a link's first packet joins the delayed packets, which may arrive at any time
	delayNext                        // a link's first packet joins the delayed packets, so that later packets can overtake it
)

// An action leads from one state of the cluster to the next.
type action struct {
	kind     actionKind
	call     call   // what happens to the server that steps
	slowDisk bool   // the step's writes stay pending, instead of becoming durable at once
	lossy    bool   // for a restart: the packets on the links to the server are lost
	server   uint8  // the server that steps, counted from 0
	link     uint8  // the position in the state of the link or the delayed packets, or 0 for a localStep
	input    uint32 // the ID of the packet, or the argument of the call
}

// pendingMax limits a server's pending writes. A server that has more can only complete a write or crash. The limit
// keeps a disk from needing more than versionsMax versions of its contents.
const pendingMax = 6

// actions appends all actions that are enabled in a state.
func (space *stateSpace) actions(s state, into []action) []action {
	used := budgetUse(s.wide(space.spent))
	for server := range space.nodes {
		into = space.timers(s, server, used, into)
		into = space.operations(s, server, used, into)
		into = space.diskActions(s, server, used, into)
	}
	for at := space.nodes; at < space.delayed; at++ {
		if s[at] == 0 {
			continue
		}
		first := space.queues.of(queue(s[at])).first
		into = space.arrivals(s, action{kind: deliverNext, link: uint8(at), input: first}, used, into)
		for _, fault := range [...]struct {
			resource
			actionKind
		}{{drops, dropNext}, {duplicates, duplicateNext}, {reorders, delayNext}} {
			if space.hasBudget(used, fault.resource) {
				into = append(into, action{kind: fault.actionKind, link: uint8(at), input: first})
			}
		}
	}
	// The delayed packets are sorted, so copies of a packet are adjacent, and only the first copy needs an action.
	for last, rest := uint32(0), queue(s[space.delayed]); rest != 0; rest = space.queues.of(rest).rest {
		if first := space.queues.of(rest).first; first != last {
			last = first
			into = space.arrivals(s, action{kind: deliverDelayed, link: uint8(space.delayed), input: first}, used, into)
		}
	}
	return into
}

// hasBudget reports whether a budget is not yet used up.
func (space *stateSpace) hasBudget(used budgetUse, r resource) bool {
	return used.of(r) < space.budgets[r]
}

// add appends an action. If the budget allows and the server has no pending write, add also appends a variant in which
// the server's disk becomes slow.
func (space *stateSpace) add(s state, a action, used budgetUse, into []action) []action {
	into = append(into, a)
	if space.hasBudget(used, slow) && space.summary(s, int(a.server)).pending == 0 {
		a.slowDisk = true
		into = append(into, a)
	}
	return into
}

// arrivals appends the actions that deliver a packet.
func (space *stateSpace) arrivals(s state, a action, used budgetUse, into []action) []action {
	route := space.packets.routeOf(a.input)
	a.server = route.to
	a.call = receive
	receiver := space.summary(s, int(route.to))
	if receiver.pending > pendingMax {
		return into
	}
	into = space.add(s, a, used, into)
	if route.sticky && receiver.protectsLeader {
		a.call = receiveLate
		into = space.add(s, a, used, into)
	}
	return into
}

// timers appends the actions in which a server's election timer or heartbeat timer fires, as far as the budgets allow.
func (space *stateSpace) timers(s state, server int, used budgetUse, into []action) []action {
	m := space.summary(s, server)
	a := action{kind: localStep, server: uint8(server)}
	switch {
	case m.pending > pendingMax:
	case m.role == raft.Leader && space.hasBudget(used, heartbeats):
		for _, a.call = range [...]call{heartbeatDue, pauseEnds} {
			into = space.add(s, a, used, into)
		}
		if m.pending > 0 {
			a.call = diskHangs
			into = append(into, a)
		}
	case m.mayCampaign && space.hasBudget(used, elections):
		a.call = electionDue
		into = space.add(s, a, used, into)
	}
	return into
}

// operations appends the proposals, configuration changes, hints and snapshots that are possible on a server.
func (space *stateSpace) operations(s state, server int, used budgetUse, into []action) []action {
	m := space.summary(s, server)
	a := action{kind: localStep, server: uint8(server)}
	if m.pending > pendingMax {
		return into
	}
	if m.role == raft.Leader && space.hasBudget(used, proposals) {
		a.call = propose
		a.input = uint32(used.of(proposals) + 1)
		into = space.add(s, a, used, into)
	}
	if m.role == raft.Leader && space.hasBudget(used, changes) {
		a.call = change
		// The input is a bit set of the new voters, and every non-empty set is tried.
		for a.input = 1; a.input < 1<<space.nodes; a.input++ {
			into = space.add(s, a, used, into)
		}
	}
	if m.takesHint && space.hasBudget(used, hints) {
		into = append(into, action{kind: localStep, call: hint, server: uint8(server)})
	}
	if space.hasBudget(used, snapshots) && space.prefixes.lastIndex(m.applied) > uint32(m.snapshot) {
		a.call = compact
		a.input = 0
		into = space.add(s, a, used, into)
	}
	return into
}

// diskActions appends the action that completes a server's oldest pending write, and the actions that crash and restart
// the server.
func (space *stateSpace) diskActions(s state, server int, used budgetUse, into []action) []action {
	pending := uint32(space.summary(s, server).pending)
	if pending > 0 {
		into = append(into, action{kind: localStep, call: persist, server: uint8(server)})
	}
	if !space.hasBudget(used, crashes) {
		return into
	}
	// Any number of the oldest pending writes may survive the crash.
	for kept := range pending + 1 {
		a := action{kind: localStep, call: restart, server: uint8(server), input: kept}
		into = append(into, a)
		a.lossy = space.hasInbound(s, server)
		if a.lossy {
			into = append(into, a)
		}
	}
	return into
}

// hasInbound reports whether any link to a server holds a packet. Delayed packets do not count.
func (space *stateSpace) hasInbound(s state, server int) bool {
	for from := range space.nodes {
		if from != server && s[space.link(from, server)] != 0 {
			return true
		}
	}
	return false
}

// apply takes an action in state s, and writes the next state to into. The result failure describes the violated
// invariant, or is empty. The result happened is false if the action makes a disk slow in a step that writes nothing.
// The caller skips such an action, because the variant without a slow disk covers the same step.
func (space *stateSpace) apply(s state, a *action, into state) (failure string, happened bool) {
	copy(into, s)
	used := budgetUse(s.wide(space.spent))
	switch a.kind {
	case dropNext, delayNext, deliverNext:
		into[a.link] = uint32(space.queues.of(queue(s[a.link])).rest)
	case deliverDelayed:
		into[a.link] = uint32(space.queues.without(queue(s[a.link]), a.input))
	case duplicateNext, localStep:
	}
	switch a.kind {
	case dropNext:
		into.setWide(space.spent, uint64(used.plus(drops)))
		return "", true
	case duplicateNext, delayNext:
		into[space.delayed] = uint32(space.queues.put(queue(s[space.delayed]), a.input))
		fault := duplicates
		if a.kind == delayNext {
			fault = reorders
		}
		into.setWide(space.spent, uint64(used.plus(fault)))
		return "", true
	case localStep:
		used = space.chargeBudget(a, used, into)
	case deliverNext, deliverDelayed:
	}
	if a.slowDisk {
		used = used.plus(slow)
	}
	into.setWide(space.spent, uint64(used))
	return space.makeStep(s, a, into)
}

// chargeBudget returns used, with the counter for the action's call increased by one if that call has a budget. For a
// restart that loses packets, it also empties the links to the server in the state into.
func (space *stateSpace) chargeBudget(a *action, used budgetUse, into state) budgetUse {
	switch a.call {
	case electionDue:
		return used.plus(elections)
	case heartbeatDue, pauseEnds, diskHangs:
		return used.plus(heartbeats)
	case propose:
		return used.plus(proposals)
	case change:
		return used.plus(changes)
	case compact:
		return used.plus(snapshots)
	case hint:
		return used.plus(hints)
	case restart:
		for from := range space.nodes {
			if a.lossy && from != int(a.server) {
				into[space.link(from, int(a.server))] = 0
			}
		}
		return used.plus(crashes)
	case receive, receiveLate, persist:
	}
	return used
}

// makeStep gives the action's input to its server, puts the messages that the server sends on the links, and checks the
// invariants. It returns a description of the violation or "", and false if the action makes a disk slow in a step that
// writes nothing.
func (space *stateSpace) makeStep(s state, a *action, into state) (string, bool) {
	server := int(a.server)
	o := space.step(s[server], inputOf(a.call, a.input, a.slowDisk))
	if o.failure != 0 {
		return space.failures[o.failure-1], true
	}
	into[server] = o.next
	if a.slowDisk && space.summary(into, server).pending == 0 {
		return "", false // the step wrote nothing, so a slow disk makes no difference
	}
	for i := range int(o.count) {
		packet := *space.sent.at(int(o.first) + i)
		at := space.link(server, int(space.packets.routeOf(packet).to))
		into[at] = uint32(space.queues.push(queue(into[at]), packet))
	}
	return space.check(s, server, o, into), true
}
