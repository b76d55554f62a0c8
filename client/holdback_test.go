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

func TestALateReactionWakesCallersOnlyIfTheOldConnectionsStaySilent(t *testing.T) {
	const reactionTime = 800 * time.Millisecond
	for name, hasResumed := range map[string]bool{"a server that resumes": true, "a slow server": false} {
		runInVirtualTime(t, name, func(t *testing.T, f *fakeCluster) {
			member, _ := f.silentMember(acceptAnd(func(c net.Conn) {
				time.Sleep(reactionTime)
				c.Close()
			}))
			awaited := member.servers.nextService()
			member.probeLiveness(time.Now())
			if time.Sleep(livenessDelay + 2*reactionTime - lateTime - time.Millisecond); hasResumed {
				statusOf(t.Context(), member.link(), nil)
			}
			time.Sleep(2 * time.Millisecond)
			if got := member.servers.nextService() != awaited; got == hasResumed {
				t.Errorf("whether callers were woken: got %t, want %t", got, !hasResumed)
			}
		})
	}
}

func TestTheReactionOfADistantServerCountsAtOnce(t *testing.T) {
	const roundTrip = 400 * time.Millisecond
	inVirtualTime(t, func(t *testing.T, f *fakeCluster) {
		member, _ := f.silentMember(func(ctx context.Context) (net.Conn, error) {
			time.Sleep(roundTrip)
			return acceptAnd(func(c net.Conn) {
				time.Sleep(roundTrip)
				c.Close()
			})(ctx)
		})
		begun := time.Now()
		if reacts := member.reacts(f.withTimeout(time.Minute)); !reacts || time.Since(begun) != 2*roundTrip {
			t.Errorf("got %t after %v, want true after %v", reacts, time.Since(begun), 2*roundTrip)
		}
	})
}

func TestOnlyAnOpenConnectionToAMemberSinceTheSilenceReplacesTheLivenessProbe(t *testing.T) {
	for name, row := range map[string]struct {
		openedAfter        time.Duration
		isMember, isClosed bool
		probes             int32
	}{
		"a handshake that waits":  {time.Millisecond, true, false, 0},
		"an older connection":     {-time.Millisecond, true, false, 1},
		"a closed connection":     {time.Millisecond, true, true, 1},
		"a balancer's connection": {time.Millisecond, false, false, 1},
	} {
		runInVirtualTime(t, name, func(t *testing.T, f *fakeCluster) {
			member, dials := f.silentMember(neverConnect)
			all, since := member.servers, time.Now()
			opened := &socket{openedAt: since.Add(row.openedAfter)}
			opened.isClosed.Store(row.isClosed)
			all.mutex.Lock()
			third, _ := all.atLocked("c")
			third.isMember = row.isMember
			third.link().socket.Store(opened)
			all.mutex.Unlock()
			member.probeLiveness(since)
			time.Sleep(time.Second)
			if got := dials.Load(); got != row.probes {
				t.Errorf("got %d probes, want %d", got, row.probes)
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

func TestALinkIsInDoubtWhileItIsSilentAndBrieflyAfterARefusal(t *testing.T) {
	for _, row := range []struct {
		refusalAge     time.Duration
		isSilent, want bool
	}{{suspicionTime - 1, false, true}, {suspicionTime, false, false}, {suspicionTime, true, true}} {
		inVirtualTime(t, func(t *testing.T, f *fakeCluster) {
			member, _ := f.silentMember(neverConnect)
			refusedAt := time.Now().Add(-row.refusalAge)
			member.link().refusals.Store(&refusals{refusedAt, refusedAt})
			member.link().socket.Load().isSilent.Store(row.isSilent)
			if got := member.link().isInDoubt(); got != row.want {
				t.Errorf("got %t, want %+v", got, row)
			}
		})
	}
}

func TestALinkFailsItsChecksUnlessItsVerdictIsTrusted(t *testing.T) {
	for verdict, want := range map[int32]bool{trusted: false, late: true, refusing: true} {
		l := new(link)
		l.socket.Store(new(socket))
		if l.verdict.Store(verdict); l.failsChecks() != want {
			t.Errorf("with the verdict %d: got %t, want %t", verdict, l.failsChecks(), want)
		}
	}
}

func TestAClientHoldsBackOnlyForALimitedTimeAndWithLinksToTwoMembers(t *testing.T) {
	for _, row := range []struct {
		timeLeft            time.Duration
		isOtherMember, want bool
	}{{1, true, true}, {0, true, false}, {1, false, false}} {
		inVirtualTime(t, func(t *testing.T, f *fakeCluster) {
			member, _ := f.silentMember(neverConnect)
			all, since := member.servers, time.Now()
			all.mutex.Lock()
			for _, known := range all.known {
				known.isMember = known == member || row.isOtherMember
			}
			all.mutex.Unlock()
			time.Sleep(all.holdBackTime - row.timeLeft)
			if got := member.holdsBack(since); got != row.want {
				t.Errorf("got %t, want %+v", got, row)
			}
		})
	}
}

func TestALivenessProbeKeepsToTheLimitOnConnections(t *testing.T) {
	for taken, want := range map[int]int32{spareBurst - 1: 1, spareBurst: 0} {
		inVirtualTime(t, func(t *testing.T, f *fakeCluster) {
			member, dials := f.silentMember(neverConnect)
			for range taken {
				member.spareBudget.take()
			}
			member.probeLiveness(time.Now())
			time.Sleep(time.Second)
			if got := dials.Load(); got != want {
				t.Errorf("after %d connections: got %d probes, want %d", taken, got, want)
			}
		})
	}
}

// A WaitGroup may panic if it gets a task while Close waits for it. This client has none, so any task would panic.
func TestAClosedClientStartsNoLivenessProbe(t *testing.T) {
	inVirtualTime(t, func(t *testing.T, f *fakeCluster) {
		member, _ := f.silentMember(neverConnect)
		ended, cancel := context.WithCancel(t.Context())
		cancel()
		closed := &server{servers: &servers{context: ended, known: []*server{member}}}
		if closed.probeLiveness(time.Now()); closed.servers.liveness.isPending {
			t.Error("got a pending probe, want none")
		}
	})
}

func TestThePausesBetweenSpareLinksAreLongerAtAMembersOwnAddress(t *testing.T) {
	for isMember, want := range map[bool][5]float64{true: {3, 6, 12, 12, 12}, false: {0.75, 0.75, 0.75, 1.5, 3}} {
		var pacing sparePacing
		var got [5]float64
		for i := range got {
			pacing.note(isMember)
			got[i] = pacing.pause.Seconds()
		}
		if got != want {
			t.Errorf("at a member (%t): got pauses of %v seconds, want %v", isMember, got, want)
		}
	}
}

func TestAWatchHoldsBackItsSecondStreamOnlyIfAnotherRequestIsWaiting(t *testing.T) {
	for _, row := range []struct{ hasRoute, hasStall, want bool }{
		{true, true, true}, {true, false, false}, {false, true, false},
	} {
		inVirtualTime(t, func(t *testing.T, f *fakeCluster) {
			member, _ := f.silentMember(neverConnect)
			stream := &watchStream{to: member, heardAt: time.Now()}
			if row.hasRoute {
				stream.via.Store(member.link())
			}
			if time.Sleep(watchSilenceMax); row.hasStall {
				member.servers.trouble.note(time.Now())
			}
			w := &watch{streams: []*watchStream{stream}}
			if got := w.investigate(); got != row.want {
				t.Errorf("got %t, want %+v", got, row)
			}
		})
	}
}

func TestAWatchWithAnUnservedStreamSoonLooksForAnother(t *testing.T) {
	inVirtualTime(t, func(t *testing.T, f *fakeCluster) {
		f.start("a")
		w := f.manualWatch("a")
		begun := time.Now()
		err := w.addStream(f.ctx)
		if got := (<-w.timer.C).Sub(begun); got != streamWait || err != nil {
			t.Errorf("got the next attempt after %v (%v), want it after %v", got, err, streamWait)
		}
	})
}
