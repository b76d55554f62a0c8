package client

import (
	"context"
	"errors"
	"net"
	"sync/atomic"
	"testing"
	"time"
)

// silentMember returns one of two connected members. Further dials are counted, and have the given outcome.
func (f *fakeCluster) silentMember(outcome func(context.Context) (net.Conn, error)) (*server, *atomic.Int32) {
	f.start("a")
	f.start("b")
	w, dials := f.manualWatch("a", "b"), new(atomic.Int32)
	time.Sleep(time.Second)
	all := &w.client.servers
	all.mutex.Lock()
	defer all.mutex.Unlock()
	for _, s := range w.streams {
		_, _ = all.memberAt(s.to.address)
	}
	all.direct = func(ctx context.Context, _ string) (net.Conn, error) {
		dials.Add(1)
		return outcome(ctx)
	}
	return w.streams[0].to, dials
}

// acceptAnd returns a dial whose server reads the request, and then does something.
func acceptAnd(then func(net.Conn)) func(context.Context) (net.Conn, error) {
	return func(context.Context) (net.Conn, error) {
		near, far := net.Pipe()
		go func() {
			far.Read(make([]byte, 100))
			then(far)
		}()
		return near, nil
	}
}

func neverConnect(ctx context.Context) (net.Conn, error) {
	<-ctx.Done()
	return nil, ctx.Err()
}

func TestAClientStopsHoldingBackOnlyIfItsLivenessProbeGetsAReaction(t *testing.T) {
	for name, row := range map[string]struct {
		dial      func(context.Context) (net.Conn, error)
		holdsBack bool
	}{
		"a paused process":     {acceptAnd(func(net.Conn) {}), true},
		"a paused machine":     {neverConnect, true},
		"a server with TLS":    {acceptAnd(func(c net.Conn) { c.Close() }), false},
		"a server without TLS": {acceptAnd(func(c net.Conn) { c.Write([]byte("HTTP/1.1 400")) }), false},
		"a closed port":        {func(context.Context) (net.Conn, error) { return nil, errors.New("refused") }, false},
	} {
		runInVirtualTime(t, name, func(t *testing.T, f *fakeCluster) {
			member, _ := f.silentMember(row.dial)
			since := time.Now()
			member.probeLiveness(since)
			time.Sleep(time.Second)
			if got := member.holdsBack(since); got != row.holdsBack {
				t.Errorf("whether the client holds back: got %t, want %t", got, row.holdsBack)
			}
		})
	}
}

func TestEachSilenceGetsOneLivenessProbe(t *testing.T) {
	inVirtualTime(t, func(t *testing.T, f *fakeCluster) {
		member, dials := f.silentMember(neverConnect)
		for want := int32(1); want <= 2; want++ {
			for range 45 {
				time.Sleep(tickInterval)
				member.probeLiveness(time.Now())
			}
			if got := dials.Load(); got != want {
				t.Errorf("got %d probes, want %d", got, want)
			}
			statusOf(t.Context(), member.link(), nil)
		}
	})
}

func TestAServerThatAnswersWithinHalfASecondGetsNoLivenessProbe(t *testing.T) {
	inVirtualTime(t, func(t *testing.T, f *fakeCluster) {
		member, dials := f.silentMember(neverConnect)
		member.probeLiveness(time.Now())
		time.Sleep(500 * time.Millisecond)
		statusOf(t.Context(), member.link(), nil)
		time.Sleep(3 * time.Second)
		if got := dials.Load(); got != 0 {
			t.Errorf("got %d probes, want none", got)
		}
	})
}

func TestAProbeEndsWithItsContextEvenIfItsDialDoesNot(t *testing.T) {
	inVirtualTime(t, func(t *testing.T, f *fakeCluster) {
		member, _ := f.silentMember(func(context.Context) (net.Conn, error) { return neverConnect(f.ctx) })
		begun := time.Now()
		if reacts := member.reacts(f.withTimeout(time.Second)); reacts || time.Since(begun) != time.Second {
			t.Errorf("got %t after %v, want false when the context ends after 1s", reacts, time.Since(begun))
		}
	})
}

func TestALinkWithALateInquiryIsInDoubtOnlyBrieflyAndUntilItIsHeard(t *testing.T) {
	for _, row := range []struct {
		age           time.Duration
		isHeard, want bool
	}{{2 * time.Second, false, true}, {2 * time.Second, true, false}, {3 * time.Second, false, false}} {
		inVirtualTime(t, func(t *testing.T, f *fakeCluster) {
			member, _ := f.silentMember(neverConnect)
			member.link().lateAt.Store(new(time.Now()))
			if time.Sleep(row.age); row.isHeard {
				statusOf(t.Context(), member.link(), nil)
			}
			if got := member.link().isInDoubt(); got != row.want {
				t.Errorf("got %t, want %+v", got, row)
			}
		})
	}
}
