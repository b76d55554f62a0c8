package client

import (
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/driftless-raft/driftless/api"
	"github.com/driftless-raft/driftless/internal/protocol"
)

// manualWatch returns a watch without goroutines, with a connected stream at each address. The test gives it its news.
func (f *fakeCluster) manualWatch(addresses ...string) *watch {
	c := f.clientWith(&Config{Servers: addresses, Cluster: 7})
	w := &watch{client: c, request: &api.WatchRequest{}, timer: time.NewTimer(time.Hour)}
	for _, address := range addresses {
		s := &watchStream{to: f.serverOf(c, address), end: func() {}}
		if !s.to.connect(f.ctx) {
			f.t.Fatalf("got no connection to %s, want one", address)
		}
		s.via.Store(s.to.link())
		s.heardAt = time.Now()
		w.streams = append(w.streams, s)
	}
	return w
}

func TestASearchAsksEveryServerBeforeItAsksOneAgain(t *testing.T) {
	inVirtualTime(t, func(t *testing.T, _ *fakeCluster) {
		a, b := &server{address: "a"}, &server{address: "b"}
		search := changeSearch{begun: time.Now()}
		search.note(a, &Error{Reason: protocol.NoLeader}, true)
		if got, _ := search.next([]*server{a, b}, nil, false); got != b {
			t.Errorf("got %+v, want server b", got)
		}
	})
}

func TestASearchSoonAsksTheNextServerIfOneIsSilent(t *testing.T) {
	inVirtualTime(t, func(t *testing.T, f *fakeCluster) {
		f.scriptWatches("a", watchStep{nil, serverError(protocol.Forgotten, 0)})
		for _, address := range []string{"b", "c"} {
			f.start(address).watch = func(stream api.KeyValue_WatchServer) error {
				<-stream.Context().Done()
				return nil
			}
		}
		c := f.clientWith(&Config{Servers: []string{"a", "b", "c"}, Cluster: 7})
		collectEvents(c.Watch(f.withTimeout(time.Second), "", 5))
		var got []string
		for _, r := range f.received() {
			if strings.HasSuffix(r.summary, "watch") {
				got = append(got, strings.Fields(r.summary)[0])
			}
		}
		if want := []string{"0s", "10ms", "760ms"}; !slices.Equal(got, want) {
			t.Errorf("got streams after %v, want %v", got, want)
		}
	})
}

func TestAStreamThatOvertakesAnotherWithinAResponseYieldsJustTheNewChanges(t *testing.T) {
	inVirtualTime(t, func(t *testing.T, f *fakeCluster) {
		f.start("a")
		f.start("b")
		w := f.manualWatch("a", "b")
		var got []uint64
		w.yield = func(e Event, _ error) bool {
			got = append(got, e.Revision)
			return true
		}
		events := []*api.Event{{Item: &api.Item{Revision: 1}}, {Item: &api.Item{Revision: 2}}}
		w.deliver(watchNews{from: w.streams[0], response: &api.WatchResponse{Revision: 1, Events: events[:1]}})
		w.deliver(watchNews{from: w.streams[1], response: &api.WatchResponse{Revision: 2, Events: events}})
		if want := []uint64{1, 2}; !slices.Equal(got, want) {
			t.Errorf("got %v, want %v", got, want)
		}
	})
}

func TestWhileAllMembersAreSilentAWatchOpensASecondStreamButNoThird(t *testing.T) {
	for streams, want := range map[int]bool{1: false, 2: true} {
		inVirtualTime(t, func(t *testing.T, f *fakeCluster) {
			f.start("a")
			f.start("b")
			w := f.manualWatch("a", "b")
			w.client.servers.mutex.Lock()
			for _, s := range w.streams {
				s.to.isMember = true
				s.to.allowForwarding.Store(true)
			}
			w.client.servers.mutex.Unlock()
			w.streams = w.streams[:streams]
			time.Sleep(watchSilenceMax)
			if got := w.investigate(); got != want {
				t.Errorf("whether a watch with %d streams waits: got %t, want %t", streams, got, want)
			}
		})
	}
}

func TestALongPauseOfAWatchEndsWhenTheClusterIsSeenToServe(t *testing.T) {
	inVirtualTime(t, func(t *testing.T, f *fakeCluster) {
		f.start("a")
		w := f.manualWatch("a")
		w.pauses = backoff{paused: time.Minute}
		w.streamFailed(f.ctx, w.streams[0], errorOf(serverError(protocol.NoLeader, time.Millisecond)))
		w.client.servers.announceService()
		select {
		case <-w.served:
		case <-w.timer.C:
			t.Error("got the whole pause, want its end at once")
		}
	})
}

func TestALinkIsInDoubtOnceItsServerHasRefusedAWatchForLackOfALeader(t *testing.T) {
	inVirtualTime(t, func(t *testing.T, f *fakeCluster) {
		refusal := serverError(protocol.NoLeader, time.Millisecond)
		f.start("a").status = always(refusal)
		w := f.manualWatch("a")
		refused := w.streams[0]
		w.streamFailed(f.ctx, refused, errorOf(refusal))
		if !refused.to.link().isInDoubt() {
			t.Error("got a trusted link, want one in doubt")
		}
	})
}

func TestAClientThatOnlyWatchesChangesToTheSuccessorOfItsCluster(t *testing.T) {
	inVirtualTime(t, func(t *testing.T, f *fakeCluster) {
		f.scriptWatches("a", watchStep{nil, serverError(protocol.Forgotten, 0, protocol.ServerCluster, "9")})
		f.servers["a"].cluster = 9
		c := f.client("a")
		c.servers.confirmCluster(7)
		collectEvents(c.Watch(f.ctx, "", 5))
		if got := c.servers.cluster.Load(); got != 9 {
			t.Errorf("got cluster %d, want 9", got)
		}
	})
}

func TestAWatchWithOneAddressAsksAnotherMemberAsSoonAsItsStreamIsSilent(t *testing.T) {
	for name, c := range map[string]struct {
		heartbeat time.Duration
		want      []string
	}{
		"a frozen server":  {time.Hour, []string{"0s", "2s"}},
		"a healthy server": {protocol.WatchHeartbeat, []string{"0s"}},
	} {
		inVirtualTime(t, func(t *testing.T, f *fakeCluster) {
			a, b := f.start("a"), f.start("b")
			a.watch = func(stream api.KeyValue_WatchServer) error {
				for err := error(nil); err == nil; err = pause(stream.Context(), c.heartbeat) {
					stream.Send(&api.WatchResponse{Cluster: 7, Heartbeats: true})
				}
				return nil
			}
			a.leader, b.leader, b.watch = "b", "a", a.watch
			begun, ctx := time.Now(), f.withTimeout(3*time.Second)
			a.status = func(*api.Question) error {
				if time.Since(begun) > 0 {
					return pause(ctx, c.heartbeat)
				}
				return nil
			}
			collectEvents(f.clientWith(&Config{Servers: []string{"a"}, Cluster: 7}).Watch(ctx, "", 0))
			var got []string
			for _, r := range f.received() {
				if strings.HasSuffix(r.summary, "watch") {
					got = append(got, strings.Fields(r.summary)[0])
				}
			}
			if !slices.Equal(got, c.want) {
				t.Errorf("%s: got streams after %v, want %v", name, got, c.want)
			}
		})
	}
}

func TestAWatchWithAStreamAtEveryServerOpensAnotherOnlyWhereALinkHasServed(t *testing.T) {
	for _, want := range []string{"", "a", "b", "c"} {
		inVirtualTime(t, func(t *testing.T, f *fakeCluster) {
			for _, address := range []string{"a", "b", "c"} {
				f.start(address).watch = func(api.KeyValue_WatchServer) error { return nil }
			}
			w := f.manualWatch("a", "b", "c")
			last := w.streams[2]
			if time.Sleep(time.Second); want != "" {
				f.serverOf(w.client, want).link().servedAt.Store(new(time.Now()))
			}
			got, err := "", w.addStream(f.ctx)
			if newest := w.streams[len(w.streams)-1]; newest != last {
				got = newest.to.address
			}
			if got != want || err != nil {
				t.Errorf("got a new stream at %q and %v, want one at %q", got, err, want)
			}
		})
	}
}
