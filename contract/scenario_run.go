package contract

import (
	"fmt"
	"hash/fnv"
	"math/rand/v2"
	"slices"
	"strings"
)

// A scenarioRun is one run of a scenario: the cluster, the steps taken and the observations.
// Scenarios are written with its methods. A method that fails ends the scenario.
type scenarioRun struct {
	cluster   Cluster
	copier    DiskCopier // nil if the runner does not implement DiskCopier
	setup     Setup
	random    *rand.Rand // seeded by the scenario's name, so that every implementation gets the same choices
	now       Span
	servers   []*serverView // indexed by server number; element 0 is unused
	applied   appliedLog
	history   history
	leaders   map[uint64]Member // the leader that was seen in each term
	steps     []string
	disturbed bool
}

// A serverView is the last known state of one server.
type serverView struct {
	up          bool
	paused      bool
	diskHeld    bool
	oldDisk     bool // an earlier copy was restored, so the server may stop
	incarnation int
	term        uint64 // the lowest term that the server may report from now on
	ledTerm     uint64 // the highest term that the server was seen to lead, which must survive crashes
	commit      uint64 // the highest commit index that the server has reported since it started
	collected   uint64 // the last applied index that collectApplied has seen
}

// A failure is the panic value that ends a scenario.
type failure struct{ text string }

// fail ends the scenario.
func (s *scenarioRun) fail(format string, arguments ...any) {
	panic(failure{fmt.Sprintf(format, arguments...)})
}

// must ends the scenario if an operation on the test environment has failed.
func (s *scenarioRun) must(err error) {
	if err != nil {
		s.fail("%v", err)
	}
}

// logf records a step, to be printed if the scenario fails.
func (s *scenarioRun) logf(format string, arguments ...any) {
	at := fmt.Sprintf("%6.2f  ", float64(s.now)/float64(ElectionTimeout))
	s.steps = append(s.steps, at+fmt.Sprintf(format, arguments...))
}

// startRun starts a cluster for a scenario.
func startRun(scenario *Scenario, r Runner) (*scenarioRun, error) {
	cluster, err := r.Start(scenario.Setup)
	if err != nil {
		return nil, err
	}
	name := fnv.New64a()
	fmt.Fprint(name, scenario.Name)
	s := &scenarioRun{
		cluster: cluster, setup: scenario.Setup, random: rand.New(rand.NewPCG(name.Sum64(), 0)),
		servers: make([]*serverView, scenario.Setup.Servers+1),
		applied: appliedLog{entries: map[uint64]Applied{}}, leaders: map[uint64]Member{},
	}
	s.copier, _ = r.(DiskCopier)
	for i := range s.servers {
		s.servers[i] = &serverView{up: i > 0}
	}
	return s, nil
}

// all returns the numbers of all servers.
func (s *scenarioRun) all() []int {
	list := make([]int, s.setup.Servers)
	for i := range list {
		list[i] = i + 1
	}
	return list
}

// others returns the numbers of all servers except the given servers.
func (s *scenarioRun) others(but ...int) []int {
	return slices.DeleteFunc(s.all(), func(server int) bool { return slices.Contains(but, server) })
}

// member returns a server's current incarnation.
func (s *scenarioRun) member(server int) Member {
	return Member{Server: server, Life: s.servers[server].incarnation}
}

// members returns the current incarnations of servers.
func (s *scenarioRun) members(servers ...int) []Member {
	list := make([]Member, len(servers))
	for i, server := range servers {
		list[i] = s.member(server)
	}
	return list
}

// advanceTime advances time, and checks the invariants after every unit.
func (s *scenarioRun) advanceTime(length Span) {
	for range length {
		s.must(s.cluster.Pass(1))
		s.now++
		s.observe()
	}
}

// await advances time until a condition holds, and fails the scenario if that takes longer than within.
func (s *scenarioRun) await(what string, within Span, holds func() bool) {
	for waited := Span(0); !holds(); waited++ {
		if waited >= within {
			s.fail("timed out after %d election timeouts waiting until %s", within/ElectionTimeout, what)
		}
		s.advanceTime(1)
	}
	s.logf("%s", what)
}

// expectNever advances time, and fails if a condition holds at any moment.
func (s *scenarioRun) expectNever(what string, during Span, holds func() bool) {
	for range during {
		if holds() {
			s.fail("this must never happen: %s", what)
		}
		s.advanceTime(1)
	}
	s.logf("did not happen: %s", what)
}

// status returns a server's status, or false if it is unreachable.
func (s *scenarioRun) status(server int) (Status, bool) {
	status, err := s.cluster.Status(server)
	return status, err == nil
}

func (s *scenarioRun) crash(servers ...int) {
	s.observe() // collects the applied entries first, because a crash erases a server's list of them
	for _, server := range servers {
		s.must(s.cluster.Crash(server))
		view := s.servers[server]
		view.up = false
		view.paused = false
		view.diskHeld = false
		view.term = view.ledTerm
		view.commit = 0
		view.collected = 0
	}
	s.logf("crash %v", servers)
}

func (s *scenarioRun) restart(servers ...int) {
	for _, server := range servers {
		s.must(s.cluster.Restart(server))
		s.servers[server].up = true
	}
	s.logf("restart %v", servers)
}

// wipe crashes a server, if it is running, and empties its disk.
func (s *scenarioRun) wipe(server int) {
	if s.servers[server].up {
		s.crash(server)
	}
	s.must(s.cluster.Wipe(server))
	s.servers[server].incarnation++
	s.servers[server].oldDisk = false
	s.servers[server].term = 0
	s.servers[server].ledTerm = 0
	s.logf("wipe %d", server)
}

func (s *scenarioRun) pause(server int) {
	s.must(s.cluster.Pause(server))
	s.servers[server].paused = true
	s.logf("pause %d", server)
}

func (s *scenarioRun) resume(server int) {
	s.must(s.cluster.Resume(server))
	s.servers[server].paused = false
	s.logf("resume %d", server)
}

func (s *scenarioRun) holdDisk(servers ...int) {
	for _, server := range servers {
		s.must(s.cluster.HoldDisk(server))
		s.servers[server].diskHeld = true
	}
	s.logf("hold the disks of %v", servers)
}

func (s *scenarioRun) releaseDisk(servers ...int) {
	for _, server := range servers {
		s.must(s.cluster.ReleaseDisk(server))
		s.servers[server].diskHeld = false
	}
	s.logf("release the disks of %v", servers)
}

func (s *scenarioRun) upgrade(server int) {
	s.observe()
	s.must(s.cluster.Upgrade(server))
	view := s.servers[server]
	view.term = view.ledTerm
	view.commit = 0
	view.collected = 0
	s.logf("upgrade %d", server)
}

// cutOneWay drops the messages from one server to another.
func (s *scenarioRun) cutOneWay(from, to int) {
	s.must(s.cluster.Cut(from, to))
	s.logf("cut %d->%d", from, to)
}

// partition connects only servers of the same group. A server in no group is isolated.
func (s *scenarioRun) partition(groups ...[]int) {
	together := func(a, b int) bool {
		return slices.ContainsFunc(groups, func(g []int) bool { return slices.Contains(g, a) && slices.Contains(g, b) })
	}
	for _, from := range s.all() {
		for _, to := range s.all() {
			switch {
			case from == to:
			case together(from, to):
				s.must(s.cluster.Heal(from, to))
			default:
				s.must(s.cluster.Cut(from, to))
			}
		}
	}
	s.logf("partition %v", groups)
}

// isolate disconnects each given server from all others, and connects the rest.
func (s *scenarioRun) isolate(servers ...int) { s.partition(s.others(servers...)) }

// heal restores all links.
func (s *scenarioRun) heal() { s.partition(s.all()) }

func (s *scenarioRun) disturb(d Disturbance) {
	s.must(s.cluster.Disturb(d))
	s.disturbed = d != Disturbance{}
	s.logf("disturb the network: %+v", d)
}

// leader returns the leader of the highest term among the given servers, or 0 if that term has
// none.
func (s *scenarioRun) leader(among ...int) int {
	leader := 0
	term := uint64(0)
	for _, server := range among {
		if status, ok := s.status(server); ok && status.Term >= term {
			if status.Role == Leader {
				leader = server
				term = status.Term
			} else if status.Term > term {
				leader = 0
				term = status.Term
			}
		}
	}
	return leader
}

// awaitLeader waits until one of the given servers leads a majority of them. Without arguments,
// it waits until any server leads a majority of its voters.
func (s *scenarioRun) awaitLeader(among ...int) int {
	wholeCluster := len(among) == 0
	if wholeCluster {
		among = s.all()
	}
	leader := 0
	s.await(fmt.Sprintf("one of %v leads", among), 20*ElectionTimeout, func() bool {
		leader = s.leader(among...)
		if leader == 0 {
			return false
		}
		followers := among
		if wholeCluster {
			followers = s.voters(leader)
		}
		return 2*s.countFollowers(leader, followers) > len(followers)
	})
	s.logf("%d leads", leader)
	return leader
}

// voters lists the servers that vote in a server's configuration.
func (s *scenarioRun) voters(server int) []int {
	status, _ := s.status(server)
	var list []int
	for _, m := range status.Voters {
		list = append(list, m.Server)
	}
	return list
}

// countFollowers counts the given servers that recognize leader, including itself.
func (s *scenarioRun) countFollowers(leader int, among []int) int {
	count := 0
	for _, server := range among {
		if status, ok := s.status(server); ok && status.Leader == leader {
			count++
		}
	}
	return count
}

// term returns the highest term that any of the given servers reports.
func (s *scenarioRun) term(among ...int) uint64 {
	term := uint64(0)
	for _, server := range among {
		if status, ok := s.status(server); ok {
			term = max(term, status.Term)
		}
	}
	return term
}

// ask sends a request and waits up to four election timeouts for the reply.
func (s *scenarioRun) ask(server int, request Request) Reply {
	call := s.cluster.Ask(server, request)
	for range 4 * ElectionTimeout {
		if reply := call.Reply(); reply.Outcome != Pending {
			return reply
		}
		s.advanceTime(1)
	}
	return Reply{Outcome: Unknown, Text: "no answer in four election timeouts"}
}

// requestUntilDone retries a request on the current leader until it is done.
func (s *scenarioRun) requestUntilDone(what string, request Request) {
	last := Reply{}
	for deadline := s.now + 40*ElectionTimeout; s.now < deadline; s.advanceTime(2) {
		if leader := s.leader(s.all()...); leader != 0 {
			last = s.ask(leader, request)
			if last.Outcome == Done {
				s.logf("%s", what)
				return
			}
		}
	}
	s.fail("in 40 election timeouts no leader would %s: %s", what, last.Text)
}

// change changes the membership and waits until the change is complete.
func (s *scenarioRun) change(voters, learners []Member) {
	what := fmt.Sprintf("change the members to %v and learners %v", voters, learners)
	s.requestUntilDone(what, Request{Kind: Change, Voters: voters, Learners: learners})
	s.awaitMembers(voters, learners)
}

// awaitMembers waits until the leader's configuration has the given members, is committed and is not joint.
func (s *scenarioRun) awaitMembers(voters, learners []Member) {
	s.await(fmt.Sprintf("%v vote and %v learn", voters, learners), 40*ElectionTimeout, func() bool {
		status, ok := s.status(s.leader(s.all()...))
		return ok && status.Settled && sameMembers(status.Voters, voters) && sameMembers(status.Learners, learners)
	})
}

// sameMembers reports whether two lists have the same members.
func sameMembers(a, b []Member) bool {
	return len(a) == len(b) && !slices.ContainsFunc(a, func(m Member) bool { return !slices.Contains(b, m) })
}

// admit adds servers as learners and then promotes them.
func (s *scenarioRun) admit(voters []Member, newcomers ...int) {
	s.change(voters, s.members(newcomers...))
	s.promote(append(slices.Clone(voters), s.members(newcomers...)...))
}

// promote changes to the given voters, retrying until they have caught up.
func (s *scenarioRun) promote(voters []Member) { s.change(voters, nil) }

// compact makes a server take a snapshot, and waits until its log is compacted up to its applied index.
func (s *scenarioRun) compact(server int) {
	before, ok := s.status(server)
	if !ok {
		s.fail("server %d can't be asked for a snapshot", server)
	}
	s.await(fmt.Sprintf("%d has compacted its log up to %d", server, before.Applied), 20*ElectionTimeout, func() bool {
		now, _ := s.status(server)
		if now.First > before.Applied {
			return true
		}
		reply := s.ask(server, Request{Kind: Compact})
		return reply.Outcome == Refused && reply.Reason == NothingToDo
	})
}

// awaitApplied waits until servers have applied all that the leader has committed.
func (s *scenarioRun) awaitApplied(servers ...int) {
	s.await(fmt.Sprintf("%v have applied what is committed", servers), 60*ElectionTimeout, func() bool {
		commit := uint64(0)
		for _, server := range s.all() {
			if status, ok := s.status(server); ok {
				commit = max(commit, status.Commit)
			}
		}
		return commit > 0 && !slices.ContainsFunc(servers, func(server int) bool {
			status, ok := s.status(server)
			return !ok || status.Applied < commit
		})
	})
}

// pick chooses count servers at random.
func (s *scenarioRun) pick(count int, of []int) []int {
	list := slices.Clone(of)
	s.random.Shuffle(len(list), func(i, j int) { list[i], list[j] = list[j], list[i] })
	return list[:count]
}

// formatStatuses formats every server's status for a failure report.
func (s *scenarioRun) formatStatuses() string {
	var b strings.Builder
	for _, server := range s.all() {
		status, err := s.cluster.Status(server)
		if err != nil {
			fmt.Fprintf(&b, "server %d: %v\n", server, err)
			continue
		}
		fmt.Fprintf(&b, "server %d: %v of term %d, leader %d, log %d-%d, commit %d, applied %d, voters %v%v learners %v\n", server,
			status.Role, status.Term, status.Leader, status.First, status.Last, status.Commit, status.Applied,
			status.Voters, status.Outgoing, status.Learners)
	}
	return b.String()
}
