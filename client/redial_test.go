package client

import (
	"context"
	"errors"
	"net"
	"testing"
	"time"
)

func TestOnlyASpareLinkThatHasTimedOutRedialsWithinTheBudget(t *testing.T) {
	const dials = 30
	for name, row := range map[string]struct {
		isSpare, isAnswered bool
		lasts               time.Duration
		want                int
	}{
		"a silent spare link":              {true, false, 2 * time.Second, 1 + 7 + 56/5},
		"a spare link that is closed soon": {true, false, time.Second, dials},
		"a spare link that is answered":    {true, true, 2 * time.Second, dials},
		"the present link":                 {false, false, 2 * time.Second, dials},
	} {
		runInVirtualTime(t, name, func(t *testing.T, f *fakeCluster) {
			l := f.serverOf(f.client("a"), "a").link()
			if row.isSpare {
				l, _ = l.server.newLink()
			}
			l.dialer = func(context.Context, string) (net.Conn, error) {
				near, far := net.Pipe()
				go far.Write([]byte{0})
				return near, nil
			}
			got := 0
			for range dials {
				connection, err := l.dial(t.Context(), "a")
				if time.Sleep(row.lasts); err != nil {
					continue
				}
				if got++; row.isAnswered {
					connection.Read(make([]byte, 1))
				}
				connection.Close()
			}
			if got != row.want {
				t.Errorf("got %d connections, want %d", got, row.want)
			}
		})
	}
}

// Otherwise a server that freezes again and again would get more handshakes than the manual promises.
func TestTheRedialsOfThePresentLinkLeaveLessForSpareLinks(t *testing.T) {
	inVirtualTime(t, func(t *testing.T, f *fakeCluster) {
		present := f.serverOf(f.client("a"), "a").link()
		redial := func(times int) (spares int) {
			for range times {
				present.socket.Load().hasTimedOut.Store(true)
				if !present.takeRedial() {
					t.Error("the present link may not dial")
				}
			}
			for present.server.spareBudget.take() {
				spares++
			}
			return spares
		}
		if got, want := redial(3), spareBurst-3; got != want {
			t.Errorf("got %d spare links, want %d", got, want)
		}
		redial(1000)
		if time.Sleep(2 * spareInterval); !present.server.spareBudget.take() {
			t.Error("got no spare link soon after a long fault, want one")
		}
	})
}

func TestRefusedRedialsAfterOneTimeoutDoNotUseUpTheBudget(t *testing.T) {
	inVirtualTime(t, func(t *testing.T, f *fakeCluster) {
		spare, _ := f.serverOf(f.client("a"), "a").newLink()
		spare.socket.Load().hasTimedOut.Store(true)
		got, want := 0, 2*spareBurst
		spare.dialer = func(context.Context, string) (net.Conn, error) {
			got++
			return nil, errors.New("refused")
		}
		for range want {
			spare.dial(t.Context(), "a")
			time.Sleep(lateTime) // A spare link spaces out its redials.
		}
		if got != want {
			t.Errorf("got %d dials, want %d", got, want)
		}
	})
}

// gRPC dials such a link by itself, so spare links would only add to the load.
func TestALinkThatHasNeverConnectedIsNotExamined(t *testing.T) {
	inVirtualTime(t, func(t *testing.T, f *fakeCluster) {
		unreached := f.serverOf(f.client("a"), "a")
		if unreached.suspect(time.Now()); unreached.isExamined.Load() {
			t.Error("got an examination, want none")
		}
	})
}
