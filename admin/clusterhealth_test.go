package admin

import (
	"context"
	"errors"
	"fmt"
	"reflect"
	"strings"
	"testing"
	"time"

	"github.com/driftless-raft/driftless/api"
	"github.com/driftless-raft/driftless/internal/virtualtime"
)

// answers are what the servers of a cluster answer, by ID. A server without an answer is suspended.
type answers map[uint32]*api.StatusResponse

// inOrder returns the answers of a healthy cluster that server 1 leads.
func inOrder(size uint32) answers {
	all := answers{}
	for id := uint32(1); id <= size; id++ {
		a := &api.StatusResponse{Cluster: 7, Id: id, Role: "follower", Term: 2, Leader: 1, Last: 2000, Commit: 2000, Applied: 2000, Settled: true}
		for member := uint32(1); member <= size; member++ {
			m := &api.Member{Id: member, ClientAddress: fmt.Sprint(member), Part: api.Member_VOTER}
			if id == 1 {
				a.Role, m.Match, m.Heard = "leader", 2000, new(true)
			}
			a.Members = append(a.Members, m)
		}
		all[id] = a
	}
	return all
}

func (all answers) kill(ids ...uint32) {
	for _, id := range ids {
		if delete(all, id); all[1] != nil {
			all[1].Members[id-1].Heard = new(false)
		}
	}
}

func (all answers) each(change func(*api.StatusResponse)) {
	for _, a := range all {
		change(a)
	}
}

func loseLeader(a *api.StatusResponse) {
	a.Role, a.Leader = "pre-candidate", 0
	forgetHeard(a)
}

func forgetHeard(a *api.StatusResponse) {
	for _, m := range a.GetMembers() {
		m.Heard = nil
	}
}

func (all answers) statusAt(ctx context.Context, address string) (*api.StatusResponse, error) {
	for id, a := range all {
		if fmt.Sprint(id) == address {
			return a, nil
		}
	}
	<-ctx.Done()
	return nil, ctx.Err()
}

func verdictOf(t *testing.T, own *api.StatusResponse, statusAt statusFunc) *clusterHealth {
	s := pollCluster(t.Context(), own, statusAt)
	return assessHealth(s, s.servers(1900))
}

var situations = []struct {
	name             string
	size             uint32
	change           func(answers)
	level            healthLevel
	summary, command string
}{
	{"in order", 3, func(answers) {}, healthy, "Server 1 leads a cluster of 3. Writes survive the failure of 1 voter.", ""},
	{"alone", 1, func(answers) {}, healthy, "Server 1 leads a cluster of 1. The failure of any voter stops all writes.", ""},
	{"one of three is dead", 3, func(a answers) { a.kill(3) }, degraded, "Server 3 does not answer. One more failure stops all writes.", "driftless cluster replace 3=HOST:PORT"},
	{"one of five is dead", 5, func(a answers) { a.kill(2) }, degraded, "Server 2 does not answer. Writes survive the failure of 1 voter.", "driftless cluster replace 2=HOST:PORT"},
	{"two of five are dead", 5, func(a answers) { a.kill(2, 5) }, degraded, "Servers 2 and 5 do not answer. One more failure stops all writes.", "driftless cluster replace 2=HOST:PORT"},
	{"a learner is dead", 4, func(a answers) {
		a.each(func(s *api.StatusResponse) { s.Members[3].Part = api.Member_LEARNER })
		a.kill(4)
	}, degraded, "Server 4 does not answer. Writes survive the failure of 1 voter.", "driftless cluster replace 4=HOST:PORT"},
	{"dead under a leader of 0.6.0", 3, func(a answers) { a.kill(3); a.each(forgetHeard) }, degraded, "Server 3 does not answer. One more failure stops all writes.", "driftless cluster replace 3=HOST:PORT"},
	{"dead under a new leader", 3, func(a answers) { delete(a, 3); a[1].Members[2].Match = 0 }, degraded, "Server 3 does not answer. One more failure stops all writes.", "driftless cluster replace 3=HOST:PORT"},
	{"far behind", 3, func(a answers) { a[2].Applied -= 1313 }, degraded, "Server 2 is behind the leader. Writes survive the failure of 1 voter.", "driftless check disk DIRECTORY"},
	{"a moment behind", 3, func(a answers) { a[2].Applied -= 100 }, healthy, "Server 1 leads a cluster of 3. Writes survive the failure of 1 voter.", ""},
	{"hears no leader", 3, func(a answers) { loseLeader(a[2]) }, degraded, "Server 2 runs, but has no contact with the leader. One more failure stops all writes.", ""},
	{"is not heard", 3, func(a answers) { a[1].Members[1].Heard = new(false) }, degraded, "Server 2 runs, but has no contact with the leader. One more failure stops all writes.", ""},
	{"no majority", 3, func(a answers) { a.kill(1, 3); a.each(loseLeader) }, failing, "No majority: no writes. Only 1 of 3 voters answers.", "driftless cluster recover DIRECTORY"},
	{"half of four", 4, func(a answers) { a.kill(1, 3); a.each(loseLeader) }, failing, "No majority: no writes. Only 2 of 4 voters answer.", "driftless cluster recover DIRECTORY"},
	{"no peer links", 3, func(a answers) { a.each(loseLeader) }, failing, "No leader: no writes, although a majority answers.", ""},
	{"the leader has stepped down", 3, func(a answers) { loseLeader(a[1]) }, failing, "No leader: no writes, although a majority answers.", ""},
	{"data differs", 3, func(a answers) { a[2].Members[2].Differs = 9 }, failing, "Servers 2 and 3 do not all hold the same data.", "driftless cluster status"},
	{"restoring", 3, func(a answers) { a[1].Restoring = true }, failing, "A restore has not ended: clients are refused.", ""},
	{"a certificate expires", 3, func(a answers) { a[3].Warnings = []string{"soon"} }, degraded, "Server 3 reports a problem. Writes survive the failure of 1 voter.", ""},
	{"changing members", 3, func(a answers) { a[1].Settled = false }, healthy, "Server 1 leads a cluster of 3. A change of members is under way.", ""},
	{"below the warning", 3, func(a answers) { a[1].StoredBytes, a[1].QuotaBytes = 79, 100 }, healthy, "Server 1 leads a cluster of 3. Writes survive the failure of 1 voter.", ""},
	{"near the quota", 3, func(a answers) { a[1].StoredBytes, a[1].QuotaBytes = 80, 100 }, degraded, "The data takes 80 % of the quota or more. Writes survive the failure of 1 voter.", ""},
	{"at the quota", 3, func(a answers) { a[1].StoredBytes, a[1].QuotaBytes = 99, 100 }, failing, "The quota is used up: writes that exceed it are refused.", ""},
}

func TestAllServersThatAnswerComeToTheSameVerdict(t *testing.T) {
	for _, s := range situations {
		virtualtime.Test(t, func(t *testing.T) {
			all := inOrder(s.size)
			s.change(all)
			var first *clusterHealth
			for id, own := range all {
				v, command := verdictOf(t, own, all.statusAt), ""
				for _, f := range v.Findings {
					command += f.Command
				}
				if v.Level != s.level || v.Summary != s.summary || command != s.command {
					t.Errorf("%s: server %d says %s, %q, %q", s.name, id, v.Level, v.Summary, command)
				}
				if first != nil && !reflect.DeepEqual(v, first) {
					t.Errorf("%s: one server says %+v, another %+v", s.name, v, first)
				}
				first = v
			}
		})
	}
}

func TestAServerThatReachesNoClientPortDoesNotCallAWorkingClusterLost(t *testing.T) {
	all := inOrder(3)
	refuse := func(context.Context, string) (*api.StatusResponse, error) { return nil, errors.New("bad certificate") }
	v := verdictOf(t, all[1], refuse)
	if v.Summary != "Servers 2 and 3 take part, but do not answer this server. Writes survive the failure of 1 voter." || v.Servers[1].Problem != "bad certificate" {
		t.Errorf("the leader says %+v", v)
	}
	if v := verdictOf(t, all[2], refuse); v.Level != degraded || v.Servers[0].State != unreachable {
		t.Errorf("a follower says %+v", v)
	}
}

func TestAnotherServerAtAMembersAddressIsNotThatMember(t *testing.T) {
	for problem, change := range map[string]func(*api.StatusResponse){
		"empty data directory":                 func(a *api.StatusResponse) { a.Reset() },
		"server 3 of cluster 0000000000000008": func(a *api.StatusResponse) { a.Cluster, a.Term, a.Leader, a.Role = 8, 99, 3, "leader" },
		"server 3 of cluster 0000000000000007": func(a *api.StatusResponse) { a.Incarnation++ },
	} {
		all := inOrder(3)
		all[1].Members[2].Heard = new(false)
		change(all[3])
		if v := verdictOf(t, all[2], all.statusAt); v.Servers[0].State != leading || v.Servers[2].State != silent || !strings.Contains(v.Servers[2].Problem, problem) {
			t.Errorf("with %s: %+v", problem, v.Servers)
		}
	}
}

func TestAServerThatMissedChangesOfMembersLearnsThemFromTheOthers(t *testing.T) {
	all, stale := inOrder(4), inOrder(3)[3]
	loseLeader(stale)
	all.each(func(a *api.StatusResponse) { a.Members = append(a.Members[:2], a.Members[3]) })
	v := verdictOf(t, stale, all.statusAt)
	if v.Summary != "This server is not a member of the cluster." || len(v.Servers) != 3 || v.Servers[2].ID != 4 || v.Servers[2].State != following {
		t.Errorf("it says %+v", v)
	}
}

func TestWithoutAServiceOnlyTheLeaderCallsItsClusterHealthy(t *testing.T) {
	all := inOrder(3)
	if leader, follower := verdictOf(t, all[1], nil), verdictOf(t, all[2], nil); leader.Level != healthy || follower.Level != unknown {
		t.Errorf("the leader says %+v, and a follower %+v", leader, follower)
	}
	all[1].Members[1].Match = 5
	all.kill(3)
	if v := verdictOf(t, all[1], nil); v.Servers[1].State != behind || v.Servers[2].State != silent {
		t.Errorf("the leader says %+v", v)
	}
}

func TestASilenceIsDatedFromTheFirstMissingAnswer(t *testing.T) {
	var previous []serverView
	for i, step := range []struct {
		state   memberState
		since   int64
		earlier bool
	}{{silent, 0, true}, {silent, 0, true}, {following, 2, false}, {unreachable, 3, false}, {silent, 3, false}} {
		views := []serverView{{ID: 1, State: step.state}}
		setStateTimes(views, previous, time.Unix(int64(i), 0))
		if previous = views; views[0].Since.Unix() != step.since || views[0].Earlier != step.earlier {
			t.Errorf("step %d: %+v", i, views[0])
		}
	}
}

func TestAdviceProtectsWhatMayBeTheLastCopyOfTheData(t *testing.T) {
	for want, change := range map[string]func(answers){
		"keep this server's directory": func(a answers) { a.kill(1, 3); a.each(loseLeader) },
		"before you replace any":       func(a answers) { a[2].Members[2].Differs = 9 },
		"If it has lost its disk":      func(a answers) { a[2] = &api.StatusResponse{} },
	} {
		virtualtime.Test(t, func(t *testing.T) {
			all := inOrder(3)
			change(all)
			if advice := verdictOf(t, all[2], all.statusAt).Findings[0].Advice; !strings.Contains(advice, want) {
				t.Errorf("%q lacks %q", advice, want)
			}
		})
	}
}
