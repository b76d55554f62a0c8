package soak

import (
	"strconv"
	"strings"

	"github.com/driftless-raft/driftless/internal/harness/proccluster"
)

// A step is something that happens to a cluster, or that its operator does. It repairs its fault before it returns.
type step struct {
	name string
	// The description names the server that the step is done to, if there is one. LEADER is made the leader first, and
	// SERVER is half of the time. For BOTH the step is done twice: to the server as a follower, and as the leader.
	description string
	traits      trait
	do          action
}

// An action is what a step does to a server.
type action func(r *run, n *node)

// A trait says what a step needs from this machine, or that it can't spare the server whose growth is checked.
type trait int

const (
	restartsAll trait = 1 << iota
	needsPause
	needsClocks
	needsDisks
	needsNetwork
)

func (s *step) has(t trait) bool { return s.traits&t != 0 }

// upgrade is the first step of a run that begins with an older program. It can't be repeated once it is final.
var upgrade = step{"upgrade", "upgraded all servers, took one back and forth, finalized", restartsAll, (*run).upgrade}

// idle ends a run, and fills the time when no other step is possible.
var idle = step{"idle", "only checked", 0, func(*run, *node) {}}

var steps = []step{
	// Maintenance
	{"rolling_restart", "restarted each server with the same program", restartsAll, (*run).restartEach},
	{"all_addresses", "stopped all servers, started them at other ports", restartsAll, (*run).moveAll},
	{"address", "restarted SERVER at other ports", 0, (*run).move},
	{"certificates", "renewed all certificates without a restart", 0, (*run).renew},
	{"backup", "checked a new backup and a scheduled one", 0, (*run).checkBackups},
	{"transfer", "transferred leadership away from LEADER", 0, func(r *run, n *node) { r.setRole(n, false) }},
	{"clocks", "restarted SERVER with its monotonic and boot clocks stepped", needsClocks, (*run).shiftClocks},

	// Processes
	{"kill", "killed BOTH, started it again", 0, (*run).killOne},
	{"kill_majority", "killed a majority with SERVER, sent requests to the rest, started it again", 0, (*run).killMajority},
	{"kill_all", "killed all servers, started them again", restartsAll, (*run).killAll},
	{"failover", "killed LEADER, measured how long writes stopped", 0, (*run).measureFailover},
	{"pause", "paused BOTH by SIGSTOP", needsPause, (*run).pause},

	// The network
	{"partition", "dropped all messages from and to BOTH", needsNetwork, partition(inbound | outbound)},
	{"partition_inbound", "dropped the messages to LEADER", needsNetwork, partition(inbound)},
	{"partition_outbound", "dropped the messages from LEADER", needsNetwork, partition(outbound)},
	{"partition_link", "dropped the messages between LEADER and one follower", needsNetwork, (*run).cutLink},
	{"unplug", "disconnected LEADER from servers and clients", needsNetwork, (*run).unplug},
	{"unplug_moved", "disconnected LEADER, started it on another host, disconnected the next leader", needsNetwork, (*run).unplugMoved},

	// Membership
	{"replace", "destroyed SERVER with its data, replaced it", 0, (*run).replace},
	{"remove", "removed SERVER, added another", 0, (*run).removeAndAdd},
	{"remove_dead", "destroyed SERVER with its data, removed it, added another", 0, (*run).removeDead},
	{"add_lost", "destroyed a server while it was being added, removed it", 0, (*run).loseNewMember},

	// Disks
	{"disk_full", "filled the disk of SERVER, freed it", needsDisks, (*run).fillOne},
	{"most_disks_full", "filled the disks of a majority with SERVER until writes were refused, freed them", needsDisks, (*run).fillMajority},
	{"all_disks_full", "filled all disks until writes were refused, freed them", needsDisks, (*run).fillAll},
	{"rollback", "rolled back the disk of SERVER, replaced it", 0, rollBack(0)},
	{"rollback_live", "rolled back the disk of SERVER to a copy from while it ran, replaced it", needsPause, rollBack(liveCopy)},
	{"rollback_lagging", "rolled back the disk of SERVER while only lagging servers ran, replaced it", restartsAll, rollBack(laggingPeers)},
	{
		"rollback_live_lagging", "rolled back the disk of SERVER to a copy from while it ran, while only lagging servers ran, replaced it",
		restartsAll | needsPause, rollBack(liveCopy | laggingPeers),
	},
	{"corrupt", "killed SERVER, corrupted an entry of its log", 0, func(r *run, n *node) { r.corrupt(n, n) }},
	{
		"corrupt_kill_all", "killed all servers, corrupted an entry in the log of SERVER", restartsAll,
		func(r *run, n *node) { r.corrupt(n, r.members...) },
	},
	{"missing_log", "started SERVER without its log, put the log back", 0, (*run).hideLog},
	{"swapped_disks", "swapped the data directories of SERVER and another server, swapped them back", 0, (*run).swapDirectories},

	// Disasters
	{"restore", "took a backup, destroyed all servers, restored", restartsAll, (*run).restore},
	{"recover", "destroyed a majority with SERVER and then the rest, recovered from a data directory", restartsAll, (*run).recoverCluster},
	{"bootstrap", "destroyed all servers, created an empty cluster", restartsAll, (*run).bootstrapAgain},
}

// StepNames returns the names of the steps that a run repeats.
func StepNames() (names []string) {
	for _, s := range steps {
		names = append(names, s.name)
	}
	return names
}

// obstacles returns why this machine lacks what steps need, or nil for what it has.
func (r *run) obstacles() map[trait]error {
	return map[trait]error{
		needsPause: proccluster.CheckPause(), needsClocks: proccluster.CheckClocks(), needsDisks: r.NoDisks, needsNetwork: r.noNetwork,
	}
}

// victims returns the members that a step may restart. Late in a run, the first member is spared.
func (r *run) victims() []*node {
	if r.early {
		return r.members
	}
	return r.members[1:]
}

// choose returns the server that a step is done to, whether it leads each time, and the step's text for the calendar.
// The roles are empty if the step does not concern one server.
func (r *run) choose(s *step) (n *node, roles []bool, detail string) {
	n = r.victims()[r.random.IntN(len(r.victims()))]
	name := "server " + strconv.Itoa(n.Number)
	switch isAny := strings.Contains(s.description, "SERVER"); {
	case strings.Contains(s.description, "BOTH"):
		roles, name = []bool{false, true}, name+" (as a follower and as the leader)"
	case strings.Contains(s.description, "LEADER"), isAny && r.random.IntN(2) == 0:
		roles, name = []bool{true}, name+" (the leader)"
	case isAny:
		roles = []bool{false}
	}
	return n, roles, strings.NewReplacer("SERVER", name, "LEADER", name, "BOTH", name).Replace(s.description)
}
