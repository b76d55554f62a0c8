package service

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/driftless-raft/driftless/api"
	"github.com/driftless-raft/driftless/internal/harness/memcluster"
	"github.com/driftless-raft/driftless/raft"
	"github.com/driftless-raft/driftless/service/internal/keyrestore"
)

type watchStream = recordedStream[struct{}, api.WatchResponse]

func recordWatch(c *VirtualCluster, id raft.ID, request *api.WatchRequest, keepAlive bool) *watchStream {
	return recordStream(c, func(s *watchStream) error {
		return c.Services[id].cluster.host.watch(s.ctx, request, keepAlive, s.Send)
	})
}

// expectWatch checks the responses since the last check, each as its keys and its revision, and then the watch's outcome.
func expectWatch(c *VirtualCluster, s *watchStream, want string) {
	c.Helper()
	var got strings.Builder
	outcome := s.outcome()
	for _, response := range s.takeSent() {
		for _, event := range response.GetEvents() {
			got.WriteString(event.GetItem().GetKey())
		}
		fmt.Fprintf(&got, "@%d ", response.GetRevision())
	}
	if got.String()+outcome != want {
		c.Errorf("got %.200s%s, want %s", &got, outcome, want)
	}
}

// changeKeys changes one key for each letter in the store of server 1, all before a watcher looks.
func changeKeys(c *VirtualCluster, letters string, value []byte) {
	k := c.Services[1].cluster.host
	if err := k.server.Read(c.Ctx, raft.Stale, func() {
		for _, key := range letters {
			k.storeDirectly(string(key), value)
		}
	}); err != nil {
		c.Error(err)
	}
	synctest.Wait()
}

func withFourEvents(_ raft.ID, c *Config) { c.Events = 4 }

func TestAWatchBeginsOnlyAtARevisionOfThisStoreThatIsRemembered(t *testing.T) {
	WithCluster(t, 1, withFourEvents, func(c *VirtualCluster) {
		changeKeys(c, "abcdef", nil)
		for request, want := range map[*api.WatchRequest]string{
			{}: "@6 running",
			{After: new(uint64(2)), Cluster: memcluster.ID}: "cdef@6 running",
			{After: new(uint64(2)), Prefix: "d"}:            "d@6 running",
			{After: new(uint64(6))}:                         "@6 running",
			{After: new(uint64(1))}:                         "FORGOTTEN",
			{After: new(uint64(7))}:                         "FORGOTTEN",
			{After: new(uint64(6)), Cluster: 9}:             "FORGOTTEN",
		} {
			expectWatch(c, recordWatch(c, 1, request, false), want)
		}
		mustSucceed(c, c.Services[1].cluster.host.gate.Expect(&keyrestore.Record{Cluster: memcluster.ID, Items: 9}))
		expectWatch(c, recordWatch(c, 1, &api.WatchRequest{}, false), "RESTORING")
	})
}

func TestAWatchOfARevisionThatAFollowerLacksWaitsUntilItArrives(t *testing.T) {
	WithCluster(t, 3, nil, func(c *VirtualCluster) {
		leader, follower := c.Leader(), c.Follower()
		c.Cut(leader, follower)
		putKeys(c.T, c.Services[leader], "a")
		s := recordWatch(c, follower, &api.WatchRequest{After: new(uint64(1))}, false)
		expectWatch(c, s, "running")
		c.Network.Heal()
		expectWatch(c, s, "@1 running")
	})
}

// The cluster keeps its number, so only the revision shows that the watcher has seen changes which the store lacks.
func TestAWatchThatResumesAfterTheStoreWasRolledBackIsRefused(t *testing.T) {
	WithCluster(t, 1, shortLog, func(c *VirtualCluster) {
		putKeys(c.T, c.Services[c.Leader()], "a")
		c.Kill(1)
		copied := c.Disk(1).Copy()
		c.Start(1)
		putKeys(c.T, c.Services[c.Leader()], "b", "c")
		resume := &api.WatchRequest{After: new(uint64(3)), Cluster: memcluster.ID}
		expectWatch(c, recordWatch(c, 1, resume, false), "@3 running")
		c.Kill(1)
		c.Disk(1).RollBack(copied)
		c.Start(1)
		putKeys(c.T, c.Services[c.Leader()], "d")
		expectWatch(c, recordWatch(c, 1, resume, false), "FORGOTTEN")
	})
}

func TestAWatchEndsOnceItsServerHasLongBeenWithoutALeader(t *testing.T) {
	WithCluster(t, 2, nil, func(c *VirtualCluster) {
		id, resumed := c.Follower(), &api.WatchRequest{After: new(uint64)}
		old := recordWatch(c, id, &api.WatchRequest{}, false)
		time.Sleep(leaderSilenceMax + time.Second)
		expectWatch(c, old, "@0 running")
		expectWatch(c, recordWatch(c, id, &api.WatchRequest{}, false), "@0 running")
		c.Isolate(id)
		expectWatch(c, recordWatch(c, id, resumed, false), "@0 running") // it has just heard from the leader
		time.Sleep(2 * leaderSilenceMax)
		expectWatch(c, old, "NO_LEADER")
		expectWatch(c, recordWatch(c, id, resumed, false), "NO_LEADER")
		expectWatch(c, recordWatch(c, id, &api.WatchRequest{}, false), "NO_LEADER")
		gone, cancel := context.WithCancel(c.Ctx)
		cancel()
		if err := c.Services[id].cluster.host.checkLeader(gone); !errors.Is(err, context.Canceled) {
			c.Errorf("a watcher that is gone gets %v", err)
		}
	})
}

func TestAWatcherGetsTheRevisionAfterEach1000ChangesOfOtherKeys(t *testing.T) {
	WithCluster(t, 1, nil, func(c *VirtualCluster) {
		s := recordWatch(c, 1, &api.WatchRequest{Prefix: "a"}, false)
		for _, step := range []struct{ keys, want string }{
			{"", "@0 "}, {strings.Repeat("x", 999), ""}, {"x", "@1000 "}, {"x", ""}, {strings.Repeat("x", watchBatchEvents) + "a", "a@1514 "},
		} {
			changeKeys(c, step.keys, nil)
			expectWatch(c, s, step.want+"running")
		}
		c.Kill(1)
		expectWatch(c, s, "STOPPED")
	})
}

func TestAnIdleWatchIsKeptAliveAndCanBeResumedAfterItsLastChange(t *testing.T) {
	WithCluster(t, 1, withFourEvents, func(c *VirtualCluster) {
		s := recordWatch(c, 1, &api.WatchRequest{Prefix: "a"}, true)
		changeKeys(c, "a", nil)
		expectWatch(c, s, "@0 a@1 running")
		time.Sleep(leaderSilenceMax - time.Millisecond)
		changeKeys(c, "xxx", nil)
		changeKeys(c, "xxx", nil)
		expectWatch(c, s, "running")
		time.Sleep(time.Millisecond)
		expectWatch(c, s, "@7 running")
		expectWatch(c, recordWatch(c, 1, &api.WatchRequest{Prefix: "a", After: new(uint64(1))}, false), "@7 running")
		expectWatch(c, recordWatch(c, 1, &api.WatchRequest{Prefix: "a", After: new(uint64(0))}, false), "FORGOTTEN")
	})
}

func TestAResponseEndsWithTheChangeThatExceeds1MiB(t *testing.T) {
	WithCluster(t, 1, nil, func(c *VirtualCluster) {
		changeKeys(c, "a", make([]byte, pageBytes-len("a")))
		changeKeys(c, "bc", nil)
		expectWatch(c, recordWatch(c, 1, &api.WatchRequest{After: new(uint64)}, false), "ab@2 c@3 running")
		w := watcher{host: c.Services[1].cluster.host}
		if _, err := w.next(c.Ctx); err != nil || w.events[0].Value != nil {
			c.Errorf("%v; a watcher keeps %d bytes of a value that may be overwritten", err, len(w.events[0].Value))
		}
	})
}

func TestAWatchEndsIfItsChangesCantBeSent(t *testing.T) {
	WithCluster(t, 1, withFourEvents, func(c *VirtualCluster) {
		watch := func(stalled bool, sendErr error) *watchStream {
			return recordStream(c, func(s *watchStream) error {
				s.stalled, s.sendErr = stalled, sendErr
				return c.Services[1].cluster.host.Watch(&api.WatchRequest{}, s)
			})
		}
		broken, slow := watch(false, errors.New("broken")), watch(true, nil)
		changeKeys(c, "a", nil)
		expectWatch(c, broken, "@0 broken")
		changeKeys(c, "bcde", nil)
		time.Sleep(slowWatcherInterval)
		expectWatch(c, slow, "@0 running")
		last := watch(true, nil)
		changeKeys(c, "f", nil)
		time.Sleep(slowWatcherInterval)
		expectWatch(c, slow, "TOO_SLOW")
		c.Kill(1)
		time.Sleep(slowWatcherInterval)
		expectWatch(c, last, "@5 STOPPED")
	})
}
