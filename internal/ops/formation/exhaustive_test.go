package formation

import (
	"slices"
	"strconv"
	"testing"

	"github.com/driftless-raft/driftless/api"
)

// These tests visit every state that three servers can reach while callers follow Next. A caller reads the servers one
// at a time in any order, and sends its requests at any later time or never, which covers interruptions and stalls.
// Meanwhile majorities elect leaders, and disks are lost. No server ever dials another: that would only add evidence.

// A disk is what a server holds. The zero value is empty.
type disk struct {
	cluster uint8 // the number of the run that has drawn the plan
	founder bool  // it has an identity of the plan, and not a new incarnation
	elected bool  // it has seen an election
	process uint8
}

// A request is one that a caller has decided on, and not sent yet. The zero value is none.
type request struct {
	cluster, process uint8
	join             bool
}

const runsMax = 5

type world struct {
	servers [3]disk
	voted   [runsMax + 1][3]bool // by cluster: the identities of the plan that have voted
	tried   [3]bool              // a caller has decided on a request for the server
	lost    int8                 // disks

	runs         uint8
	pending      [runsMax][3]request // each run's, in the order of the servers
	earlier, now [3]disk             // what the next run has read
	hasEarlier   bool
	read         [3]bool

	violation string
}

type model struct {
	// intents returns those that the next run may have.
	intents  func(w *world) []Intent
	founders int   // how many founders are a majority
	runs     uint8 // how many decisions lead to requests
	losses   int8  // how many disks may be lost

	// These take a precaution away.
	oneRound, anyProcess bool
}

var plans = func() (all [runsMax + 1]*Plan) {
	for cluster := range all {
		all[cluster] = NamedPlan("name", []uint32{1, 2, 3}, uint64(cluster))
	}
	return all
}()

func observed(disks [3]disk) (servers []Observed) {
	for i, d := range disks {
		at := Server{ID: uint32(i + 1), Address: strconv.Itoa(i)}
		s := &api.StatusResponse{Cluster: uint64(d.cluster), Process: uint64(d.process) + 1}
		if d.cluster != 0 {
			s.Id, s.Incarnation = at.ID, 1
		}
		if d.founder {
			s.Incarnation = plans[d.cluster].Members[i].Incarnation
		}
		if d.elected { // Any such server may lead.
			s.Term, s.Last, s.Leader, s.Members = 1, 1, at.ID, []*api.Member{{Id: at.ID, ClientAddress: at.Address}}
		}
		servers = append(servers, Observed{Server: at, Status: s})
	}
	return servers
}

// explore returns the first violation that it reaches, and whether all three servers can end up in one cluster.
func (m model) explore(t *testing.T) (violation string, completes bool) {
	visited, open := map[world]bool{{}: true}, []world{{}}
	reach := func(w world) {
		if w.violation != "" {
			violation = w.violation
		} else if !visited[w] {
			visited[w], open = true, append(open, w)
		}
	}
	for len(open) > 0 && violation == "" {
		w := open[len(open)-1]
		open = open[:len(open)-1]
		completes = completes || w.lost == m.losses && w.servers[0].elected && w.servers[1].elected && w.servers[2].elected
		m.observe(w, reach)
		m.send(w, reach)
		m.elect(w, reach)
		for i, d := range w.servers {
			if next := w; w.lost < m.losses && d.cluster != 0 {
				next.servers[i], next.lost = disk{process: d.process + 1}, w.lost+1
				reach(next)
			}
		}
	}
	t.Logf("%d states", len(visited))
	return violation, completes
}

func (m model) observe(w world, reach func(world)) {
	for i := range w.servers {
		if next := w; !w.read[i] && w.runs < m.runs {
			next.now[i], next.read[i] = w.servers[i], true
			reach(next)
		}
	}
	if w.read != [3]bool{true, true, true} {
		return
	}
	var seen Observations
	if m.oneRound {
		seen.Servers = observed(w.now)
	} else if w.hasEarlier {
		seen.Servers = observed(w.earlier)
	}
	seen = seen.Then(observed(w.now), 0)
	for _, intent := range m.intents(&w) {
		next, step := w, Next(intent, seen)
		next.now, next.earlier, next.read, next.hasEarlier = [3]disk{}, [3]disk{}, [3]bool{}, step.Verdict == Wait
		for i, d := range w.now {
			if next.hasEarlier {
				next.earlier[i] = disk{cluster: d.cluster, process: d.process} // Rounds are compared by these alone.
			}
		}
		for _, r := range step.Requests {
			next.runs, next.tried[r.To.ID-1] = w.runs+1, true
			next.pending[w.runs][r.To.ID-1] = request{uint8(step.Cluster), uint8(r.Bootstrap.GetProcess()), r.Join != nil}
		}
		reach(next)
	}
}

func (m model) send(w world, reach func(world)) {
	for run, requests := range w.pending {
		to := slices.IndexFunc(requests[:], func(r request) bool { return r.cluster != 0 })
		if to < 0 {
			continue
		}
		next, r, d := w, requests[to], w.servers[to]
		next.pending[run][to] = request{}
		switch {
		case !r.join && r.process != d.process+1 && !m.anyProcess, d.cluster != 0 && d.cluster != r.cluster:
			next.pending[run] = [3]request{} // The server refuses, and the run ends.
		case d.cluster != 0:
		case !r.join && w.voted[r.cluster][to]:
			next.violation = "a vote is revived"
		default:
			next.servers[to].cluster, next.servers[to].founder = r.cluster, !r.join
		}
		reach(next)
	}
}

// elect lets a majority of founders hold an election, and a server that has seen one tell another.
func (m model) elect(w world, reach func(world)) {
	for i, a := range w.servers {
		for k, b := range w.servers {
			isMajority := a.founder && b.founder && (i != k || m.founders == 1)
			if a.cluster != b.cluster || !isMajority && !a.elected {
				continue
			}
			next := w
			for _, one := range []int{i, k} {
				next.servers[one].elected = true
				next.voted[a.cluster][one] = w.voted[a.cluster][one] || w.servers[one].founder
			}
			if slices.ContainsFunc(w.servers[:], func(d disk) bool { return d.elected && d.cluster != a.cluster }) {
				next.violation = "two clusters"
			}
			reach(next)
		}
	}
}

func byCommands(w *world) []Intent {
	return []Intent{Create{Plan: plans[w.runs+1]}, CreateOnce{Name: "name", Fresh: uint64(w.runs + 1)}}
}

func byRecord(w *world) (intents []Intent) {
	for i, tried := range w.tried {
		intents = append(intents, FollowRecord{Plan: plans[1], ID: uint32(i + 1), Handover: Perhaps})
		if !tried {
			intents = append(intents, FollowRecord{Plan: plans[1], ID: uint32(i + 1), Handover: Never})
		}
	}
	return intents
}

func byList(w *world) (intents []Intent) {
	for i := range w.servers {
		if w.now[i] == w.servers[i] { // A server observes itself.
			intents = append(intents, FollowList{Self: i, Plan: plans[w.runs+1]})
		}
	}
	return intents
}

func TestNoOrderOfInterruptionsAndOneLostDiskBreaksAnInvariant(t *testing.T) {
	for name, m := range map[string]model{
		"commands": {intents: byCommands, runs: 3, founders: 2, losses: 1},
		"a record": {intents: byRecord, runs: 5, founders: 2, losses: 1},
		"a list":   {intents: byList, runs: 5, founders: 1, losses: 1},
	} {
		if violation, completes := m.explore(t); violation != "" || !completes {
			t.Errorf("with %s: got violation %q, and completes: %t; want none, and true", name, violation, completes)
		}
	}
}

func TestEachPrecautionAndTheLimitOfOneDiskAreNeeded(t *testing.T) {
	for name, m := range map[string]model{
		"one round of answers":     {intents: byCommands, runs: 3, founders: 2, losses: 1, oneRound: true},
		"requests for any process": {intents: byCommands, runs: 3, founders: 2, losses: 1, anyProcess: true},
		"a majority's disks lost":  {intents: byCommands, runs: 3, founders: 2, losses: 2},
	} {
		if violation, _ := m.explore(t); violation == "" {
			t.Errorf("with %s: got no violation, want one", name)
		}
	}
}
