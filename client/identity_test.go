package client

import (
	"testing"
	"testing/synctest"
	"time"
)

func TestALinkIsForeignOnlyWhileTheSocketThatNamedAnotherClusterIsOpen(t *testing.T) {
	inVirtualTime(t, func(t *testing.T, f *fakeCluster) {
		foreign := f.start("b")
		foreign.cluster = 9
		b := f.serverOf(f.clientWith(&Config{Servers: []string{"a"}, Cluster: 7}), "b")
		<-b.prepare()
		before := b.link().isForeign()
		foreign.stop()
		synctest.Wait()
		if after := b.link().isForeign(); !before || after {
			t.Errorf("foreign before and after its server stops: got %t and %t, want true and false", before, after)
		}
	})
}

func TestANewPipelineAssumesTheLastIdentityOnlyAtAMembersOwnAddress(t *testing.T) {
	inVirtualTime(t, func(t *testing.T, f *fakeCluster) {
		a, named := f.serverOf(f.client("a"), "a"), &identity{cluster: 7, id: 1, at: time.Now()}
		a.link().socket.Load().identity.Store(named)
		for isMembers, want := range map[bool]*identity{true: named, false: nil} {
			a.allowForwarding.Store(isMembers)
			if got := a.direct().recentIdentity(); got != want {
				t.Errorf("a member's own address: %t: got %+v, want %+v", isMembers, got, want)
			}
		}
	})
}

func TestAForwardedStatusSaysNothingAboutTheSocketThatCarriedIt(t *testing.T) {
	inVirtualTime(t, func(t *testing.T, f *fakeCluster) {
		f.start("a")
		c := f.client("a", "b")
		via := f.connectedServer(c, "a").link()
		if _, err := (route{f.serverOf(c, "b"), via}).probe(f.ctx); err != nil {
			t.Fatalf("got %v, want a status", err)
		}
		if got := via.socket.Load().identity.Load(); got != nil {
			t.Errorf("got the identity %+v, want none", got)
		}
	})
}

func TestALearnedAddressMayBeDialledAtOnceAfterItHasNamedTheClientsCluster(t *testing.T) {
	for cluster, want := range map[uint64]bool{7: true, 9: false} {
		inVirtualTime(t, func(t *testing.T, f *fakeCluster) {
			f.start("b").cluster = cluster
			b := f.serverOf(f.clientWith(&Config{Servers: []string{"a"}, Cluster: 7}), "b")
			<-b.prepare() // Its dial postpones the next one, and no time passes here.
			b.isNeeded.Store(false)
			if got := b.link().postponeDial() == nil; got != want {
				t.Errorf("may be dialled after it has named cluster %d: got %t, want %t", cluster, got, want)
			}
		})
	}
}

func TestAConnectedAddressOfTheClientsClusterIsEligibleOnlyWhileItIsAMembers(t *testing.T) {
	inVirtualTime(t, func(t *testing.T, f *fakeCluster) {
		f.start("b")
		c := f.clientWith(&Config{Servers: []string{"a"}, Cluster: 7})
		b := f.connectedServer(c, "b")
		c.servers.mutex.Lock()
		defer c.servers.mutex.Unlock()
		for isMember, want := range map[bool]rank{true: promising, false: notEligible} {
			b.isMember = isMember
			if got := rankOf(b.facts(nil)); got != want {
				t.Errorf("a member: %t: got rank %d, want %d", isMember, got, want)
			}
		}
	})
}
