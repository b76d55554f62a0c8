package formation

import (
	"cmp"
	"crypto/sha256"
	"fmt"
	"math/rand/v2"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/driftless-raft/driftless/api"
	"github.com/driftless-raft/driftless/internal/backupfile"
	"github.com/driftless-raft/driftless/internal/firststate"
)

const cluster = 7

var begun = NamedPlan("name", []uint32{1, 2, 3}, cluster)

// statusOf builds the status of the server with an ID from words. Server 1 has the client address c1, and the peer
// address p1.
func statusOf(id uint32, words string) *api.StatusResponse {
	s := &api.StatusResponse{Address: fmt.Sprint("p", id), Process: 1, NewestRelease: 2}
	for word := range strings.FieldsSeq(words) {
		switch name, value, _ := strings.Cut(word, "="); name {
		case "silent":
			return nil
		case "empty":
		case "starting":
			s.JustStarted = true
		case "dialled":
			s.DialledBy = []string{value}
		case "at":
			s.Address = value
		case "old":
			s.Core = "core"
		case "reports": // A server of 0.14.0 sends only the beginning of this report.
			s.FirstState = new(firststate.Report).Encode()
			if value == "0.14.0" {
				s.FirstState = s.FirstState[:len(s.FirstState)-1]
			}
		case "rules":
			s.Settings = map[string]string{"access": value}
		case "custom":
			s.Program = true
		case "joining":
			s.Cluster, s.Id, s.Incarnation = cluster, id, 1
		case "member":
			s.Cluster, s.Id, s.Incarnation, s.Last = cluster, id, begun.Members[id-1].Incarnation, 1
			for _, m := range begun.Members {
				s.Members = append(s.Members, &api.Member{
					Id: m.ID, Incarnation: m.Incarnation, Part: api.Member_VOTER,
					Address: fmt.Sprint("p", m.ID), ClientAddress: fmt.Sprint("c", m.ID),
				})
			}
		case "elected":
			s.Term++
		case "leads":
			s.Term, s.Leader, s.Commit = 1, id, 1
		case "follows":
			s.Term, s.Leader = 1, 1
		case "longer":
			s.Last++
		case "foreign":
			s.Cluster++
		case "replaced2":
			s.Members[1].Incarnation, s.Members[1].Part = 1, api.Member_LEARNER
		case "removed2":
			s.Members = slices.Delete(s.Members, 1, 2)
		case "moved2":
			s.Members[1].ClientAddress = "elsewhere"
		case "moved3":
			s.Members[2].ClientAddress = "elsewhere"
		default:
			panic(word)
		}
	}
	return s
}

// A situation is a row of a table. Its servers have answered twice, unless it has other rounds.
type situation struct {
	name    string
	intent  Intent // nil: that of the table
	servers string // the words of each, between commas
	change  func(*Observations)
	want    string // a pattern for the step
}

func expectSteps(t *testing.T, intent Intent, table []situation) {
	t.Helper()
	for _, row := range table {
		seen := Observations{Rounds: 1}
		for i, words := range strings.Split(row.servers, ",") {
			id := uint32(i + 1)
			seen.Servers = append(seen.Servers, Observed{Server: Server{id, fmt.Sprint("c", id)}, Status: statusOf(id, words)})
		}
		if seen.Cluster = seen.Servers[0].Status; row.change != nil {
			row.change(&seen)
		}
		if got := describe(Next(cmp.Or(row.intent, intent), seen)); !regexp.MustCompile("^" + row.want + "$").MatchString(got) {
			t.Errorf("%s: got %q, want %q", row.name, got, row.want)
		}
	}
}

func describe(step Step) string {
	var parts []string
	for _, r := range step.Requests {
		if r.Join != nil {
			parts = append(parts, fmt.Sprintf("%d joins %d through %s", r.Join.GetId(), r.Join.GetCluster(), r.Join.GetThrough()))
		} else {
			parts = append(parts, fmt.Sprintf("%d founds %d", r.Bootstrap.GetId(), r.Bootstrap.GetCluster()))
		}
	}
	switch step.Verdict {
	case Wait:
		return "wait: " + step.Reason.Error()
	case Refuse:
		return "refuse: " + step.Reason.Error()
	case Done:
		parts = []string{fmt.Sprintf("done with %d", step.Cluster)}
	case Act:
	}
	return strings.Join(append(parts, step.Warnings...), ", ")
}

func after(rounds int, elapsed time.Duration) func(*Observations) {
	return func(o *Observations) { o.Rounds, o.Elapsed = rounds, elapsed }
}

func dialerIs(words string) func(*Observations) {
	return func(o *Observations) { o.Dialers = map[string]*api.StatusResponse{"c3": statusOf(3, words)} }
}

func TestAClusterIsCreatedOnlyOnServersWithTheSameAccessRules(t *testing.T) {
	const lenient = "no cluster was created: the server at c2 could expose .*"
	late := after(40, 4*time.Second)
	for _, intent := range []Intent{
		Create{Plan: begun}, CreateOnce{Name: "name", Fresh: cluster}, Restore{Backup: &backupfile.Summary{}, Fresh: cluster},
	} {
		expectSteps(t, intent, []situation{
			{name: "the same", servers: "rules=a, rules=a, rules=a", want: "1 founds 7, 2 founds 7, 3 founds 7"},
			{name: "a change may be under way", servers: "rules=a, rules=b, rules=a", want: "wait: " + lenient},
			{name: "others", servers: "rules=a, rules=b, rules=a", change: late, want: "refuse: " + lenient + "different.*"},
			{name: "none", servers: "rules=a, empty, rules=a", change: late, want: "refuse: " + lenient + "no access rules.*"},
			{name: "only the last has any", servers: "empty, empty, rules=a", change: late, want: "refuse: .*at c1 could.*"},
		})
	}
	expectSteps(t, CreateOnce{Name: "name"}, []situation{
		{name: "an interrupted run", servers: "member rules=a, empty, rules=a", change: late, want: "refuse: " + lenient},
		{name: "a running cluster gets rules", servers: "member leads rules=a, member, member", change: late, want: "done with 7"},
	})
	expectSteps(t, FollowList{Plan: NamedPlan("name", []uint32{1}, cluster)}, []situation{
		{name: "a list with the same", servers: "rules=a, rules=a", want: "1 founds 7"},
		{name: "a list whose first has none", servers: "empty, rules=a", change: late, want: "wait: .*at c1 could.*"},
	})
}

func TestReleasesMayDifferOnlyOnceTheClusterExists(t *testing.T) {
	expectSteps(t, CreateOnce{Name: "name", Fresh: cluster}, []situation{
		{name: "this release", servers: "reports, reports, reports", want: "1 founds 7, 2 founds 7, 3 founds 7"},
		{name: "the previous one", servers: "reports=0.14.0, reports=0.14.0, reports=0.14.0", want: "1 founds 7, 2 founds 7, 3 founds 7"},
		{name: "both", servers: "reports, reports=0.14.0, reports", want: "refuse: .*servers 1 and 2 run different releases.*"},
		{name: "a rolling upgrade", servers: "member leads reports, member reports=0.14.0, member", want: "done with 7"},
	})
}

func TestAClusterIsCreatedOnlyOnServersThatNoOtherUses(t *testing.T) {
	claim := func(o *Observations) { o.Servers[0].Claim = &Claim{Cluster: 9, ID: 4} }
	expectSteps(t, Create{Plan: begun}, []situation{
		{name: "all are empty", servers: "empty, empty, empty", want: "1 founds 7, 2 founds 7, 3 founds 7"},
		{name: "after one round", servers: "empty, empty", change: after(0, 0), want: "wait: .*a second check.*"},
		{name: "one is silent", servers: "empty, silent", want: "refuse: .*server 2 does not answer.*"},
		{name: "one has a cluster", servers: "silent, member", want: "refuse: .*c2 belongs to cluster.*"},
		{name: "one is named twice", servers: "empty, empty at=p1", want: "refuse: .*the same server.*"},
		{name: "two kinds of machine", servers: "empty, custom", want: "refuse: .*custom state machine"},
		{name: "one is too old", servers: "empty, old", want: "refuse: .*c2 is too old: upgrade it to release .*"},
		{name: "the previous cluster lists one", servers: "empty", change: claim, want: "refuse: .*replace 4=c1'"},
		{name: "one has just started", servers: "empty, starting", want: "wait: .*c2 has just started.*"},
		{name: "the caller was frozen", servers: "starting", change: after(1, time.Hour), want: "wait: .*"},
		{name: "a long election timeout", servers: "starting", change: after(100, time.Hour), want: "1 founds 7"},
		{name: "a majority dials", servers: "dialled=c3", change: dialerIs("member"), want: "refuse: .*replace 1=c1.*"},
		{name: "a minority dials", servers: "dialled=c3, empty", change: dialerIs("member"), want: "1 founds 7, 2 .*"},
		{name: "a silent dialer", servers: "dialled=c3", want: "wait: .*another cluster takes.*"},
		{name: "it keeps dialling", servers: "dialled=c3", change: after(5, time.Minute), want: "refuse: .*"},
		{name: "an empty server at its address", servers: "dialled=c3", change: dialerIs("empty"), want: "wait: .*"},
	})
}

func TestARepeatedCreationContinuesWithoutRevivingAVote(t *testing.T) {
	const lost, elsewhere = "refuse: .*have lost their disks.*", "refuse: .*name the same servers again.*"
	const rest = "2 founds 7, 3 founds 7"
	expectSteps(t, CreateOnce{Name: "name", Fresh: 9}, []situation{
		{name: "all are empty", servers: "empty, empty, empty", want: "1 founds 9, 2 founds 9, 3 founds 9"},
		{name: "interrupted", servers: "member, empty, empty", want: rest},
		{name: "after one round", servers: "member, empty, member", change: after(0, 0), want: "wait: .*"},
		{name: "complete", servers: "member, member, member", want: "done with 7"},
		{name: "another name", intent: CreateOnce{Name: "other"}, servers: "member, empty, empty", want: "done with 7"},
		{name: "two clusters", servers: "member, empty, member foreign", want: "refuse: .*server 3 belongs to.*"},
		{name: "a disk is lost before an election", servers: "empty, member, member", want: "1 founds 7"},
		{name: "a disk is lost after one", servers: "empty, member, member elected", want: "1 joins 7 through c3"},
		{name: "an interrupted join", servers: "member leads, joining, member", want: "2 joins 7 through c1"},
		{name: "a learner", servers: "member leads replaced2, joining, member", want: "done with 7, server 2 has no vote.*"},
		{name: "only the last is left", servers: "empty, empty, member", want: lost},
		{name: "only the second is left", servers: "empty, member, empty", want: lost},
		{name: "one joins, and one is lost", servers: "member, joining, empty", want: lost},
		{name: "too early for a dial", servers: "member, starting, empty", want: "wait: .*"},
		{name: "only a minority has just started", servers: "member, member, starting", want: "3 founds 7"},
		{name: "a founder dials", servers: "member, dialled=c1, empty", want: rest},
		{name: "a later member dials", servers: "member, dialled=c4, empty", want: lost},
		{name: "another server is named", servers: "member, empty, at=other", want: elsewhere},
		{name: "two are swapped", servers: "member, at=p3 dialled=c1, at=p2 dialled=c1", want: elsewhere},
		{name: "peers have other names", servers: "member, at=x dialled=c1, at=y dialled=c1", want: rest},
	})
}

func TestNamedPlansAreThoseOfTheReleases(t *testing.T) {
	ids := []uint32{1, 2, 3}
	for cluster, seed := range map[uint64]string{7: "compose[1 2 3] 7"} {
		want := drawPlan(rand.New(rand.NewChaCha8(sha256.Sum256([]byte(seed)))), ids).Members
		if got := NamedPlan("compose", ids, cluster).Members; !slices.Equal(got, want) {
			t.Errorf("cluster %x: got %v, want %v", cluster, got, want)
		}
	}
}

func TestARecordedPlanIsHandedOutOnlyWhereItHasNotVoted(t *testing.T) {
	with := func(h Handover) Intent { return FollowRecord{Plan: begun, ID: 2, Handover: h, Through: "c3"} }
	expectSteps(t, nil, []situation{
		{name: "new", intent: with(Never), servers: "member elected, empty", want: "2 founds 7"},
		{name: "unrecorded", intent: with(Perhaps), servers: "member, empty", want: "2 founds 7"},
		{name: "it may have voted", intent: with(Perhaps), servers: "member elected, empty", want: "2 joins 7 through c1"},
		{name: "only the record is missing", intent: with(Perhaps), servers: "member, member", want: "done with 7"},
		{name: "its disk is lost", intent: with(Certainly), servers: "member, empty", want: "2 joins 0 through c3"},
		{name: "an interrupted join", intent: with(Certainly), servers: "member, joining", want: "2 joins 0 through c3"},
		{name: "a member", intent: with(Certainly), servers: "member, member", want: "done with 7"},
	})
}

func TestAServerOnAListNeitherCreatesNorJoinsWhileThereIsDoubt(t *testing.T) {
	const noLeader, foreign = "wait: no leader is known.*", "wait: .*not that of these members"
	first := FollowList{Plan: &Plan{Cluster: 9, Members: []InitialMember{{ID: 1, Incarnation: 1}}}}
	expectSteps(t, FollowList{Self: 1}, []situation{
		{name: "the first creates", intent: first, servers: "empty, empty, empty", want: "1 founds 9"},
		{name: "one is silent", intent: first, servers: "empty, silent", want: "wait: .*does not answer.*"},
		{name: "one is dialled", intent: first, servers: "empty, dialled=x", want: "wait: .*Config.Members"},
		{name: "one starts", intent: first, servers: "empty, starting", change: after(999, 0), want: "wait: .*started.*"},
		{name: "the others wait", servers: "empty, empty", want: "wait: the member at c1 has not created.*"},
		{name: "another machine", servers: "member leads custom, empty", want: "wait: .*another kind.*"},
		{name: "no leader", servers: "member, empty, empty", want: noLeader},
		{name: "alone with data", servers: "empty, member, empty", want: noLeader},
		{name: "a deposed leader", servers: "member leads, member elected elected", want: noLeader},
		{name: "another cluster", servers: "member leads foreign, member", want: foreign},
		{name: "a mistyped address", servers: "member leads moved2 moved3, empty, empty", want: foreign},
		{name: "half are listed", servers: "member leads moved3 removed2, empty, empty", want: foreign},
		{name: "it takes its old ID", servers: "member leads, empty, silent", want: "2 joins 7 through c1"},
		{name: "its ID is taken", servers: "member leads moved2, empty, empty", want: "5 joins 7 through c1"},
		{name: "it is the replacement", servers: "member leads, joining", want: "2 joins 7 through c1"},
		{name: "a learner", servers: "member leads replaced2, joining", want: "2 joins 7 through c1"},
		{name: "it was replaced", servers: "member leads replaced2, member", want: "refuse: this server was replaced.*"},
	})
}

func TestAMembersPlaceIsTakenOnlyWithPermissionAndInItsAbsence(t *testing.T) {
	add, replace := Admit{Server: Server{2, "new"}}, Admit{Server: Server{2, "new"}, Replace: true}
	const joins = "2 joins 7 through c1"
	expectSteps(t, nil, []situation{
		{name: "a free ID", intent: add, servers: "member leads", want: joins},
		{name: "a used ID", intent: add, servers: "member leads, silent", want: "refuse: there is a server 2.*"},
		{name: "repeated", intent: Admit{Server: Server{2, "c2"}}, servers: "member leads, joining", want: joins},
		{name: "a silent member", intent: replace, servers: "member leads, silent, member", want: joins},
		{name: "a live member", intent: replace, servers: "member leads, member", want: "refuse: server 2 is alive.*"},
		{name: "no such member", intent: replace, servers: "member leads", want: "refuse: .*no server 2 to replace.*"},
		{name: "nobody answers", intent: add, servers: "silent", want: "refuse: no server.*"},
	})
}

func TestAServerWithAnIdentityGivesUpOnlyOnCurrentInformation(t *testing.T) {
	const replaced = "refuse: this server was replaced.*"
	asked := func(words string) func(*Observations) {
		return func(o *Observations) { o.Cluster = statusOf(3, words) }
	}
	joining := statusOf(2, "joining")
	expectSteps(t, Rejoin{Own: statusOf(2, "member longer")}, []situation{
		{name: "a member", servers: "member leads", want: "done with 7"},
		{name: "removed", servers: "member leads removed2", want: "2 joins 7 through c1"},
		{name: "no leader", servers: "member removed2", want: "wait: no leader.*"},
		{name: "another cluster", servers: "member leads foreign", want: "wait: .*contacted belong to cluster.*"},
		{name: "the leader lists another", servers: "member leads replaced2", want: replaced},
		{name: "a follower does", change: asked("member follows replaced2 longer"), want: replaced},
		{name: "a follower that lags does", change: asked("member follows replaced2"), want: "wait: .*shorter log.*"},
		{name: "it may not replace", intent: Rejoin{Own: joining}, servers: "member leads", want: replaced},
		{name: "it may", intent: Rejoin{Own: joining, Replace: true}, servers: "member leads", want: "2 joins .*"},
	})
}
