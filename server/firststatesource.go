package server

import (
	"slices"
	"time"

	"github.com/driftless-raft/driftless/internal/firststate"
	"github.com/driftless-raft/driftless/internal/problems"
	"github.com/driftless-raft/driftless/raft"
	"github.com/driftless-raft/driftless/server/internal/applier"
	"github.com/driftless-raft/driftless/storage/wal"
)

// A sourceChoice is how far a server has come in agreeing on the source: the member whose initial state counts.
//
// The choice is made by consensus. A leader whose log has no command yet names itself as the source, so the first
// command of the committed log decides. No server applies anything until that command is committed:
//
//   - A server that holds the source's state then applies the log as usual. So do all servers of a cluster whose first
//     command is of another kind, because it was created by an earlier release, or by one server alone.
//   - Any other server lacks the state. It votes and stores entries, but applies nothing until it has a snapshot.
//
// The initial state is in effect the data of the first entry. A server that lacks it therefore tells the core that this
// entry is damaged, and the core's repair fetches the leader's snapshot.
type sourceChoice struct {
	isOpen bool // This server may not apply the log yet.
	lacks  bool // The source is chosen, and its state is not this server's.
	// reportsDamage is set for single steps of the core. Lasting damage would keep the server from acknowledging and
	// campaigning, and the source may need both to commit the choice again after a restart.
	reportsDamage bool
	proposedIn    raft.Term // is the term in which this process has named itself, until a quorum has the state.
	transferAt    time.Time
}

// firstCommand returns the index of the log's first command, or 0 if it has none yet.
func (f *firstState) firstCommand() raft.Index {
	for index := raft.Index(1); ; index++ {
		switch _, kind, _, isStored := f.log.Header(index); {
		case !isStored:
			return 0
		case kind == raft.Command:
			return index
		}
	}
}

// allowsApplying settles the choice as far as the log allows, and reports whether committed entries may be applied.
func (f *firstState) allowsApplying() bool {
	c, n := &f.choice, f.driver.Node()
	if !c.isOpen {
		return true
	}
	// A server applies nothing before the choice is settled, so a database that has applied something holds the state.
	if f.state.Applied > 0 || !f.isOnlyAssumed() {
		c.isOpen, c.lacks = false, false
		f.config.problems.Clear(problems.AwaitedFirstState, "")
		return true
	}
	index := f.firstCommand()
	if c.lacks || index == 0 || index > n.Commit() || f.log.Entries(index, index, chunkBytes, f.entries[:1]) == 0 {
		return false
	}
	if source, isChoice := applier.DecodeSource(f.entries[0].Data); isChoice && !source.IsHeldBy(n.Self(), f.own) {
		c.lacks = true
		f.config.problems.Set(problems.AwaitedFirstState, "", source.Member.ID)
		return false
	}
	c.isOpen = false
	return true
}

// isAboutToLack reports whether this server follows a leader with other initial bytes, and has not learned the choice
// yet. That leader may have committed the choice of its own state already. While this server follows nobody, the same
// holds for every initial member: even a leader may find an earlier leader's choice in its log.
func (f *firstState) isAboutToLack() bool {
	differs := func(m raft.Member) bool { return firststate.Compare(f.own, f.presentedBy(m)) == firststate.Doubtful }
	leader := f.driver.Node().Leader()
	followsNobody := leader.ID == 0 || leader == f.driver.Node().Self()
	return f.choice.isOpen && (differs(leader) || followsNobody && slices.ContainsFunc(f.founders.Members[:], differs))
}

// proposeSource has a leader name itself as the source, unless its log holds a command already.
func (f *firstState) proposeSource() {
	n := f.driver.Node()
	if !f.choice.isOpen || n.Role() != raft.Leader || !f.isFounder(n.Self()) || f.firstCommand() != 0 {
		return
	}
	f.entries[0] = raft.Entry{Data: applier.EncodeSource(firststate.Source{Member: n.Self(), State: f.own})}
	if _, term, refusal := f.driver.Propose(f.entries[:1]); refusal.Code == raft.OK {
		f.choice.proposedIn = term
	}
}

// holdsCommands reports whether a leader must let new commands wait. No command may precede the choice. And a command
// should not be acknowledged while only a minority has the state to which it applies.
func (f *firstState) holdsCommands(sentSnapshots map[raft.Member]raft.Index) bool {
	c, n := &f.choice, f.driver.Node()
	switch {
	case !c.isOpen && c.proposedIn == 0, n.Role() != raft.Leader:
		return false
	case c.proposedIn != n.Term():
		return c.isOpen
	}
	source, holders := firststate.Source{Member: n.Self(), State: f.own}, raft.MemberSet(0)
	members, _ := n.Configuration()
	for slot, member := range members.Members {
		theirs := f.presentedBy(member)
		neverAsks := theirs.Kind == firststate.Unnamed && f.addresses.handshakeOf(member) != nil
		if neverAsks || source.IsHeldBy(member, theirs) || sentSnapshots[member] != 0 {
			holders |= 1 << slot
		}
	}
	if members.Quorum(holders) {
		c.proposedIn = 0
	}
	return c.proposedIn != 0
}

// receive gives the core a message. A server that lacks the state reports the damage when that has the core ask for a
// snapshot or accept one. It waits for a leader that has committed in its term, which can then take the snapshot.
func (f *firstState) receive(m *raft.Message, payload *raft.Payload) {
	if m.Kind == raft.SnapshotChunk {
		if err := f.checkReplaceable(m.From); err != nil {
			f.err = err
			return
		}
	}
	f.awaited = f.awaited || m.Kind == raft.FetchEntry && m.Index == 1
	n := f.driver.Node()
	f.choice.reportsDamage = f.choice.lacks &&
		(m.Kind == raft.SnapshotChunk || m.Kind == raft.Heartbeat && n.Fate(n.Commit(), m.Term) == raft.Committed)
	f.driver.Receive(m, payload)
	f.choice.reportsDamage = false
}

// transferIfLacking has a leader without the state hand over to the next voter that it hears. The leadership thus goes
// round until it reaches a server that has the state.
func (f *firstState) transferIfLacking(l *leaders) {
	n, timeout := f.driver.Node(), f.config.ElectionTimeout
	if !f.choice.lacks || n.Role() != raft.Leader || f.now.Sub(l.lastRoleAt) < timeout || f.now.Before(f.choice.transferAt) {
		return
	}
	f.choice.transferAt = f.now.Add(2 * timeout)
	members, _ := n.Configuration()
	isAfterSelf := false
	for turn := range 2 * len(members.Members) {
		peer := members.Members[turn%len(members.Members)]
		if peer == n.Self() {
			isAfterSelf = true
		} else if isAfterSelf && peer.ID != 0 && l.hears(peer.ID) && f.driver.Transfer(peer).Code == raft.OK {
			return
		}
	}
}

// A logOfCore is the log as the core sees it.
type logOfCore struct {
	*wal.Log

	choice *sourceChoice
}

// Room implements [raft.Storage].
func (l logOfCore) Room() raft.Room {
	room := l.Log.Room()
	if l.choice.reportsDamage {
		room.Damaged = 1
	}
	return room
}
