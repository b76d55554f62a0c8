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
	duplicateNext                    // a copy of it joins the delayed packets
	delayNext                        // it joins the delayed packets, so that others can overtake it
)

// An action leads from one state of the cluster to the next.
type action struct {
	kind     actionKind
	call     call  // for a localStep
	slowDisk bool  // the server's disk is slow from this step on
	lossy    bool  // for a restart: packets in flight to the server are lost
	server   uint8 // the server that steps, counted from 0
	link     uint8 // the link's position in the state
	input    uint32
}

// pendingMax is how many writes a server may have pending and still take inputs.
const pendingMax = 6

// actions appends all actions that are enabled in a state.
func (u *stateSpace) actions(s state, into []action) []action {
	used := budgetUse(s.wide(u.spent))
	for server := range u.nodes {
		into = u.timers(s, server, used, into)
		into = u.operations(s, server, used, into)
		into = u.diskActions(s, server, used, into)
	}
	for at := u.nodes; at < u.delayed; at++ {
		if s[at] == 0 {
			continue
		}
		first := u.queues.of(queue(s[at])).first
		into = u.arrivals(s, action{kind: deliverNext, link: uint8(at), input: first}, used, into)
		for _, fault := range [...]struct {
			resource
			actionKind
		}{{drops, dropNext}, {duplicates, duplicateNext}, {reorders, delayNext}} {
			if u.hasBudget(used, fault.resource) {
				into = append(into, action{kind: fault.actionKind, link: uint8(at), input: first})
			}
		}
	}
	for last, rest := uint32(0), queue(s[u.delayed]); rest != 0; rest = u.queues.of(rest).rest {
		if first := u.queues.of(rest).first; first != last {
			last = first
			into = u.arrivals(s, action{kind: deliverDelayed, link: uint8(u.delayed), input: first}, used, into)
		}
	}
	return into
}

// hasBudget reports whether a budget is not yet used up.
func (u *stateSpace) hasBudget(used budgetUse, r resource) bool { return used.of(r) < u.budgets[r] }

// add appends an action, and the same with a disk that is slow from then on.
func (u *stateSpace) add(s state, a action, used budgetUse, into []action) []action {
	into = append(into, a)
	if u.hasBudget(used, slow) && u.summary(s, int(a.server)).pending == 0 {
		a.slowDisk = true
		into = append(into, a)
	}
	return into
}

// arrivals appends the actions that deliver a packet.
func (u *stateSpace) arrivals(s state, a action, used budgetUse, into []action) []action {
	route := u.packets.routeOf(a.input)
	a.server, a.call = route.to, receive
	receiver := u.summary(s, int(route.to))
	if receiver.pending > pendingMax {
		return into
	}
	into = u.add(s, a, used, into)
	if route.sticky && receiver.protectsLeader {
		a.call = receiveLate
		into = u.add(s, a, used, into)
	}
	return into
}

// timers appends the timers of a server that may fire.
func (u *stateSpace) timers(s state, server int, used budgetUse, into []action) []action {
	m := u.summary(s, server)
	a := action{kind: localStep, server: uint8(server)}
	switch {
	case m.pending > pendingMax:
	case m.role == raft.Leader && u.hasBudget(used, heartbeats):
		for _, a.call = range [...]call{heartbeatDue, pauseEnds} {
			into = u.add(s, a, used, into)
		}
		if m.pending > 0 {
			a.call = diskHangs
			into = append(into, a)
		}
	case m.mayCampaign && u.hasBudget(used, elections):
		a.call = electionDue
		into = u.add(s, a, used, into)
	}
	return into
}

// operations appends the requests and hints that a server may get.
func (u *stateSpace) operations(s state, server int, used budgetUse, into []action) []action {
	m := u.summary(s, server)
	a := action{kind: localStep, server: uint8(server)}
	if m.pending > pendingMax {
		return into
	}
	if m.role == raft.Leader && u.hasBudget(used, proposals) {
		a.call, a.input = propose, uint32(used.of(proposals)+1)
		into = u.add(s, a, used, into)
	}
	if m.role == raft.Leader && u.hasBudget(used, changes) {
		a.call = change
		for a.input = 1; a.input < 1<<u.nodes; a.input++ {
			into = u.add(s, a, used, into)
		}
	}
	if m.takesHint && u.hasBudget(used, hints) {
		into = append(into, action{kind: localStep, call: hint, server: uint8(server)})
	}
	if u.hasBudget(used, snapshots) && u.prefixes.lastIndex(m.applied) > uint32(m.snapshot) {
		a.call, a.input = compact, 0
		into = u.add(s, a, used, into)
	}
	return into
}

// diskActions appends the completion of a pending write, and crashes.
func (u *stateSpace) diskActions(s state, server int, used budgetUse, into []action) []action {
	pending := uint32(u.summary(s, server).pending)
	if pending > 0 {
		into = append(into, action{kind: localStep, call: persist, server: uint8(server)})
	}
	if !u.hasBudget(used, crashes) {
		return into
	}
	for kept := range pending + 1 {
		a := action{kind: localStep, call: restart, server: uint8(server), input: kept}
		into = append(into, a)
		a.lossy = u.hasInbound(s, server)
		if a.lossy {
			into = append(into, a)
		}
	}
	return into
}

// hasInbound reports whether a packet is in flight to a server.
func (u *stateSpace) hasInbound(s state, server int) bool {
	for from := range u.nodes {
		if from != server && s[u.link(from, server)] != 0 {
			return true
		}
	}
	return false
}

// apply computes the successor of a state. It returns the violated rule, if any, and
// false if the action is redundant because another has the same result.
func (u *stateSpace) apply(s state, a *action, into state) (failure string, happened bool) {
	copy(into, s)
	used := budgetUse(s.wide(u.spent))
	switch a.kind {
	case dropNext, delayNext, deliverNext:
		into[a.link] = uint32(u.queues.of(queue(s[a.link])).rest)
	case deliverDelayed:
		into[a.link] = uint32(u.queues.without(queue(s[a.link]), a.input))
	case duplicateNext, localStep:
	}
	switch a.kind {
	case dropNext:
		into.setWide(u.spent, uint64(used.plus(drops)))
		return "", true
	case duplicateNext, delayNext:
		into[u.delayed] = uint32(u.queues.put(queue(s[u.delayed]), a.input))
		fault := duplicates
		if a.kind == delayNext {
			fault = reorders
		}
		into.setWide(u.spent, uint64(used.plus(fault)))
		return "", true
	case localStep:
		used = u.chargeBudget(a, used, into)
	case deliverNext, deliverDelayed:
	}
	if a.slowDisk {
		used = used.plus(slow)
	}
	into.setWide(u.spent, uint64(used))
	return u.makeStep(s, a, into)
}

// chargeBudget deducts a local step from its budget. For a lossy restart it also empties the
// server's inbound links.
func (u *stateSpace) chargeBudget(a *action, used budgetUse, into state) budgetUse {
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
		for from := range u.nodes {
			if a.lossy && from != int(a.server) {
				into[u.link(from, int(a.server))] = 0
			}
		}
		return used.plus(crashes)
	case receive, receiveLate, persist:
	}
	return used
}

// makeStep steps the action's server, puts its messages on the links and checks the
// result.
func (u *stateSpace) makeStep(s state, a *action, into state) (string, bool) {
	server := int(a.server)
	o := u.step(s[server], inputOf(a.call, a.input, a.slowDisk))
	if o.failure != 0 {
		return u.failures[o.failure-1], true
	}
	into[server] = o.next
	if a.slowDisk && u.summary(into, server).pending == 0 {
		return "", false // it had nothing to write
	}
	for i := range int(o.count) {
		packet := *u.sent.at(int(o.first) + i)
		at := u.link(server, int(u.packets.routeOf(packet).to))
		into[at] = uint32(u.queues.push(queue(into[at]), packet))
	}
	return u.check(s, server, o, into), true
}
