package clusterview

import (
	"fmt"
	"slices"
	"strings"

	"github.com/driftless-raft/driftless/api"
	"github.com/driftless-raft/driftless/internal/apistatus"
	"github.com/driftless-raft/driftless/internal/protocol"
	"github.com/driftless-raft/driftless/internal/wording"
)

// noteWarnings collects what an operator must attend to.
func (c *Status) noteWarnings(replies Replies) {
	warn := func(format string, arguments ...any) {
		c.Warnings = append(c.Warnings, fmt.Sprintf(format, arguments...))
	}
	best := replies.Best()
	for _, r := range replies {
		if r.Answer == nil && best.GetCluster() == 0 {
			warn("The server at %s does not answer, and may belong to a cluster: start it before you create one.", r.Address)
		}
		if !r.Given || r.Answer.GetCluster() == 0 {
			continue
		}
		if other := r.Answer.GetCluster(); other != best.GetCluster() {
			warn("The server at %s belongs to another cluster, %s: clients that list both may write to either.", r.Address, wording.ClusterName(other))
			continue
		}
		listed := slices.ContainsFunc(best.GetMembers(), func(m *api.Member) bool { return apistatus.IsFrom(r.Answer, m) })
		// A leader knows better than the server, which may have been away when it was removed, or added again since.
		if leads := best.GetRole() == "leader"; leads && !listed || !leads && r.Answer.GetRemoved() {
			c.Removed = append(c.Removed, r.Address)
			warn("Server %d at %s was removed or replaced: unless it is just joining, stop it, and name the members with 'driftless context add'.", r.Answer.GetId(), r.Address)
		}
	}
	slices.Sort(c.Removed)
	slices.Sort(c.Warnings)
	if c.Leader == 0 && best.GetCluster() != 0 && !best.GetRemoved() {
		warn("%s", c.leaderlessAdvice(replies))
	}
	if silent, majority := c.SilentVoters(); majority && c.Leader != 0 {
		for _, id := range silent {
			warn("Server %d does not answer. Start it or, if it is lost for good, start an empty server and run: driftless cluster replace %[1]d=HOST:PORT", id)
		}
	}
	for _, id := range c.neededLearners() {
		warn("Server %d has no vote, and the cluster tolerates no failure. Unless it is just joining, or that is intended, run: driftless cluster promote %[1]d", id)
	}
	if c.Restoring {
		warn("The cluster refuses clients until its restore has ended: if that was interrupted, run the same command again.")
	}
	if used := 100 * c.StoredBytes / max(c.QuotaBytes, 1); c.QuotaBytes > 0 && used >= protocol.QuotaWarningPercent {
		warn("The store holds %d%% of its quota, beyond which writes are refused: delete keys, or raise quota-bytes.", used)
	}
	for i := range c.Servers {
		for _, warning := range c.Servers[i].warnings {
			warn("Server %d: %s.", c.Servers[i].ID, warning)
		}
		if lag := c.Servers[i].Lag; lag != "" {
			warn("Server %d %s.", c.Servers[i].ID, lag)
		}
	}
}

// snapshotLag says so if a member needs entries that the leader's log no longer has. Otherwise it returns "".
func snapshotLag(member, best *api.StatusResponse) string {
	if best.GetRole() != "leader" || member.GetLast()+1 >= best.GetFirst() {
		return ""
	}
	return fmt.Sprintf("needs a snapshot, since it has entries up to %d and the leader's log begins at %d. If the first number rises and this message stays, "+
		"the log is cut faster than a snapshot is sent: raise snapshot-rate, or write less for a while", member.GetLast(), best.GetFirst())
}

// SilentVoters returns the voters that don't answer, and whether those that do are a majority. A joint configuration also
// needs a majority without the voters that are leaving (§4.3).
func (c *Status) SilentVoters() (silent []uint32, majority bool) {
	for i := range c.Servers {
		if s := &c.Servers[i]; s.Role == "" && s.Part != "learner" {
			silent = append(silent, s.ID)
		}
	}
	return silent, c.majorityAnswers("voter", "leaving") && c.majorityAnswers("voter")
}

// majorityAnswers reports whether more than half of the servers with these parts answer.
func (c *Status) majorityAnswers(parts ...string) bool {
	members, answering := 0, 0
	for i := range c.Servers {
		if s := &c.Servers[i]; slices.Contains(parts, s.Part) {
			members++
			if s.Role != "" {
				answering++
			}
		}
	}
	return 2*answering > members
}

// neededLearners returns the learners of a cluster of three or more servers with fewer than three voters. An interrupted
// join leaves a learner, which is ready like any other server.
func (c *Status) neededLearners() (learners []uint32) {
	for i := range c.Servers {
		if s := &c.Servers[i]; s.Part == "learner" {
			learners = append(learners, s.ID)
		}
	}
	if len(c.Servers) < 3 || len(c.Servers)-len(learners) >= 3 {
		return nil
	}
	return learners
}

// leaderlessAdvice says why there may be no leader, and what to do.
func (c *Status) leaderlessAdvice(replies Replies) string {
	if silent, majority := c.SilentVoters(); !majority {
		return fmt.Sprintf("A leader needs a majority of the voters: start %s. If all addresses have changed, restart the servers with --peers ID=HOST:PORT,… for the new ones. "+
			"If a majority is lost for good, see: driftless cluster recover --help", wording.Servers(silent))
	}
	var peers []string
	for _, answer := range replies.answers() {
		if answer.GetCluster() == replies.Best().GetCluster() && !answer.GetRemoved() {
			peers = append(peers, fmt.Sprintf("%d=%s", answer.GetId(), answer.GetAddress()))
		}
	}
	slices.Sort(peers)
	return "If no leader is elected within seconds, the servers can't reach each other: check their peer ports and certificates. " +
		"If all addresses have changed, restart the servers with --peers " + strings.Join(slices.Compact(peers), ",")
}

// noteDifferences notes at each server which others have found that its data differs from theirs.
func (c *Status) noteDifferences() {
	for i := range c.Servers {
		for _, m := range c.Servers[i].members {
			at := slices.IndexFunc(c.Servers, func(s Server) bool { return s.ID == m.GetId() })
			if at >= 0 && at != i && m.GetDiffers() != 0 {
				c.Servers[at].DiffersFrom = append(c.Servers[at].DiffersFrom, c.Servers[i].ID)
			}
		}
	}
}

// differences describes which servers hold different data, and what to do.
func (c *Status) differences() string {
	var lines []string
	for i := range c.Servers {
		if s := &c.Servers[i]; len(s.DiffersFrom) > 0 {
			lines = append(lines, fmt.Sprintf("The data of server %d differs from that of %s.", s.ID, wording.Servers(s.DiffersFrom)))
		}
	}
	if len(lines) > 0 {
		lines = append(lines, "Replace the server whose data is wrong: one that differs from a majority stops by itself. "+
			"If no majority agrees, first stop the writers, and save each server's data with 'driftless cluster backup FILE --from HOST:PORT'. "+
			"A new server copies the leader, so make a correct one lead with 'driftless cluster transfer ID'. "+
			"Move each wrong one's directory away in turn, start it with an empty one, and run 'driftless cluster replace ID=HOST:PORT'.")
	}
	return strings.Join(lines, "\n")
}
