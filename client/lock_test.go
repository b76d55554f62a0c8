package client

import (
	"context"
	"errors"
	"strings"
	"testing"
	"time"

	"github.com/driftless-raft/driftless/api"
	"github.com/driftless-raft/driftless/internal/protocol"
)

// quietWatch serves a watch whose keys never change.
func quietWatch(stream api.KeyValue_WatchServer) error {
	<-stream.Context().Done()
	return nil
}

// countReceived returns how many of the requests since the last look are of a kind, and how many are not.
func (f *fakeCluster) countReceived(kind string) (matching, others int) {
	requests := f.received()
	for _, r := range requests {
		if strings.HasSuffix(r.summary, " "+kind) {
			matching++
		}
	}
	return matching, len(requests) - matching
}

// hold returns a lock of ten seconds, as if it had just been acquired. The servers have its key at revision 3.
func (f *fakeCluster) hold(c *Client, token, cluster uint64) *Lock {
	l := &Lock{client: c, name: "key", token: token, ttl: 10 * time.Second, cluster: cluster}
	if err := l.start(thisMoment()); err != nil {
		f.t.Fatal(err)
	}
	return l
}

func TestALockThatWouldNeverExpireIsRefusedBeforeAnyRequest(t *testing.T) {
	inVirtualTime(t, func(t *testing.T, f *fakeCluster) {
		f.start("a").watch = quietWatch
		c := f.client("a")
		for _, ttl := range []time.Duration{0, Forever} {
			_, err := c.Lock(f.ctx, "key", nil, ttl)
			expectFailure(t, err, protocol.BadRequest, "a lock needs a time to live")
			_, err = c.TryLock(f.ctx, "key", nil, ttl)
			expectFailure(t, err, protocol.BadRequest, "a lock needs a time to live")
		}
		f.expectRequests("")
	})
}

// Close would not wait for such an attempt, which could then leave its key behind.
func TestAClientThatIsClosingBeginsNoAcquisition(t *testing.T) {
	inVirtualTime(t, func(t *testing.T, f *fakeCluster) {
		c := f.client("a")
		c.acquisitions.end()
		if c.acquisitions.begin() {
			c.acquisitions.open.Done()
			t.Error("got an acquisition, want none")
		}
		if _, err := c.TryLock(f.ctx, "key", nil, time.Hour); !errors.Is(err, ErrClosed) {
			t.Errorf("got %v, want %v", err, ErrClosed)
		}
	})
}

func TestAClosedClientHandsOutNoLockThatItCannotRenew(t *testing.T) {
	inVirtualTime(t, func(t *testing.T, f *fakeCluster) {
		l := &Lock{client: f.client("a"), name: "key", token: 3, ttl: time.Hour}
		l.client.Close()
		if err := l.start(thisMoment()); !errors.Is(err, ErrClosed) || !errorOf(err).Unknown {
			t.Errorf("got %v, want %v with an unknown outcome", err, ErrClosed)
		}
	})
}

func TestAHolderThatMayNotRenewTriesEachSecondUntilItsLockIsLost(t *testing.T) {
	inVirtualTime(t, func(t *testing.T, f *fakeCluster) {
		s, c := f.start("a"), f.client("a")
		s.watch, s.script = quietWatch, func(q *api.Question) error {
			if q.GetRenew() != nil {
				return serverError(protocol.NotAllowed, 0)
			}
			return nil
		}
		f.put(c)
		begun := time.Now()
		<-f.hold(c, 3, 7).Context().Done()
		if renewals, _ := f.countReceived("renew"); renewals != 4 || time.Since(begun) != 6*time.Second {
			t.Errorf("got %d renewals in %v, want 4 in 6s", renewals, time.Since(begun))
		}
	})
}

func TestAHolderWhoseWatchFailsLearnsOfALossByReadingItsKey(t *testing.T) {
	for name, c := range map[string]struct {
		token, cluster uint64
		want           error
	}{
		"its own key":      {3, 7, nil},
		"another revision": {2, 7, ErrLockLost},
		"another cluster":  {3, 6, ErrLockLost},
	} {
		runInVirtualTime(t, name, func(t *testing.T, f *fakeCluster) {
			f.start("a").watch = func(api.KeyValue_WatchServer) error { return serverError(protocol.Forgotten, 0) }
			l := f.hold(f.client("a"), c.token, c.cluster)
			defer l.client.Close()
			time.Sleep(time.Second) // The first renewal is not due yet.
			if got := context.Cause(l.Context()); !errors.Is(got, c.want) {
				t.Errorf("got %v, want %v", got, c.want)
			}
		})
	}
}

// Like some proxies, a fakeServer has no queues.
func TestAWaiterWithoutAQueueHasItsTurnOnceTheKeyIsMissing(t *testing.T) {
	for key, want := range map[string]time.Duration{"free": 0, "key": time.Second} {
		runInVirtualTime(t, key, func(t *testing.T, f *fakeCluster) {
			f.start("a").watch = func(stream api.KeyValue_WatchServer) error {
				time.Sleep(time.Second)
				deleted := &api.Event{Item: &api.Item{Key: key, Revision: 9}, Deleted: true}
				return stream.Send(&api.WatchResponse{Cluster: 7, Revision: 9, Events: []*api.Event{deleted}})
			}
			w, begun := lockWaiter{client: f.client("a"), name: key, mayQueue: true}, time.Now()
			if err := w.awaitTurn(f.ctx); err != nil || time.Since(begun) != want {
				t.Errorf("got %v after %v, want a turn after %v", err, time.Since(begun), want)
			}
		})
	}
}

// The remaining streams are needed for requests, among them the renewals of locks.
func TestAWaiterBeyondTheLimitOfStreamsOnlyPolls(t *testing.T) {
	inVirtualTime(t, func(t *testing.T, f *fakeCluster) {
		f.start("a").watch = quietWatch
		c := f.client("a")
		c.queued.Store(lockStreamsMax)
		_, err := c.Lock(f.ctx, "key", nil, time.Hour)
		if reads, others := f.countReceived("range"); reads < 2 || others != 0 {
			t.Errorf("got %d reads and %d other requests (%v), want several reads and nothing else", reads, others, err)
		}
	})
}
