package clusterview

import (
	"fmt"
	"slices"

	"github.com/driftless-raft/driftless/api"
)

// isEmptied reports whether a server without a cluster runs at a member's address.
func (s *Server) isEmptied() bool { return s.instead != nil && s.instead.GetCluster() == 0 }

// hasFormerDirectory reports whether the server at a member's address has the log of a former member. Only a leader's
// status can distinguish such a server from the member's successor.
func (c *Status) hasFormerDirectory(s *Server) bool {
	return leads(c.Newest) && c.Settled && s.instead.GetCluster() == c.Newest.GetCluster() &&
		s.instead.GetLast() != 0 && s.instead.GetLeader() == 0 && !c.lists(s.instead)
}

// A standIn is the kind of server that responds at the address of a silent member. Each kind has its own finding, which
// replaces the finding that the member is silent.
type standIn int

const (
	noStandIn standIn = iota
	emptyServer
	formerMember
	joiningSuccessor
	otherMember
)

func (c *Status) standInOf(s *Server) standIn {
	switch {
	case s.State != Silent:
	case s.isEmptied():
		return emptyServer
	case c.hasFormerDirectory(s):
		return formerMember
	case c.unfinishedJoin(s.instead) == "replace":
		return joiningSuccessor
	case s.instead.GetCluster() == c.Newest.GetCluster() && c.lists(s.instead) && c.isAtHome(s.instead, s.ClientAddress):
		return otherMember
	}
	return noStandIn
}

// isAtHome reports whether the cluster knows a member by the given address, which rules out that the member runs there
// only because disks were swapped.
func (c *Status) isAtHome(member *api.StatusResponse, address string) bool {
	return slices.ContainsFunc(c.Servers, func(s Server) bool { return s.ID == member.GetId() && s.ClientAddress == address })
}

// checkSuccessors finds the silent members whose address a member with another ID has taken.
func checkSuccessors(c *Status) (found []Finding) {
	for i := range c.Servers {
		if s := &c.Servers[i]; c.standInOf(s) == otherMember {
			f := Finding{Kind: AddressTaken, Level: Degraded, Servers: []uint32{s.ID}}
			f.Text = fmt.Sprintf("Server %d does not answer, and server %d has its address.", s.ID, s.instead.GetId())
			if c.canChangeMembers() {
				f = f.advise(fmt.Sprintf("driftless cluster remove %d", s.ID),
					fmt.Sprintf("If server %d runs elsewhere, name its address with 'driftless context add', and look again.", s.ID),
					"If it does not run, start it, or run this if it is permanently gone:")
			}
			found = append(found, f)
		}
	}
	return found
}

// checkDirectories finds the members whose servers run without their data.
func checkDirectories(c *Status) (found []Finding) {
	for i := range c.Servers {
		s, remedy := &c.Servers[i], "run:"
		f := Finding{Level: Degraded, Servers: []uint32{s.ID}}
		switch c.standInOf(s) {
		case emptyServer:
			f.Kind = EmptyDirectory
			f.Text = fmt.Sprintf("Server %d runs without its data.", s.ID)
		case formerMember:
			f.Kind = FormerDirectory
			f.Text = fmt.Sprintf("Server %d runs with the directory of a server that was removed or replaced.", s.ID)
			remedy = "restart it with an empty directory, and run:"
		default:
			continue
		}
		if c.canChangeMembers() {
			f = f.advise(c.replacementOf(s.ID), mountStep,
				"Check that its network reaches all other servers. Stop no healthy server meanwhile.",
				"Only if its data is permanently lost, "+remedy)
		}
		found = append(found, f)
	}
	return found
}

// replacementOf returns the command that gives an empty server a member's place. `replace` would give a learner a vote.
func (c *Status) replacementOf(id uint32) string {
	if slices.ContainsFunc(c.Servers, func(s Server) bool { return s.ID == id && s.Part == "learner" }) {
		return fmt.Sprintf("driftless cluster remove %d && driftless cluster add --learner %[1]d=HOST:PORT", id)
	}
	return fmt.Sprintf("driftless cluster replace %d=HOST:PORT", id)
}

// canChangeMembers reports whether a command that adds, replaces or promotes a server can succeed.
func (c *Status) canChangeMembers() bool { return c.Leader != 0 && c.EmptiedMajority() == nil }

// unfinishedJoin returns the command that has begun to make a server a member, "add" or "replace". It returns "" for
// members, strangers and former members.
func (c *Status) unfinishedJoin(server *api.StatusResponse) string {
	if server.GetCluster() == 0 || server.GetCluster() != c.Newest.GetCluster() || c.lists(server) {
		return ""
	}
	switch at := slices.IndexFunc(c.Servers, func(s Server) bool { return s.ID == server.GetId() }); {
	case server.GetLast() != 0 || server.GetRemoved():
	case at < 0:
		return "add"
	case c.Servers[at].Answer == nil:
		return "replace"
	}
	return ""
}

// checkJoins finds the servers that have an identity in the cluster, and are no members yet.
func checkJoins(c *Status) (found []Finding) {
	named := map[uint32]bool{} // A server may have been asked twice.
	for _, r := range c.replies {
		id, command := r.Answer.GetId(), c.unfinishedJoin(r.Answer)
		if command == "" || named[id] {
			continue
		}
		named[id] = true
		f := Finding{Kind: UnfinishedJoin, Level: Degraded, Text: fmt.Sprintf("A new server %d has begun to join.", id)}
		if c.canChangeMembers() {
			f.Advice = "Unless that is still under way, check its network and its disk, and repeat its command. " +
				"For a voter, that is:"
			f.Command = fmt.Sprintf("driftless cluster %s %d=HOST:PORT", command, id)
		} else {
			f.Advice = "It waits for a leader, and can't be part of another cluster until its directory is moved aside."
		}
		found = append(found, f)
	}
	return found
}

// checkLearners finds the learners whose promotion would let the cluster survive one more failure. An interrupted join
// leaves a learner behind, which is easy to miss because it is ready like any other server.
func checkLearners(c *Status) (found []Finding) {
	learners := c.idsOf(func(s *Server) bool { return s.Part == "learner" })
	if voters := len(c.Servers) - len(learners); len(c.Servers) < 3 || voters >= 3 && voters%2 == 1 {
		return nil
	}
	for i := range c.Servers {
		s := &c.Servers[i]
		if s.Part != "learner" {
			continue
		}
		f := Finding{Kind: MissingVote, Level: Degraded, Text: fmt.Sprintf("Server %d has no vote.", s.ID)}
		if c.canChangeMembers() && s.State.countsForQuorum() {
			f.Advice = "So the cluster survives fewer failures than it could. " +
				"Unless the server is just joining, or that is intended, run:"
			f.Command = fmt.Sprintf("driftless cluster promote %d", s.ID)
		}
		found = append(found, f)
	}
	return found
}
