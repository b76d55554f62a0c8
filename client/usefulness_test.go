package client

import (
	"context"
	"net"
	"slices"
	"testing"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/grpc/test/bufconn"

	"github.com/driftless-raft/driftless/api"
	"github.com/driftless-raft/driftless/internal/harness/virtualtime"
	"github.com/driftless-raft/driftless/internal/protocol"
)

func TestAServerWithNoStreamLeftForAProbeIsNotTakenForSilent(t *testing.T) {
	inVirtualTime(t, func(t *testing.T, f *fakeCluster) {
		fake := &fakeServer{fake: f, address: "a", listener: bufconn.Listen(16 << 10), watch: quietWatch}
		f.servers["a"] = fake
		narrow := grpc.NewServer(grpc.MaxConcurrentStreams(1))
		api.RegisterKeyValueServer(narrow, fake)
		go narrow.Serve(fake.listener)
		defer narrow.Stop()

		s := f.serverOf(f.client("a"), "a")
		ctx, cancel := context.WithCancel(f.ctx)
		defer cancel()
		if _, err := api.NewKeyValueClient(s.connection).Watch(ctx, &api.WatchRequest{}); err != nil {
			t.Fatal(err)
		}
		defer s.whileUseful(cancel)()
		time.Sleep(2 * uselessLooks * lookInterval)
		if err := ctx.Err(); err != nil {
			t.Errorf("got %v, want a watch that goes on", err)
		}
	})
}

func TestAConnectionIsGivenUpAfterTwoUselessSeconds(t *testing.T) {
	for name, c := range map[string]struct {
		each  look
		want  verdict
		after time.Duration
	}{
		"a silent one":                {look{canProbe: true}, closeIt, 2 * time.Second},
		"after one was closed":        {look{canProbe: true, silences: 1}, closeIt, 4 * time.Second},
		"behind a long request":       {look{canProbe: true, unansweredBytes: 1 << 20}, closeIt, 17750 * time.Millisecond},
		"after many were":             {look{canProbe: true, silences: 99}, closeIt, 16 * time.Second},
		"one without a leader":        {look{isHeard: true, lacksLeader: true}, replaceIt, 2 * time.Second},
		"a busy one":                  {look{isHeard: true, canProbe: true}, keepIt, time.Minute},
		"one that can't be asked yet": {look{}, keepIt, time.Minute},
	} {
		var u uselessness
		got, after := keepIt, time.Duration(0)
		for ; got == keepIt && after < time.Minute; after += lookInterval {
			got = u.judge(c.each)
		}
		if got != c.want || after != c.after {
			t.Errorf("%s: got %d after %v, want %d after %v", name, got, after, c.want, c.after)
		}
	}
}

func TestOnlyAPipelineOnThePresentConnectionAsksForMoreTime(t *testing.T) {
	for _, isRetired := range []bool{false, true} {
		p := &pipeline{waiting: map[uint64]*call{1: {}}, ticks: 2*confirmAfterTicks - 1, isRetired: isRetired}
		if _, _, got := p.tick(); got == isRetired {
			t.Errorf("retired %t: got %t, want %t", isRetired, got, !isRetired)
		}
	}
}

func TestAFewNewConnectionsWithoutALeaderAreReplacedAtOnce(t *testing.T) {
	var got []int
	for u := (uselessness{}); len(got) < hastyDialsMax+2; {
		if u.judge(look{isHeard: true, lacksLeader: true}) == replaceIt {
			got, u = append(got, u.looks), uselessness{replacedBefore: u.replacedBefore}
		}
	}
	if want := []int{uselessLooks, 1, 1, 1, 1, uselessLooks}; !slices.Equal(got, want) {
		t.Errorf("got replacements after %v looks, want %v", got, want)
	}
}

func TestOnlyAConnectionJustAfterASilenceMustGreetInHaste(t *testing.T) {
	for name, row := range map[string]struct {
		after          time.Duration
		greets, closed bool
	}{"silent": {closed: true}, "answering": {greets: true}, "later": {after: 3 * time.Second}} {
		virtualtime.Test(t, func(t *testing.T) {
			own, other := net.Pipe()
			c := &watchedConnection{Conn: own, watch: &connectionWatch{}}
			c.watch.silentFrom.Store(new(time.Now().Add(-row.after)))
			c.closeIfSilenceContinues()
			if row.greets {
				go other.Write([]byte{1})
				c.Read(make([]byte, 1))
			}
			time.Sleep(time.Second)
			if got := own.SetDeadline(time.Time{}) != nil; got != row.closed {
				t.Errorf("%s: got closed %t, want %t", name, got, row.closed)
			}
		})
	}
}

func TestARefusalForLackOfALeaderCountsAgainstItsConnection(t *testing.T) {
	for reason, want := range map[string]bool{protocol.NoLeader: true, protocol.Busy: false} {
		closed, cancel := context.WithCancel(t.Context())
		cancel() // Nothing then looks at the connection.
		asked, connection := &server{servers: &servers{context: closed}}, &watchedConnection{}
		asked.watch.present.Store(connection)
		asked.servers.attemptFailed(closed, asked, false, &Error{Reason: reason})
		if got := connection.lacksLeader.Load(); got != want {
			t.Errorf("%s: got %t, want %t", reason, got, want)
		}
	}
}
