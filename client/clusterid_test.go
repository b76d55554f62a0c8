package client

import (
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/driftless-raft/driftless/api"
	"github.com/driftless-raft/driftless/internal/protocol"
)

// unrelated is the only cluster in playRefusals that was not restored.
const unrelated = 5

// playRefusals runs steps, and returns what the client does after each refusal: wait, fail, or the cluster that it changes to.
//
//	a:9     server a refuses, and names cluster 9
//	a:BUSY  server a refuses with this reason
//	ok:7    a server of cluster 7 answers
//	3s      time passes
func playRefusals(f *fakeCluster, c *Client, steps string) string {
	var results []string
	for step := range strings.FieldsSeq(steps) {
		address, reason, isAnswer := strings.Cut(step, ":")
		cluster, err := strconv.ParseUint(reason, 10, 64)
		if err == nil {
			reason = protocol.WrongCluster
		}
		switch {
		case !isAnswer:
			duration, _ := time.ParseDuration(step)
			time.Sleep(duration)
		case address == "ok":
			c.servers.confirmCluster(cluster)
		default:
			restored := &api.StatusResponse{Cluster: cluster, Last: uint64(time.Now().UnixMicro())}
			if cluster == unrelated {
				restored.Last = 1
			}
			c.servers.mutex.Lock()
			c.servers.members.byCluster[cluster] = restored
			c.servers.mutex.Unlock()
			before, failure, result := c.servers.cluster.Load(), &Error{Reason: reason, cluster: cluster, retryDelay: time.Second}, "wait"
			if c.servers.handleClusterRefusal(f.serverOf(c, address), failure); failure.permanent() {
				result = "fail"
			}
			if now := c.servers.cluster.Load(); now != before {
				result = strconv.FormatUint(now, 10)
			}
			results = append(results, result)
		}
	}
	return strings.Join(results, " ")
}

func TestAClientGivesUpItsClusterOnlyWhenNoServerOfItIsLeft(t *testing.T) {
	for name, c := range map[string]struct {
		servers     string // the server "down" can't be reached
		configured  uint64
		steps, want string
	}{
		"all belong to another cluster":        {"a b", 0, "ok:7 a:9 a:9 b:9", "wait wait 9"},
		"all belong to an unrelated cluster":   {"a b", 0, "ok:7 a:5 b:5 a:5 b:5", "wait fail wait fail"},
		"one belongs to an unrelated cluster":  {"a down", 0, "ok:7 a:5 4s a:5", "wait wait"},
		"the configuration names the cluster":  {"a b", 7, "a:9 b:9 a:9 b:9", "wait fail wait fail"},
		"none has a cluster":                   {"a b", 0, "a:NO_CLUSTER b:NO_CLUSTER", "wait fail"},
		"none has a cluster any more":          {"a b", 0, "ok:7 a:NO_CLUSTER b:NO_CLUSTER", "wait wait"},
		"other refusals of a new client":       {"a", 0, "a:BUSY", "wait"},
		"other refusals of an old client":      {"a", 0, "ok:7 a:BUSY", "wait"},
		"a refusal names the own cluster":      {"a", 0, "ok:7 a:7", "wait"},
		"a late refusal after a change":        {"a b", 0, "a:9 b:NO_CLUSTER", "wait wait"},
		"the own cluster answers in between":   {"a b", 0, "ok:7 a:9 ok:7 b:9 a:9", "wait wait 9"},
		"the first cluster answers in between": {"a b", 7, "a:9 ok:7 b:9", "wait wait"},
		"another cluster answers in between":   {"a b", 0, "ok:7 a:9 ok:9 b:9", "wait 9"},
		"one was not asked for long":           {"a b", 7, "a:9 4s a:9", "wait wait"},
		"one is down for long":                 {"a down", 7, "a:9 3s a:9 1ns a:9", "wait wait fail"},
		"the time counts from the last answer": {"a down", 7, "a:9 ok:7 4s a:9", "wait wait"},
		"one is down, and none has a cluster":  {"a down", 0, "a:NO_CLUSTER 4s a:NO_CLUSTER", "wait fail"},
		"most belong to another cluster":       {"a b down", 0, "ok:7 a:9 b:9 4s a:9", "wait wait 9"},
		"half belong to another cluster":       {"a down", 0, "ok:7 a:9 4s a:9", "wait wait"},
		"a former member belongs to a third":   {"a b", 0, "ok:7 named:8 a:9 named:8 b:9", "wait wait wait 9"},
		"a minority belongs to a third":        {"a b c", 0, "ok:7 a:9 b:9 c:8", "wait wait 9"},
		"no other cluster has most":            {"a b c", 0, "ok:7 a:9 b:8 c:6", "wait wait wait"},
		"a minority is empty":                  {"a b c", 0, "ok:7 c:NO_CLUSTER a:9 b:9", "wait wait 9"},
		"most are empty":                       {"a b c", 0, "ok:7 a:NO_CLUSTER b:NO_CLUSTER c:9", "wait wait wait"},
		"only configured servers count":        {"a down", 0, "ok:7 a:9 named:9 4s a:9", "wait wait wait"},
	} {
		runInVirtualTime(t, name, func(t *testing.T, f *fakeCluster) {
			client := f.clientWith(&Config{Servers: strings.Fields(c.servers), Cluster: c.configured})
			if strings.Contains(c.servers, "down") {
				f.serverOf(client, "down").connect(f.ctx)
			}
			if got := playRefusals(f, client, c.steps); got != c.want {
				t.Errorf("after %q: got %q, want %q", c.steps, got, c.want)
			}
		})
	}
}

func TestReadsFollowAReplacedClusterUnlessItIsConfigured(t *testing.T) {
	for name, freshness := range map[string]Freshness{"linearizable": Linearizable, "stale": Stale(0)} {
		runInVirtualTime(t, name, func(t *testing.T, f *fakeCluster) {
			a := f.start("a")
			c := f.client("a")
			f.get(c)
			a.cluster = 0x19
			for range 2 {
				if _, _, err := c.Get(f.ctx, "key", freshness); err != nil {
					t.Error(err)
				}
			}
			var named []string
			for _, r := range f.received() {
				named = append(named, r.cluster)
			}
			if got, want := strings.Join(slices.Compact(named), " "), "0 7 25"; got != want {
				t.Errorf("the requests name the clusters %s, want %s", got, want)
			}
			_, _, err := f.clientWith(&Config{Servers: []string{"a"}, Cluster: 7}).Get(f.ctx, "key", freshness)
			expectFailure(t, err, protocol.WrongCluster, "wrong_cluster")
		})
	}
}

func TestAClientFollowsAnotherClusterOnlyIfNoUnlistedMemberOfItsOwnAnswers(t *testing.T) {
	for member, want := range map[string]uint64{"b": 7, "down": 9} {
		runInVirtualTime(t, member, func(t *testing.T, f *fakeCluster) {
			a := f.start("a")
			a.leader = member
			f.start("b")
			c := f.client("a")
			f.put(c)
			a.cluster = 9
			if f.put(c); c.servers.cluster.Load() != want {
				t.Errorf("the put went to cluster %d, want %d", c.servers.cluster.Load(), want)
			}
		})
	}
}

// If it were sent, a new leader could leave its outcome unknown, and the change could not be repeated in another session.
func TestASessionOfAReplacedClusterIsNotSentToTheNewOne(t *testing.T) {
	inVirtualTime(t, func(t *testing.T, f *fakeCluster) {
		a := f.start("a")
		c := f.client("a")
		f.put(c)
		a.cluster = 8
		f.get(c)
		f.received()
		f.put(c)
		f.expectRequests("0s a open_session, 0s a put")
	})
}
