package client

import (
	"errors"
	"reflect"
	"strings"
	"testing"
	"testing/synctest"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"github.com/driftless-raft/driftless/api"
	"github.com/driftless-raft/driftless/internal/protocol"
)

// startOld starts a server of 0.6.0, in place of any other at the address. Its watches send one event.
func (f *fakeCluster) startOld(address string, cluster uint64) {
	if before := f.servers[address]; before != nil {
		before.stop()
		synctest.Wait()
	}
	s := f.start(address)
	s.old, s.cluster = true, cluster
	s.watch = func(stream api.KeyValue_WatchServer) error {
		stream.Send(&api.WatchResponse{Events: []*api.Event{{}}, Revision: 9})
		return serverError(protocol.TooSlow, 0)
	}
}

func expectRefusal(t *testing.T, err error, reason string) {
	t.Helper()
	if failure, is := errors.AsType[*Error](err); !is || failure.Reason != reason || failure.Unknown {
		t.Errorf("got %v, want %s", err, reason)
	}
}

// expectNone checks that no server has received certain kinds of requests.
func (f *fakeCluster) expectNone(kinds ...string) {
	f.t.Helper()
	for _, r := range f.received() {
		for _, kind := range kinds {
			if strings.HasSuffix(r.summary, kind) {
				f.t.Errorf("the servers received %q", r.summary)
			}
		}
	}
}

func TestAnOldServerOfAnotherClusterGetsNoRequest(t *testing.T) {
	inVirtualTime(t, func(t *testing.T, f *fakeCluster) {
		f.startOld("a", 9)
		c := f.clientWith(&Config{Servers: []string{"a"}, Cluster: 7})
		expectRefusal(t, errOf(c.Put(f.ctx, "key", nil)), protocol.WrongCluster)
		expectRefusal(t, errOf(c.Range(f.ctx, Range{Freshness: Stale(0)})), protocol.WrongCluster)
		expectRefusal(t, c.Cluster(f.ctx, func(s api.ClusterClient) error {
			return errOf(s.Transfer(f.ctx, &api.TransferRequest{}))
		}), protocol.WrongCluster)
		f.startOld("b", 7)
		f.put(f.clientWith(&Config{Servers: []string{"a", "b"}, Cluster: 7}))
		f.expectNone("a open_session", "a put", "a range", "a transfer")
	})
}

func TestAnOperatorsRequestDoesNotReachAnOldServerThatTookTheAddressAfterTheCheck(t *testing.T) {
	inVirtualTime(t, func(t *testing.T, f *fakeCluster) {
		f.startOld("a", 7)
		expectRefusal(t, f.clientWith(&Config{Servers: []string{"a"}, Cluster: 7}).Cluster(f.ctx, func(s api.ClusterClient) error {
			f.startOld("a", 9)
			return errOf(s.Transfer(f.ctx, &api.TransferRequest{}))
		}), protocol.WrongCluster)
		f.expectNone("transfer")
	})
}

func TestAnOperatorsRequestIsForwardedByTheServerThatWasChecked(t *testing.T) {
	inVirtualTime(t, func(t *testing.T, f *fakeCluster) {
		f.startOld("foreign", 9)
		f.start("a")
		c := f.clientWith(&Config{Servers: []string{"a", "foreign"}, Cluster: 7})
		f.serverOf(c, "a").connect(f.ctx)
		f.serverOf(c, "foreign").connect(f.ctx)
		leader := f.serverOf(c, "unreachable")
		leader.allowForwarding.Store(true)
		c.servers.search.leader = leader
		if err := c.Cluster(f.ctx, func(s api.ClusterClient) error { return errOf(s.Transfer(f.ctx, &api.TransferRequest{})) }); err != nil {
			t.Error(err)
		}
		f.expectNone("foreign transfer for unreachable")
	})
}

func TestAnOldServerThatIsAskedToForwardCountsOnceForItsCluster(t *testing.T) {
	inVirtualTime(t, func(t *testing.T, f *fakeCluster) {
		f.startOld("foreign", 9)
		c := f.client("foreign", "down", "stopped")
		c.servers.confirmCluster(7)
		f.serverOf(c, "down").allowForwarding.Store(true)
		f.serverOf(c, "foreign").connect(f.ctx)
		c.servers.search.leader = f.serverOf(c, "down")
		if _, err := c.Put(f.ctx, "key", nil); err == nil {
			t.Error("a put succeeds while no server of the cluster runs")
		}
	})
}

func TestAnOldServerWithoutAClusterIsAskedForItAgain(t *testing.T) {
	inVirtualTime(t, func(t *testing.T, f *fakeCluster) {
		f.startOld("a", 0)
		c := f.client("a")
		expectRefusal(t, errOf(c.Range(f.ctx, Range{})), protocol.NoCluster)
		f.servers["a"].cluster = 9
		if page, err := c.Range(f.ctx, Range{}); err != nil || page.Cluster != 9 {
			t.Errorf("got %+v, %v", page, err)
		}
	})
}

func TestRevisionsAreNotUsedAtOldServersOfTheNextCluster(t *testing.T) {
	inVirtualTime(t, func(t *testing.T, f *fakeCluster) {
		f.startOld("a", 7)
		c := f.client("a")
		f.put(c)
		page, _ := c.Range(f.ctx, Range{})
		if events, _ := collectEvents(c.WatchAfter(f.ctx, "", page)); len(events) != 1 || page.Cluster != 7 {
			t.Errorf("in cluster %d, the watch yields %v", page.Cluster, events)
		}
		f.startOld("a", 9)
		_, _, err := c.CompareAndSwap(f.ctx, "key", page.Revision, nil)
		expectRefusal(t, err, protocol.WrongCluster)
		f.expectNone("compare_and_swap")
		events, err := collectEvents(c.WatchAfter(f.ctx, "", page))
		if expectRefusal(t, err, protocol.Forgotten); len(events) != 0 {
			t.Errorf("the watch yields %v", events)
		}
		f.put(c)
	})
}

func TestAWatchOfOneKeyLeavesOutTheLongerKeysThatAnOldServerSends(t *testing.T) {
	inVirtualTime(t, func(t *testing.T, f *fakeCluster) {
		f.startOld("a", 7)
		f.servers["a"].watch = func(stream api.KeyValue_WatchServer) error {
			stream.Send(&api.WatchResponse{Revision: 4, Events: []*api.Event{
				{Item: &api.Item{Key: "job/10", Revision: 1}},
				{Item: &api.Item{Key: "job/1", Revision: 2}, More: true},
				{Item: &api.Item{Key: "job/11", Revision: 3}},
				{Item: &api.Item{Key: "job/1", Revision: 4}, Deleted: true},
			}})
			return serverError(protocol.TooSlow, 0)
		}
		got, _ := collectEvents(f.client("a").WatchKey(f.ctx, "job/1", 0))
		want := []Event{{Item: Item{Key: "job/1", Revision: 2}}, {Item: Item{Key: "job/1", Revision: 4}, Deleted: true}}
		if !reflect.DeepEqual(got, want) {
			t.Errorf("got %+v, want %+v", got, want)
		}
	})
}

func TestTheStoreCanBeUsedThroughAProxyThatRefusesTheStatus(t *testing.T) {
	// What gRPC makes of the HTTP codes 400, 401, 403, 404, 405 and 503.
	for _, code := range []codes.Code{codes.Internal, codes.Unauthenticated, codes.PermissionDenied, codes.Unimplemented, codes.Unknown, codes.Unavailable} {
		runInVirtualTime(t, code.String(), func(t *testing.T, f *fakeCluster) {
			f.startOld("a", 7)
			f.servers["a"].status = always(status.Error(code, "no route"))
			c := f.client("a")
			f.put(c)
			if events, err := collectEvents(c.Watch(f.ctx, "", 1)); len(events) != 1 {
				t.Errorf("the watch yields %v, %v", events, err)
			}
		})
	}
}

func TestAnOldServerIsCheckedThoughItsStatusFailsAtFirst(t *testing.T) {
	inVirtualTime(t, func(t *testing.T, f *fakeCluster) {
		f.startOld("a", 9)
		stopped := serverError(protocol.Stopped, retryPause)
		f.servers["a"].status = inSequence(stopped, stopped, status.Error(codes.Unavailable, ""))
		c := f.clientWith(&Config{Servers: []string{"a"}, Cluster: 7})
		expectRefusal(t, errOf(c.Put(f.ctx, "key", nil)), protocol.WrongCluster)
	})
}

func TestAServerThatIsUnavailableForAReasonIsNotTakenForAProxyWithoutAStatus(t *testing.T) {
	inVirtualTime(t, func(t *testing.T, f *fakeCluster) {
		stopped := status.Convert(serverError(protocol.Stopped, retryPause)).Proto()
		stopped.Code = int32(codes.Unavailable)
		f.start("a").status = always(status.ErrorProto(stopped))
		expectRefusal(t, withoutEffect(errOf(f.serverOf(f.client("a"), "a").direct().identify(f.ctx))), protocol.Stopped)
	})
}
