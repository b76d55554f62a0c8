package clusterview

import (
	"fmt"
	"slices"
	"strings"

	"github.com/driftless-raft/driftless/internal/wording"
)

// recoveryStep is the last resort. It only points to the procedure, so that a hurried reader does not take the
// procedure's destructive steps for an order. That procedure restarts every server, since one that has begun to join
// belongs to the lost cluster too.
const (
	recoveryStep = "recover the cluster, which loses the writes that no survivor has. " +
		"Keep the survivors' directories. The procedure restarts every server:"
	recoveryCommand = "driftless cluster recover --help"
)

// checkLeader gives all advice for a cluster without a leader, whose members can't be changed. The exception is a
// majority that answers but is stalled: see [Status.stalledMajority].
func checkLeader(c *Status) []Finding {
	switch quorum := c.Quorum(); {
	case c.Leader == 0 && c.from.Own == nil && c.unfinishedJoin(c.Newest) != "":
		f := Finding{Kind: NoMemberAnswers, Level: Failing}
		f.Text = "No member answers with its data. Only a server that has begun to join knows the cluster."
		return []Finding{f.advise("driftless cluster restore --help",
			"Ask the members themselves. If you did, start each silent server and check its network.",
			"At the others, check that the volume is mounted, and restart the server after you mount it. "+
				"Nothing acknowledged is lost then.",
			"Only if the data of all is permanently lost, restore a backup, which loses the writes since it was made:",
		)}
	case c.Leader != 0 || quorum.Voters == 0 || c.Newest.GetRemoved() || c.isMajorityStalled():
		return nil
	case len(c.idsOf(func(s *Server) bool { return s.State == Refusing })) > 0 && quorum.Spare() >= 0:
		return []Finding{{
			Kind: NoLeader, Level: Failing, Text: "No server that reports its status knows a leader.",
			Advice: "Start each silent server. Check the certificates of each server that refuses.",
		}}
	case c.from.Alone:
		return []Finding{{
			Kind: NoLeader, Level: Failing, Text: "This server knows no leader.",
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
	absent := c.absent(quorum)
	left := quorum.Voters - len(absent)
	f := Finding{Kind: NoMajority, Level: Failing}
	f.Text = fmt.Sprintf("No majority: no writes. Only %d of %s %s.",
		left, wording.Plural(quorum.Voters, "voter"), wording.Agree(left, "answers", "answer"))
	emptied := c.EmptiedMajority()
	if emptied == nil {
		return f.advise(recoveryCommand, append(stepsToBringBack(needsMajority, absent),
			"If all addresses have changed, restart the servers with --peers ID=HOST:PORT,… for the new ones.",
			"Only if a majority is permanently lost, "+recoveryStep)...)
	}
	f.Kind = MajorityEmptied
	var steps []string
	// A newly created cluster has no term yet, or is in term 1 with nothing but a restored backup.
	if c.Term <= 1 && c.Newest.GetLast() < max(1, c.Newest.GetFirst()) {
		steps = []string{"If the creation of this cluster was interrupted, run that command again."}
	}
	if silent := slices.DeleteFunc(absent, func(id uint32) bool { return slices.Contains(emptied, id) }); len(silent) > 0 {
		steps = append(steps, needsMajority+": start "+wording.Servers(silent)+".")
	}
	return f.advise(recoveryCommand, append(steps,
		"Check that the volume is mounted at "+wording.Servers(emptied)+", and restart each after you mount it. "+
			"Nothing acknowledged is lost then.",
		"No server can be replaced without a majority. Only if the data there is permanently lost, "+recoveryStep)...)
}

const needsMajority = "A leader needs a majority of the voters"

// absent returns the voters that a quorum is missing, without those that answer, which nobody can start.
func (c *Status) absent(quorum Quorum) []uint32 {
	return c.idsOf(func(s *Server) bool { return s.Answer == nil && slices.Contains(quorum.Missing, s.ID) })
}

// stalledMajority completes the finding about stalled servers, if they leave the cluster without a majority. Bringing
// back an absent voter ends that outage just as well as repairing a stalled one.
func (c *Status) stalledMajority(f Finding) Finding {
	f.Level = Failing
	f.Text = "No majority can store writes. " + formatServers(f.Servers) +
		wording.Agree(len(f.Servers), " acknowledges none.", " acknowledge none.")
	const repair = "Writes continue once a majority has working links, and disks with space."
	// With a leader, each absent voter has a finding with its own advice.
	if absent := c.absent(c.Quorum()); len(absent) > 0 && !c.canChangeMembers() {
		return f.advise("", append(stepsToBringBack(needsMajority, absent), repair)...)
	}
	return f.advise("", "Nothing acknowledged is lost. "+repair)
}

func stepsToBringBack(reason string, missing []uint32) []string {
	return []string{
		reason + ": start " + wording.Servers(missing) + ". Nothing acknowledged is lost then.",
		"If a server is already running, check its network and its disk.",
		mountStep,
	}
}

func (c *Status) noElection(quorum Quorum) Finding {
	f := Finding{Kind: NoLeader, Level: Failing, Text: "No leader: no writes, although a majority answers."}
	var peers []string
	isChanging := false
	for i := range c.Servers {
		if s := &c.Servers[i]; s.Answer != nil {
			peers = append(peers, fmt.Sprintf("%d=%s", s.ID, s.Answer.GetAddress()))
			isChanging = isChanging || !s.Answer.GetSettled()
		}
	}
	steps := []string{
		"An election takes a few seconds. If this lasts, the servers can't reach each other's peer ports, or " +
			"their disks hang. Their logs say 'no link' and why.",
		"If all addresses have changed, restart the servers with --peers " + strings.Join(peers, ",") + " as a flag.",
	}
	if len(c.tooOld()) > 0 {
		steps = nil // checkReleases gives the advice for the servers that run.
	} else if slices.ContainsFunc(c.Servers, func(s Server) bool { return hasSlowDisk(s.Answer) }) {
		steps = []string{"Votes must be stored, so on slow disks an election takes several syncs."}
	}
	absent := slices.DeleteFunc(c.absent(quorum), func(id uint32) bool { return slices.Contains(c.tooOld(), id) })
	switch {
	case len(absent) == 0:
		return f.advise("", steps...)
	case !isChanging:
		return f.advise("", append(steps, stepsToBringBack("Another voter may be enough", absent)...)...)
	}
	// A status does not show which voters are new, and a membership change also needs a majority of the old voters
	// (§4.3).
	steps = append(steps, stepsToBringBack("An unfinished change of members may need more voters", absent)...)
	return f.advise(recoveryCommand, append(steps, "Only if none of that helps, "+recoveryStep)...)
}
