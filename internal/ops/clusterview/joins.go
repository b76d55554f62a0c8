package clusterview

import (
	"fmt"
	"slices"

	"github.com/driftless-raft/driftless/api"
)

// isEmptied reports whether a server without a cluster runs at a member's address.
func (s *Server) isEmptied() bool { return s.instead != nil && s.instead.GetCluster() == 0 }

// checkEmptied finds the members whose servers run without their data.
func checkEmptied(c *Status) (found []Finding) {
	for _, id := range c.idsOf(func(s *Server) bool { return s.State == Silent && s.isEmptied() }) {
		f := Finding{Level: Degraded, Servers: []uint32{id}, Text: fmt.Sprintf("Server %d runs without its data.", id)}
		if c.canChangeMembers() {
			f.Advice = "Check that the volume is mounted, and that its network reaches all other servers. " +
				"Restart none of those meanwhile. If the data is lost for good, run:"
			f.Command = fmt.Sprintf("driftless cluster replace %d=HOST:PORT", id)
		}
		found = append(found, f)
	}
	return found
}

// canChangeMembers reports whether a command that adds, replaces or promotes a server can succeed.
func (c *Status) canChangeMembers() bool { return c.Leader != 0 && c.EmptiedMajority() == nil }

// unfinishedJoin returns the command that has begun to make a server a member, "add" or "replace". It returns "" for
// members, strangers and former members.
func (c *Status) unfinishedJoin(server *api.StatusResponse) string {
	if server.GetCluster() == 0 || server.GetCluster() != c.Newest.GetCluster() || c.lists(server) {
		return ""
	}
	isBlank := server.GetLast() == 0 && !server.GetRemoved()
	at := slices.IndexFunc(c.Servers, func(s Server) bool { return s.ID == server.GetId() })
	switch {
	case at < 0 && isBlank:
		return "add"
	case at < 0 || c.Servers[at].Answer != nil:
		return ""
	case isBlank || c.Servers[at].instead.GetIncarnation() == server.GetIncarnation():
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
		f := Finding{Level: Degraded, Text: fmt.Sprintf("A new server %d has begun to join.", id)}
		if c.canChangeMembers() {
			f.Advice = "Unless that is still under way, check its network and its disk, and finish it:"
			f.Command = fmt.Sprintf("driftless cluster %s %d=HOST:PORT", command, id)
		} else {
			f.Advice = "It waits for a leader, and can't be part of another cluster until its directory is moved aside."
		}
		found = append(found, f)
	}
	return found
}

// checkLearners finds the learners with whose votes the cluster would survive a further failure. An interrupted join
// leaves a learner, which is ready like any other server.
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
		f := Finding{Level: Degraded, Text: fmt.Sprintf("Server %d has no vote.", s.ID)}
		if c.canChangeMembers() && s.State.countsForQuorum() {
			f.Advice = "So the cluster survives fewer failures than it could. " +
				"Unless the server is just joining, or that is intended, run:"
			f.Command = fmt.Sprintf("driftless cluster promote %d", s.ID)
		}
		found = append(found, f)
	}
	return found
}
