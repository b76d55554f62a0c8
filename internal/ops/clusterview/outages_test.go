package clusterview

import (
	"fmt"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/driftless-raft/driftless/api"
	"github.com/driftless-raft/driftless/internal/harness/slow"
	"github.com/driftless-raft/driftless/internal/problems"
	"github.com/driftless-raft/driftless/internal/protocol"
)

// A condition is what has happened to one voter.
type condition string

const (
	up      condition = "up"
	slowly  condition = "slow"
	down    condition = "down"
	emptied condition = "emptied"
	hung    condition = "hung"
	full    condition = "full"
)

func (c condition) stores() bool  { return c == up || c == slowly }
func (c condition) answers() bool { return c != down && c != emptied }

// combinations returns each way to give a number of voters their conditions.
func combinations(voters int) (all [][]condition) {
	if voters == 0 {
		return [][]condition{nil}
	}
	for _, others := range combinations(voters - 1) {
		for _, c := range []condition{up, slowly, down, emptied, hung, full} {
			all = append(all, append(slices.Clone(others), c))
		}
	}
	return all
}

func listed(kind *problems.Kind, peer uint32) *api.Problem {
	return &api.Problem{Kind: kind.Name, Peer: peer, Text: kind.Text, Remedy: kind.Remedy}
}

// statusOfVoters returns the status of voters in some conditions. If the cluster has a leader, that is server 1.
func statusOfVoters(voters []condition, hasLeader, isSettled bool) *Status {
	all := inOrder(uint32(len(voters)))
	leader := all[1]
	var replies Replies
	for i, c := range voters {
		id := uint32(i + 1)
		reply := Reply{Address: fmt.Sprint(id), Given: true, Answer: all[id]}
		reply.Answer.Settled = isSettled
		if kind, has := map[condition]string{slowly: protocol.SlowDisk, hung: protocol.HungDisk, full: protocol.FullDisk}[c]; has {
			reply.Answer.Impairments = []*api.Impairment{{Kind: kind}}
		}
		switch leader.Members[i].Heard = new(c.answers()); c {
		case down:
			reply.Answer, reply.Problem = nil, "connection refused"
		case emptied:
			reply.Answer = &api.StatusResponse{}
		case hung, full:
			reply.Answer.Members[i].Stalled = true
			if hasLeader && id != 1 {
				leader.Members[i].Stalled = true
				leader.Problems = append(leader.Problems, listed(problems.StalledReplication, id))
			}
		}
		replies = append(replies, reply)
	}
	if !hasLeader {
		all.each(loseLeader)
	}
	return replies.StatusFrom(Viewpoint{})
}

func count(voters []condition, holds func(condition) bool) int {
	return len(slices.DeleteFunc(slices.Clone(voters), func(c condition) bool { return !holds(c) }))
}

// forEachCluster checks the status of each cluster of up to votersMax voters in which some member answers.
func forEachCluster(votersMax int, check func(name string, voters []condition, status *Status)) {
	for size := 1; size <= votersMax; size++ {
		for _, voters := range combinations(size) {
			answering := count(voters, condition.answers)
			for _, isSettled := range []bool{true, false} {
				name := fmt.Sprintf("%v, settled: %t", voters, isSettled)
				if answering > 0 {
					check(name+", no leader", voters, statusOfVoters(voters, false, isSettled))
				}
				if answering > size/2 && voters[0].answers() {
					check(name+", server 1 leads", voters, statusOfVoters(voters, true, isSettled))
				}
			}
		}
	}
}

// namesToStart matches the advice to start the server with an ID, also within a list.
func namesToStart(id int) string { return fmt.Sprintf(`[^e]start servers? (\d, )*%d`, id) }

func TestDuringAnOutageTheStatusNamesTheRepairOfEveryVoter(t *testing.T) {
	var repairs [5]map[condition]*regexp.Regexp
	for i := range repairs {
		repairs[i] = map[condition]*regexp.Regexp{
			down:    regexp.MustCompile(`Start each silent server|` + namesToStart(i+1)),
			emptied: regexp.MustCompile(`Check that the volume is mounted`),
			hung:    regexp.MustCompile(`Check the volume and the kernel log`),
			full:    regexp.MustCompile(`Free space`),
		}
	}
	forEachCluster(slow.Pick(3, 5), func(name string, voters []condition, status *Status) {
		works := status.Leader != 0 && count(voters, condition.stores) > len(voters)/2
		if level, _ := status.Health(); status.CanWrite() != works || (level == Failing) == works {
			t.Fatalf("%s: got the level %s and CanWrite %t, want CanWrite %t", name, level, status.CanWrite(), works)
		}
		advice := strings.Join(status.Warnings, "\n")
		for i, c := range voters {
			if want := repairs[i][c]; want != nil && !want.MatchString(advice) {
				t.Fatalf("%s: got\n%s\nwant %q for server %d", name, advice, want, i+1)
			}
		}
	})
}

func TestTheStatusNeverAdvisesToStartAServerThatAnswers(t *testing.T) {
	var starts [5]*regexp.Regexp
	for i := range starts {
		starts[i] = regexp.MustCompile(namesToStart(i + 1))
	}
	forEachCluster(slow.Pick(3, 5), func(name string, voters []condition, status *Status) {
		advice := strings.Join(status.Warnings, "\n")
		for i, c := range voters {
			if c.answers() && starts[i].MatchString(advice) {
				t.Fatalf("%s: got\n%s\nwant no advice to start server %d", name, advice, i+1)
			}
		}
	})
}

// Any two findings can appear together, so no advice may forbid what another finding could ask for.
func TestAdviceForbidsOnlyToStopAHealthyServer(t *testing.T) {
	prohibition := regexp.MustCompile(`(?i)\b((re)?start|stop) (no|none)\b[^.]*|\b(don't|do not|never) ((re)?start|stop)[^.]*`)
	advice := map[string]bool{}
	for _, kind := range problems.Kinds {
		advice[kind.Remedy] = true
	}
	forEachCluster(slow.Pick(3, 5), func(_ string, _ []condition, status *Status) {
		for _, f := range status.Findings {
			advice[f.Advice] = true
		}
	})
	for text := range advice {
		for _, got := range prohibition.FindAllString(text, -1) {
			if want := "stop no healthy server"; !strings.HasPrefix(strings.ToLower(got), want) {
				t.Errorf("got %q, want no other prohibition than %q", got, want)
			}
		}
	}
}

func TestTheLinkIsSuspectedOnlyIfNoDiskExplainsThatAPeerStoresNothing(t *testing.T) {
	for _, c := range []condition{full, hung} {
		if got := strings.Join(statusOfVoters([]condition{up, c, c}, true, true).Warnings, "\n"); strings.Contains(got, "MTU") {
			t.Errorf("with %s disks: got\n%s\nwant no advice about the MTU", c, got)
		}
	}
	all := inOrder(3)
	all[2].Impairments = []*api.Impairment{{Kind: protocol.FullDisk}}
	all[1].Problems = []*api.Problem{listed(problems.StalledReplication, 3)}
	status := Poll(t.Context(), Query{Own: all[1], AskMember: all.statusAt}).StatusFrom(Viewpoint{})
	if got := strings.Join(status.Warnings, "\n"); !strings.Contains(got, "MTU") {
		t.Errorf("with the full disk of another server: got\n%s\nwant advice about the MTU", got)
	}
}
