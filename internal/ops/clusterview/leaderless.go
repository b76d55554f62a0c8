package clusterview

import (
	"fmt"
	"slices"
	"strings"

	"github.com/driftless-raft/driftless/internal/wording"
)

// recoveryAdvice is the last resort. It has every server emptied, since one that has begun to join belongs to the lost
// cluster, too. Its second sentence repeats the condition, so that a hurried reader does not take it for an order.
const (
	recoveryAdvice = "recover the cluster, which loses the writes that no survivor has. " +
		"Only for a recovery: stop every server, move its directory aside, and start it empty. " +
		"Keep the survivors' directories, which usually are newer than any backup. Then see:"
	recoveryCommand = "driftless cluster recover --help"
)

// checkLeader gives all advice for a cluster without a leader, whose members can't be changed.
func checkLeader(c *Status) []Finding {
	switch quorum := c.Quorum(); {
	case c.Leader == 0 && c.from.Own == nil && c.unfinishedJoin(c.Newest) != "":
		return []Finding{{
			Level: Failing, Text: "No member answers with its data. Only a server that has begun to join knows the cluster.",
			Advice: "Ask the members themselves. If you did, start each silent server and check its network. " +
				"At the others, check that the volume is mounted. Nothing acknowledged is lost then. " +
				"If the data of all is lost for good, restore a backup, which loses the writes since it was made:",
			Command: "driftless cluster restore --help",
		}}
	case c.Leader != 0 || quorum.Voters == 0 || c.Newest.GetRemoved() || checkWritable(c) != nil:
		return nil
	case len(c.idsOf(func(s *Server) bool { return s.State == Refusing })) > 0 && quorum.Spare() >= 0:
		return []Finding{{
			Level: Failing, Text: "No server that tells its status knows a leader.",
			Advice: "Start each silent server. Check the certificates of each server that refuses.",
		}}
	case c.from.Alone:
		return []Finding{{
			Level: Failing, Text: "This server knows no leader.",
			Advice: "Check that a majority of the voters runs, and that this server can reach them.",
		}}
	case quorum.Spare() < 0:
		return []Finding{c.noMajority(quorum)}
	default:
		return []Finding{c.noElection(quorum)}
	}
}

// EmptiedMajority returns the voters that run without their data, if no majority is left without them.
func (c *Status) EmptiedMajority() []uint32 {
	if quorum := c.quorumWithout((*Server).isEmptied); quorum.Spare() < 0 {
		return quorum.Missing
	}
	return nil
}

func (c *Status) noMajority(quorum Quorum) Finding {
	left := quorum.Voters - len(quorum.Missing)
	f := Finding{Level: Failing, Command: recoveryCommand}
	f.Text = fmt.Sprintf("No majority: no writes. Only %d of %d voters %s.",
		left, quorum.Voters, plural(left, "answers", "answer"))
	emptied := c.EmptiedMajority()
	if emptied == nil {
		f.Advice = "A leader needs a majority of the voters: " + adviceToBringBack(quorum.Missing) +
			"If all addresses have changed, restart the servers with --peers ID=HOST:PORT,… for the new ones. " +
			"If a majority is lost for good, " + recoveryAdvice
		return f
	}
	// A cluster begins without a term, or in the first with nothing but a backup.
	if c.Term <= 1 && c.Newest.GetLast() < max(1, c.Newest.GetFirst()) {
		f.Advice = "If the creation of this cluster was interrupted, run that command again. "
	}
	f.Advice += "No server can be replaced without a majority. " +
		"Check that the volume is mounted at " + wording.Servers(emptied) + ". Nothing acknowledged is lost then. " +
		"If the data there is lost for good, " + recoveryAdvice
	return f
}

func adviceToBringBack(missing []uint32) string {
	return "start " + wording.Servers(missing) + ". Nothing acknowledged is lost then. " +
		"If a server runs already, check its network and its disk, and that the volume is mounted. "
}

func (c *Status) noElection(quorum Quorum) Finding {
	f := Finding{Level: Failing, Text: "No leader: no writes, although a majority answers."}
	if slices.ContainsFunc(c.Servers, func(s Server) bool { return hasSlowDisk(s.Answer) }) {
		f.Advice = "Votes must be stored, so on slow disks an election takes several syncs."
		return f
	}
	var peers []string
	isChanging := false
	for i := range c.Servers {
		if s := &c.Servers[i]; s.Answer != nil {
			peers = append(peers, fmt.Sprintf("%d=%s", s.ID, s.Answer.GetAddress()))
			isChanging = isChanging || !s.Answer.GetSettled()
		}
	}
	f.Advice = "An election takes a few seconds. If this lasts, the servers can't reach each other's peer ports, or " +
		"their disks hang. Their logs say 'no link' and why. " +
		"If all addresses have changed, restart the servers with --peers " + strings.Join(peers, ",")
	// A status does not show which voters are new, and a change also needs a majority of the earlier ones (§4.3).
	if isChanging && len(quorum.Missing) > 0 {
		f.Advice += " as a flag. An unfinished change of members may need more voters: " +
			adviceToBringBack(quorum.Missing) + "Only if none of that helps, " + recoveryAdvice
		f.Command = recoveryCommand
	} else if len(quorum.Missing) > 0 {
		f.Advice += " as a flag. It may be enough to start " + wording.Servers(quorum.Missing) + "."
	}
	return f
}
