package client

import (
	"errors"
	"fmt"
	"math"
	"strings"
	"testing"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"
	"google.golang.org/grpc/test/bufconn"
	"google.golang.org/protobuf/encoding/prototext"
	"google.golang.org/protobuf/proto"

	"github.com/driftless-raft/driftless/api"
	"github.com/driftless-raft/driftless/internal/protocol"
)

func formatResults(results ...any) string { return strings.TrimSpace(fmt.Sprintln(results...)) }

func TestEachMethodSendsItsArgumentsAndReturnsTheAnswer(t *testing.T) {
	inVirtualTime(t, func(t *testing.T, f *fakeCluster) {
		f.start("a")
		c := f.client("a")
		expect := func(got, want, question string) {
			t.Helper()
			requests := f.received()
			sent, wanted := requests[len(requests)-1].message.(*api.Question), &api.Question{}
			for _, s := range []*api.Session{sent.GetPut().GetSession(), sent.GetDelete().GetSession(), sent.GetCompareAndSwap().GetSession(), sent.GetApply().GetSession()} {
				if s != nil {
					s.Sequence = 0 // it is random
				}
			}
			err := prototext.Unmarshal([]byte(question), wanted)
			wanted.TimeoutMs = 10_000 // what the context has left
			if sent.Number = 0; err != nil || !proto.Equal(sent, wanted) || got != want {
				t.Errorf("sent %v and got %s, want %s and %s (%v)", sent, got, question, want, err)
			}
		}
		const item = "{key [118 97 108 117 101] 3 0s}"
		const page = "{[" + item + " {next [] 0 0s}] 8 7 true } <nil>"
		const laterPage = "{[" + item + " {next [] 0 0s}] 8 7 true a} <nil>"
		value := []byte("v")
		expect(formatResults(c.Put(f.ctx, "k", value)), "4 <nil>", `put {key: "k" value: "v" session {id: 701}}`)
		expect(formatResults(c.Delete(f.ctx, "k")), "true 5 <nil>", `delete {key: "k" session {id: 701}}`)
		expect(formatResults(c.CompareAndSwap(f.ctx, "k", 2, value)), "true 6 <nil>", `compare_and_swap {key: "k" expected: 2 value: "v" session {id: 701}}`)
		expect(formatResults(c.Apply(f.ctx, value)), formatResults([]byte("response"), nil), `apply {command: "v" session {id: 701}}`)
		expect(formatResults(c.Query(f.ctx, value, Stale(time.Second))), formatResults([]byte("answer"), nil), `query {question: "v" freshness: STALE staleness_max_ms: 1000} report_running: true`)
		for freshness, fields := range map[Freshness]string{
			Linearizable:            "",
			Lease:                   "freshness: LEASE",
			Stale(0):                "freshness: STALE",
			Stale(time.Millisecond): "freshness: STALE staleness_max_ms: 1",
			Stale(math.MaxInt64):    "freshness: STALE staleness_max_ms: 2147483648",
		} {
			expect(formatResults(c.Get(f.ctx, "k", freshness)), item+" true <nil>", `get {key: "k" `+fields+`}`)
			expect(formatResults(c.Range(f.ctx, Range{Freshness: freshness})), page, `range {`+fields+`}`)
		}
		expect(formatResults(c.Range(f.ctx, Range{Prefix: "p", After: "a", Limit: 2, KeysOnly: true})), laterPage, `range {prefix: "p" after: "a" limit: 2 keys_only: true}`)
		expect(formatResults(c.Range(f.ctx, Range{Limit: -1})), page, `range {}`)
		expect(formatResults(c.Range(f.ctx, Range{Limit: math.MaxInt})), page, `range {limit: 2147483647}`)
	})
}

func TestAStaleBoundOfAMillisecondOrNoneIsNotLinearizable(t *testing.T) {
	for _, bound := range []time.Duration{0, time.Millisecond, time.Hour} {
		if got := Stale(bound); got.mode != api.Freshness_STALE || int64(got.boundMs) != bound.Milliseconds() {
			t.Errorf("%v: got %+v", bound, got)
		}
	}
}

// errOf drops the result of a request.
func errOf[A any](_ A, err error) error { return err }

// errOfPair drops both results of a request.
func errOfPair[A, B any](_ A, _ B, err error) error { return err }

func TestWhatAServerWouldRefuseIsNotSent(t *testing.T) {
	inVirtualTime(t, func(t *testing.T, f *fakeCluster) {
		f.start("a")
		c := f.client("a")
		for _, key := range []string{"\xff", strings.Repeat("k", protocol.KeyBytesMax+1)} {
			watchErr := errOf(collectEvents(c.Watch(f.ctx, key, 0)))
			for _, err := range []error{
				errOf(c.Put(f.ctx, key, nil)), errOfPair(c.Delete(f.ctx, key)), errOfPair(c.CompareAndSwap(f.ctx, key, 0, nil)), errOfPair(c.Get(f.ctx, key, Lease)),
				errOf(c.Range(f.ctx, Range{Prefix: key})), errOf(c.Range(f.ctx, Range{After: key})), watchErr,
			} {
				expectFailure(t, err, protocol.BadKey, fmt.Sprintf("keys have 1 to 1024 bytes of UTF-8, not %.40q, of %d", key, len(key)))
			}
		}
		long := make([]byte, protocol.ValueBytesMax+1)
		for err, text := range map[error]string{
			errOf(c.Put(f.ctx, "key", long)):                   "values have at most 1048576 bytes, not 1048577: split it over several keys",
			errOfPair(c.CompareAndSwap(f.ctx, "key", 0, long)): "values have at most 1048576 bytes, not 1048577: split it over several keys",
			errOf(c.Apply(f.ctx, long)):                        "a command has at most 1048576 bytes, not 1048577",
			errOf(c.Query(f.ctx, long, Lease)):                 "a question has at most 1048576 bytes, not 1048577",
		} {
			if expectFailure(t, err, protocol.ValueTooLong, text); status.Code(err) != codes.InvalidArgument {
				t.Errorf("%v has code %v", err, status.Code(err))
			}
		}
		f.expectRequests("0s a open_session, 0s a status, 0s a status") // A machine's server may have another limit.
		if err := errors.Join(checkItem(strings.Repeat("k", protocol.KeyBytesMax), long[1:]), new(server).checkLength(f.ctx, "command", len(long[1:]))); err != nil {
			t.Errorf("at the limits: %v", err)
		}
	})
}

func TestEachMethodReturnsTheRefusalOfAServer(t *testing.T) {
	inVirtualTime(t, func(t *testing.T, f *fakeCluster) {
		a := f.start("a")
		c := f.client("a")
		f.put(c)
		a.script = always(serverError(protocol.WrongMachine, 0))
		for _, err := range []error{
			errOf(c.Put(f.ctx, "key", nil)), errOfPair(c.Delete(f.ctx, "key")), errOfPair(c.CompareAndSwap(f.ctx, "key", 0, nil)), errOf(c.Apply(f.ctx, nil)),
			errOfPair(c.Get(f.ctx, "key", Lease)), errOf(c.Range(f.ctx, Range{})), errOf(c.Query(f.ctx, nil, Stale(0))), errOf(collectEvents(c.Watch(f.ctx, "", Now))),
		} {
			expectFailure(t, err, protocol.WrongMachine, "wrong_machine")
		}
		a.script = always(serverError(protocol.ResponseTooLong, 0))
		if _, err := c.Apply(f.ctx, nil); !errors.Is(err, ErrResponseTooLong) {
			t.Errorf("a command whose response is too long: %v", err)
		}
	})
}

func TestOnlyStaleReadsAreSpreadOverAllServers(t *testing.T) {
	inVirtualTime(t, func(_ *testing.T, f *fakeCluster) {
		f.start("a")
		f.start("b")
		c := f.client("a", "b")
		for _, freshness := range []Freshness{Linearizable, Lease, Linearizable, Stale(0), Stale(0), Stale(time.Second)} {
			c.Get(f.ctx, "key", freshness)
		}
		f.expectRequests("0s a get, 0s a get, 0s a get, 0s b get, 0s a get, 0s b get")
	})
}

func TestOfRequestsWithoutAnAnswerOnlyChangesHaveAnUnknownOutcome(t *testing.T) {
	inVirtualTime(t, func(t *testing.T, f *fakeCluster) {
		f.start("a").script = inSequence(errNoAnswer, errNoAnswer, nil, errNoAnswer)
		c := f.client("a")
		const wait = 300 * time.Millisecond // All three end before the client looks for another server.
		const text = "a has not answered yet (context deadline exceeded)"
		expectFailure(t, errOfPair(c.Get(f.withTimeout(wait), "key", Linearizable)), "", text)
		expectFailure(t, errOf(c.Put(f.withTimeout(wait), "key", nil)), "", text) // it has no session yet
		expectFailure(t, errOf(c.Put(f.withTimeout(wait), "key", nil)), "", "it may or may not have happened: "+text)
		f.expectRequests("0s a get, 300ms a open_session, 600ms a open_session, 600ms a put")
	})
}

// A failingLister sends the first of several pages, and then stops.
type failingLister struct {
	api.UnimplementedCoordinationServer
}

func (failingLister) List(_ *api.RangeRequest, stream api.Coordination_ListServer) error {
	stream.Send(&api.RangeResponse{Revision: 8, More: true, Cluster: 7})
	return serverError(protocol.Stopped, retryPause)
}

func TestAListEndsWithAnErrorIfItsServerFailsAfterTheFirstPage(t *testing.T) {
	inVirtualTime(t, func(t *testing.T, f *fakeCluster) {
		s, server := f.start("a"), grpc.NewServer(grpc.WaitForHandlers(true))
		s.listener = bufconn.Listen(16 << 10) // The fake's own gRPC server has no lists.
		api.RegisterKeyValueServer(server, s)
		api.RegisterClusterServer(server, s)
		api.RegisterCoordinationServer(server, failingLister{})
		go server.Serve(s.listener)
		t.Cleanup(server.Stop)
		var got []error
		for _, err := range f.client("a").List(f.ctx, Range{}) {
			got = append(got, err)
		}
		if want := "[<nil> driftless: stopped]"; fmt.Sprint(got) != want {
			t.Errorf("got %v, want %s", got, want)
		}
	})
}
