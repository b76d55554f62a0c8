package admin

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/driftless-raft/driftless/api"
	"github.com/driftless-raft/driftless/internal/apistatus"
	"github.com/driftless-raft/driftless/internal/protocol"
)

// A healthLevel says how a cluster is.
type healthLevel string

const (
	healthy  healthLevel = "healthy"
	unknown  healthLevel = "unknown"  // this server can't ask the others
	degraded healthLevel = "degraded" // it takes writes, and needs attention
	failing  healthLevel = "failing"  // it refuses writes, or its data differs
)

func (l healthLevel) severity() int {
	return slices.Index([]healthLevel{healthy, unknown, degraded, failing}, l)
}

// A clusterHealth is the picture of the whole cluster. Servers that reach each other come to the same one.
type clusterHealth struct {
	Level    healthLevel  `json:"level"`
	Summary  string       `json:"summary"`  // it stays the same as long as the situation does
	Findings []problem    `json:"findings"` // the worst first
	Servers  []serverView `json:"servers"`
	Term     uint64       `json:"term"`
	Stored   uint64       `json:"stored"` // bytes
	Quota    uint64       `json:"quota"`  // bytes; 0: there is none, or it is not known
}

// A problem is something wrong with a cluster, and its remedy.
type problem struct {
	Level   healthLevel `json:"level"`
	Text    string      `json:"text"`
	Servers []uint32    `json:"servers,omitempty"`
	Advice  string      `json:"advice"`
	Command string      `json:"command"` // it holds no text that a server has sent
}

const quotaFullPercent = 99 // the write that would reach 100 is refused

// assessHealth derives a cluster's health from a poll and its servers.
func assessHealth(s *clusterPoll, servers []serverView) *clusterHealth {
	v := &clusterHealth{
		Level: healthy, Findings: []problem{}, Servers: servers, Term: s.newest.GetTerm(),
		Stored: s.newest.GetStoredBytes(), Quota: s.newest.GetQuotaBytes(),
	}
	v.checkMembership(s)
	if s.own.GetCluster() != 0 {
		v.checkLeader(s)
		v.checkData(s)
		v.checkServers(s.leader() != 0)
		v.checkQuota()
		v.checkWarnings(s)
	}
	slices.SortStableFunc(v.Findings, func(a, b problem) int { return cmp.Compare(b.Level.severity(), a.Level.severity()) })
	v.Summary = fmt.Sprintf("Server %d leads a cluster of %d.", s.leader(), len(servers))
	if len(v.Findings) > 0 {
		v.Level, v.Summary = v.Findings[0].Level, v.Findings[0].Text
	}
	if v.Level == healthy || v.Level == degraded {
		v.Summary = strings.TrimSpace(v.Summary + " " + v.failureTolerance(s))
	}
	return v
}

func (v *clusterHealth) add(f problem) { v.Findings = append(v.Findings, f) }

// serversIn returns the IDs of the servers in a state.
func (v *clusterHealth) serversIn(s memberState) (ids []uint32) {
	for i := range v.Servers {
		if v.Servers[i].State == s {
			ids = append(ids, v.Servers[i].ID)
		}
	}
	return ids
}

// voters returns how many voters count towards a majority, and how many there are.
func (v *clusterHealth) voters() (counting, all int) {
	for i := range v.Servers {
		if s := &v.Servers[i]; s.Voter {
			all++
			if s.State.countsForQuorum() {
				counting++
			}
		}
	}
	return counting, all
}

// failureTolerance says how many more failures a cluster with a leader survives.
func (v *clusterHealth) failureTolerance(s *clusterPoll) string {
	counting, all := v.voters()
	switch spare := counting - (all/2 + 1); {
	case !s.newest.GetSettled(): // a status does not list both halves of a joint configuration
		return "A change of members is under way."
	case len(v.serversIn(notAsked)) > 0:
		return ""
	case spare <= 0 && counting == all:
		return "The failure of any voter stops all writes."
	case spare <= 0:
		return "One more failure stops all writes."
	case spare == 1:
		return "Writes survive the failure of 1 voter."
	default:
		return fmt.Sprintf("Writes survive the failure of %d voters.", spare)
	}
}

func (v *clusterHealth) checkMembership(s *clusterPoll) {
	listed := slices.ContainsFunc(s.newest.GetMembers(), func(m *api.Member) bool { return apistatus.IsFrom(s.own, m) })
	switch {
	case s.own.GetCluster() == 0:
		v.add(problem{
			Level: failing, Text: "This server belongs to no cluster yet.",
			Advice: "If it has lost its disk, check that the volume is mounted; otherwise use 'driftless cluster replace' or, if most disks are lost, 'driftless cluster restore'. " +
				"Only a new, empty cluster begins with 'driftless cluster bootstrap'. To add this server to a cluster:",
			Command: "driftless cluster add ID=HOST:PORT",
		})
	case s.own.GetRemoved() || !listed:
		v.add(problem{
			Level: failing, Text: "This server is not a member of the cluster.",
			Advice: "Unless it is joining, it was removed or replaced: stop it. To join again, it needs an empty data directory.",
		})
	}
}

func (v *clusterHealth) checkLeader(s *clusterPoll) {
	switch counting, all := v.voters(); {
	case s.leader() != 0 || all == 0:
	case !s.asked:
		v.add(problem{Level: failing, Text: "This server knows no leader.", Advice: "Check that a majority of the voters runs, and that this server can reach them."})
	case counting <= all/2:
		v.add(problem{
			Level: failing, Text: fmt.Sprintf("No majority: no writes. Only %d of %d voters %s.", counting, all, plural(counting, "answers", "answer")),
			Advice: "Start the silent servers with their data: nothing acknowledged is lost then. If they run, look at their consoles: this server may be cut off. " +
				"If their disks are lost for good, keep this server's directory, which usually is newer than any backup. Stop this server and see what it can recover:",
			Command: "driftless cluster recover DIRECTORY",
		})
	default:
		v.add(problem{
			Level: failing, Text: "No leader: no writes, although a majority answers.",
			Advice: "An election takes a few seconds. If this lasts, the servers can't reach each other's peer ports, or their disks hang. " +
				"Their logs say 'no link' and why. If their addresses have changed, name the new ones in the setting 'peers'.",
		})
	}
}

func (v *clusterHealth) checkData(s *clusterPoll) {
	var different []uint32
	for _, m := range s.newest.GetMembers() {
		for _, peer := range s.replyOf(m).status.GetMembers() {
			if peer.GetDiffers() != 0 && peer.GetId() != m.GetId() {
				different = append(different, m.GetId(), peer.GetId())
			}
		}
	}
	if slices.Sort(different); len(different) > 0 {
		v.add(problem{
			Level: failing, Text: formatServers(slices.Compact(different)) + " do not all hold the same data.",
			Advice: "If no majority agrees, stop the writers, and save each server's data with 'driftless cluster backup FILE --from HOST:PORT' before you replace any. " +
				"A new server copies the leader, so first make a correct one lead. " +
				"Otherwise replace the server that differs from the majority. This command names it:",
			Command: "driftless cluster status",
		})
	}
	if s.newest.GetRestoring() {
		v.add(problem{
			Level: failing, Text: "A restore has not ended: clients are refused.",
			Advice: "Wait for it. If 'driftless cluster restore' or 'recover' was interrupted, run the same command again.",
		})
	}
}

// stateFindings describe the states that need attention, the most urgent first.
var stateFindings = []struct {
	state           memberState
	level           healthLevel
	one, many       string
	advice, command string
}{
	{
		silent, degraded, "does not answer", "do not answer",
		"Start each silent server again, and restart no other one meanwhile. If a machine or disk is lost for good, start an empty server and run:",
		"driftless cluster replace ID=HOST:PORT",
	},
	{
		cutOff, degraded, "runs, but has no contact with the leader", "run, but have no contact with the leader",
		"Check the peer ports and the certificates. The servers' logs say 'no link' and why.", "",
	},
	{
		behind, degraded, "is behind the leader", "are behind the leader",
		"A server catches up after a restart. If the lag does not shrink, check its network, and measure its disk:", "driftless check disk DIRECTORY",
	},
	{
		unreachable, degraded, "takes part, but does not answer this server", "take part, but do not answer this server",
		"Requests can't be forwarded there. Check that servers can reach each other's client ports, and accept each other's certificates.", "",
	},
	{notAsked, unknown, "can't be asked from here", "can't be asked from here", "Look at the leader's console, or set Config.StatusAt of package admin.", ""},
}

func (v *clusterHealth) checkServers(hasLeader bool) {
	for _, about := range stateFindings {
		ids := v.serversIn(about.state)
		if len(ids) == 0 {
			continue
		}
		f := problem{Level: about.level, Text: formatServers(ids) + " " + plural(len(ids), about.one, about.many) + ".", Servers: ids}
		if hasLeader { // without one, members can't be changed, and checkLeader gives the advice
			f.Advice, f.Command = about.advice, strings.Replace(about.command, "ID=", fmt.Sprintf("%d=", ids[0]), 1)
		}
		v.add(f)
	}
}

func (v *clusterHealth) checkQuota() {
	const advice = "Delete keys, or raise the setting 'quota-bytes' on all servers if they have the memory."
	switch percent := 100 * float64(v.Stored) / float64(max(v.Quota, 1)); {
	case v.Quota == 0:
	case percent >= quotaFullPercent:
		v.add(problem{Level: failing, Text: "The quota is used up: writes that exceed it are refused.", Advice: advice})
	case percent >= protocol.QuotaWarningPercent:
		v.add(problem{Level: degraded, Text: fmt.Sprintf("The data takes %d %% of the quota or more.", protocol.QuotaWarningPercent), Advice: advice})
	}
}

// checkWarnings passes on what servers say about themselves, such as that a certificate expires soon.
func (v *clusterHealth) checkWarnings(s *clusterPoll) {
	for _, m := range s.newest.GetMembers() {
		for _, warning := range s.replyOf(m).status.GetWarnings() {
			v.add(problem{Level: degraded, Text: fmt.Sprintf("Server %d reports a problem.", m.GetId()), Advice: warning})
		}
	}
}

func plural(count int, one, many string) string {
	if count == 1 {
		return one
	}
	return many
}

// formatServers returns "Server 1", or "Servers 1, 2 and 3".
func formatServers(ids []uint32) string {
	var text strings.Builder
	text.WriteString(plural(len(ids), "Server ", "Servers "))
	for i, id := range ids {
		if i > 0 {
			text.WriteString(plural(len(ids)-i, " and ", ", "))
		}
		fmt.Fprint(&text, id)
	}
	return text.String()
}
