package client

import (
	"context"
	"fmt"
	"strings"
	"testing"
	"time"

	"google.golang.org/genproto/googleapis/rpc/errdetails"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"github.com/driftless-raft/driftless/api"
	"github.com/driftless-raft/driftless/internal/protocol"
)

func TestARequestIsRepeatedOnlyIfThatCanHelp(t *testing.T) {
	const once, twice = "0s a status, 0s a transfer", "0s a status, 0s a transfer, 10ms a status, 10ms a transfer"
	for name, c := range map[string]struct {
		err      error
		requests string
	}{
		"a refusal with a delay":    {serverError(protocol.NoLeader, time.Millisecond), twice},
		"a refusal without a delay": {serverError(protocol.BadRequest, 0), once},
		"an unknown outcome":        {serverError(protocol.OutcomeUnknown, 0), twice},
		"a server without cluster":  {serverError(protocol.NoCluster, 0), twice},
		"a server of another one":   {serverError(protocol.WrongCluster, 0), twice},
		"a broken connection":       {status.Error(codes.Unavailable, ""), twice},
		"another kind of server":    {status.Error(codes.Unimplemented, ""), once},
	} {
		runInVirtualTime(t, name, func(t *testing.T, f *fakeCluster) {
			f.start("a").script = inSequence(c.err)
			err := f.clientWith(&Config{Servers: []string{"a"}, Cluster: 7}).Cluster(f.ctx, func(service api.ClusterClient) error {
				return errOf(service.Transfer(f.ctx, &api.TransferRequest{}))
			})
			if f.expectRequests(c.requests); (err == nil) != (c.requests == twice) {
				t.Errorf("got %v", err)
			}
		})
	}
}

func TestACallIsRepeatedIfAMemberLostTheAnswerToTheStatusBeforeIt(t *testing.T) {
	for name, call := range map[string]func(*fakeCluster, *Client){
		"a put": (*fakeCluster).put,
		"a get": (*fakeCluster).get,
		"a transfer": func(f *fakeCluster, c *Client) {
			if err := c.Cluster(f.ctx, func(service api.ClusterClient) error { return errOf(service.Transfer(f.ctx, &api.TransferRequest{})) }); err != nil {
				f.t.Error(err)
			}
		},
	} {
		runInVirtualTime(t, name, func(_ *testing.T, f *fakeCluster) {
			f.start("a").status = inSequence(serverError(protocol.OutcomeUnknown, 0))
			call(f, f.clientWith(&Config{Servers: []string{"a"}, Cluster: 7}))
		})
	}
}

func TestAnOverloadedLeaderIsAskedAgainAfterGrowingPauses(t *testing.T) {
	for reason, refusals := range map[string]int{protocol.Busy: 9, protocol.ChangePending: 9, protocol.LogFull: 4} {
		runInVirtualTime(t, reason, func(t *testing.T, f *fakeCluster) {
			var times []time.Time
			_, err := f.client("a", "b").retryAtLeader(f.ctx, func(s *server) (*api.Answer, error) {
				if times = append(times, time.Now()); s.address != "a" || len(times) > refusals {
					return nil, nil
				}
				return nil, serverError(reason, time.Millisecond)
			})
			if err != nil || len(times) != refusals+1 {
				t.Fatalf("%d attempts at the leader: %v", len(times), err)
			}
			first, last := times[1].Sub(times[0]), times[refusals].Sub(times[refusals-1])
			if last < 2*first || last > time.Second {
				t.Errorf("got pauses from %v to %v, want them to grow, up to a second", first, last)
			}
		})
	}
}

func TestAChangeFailsWhenTheLogStaysFullForASecond(t *testing.T) {
	type refusal struct {
		at     time.Duration
		reason string
	}
	const full = protocol.LogFull
	for name, c := range map[string]struct {
		refusals []refusal
		fails    bool
	}{
		"a second":         {[]refusal{{0, full}, {time.Second / 2, full}, {time.Second, full}}, true},
		"less":             {[]refusal{{0, full}, {time.Second - 1, full}}, false},
		"not all the time": {[]refusal{{0, full}, {time.Second / 2, protocol.Busy}, {time.Second, full}}, false},
	} {
		runInVirtualTime(t, name, func(t *testing.T, f *fakeCluster) {
			left := c.refusals
			_, err := f.client("a").retryAtLeader(f.ctx, func(*server) (*api.Answer, error) {
				if len(left) == 0 {
					return nil, nil
				}
				next := left[0]
				left = left[1:]
				time.Sleep(next.at - time.Since(f.begun))
				return nil, serverError(next.reason, time.Millisecond)
			})
			if (err != nil) != c.fails || len(left) != 0 {
				t.Errorf("got %v, with %d refusals left", err, len(left))
			}
		})
	}
}

func TestAnOutcomeStaysUnknownWhateverLaterAttemptsSay(t *testing.T) {
	inVirtualTime(t, func(t *testing.T, f *fakeCluster) {
		unknown, noLeader := serverError(protocol.OutcomeUnknown, 0), serverError(protocol.NoLeader, time.Millisecond)
		f.start("a").script = inSequence(nil, unknown, noLeader, serverError(protocol.QuotaExceeded, 0), unknown, noLeader)
		c := f.client("a")
		expectFailure(t, errOf(c.Put(f.ctx, "key", nil)), protocol.QuotaExceeded, "it may or may not have happened: quota_exceeded")
		err := errOf(c.Put(f.withTimeout(3*time.Millisecond), "key", nil))
		expectFailure(t, err, protocol.NoLeader, "it may or may not have happened: no_leader (context deadline exceeded)")
	})
}

func TestAChangeOfMembersThatHasBegunHasAnUnknownOutcome(t *testing.T) {
	inVirtualTime(t, func(t *testing.T, f *fakeCluster) {
		refusal, _ := status.New(codes.FailedPrecondition, "begun").WithDetails(&errdetails.ErrorInfo{
			Domain: protocol.ErrorDomain, Reason: protocol.NoQuorum, Metadata: map[string]string{protocol.Begun: "true"},
		})
		f.start("a").script = always(nil)
		err := f.client("a").Cluster(f.ctx, func(api.ClusterClient) error { return refusal.Err() })
		expectFailure(t, err, protocol.NoQuorum, "it may or may not have happened: begun")
	})
}

func TestADeadlineDuringAPauseKeepsTheReasonAndSendsNothingMore(t *testing.T) {
	inVirtualTime(t, func(t *testing.T, f *fakeCluster) {
		f.start("a").script = inSequence(nil, serverError(protocol.Busy, time.Millisecond))
		_, err := f.client("a").Put(f.withTimeout(time.Millisecond), "key", nil)
		expectFailure(t, err, protocol.Busy, "busy (context deadline exceeded)")
		time.Sleep(time.Second)
		f.expectRequests("0s a open_session, 0s a put")
	})
}

func TestNoAttemptBeginsAfterOneThatOutlastedTheContext(t *testing.T) {
	inVirtualTime(t, func(t *testing.T, f *fakeCluster) {
		ctx, cancel := context.WithCancelCause(f.ctx)
		defer cancel(nil)
		_, err := f.client("a").retryAtLeader(ctx, func(*server) (*api.Answer, error) {
			cancel(errNoAnswer)
			return nil, serverError(protocol.Cancelled, 0)
		})
		expectFailure(t, err, protocol.Cancelled, "cancelled (no answer)")
	})
}

func TestAStaleReadPausesAsLongAsTheServerAsks(t *testing.T) {
	inVirtualTime(t, func(t *testing.T, f *fakeCluster) {
		f.start("a").script = always(serverError(protocol.NoLeader, time.Millisecond))
		f.start("b").script = always(serverError(protocol.Restoring, 50*time.Millisecond))
		_, _, err := f.client("a", "b").Get(f.withTimeout(65*time.Millisecond), "key", Stale(0))
		expectFailure(t, err, protocol.NoLeader, "no_leader (context deadline exceeded)")
		f.expectRequests("0s a get, 10ms b get, 60ms a get")
	})
}

func TestAStaleReadChangesItsServerAlthoughOtherCallersRotateToo(t *testing.T) {
	inVirtualTime(t, func(t *testing.T, f *fakeCluster) {
		f.start("a")
		f.start("b")
		c := f.client("a", "b")
		var asked []string
		_, err := c.retryAtAnyServer(f.ctx, func(s *server) (*api.Answer, error) {
			if asked = append(asked, s.address); len(asked) == 3 {
				return nil, nil
			}
			c.servers.next(nil)
			return nil, fmt.Errorf("%s has failed", s.address)
		})
		if got := strings.Join(asked, " "); got != "a b a" || err != nil {
			t.Errorf("asked %s: %v", got, err)
		}
	})
}

func TestARefusalByTheRulesIsFinalOnceASecondServerAgrees(t *testing.T) {
	refusal := serverError(protocol.NotAllowed, 0)
	for name, answers := range map[string][]error{"one refuses": {refusal}, "two refuse": {refusal, refusal}} {
		runInVirtualTime(t, name, func(t *testing.T, f *fakeCluster) {
			script := inSequence(answers...)
			f.start("a").script, f.start("b").script = script, script
			_, _, err := f.client("a", "b").Get(f.ctx, "key", Linearizable)
			if want := len(answers) == 2; (err != nil) != want {
				t.Errorf("got %v, want a refusal: %t", err, want)
			}
		})
	}
}
