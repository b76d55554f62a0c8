package client

import (
	"sync/atomic"
	"testing"
	"time"
)

func TestTheStalledServerIsNoNewLeaderUnderAnotherAddress(t *testing.T) {
	inVirtualTime(t, func(t *testing.T, f *fakeCluster) {
		f.start("b").leader = "c" // The leader's ID is 2.
		c := f.client("a", "b")
		for id, want := range map[uint32]string{2: "", 3: "c"} {
			waiting := stall{over: f.serverOf(c, "a").direct(), id: id}
			if got := waiting.askForLeader(f.ctx, f.serverOf(c, "b")).newLeader; got != want {
				t.Errorf("a stall at server %d: got the new leader %q, want %q", id, got, want)
			}
		}
	})
}

func TestOnlyAStreamThatIsServedAfterAResponseWasDueEndsTheWaitForIt(t *testing.T) {
	const due = time.Second
	for servedAfter, want := range map[time.Duration]bool{due - 1: false, due + 1: true} {
		inVirtualTime(t, func(t *testing.T, f *fakeCluster) {
			a := f.serverOf(f.client("a"), "a")
			a.isBalanced.Store(true)
			var hasEnded atomic.Bool
			defer stall{over: a.direct()}.endOnBetterWay(f.ctx, due, func(*Error) { hasEnded.Store(true) })()
			time.Sleep(servedAfter)
			a.link().servedAt.Store(new(time.Now()))
			time.Sleep(5 * time.Second)
			if got := hasEnded.Load(); got != want {
				t.Errorf("ended by a stream that was served after %v: got %t, want %t", servedAfter, got, want)
			}
		})
	}
}

func TestBehindABalancerAClusterThatStaysSlowSoonGetsEachWriteOnlyOnce(t *testing.T) {
	inVirtualTime(t, func(t *testing.T, f *fakeCluster) {
		f.ctx = f.withTimeout(time.Minute + 30*time.Second)
		a, c := f.start("a"), f.client("a")
		f.put(c)
		a.script = succeedAfter(4 * time.Second)
		f.serverOf(c, "a").isBalanced.Store(true)
		f.put(c)
		f.received()
		const writes = 5
		for range writes {
			f.put(c)
		}
		if got := len(f.received()); got != writes {
			t.Errorf("got %d requests, want %d", got, writes)
		}
	})
}

func TestTheSearchTakesOnlyTheFirstOfTwoNewWaysWithoutAPause(t *testing.T) {
	inVirtualTime(t, func(t *testing.T, f *fakeCluster) {
		c := f.client("a")
		var pauses [2]time.Duration
		for i := range pauses {
			asked, searching, _ := c.servers.leader(f.ctx)
			begun := time.Now()
			c.servers.attemptFailed(f.ctx, asked, searching, &Error{hasNewWay: true})
			pauses[i] = time.Since(begun)
		}
		if pauses[0] != 0 || pauses[1] == 0 {
			t.Errorf("got the pauses %v, want none and then some", pauses)
		}
	})
}

func TestAfterAStallTheSearchReturnsToABalancerUnlessItsLinkIsSilent(t *testing.T) {
	for isSilent, want := range map[bool]string{false: "a", true: "b"} {
		inVirtualTime(t, func(t *testing.T, f *fakeCluster) {
			c := f.client("a", "b")
			a, searching, _ := c.servers.leader(f.ctx)
			a.link().socket.Load().isSilent.Store(isSilent)
			c.servers.attemptFailed(f.ctx, a, searching, &Error{hasNewWay: true})
			if got := c.servers.candidate().address; got != want {
				t.Errorf("silent: %t: got %s, want %s", isSilent, got, want)
			}
		})
	}
}

func TestASlowLeaderBehindABalancerThatKeepsToItGetsAWriteOnlyOnce(t *testing.T) {
	inVirtualTime(t, func(t *testing.T, f *fakeCluster) {
		a := f.start("balancer")
		a.address = "a" // No member advertises the balancer's address.
		c := f.client("balancer")
		f.put(c)
		f.received()
		a.script = succeedAfter(8 * time.Second)
		f.put(c)
		f.expectRequests("0s a put")
	})
}
