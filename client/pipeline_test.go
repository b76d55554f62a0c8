package client

import (
	"context"
	"fmt"
	"io"
	"runtime"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/mem"
	"google.golang.org/grpc/status"
	"google.golang.org/protobuf/proto"

	"github.com/driftless-raft/driftless/api"
	"github.com/driftless-raft/driftless/internal/protocol"
)

func getQuestion(key string) *api.Question {
	return &api.Question{Request: &api.Question_Get{Get: &api.GetRequest{Key: key}}}
}

// manualPipeline returns a pipeline without goroutines: the test takes its messages and advances its time.
func manualPipeline(s *server) *pipeline {
	return &pipeline{server: s, wake: make(chan struct{}, 1), begun: make(chan struct{}, 1), waiting: map[uint64]*call{}}
}

func detachedServer() *server { return &server{address: "a", servers: &servers{}} }

func queueGet(p *pipeline, key string) *call {
	c := &call{question: getQuestion(key), done: make(chan struct{})}
	p.add(c)
	return c
}

// takeMessages empties the queue, and returns the numbers of the questions in each message.
func takeMessages(t *testing.T, p *pipeline) string {
	t.Helper()
	var messages [][]uint64
	for message, _ := p.next(); message != nil && len(messages) < 10; message, _ = p.next() {
		var request api.PipelineRequest
		if err := (codec{}).Unmarshal(mem.BufferSlice(message), &request); err != nil {
			t.Fatal(err)
		}
		var numbers []uint64
		for _, q := range request.GetQuestions() {
			numbers = append(numbers, q.GetNumber())
		}
		messages = append(messages, numbers)
	}
	return fmt.Sprint(messages)
}

func TestQuestionsAreBatchedUpToTheSizeOfAMessage(t *testing.T) {
	const half = batchBytes / 2
	p := manualPipeline(detachedServer())
	for _, size := range []int{half, half, half, half + 1, 2 * batchBytes, half} {
		if got := proto.Size(queueGet(p, strings.Repeat("k", size-10)).question); got != size {
			t.Fatalf("the question has %d bytes, want %d", got, size)
		}
	}
	if got, want := takeMessages(t, p), "[[1 2] [3] [4] [5] [6]]"; got != want {
		t.Errorf("got %s, want %s", got, want)
	}
	if slices.ContainsFunc(p.queue[:cap(p.queue)], func(c *call) bool { return c != nil }) {
		t.Error("the queue keeps calls, and their values, from being freed")
	}
}

func TestACallThatEndsBeforeItIsSentIsNeverSent(t *testing.T) {
	p := manualPipeline(detachedServer())
	sent, cancelled := queueGet(p, "key"), queueGet(p, "key")
	takeMessages(t, p)
	if !p.cancel(cancelled) || p.cancel(queueGet(p, "key")) || len(p.waiting) != 1 {
		t.Errorf("cancel misreports what was sent, or %d calls wait", len(p.waiting))
	}
	queued := queueGet(p, "key")
	const text = "a does not answer, and another server leads"
	p.giveUp(&Error{Message: text, leader: "b"})
	expectFailure(t, sent.failure, "", "it may or may not have happened: "+text)
	expectFailure(t, queued.failure, "", text)
	queueGet(p, "key")
	if got := takeMessages(t, p); got != "[[5]]" {
		t.Errorf("sent %s", got)
	}
	last := queueGet(p, "key")
	p.end(status.Error(codes.Unavailable, "broken"))
	if expectFailure(t, last.failure, "", "broken"); len(p.queue) != 0 || p.add(&call{question: getQuestion("key")}) {
		t.Errorf("a broken pipeline has %d calls in its queue", len(p.queue))
	}
}

func TestASilentLeaderIsLeftAsSoonAsAnotherServerNamesANewOne(t *testing.T) {
	inVirtualTime(t, func(_ *testing.T, f *fakeCluster) {
		f.start("a").script = always(errNoAnswer)
		b := f.start("b")
		f.start("c")
		b.leader = "a"
		time.AfterFunc(450*time.Millisecond, func() {
			f.mutex.Lock()
			defer f.mutex.Unlock()
			b.leader = "c"
		})
		f.get(f.client("a", "b"))
		f.expectRequests("0s a get, 300ms b status, 400ms b status, 500ms b status, 500ms c get")
	})
}

func TestAnAnswerAfterItsCallHasEndedIsIgnored(t *testing.T) {
	inVirtualTime(t, func(t *testing.T, f *fakeCluster) {
		f.start("a").script = succeedAfter(20 * time.Millisecond)
		c := f.client("a")
		if _, _, err := c.Get(f.withTimeout(10*time.Millisecond), "key", Linearizable); err == nil {
			t.Error("the first call has an answer")
		}
		f.get(c)
		if got := time.Since(f.begun); got != 30*time.Millisecond {
			t.Errorf("the second call has its answer after %v", got)
		}
	})
}

func TestABrokenPipelineReportsWhyAndLeavesNoGoroutines(t *testing.T) {
	endWith := func(err error) func(api.KeyValue_PipelineServer) error {
		return func(stream api.KeyValue_PipelineServer) error {
			stream.Recv()
			return err
		}
	}
	for name, c := range map[string]struct {
		address, key string
		pipeline     func(api.KeyValue_PipelineServer) error
		want         string
	}{
		"no connection":          {"down", "key", nil, "connection refused"},
		"the stream ends":        {"a", "key", endWith(nil), "it may or may not have happened: the server has ended the connection"},
		"the stream fails":       {"a", "key", endWith(status.Error(codes.Internal, "broken")), "it may or may not have happened: broken"},
		"it can't be marshalled": {"a", "\xff", nil, "invalid UTF-8"},
	} {
		runInVirtualTime(t, name, func(t *testing.T, f *fakeCluster) {
			a := f.start("a")
			a.pipeline = c.pipeline
			client := f.client(c.address)
			s := f.serverOf(client, c.address)
			if _, err := s.roundTrip(f.ctx, "", getQuestion(c.key)); err == nil || !strings.Contains(err.Error(), c.want) {
				t.Errorf("got %v, want %q", err, c.want)
			}
			client.tasks.Wait()
			synctest.Wait() // the server has begun to serve the broken pipeline
			a.pipeline = nil
			f.start("down")
			time.Sleep(time.Second)
			synctest.Wait()
			if _, err := s.roundTrip(f.ctx, "", getQuestion("key")); err != nil {
				t.Errorf("the next call: %v", err)
			}
		})
	}
}

func TestADamagedErrorInAnAnswerIsReported(t *testing.T) {
	if err := errorIn(&api.Answer{Response: &api.Answer_Error{Error: []byte{0xff}}}); err == nil || !strings.Contains(err.Error(), "cannot parse") {
		t.Errorf("got %v", err)
	}
}

func TestAnAnswerWithAnErrorWithoutAReasonLeavesTheOutcomeUnknown(t *testing.T) {
	plain, _ := proto.Marshal(status.New(codes.Internal, "text").Proto())
	for _, encoded := range [][]byte{plain, {0xff}, nil} {
		if failure := errorOf(errorIn(&api.Answer{Response: &api.Answer_Error{Error: encoded}})); !failure.Unknown {
			t.Errorf("%q: got %v", encoded, failure)
		}
	}
}

// putThenReuse puts a value through a stopped pipeline until the context ends, and then changes the value.
func putThenReuse(ctx context.Context, p *pipeline, value []byte) (returned chan struct{}) {
	p.server.pipeline, returned = p, make(chan struct{})
	go func() {
		defer close(returned)
		p.server.roundTrip(ctx, "", &api.Question{Request: &api.Question_Put{Put: &api.PutRequest{Value: value}}})
		value[0]++
	}()
	<-p.wake
	return returned
}

// yieldUntil lets other goroutines run until a condition of a pipeline holds.
func yieldUntil(p *pipeline, condition func() bool) {
	for holds := false; !holds; runtime.Gosched() {
		p.mutex.Lock()
		holds = condition()
		p.mutex.Unlock()
	}
}

func TestACancelledCallDoesNotReturnWhileItsValueIsEncoded(t *testing.T) {
	ctx, cancel := context.WithCancel(t.Context())
	defer cancel()
	p, value := manualPipeline(detachedServer()), []byte{0}
	returned := putThenReuse(ctx, p, value)
	p.next()
	p.encoding.Lock()
	cancel()
	for range 1000 {
		runtime.Gosched()
	}
	if value[0] != 0 {
		t.Error("the caller has changed the value")
	}
	p.encoding.Unlock()
	<-returned
}

func TestEncodingDoesNotRaceWithACallerThatReusesItsValue(t *testing.T) {
	for range 10 {
		ctx, cancel := context.WithCancel(t.Context())
		p := manualPipeline(detachedServer())
		returned := putThenReuse(ctx, p, []byte{0})
		sent := make(chan string, 1)
		go func() {
			message, _ := p.next()
			sent <- string(mem.BufferSlice(message).Materialize())
		}()
		yieldUntil(p, func() bool { return len(p.queue) == 0 })
		cancel()
		<-returned
		if got := <-sent; !strings.HasSuffix(got, "\x12\x01\x00") {
			t.Errorf("sent %q", got)
		}
	}
}

// answeringStream has one answer for a pipeline, and then ends.
type answeringStream struct {
	api.KeyValue_PipelineClient
	answered bool
}

func (s *answeringStream) Recv() (*api.PipelineResponse, error) {
	if s.answered {
		return nil, errNoAnswer
	}
	s.answered = true
	return &api.PipelineResponse{Answers: []*api.Answer{{Number: 1}}}, nil
}

func TestEveryCallEndsWhileManyGoroutinesUseAPipeline(t *testing.T) {
	p := manualPipeline(detachedServer())
	cancelled := queueGet(p, "key")
	var calls []*call
	concurrently(
		func() { calls = append(calls, queueGet(p, "key")) }, func() { p.cancel(cancelled) }, func() { p.next() },
		func() { p.tick() }, func() { p.giveUp(&Error{leader: "b"}) }, func() { p.receive(t.Context(), &answeringStream{}, p.server) },
	)
	concurrently(func() { p.end(errNoAnswer) }, func() { p.tick() })
	if i := slices.IndexFunc(calls, func(c *call) bool { return c.failure == nil && c.answer == nil }); i >= 0 {
		t.Errorf("call %d has not ended", i)
	}
}

func TestConcurrentCallersShareOnePipeline(t *testing.T) {
	f := newFakeCluster(t)
	f.start("a").script = always(errNoAnswer)
	c := f.client("a")
	s := f.serverOf(c, "a")
	var pipelines [2]*pipeline
	enqueue := func(i int) func() { return func() { pipelines[i] = s.enqueue(getQuestion("key"), 0).pipeline } }
	concurrently(enqueue(0), enqueue(1))
	if c.Close(); pipelines[0] != pipelines[1] {
		t.Error("each caller has its own")
	}
}

// A closedStream takes no messages, and reports why only later.
type closedStream struct{ grpc.ClientStream }

func (closedStream) SendMsg(any) error { return io.EOF }

func (closedStream) RecvMsg(any) error {
	time.Sleep(time.Millisecond)
	return status.Error(codes.Unavailable, "closed")
}

func TestCallsBehindAMessageThatCannotBeSentHaveAKnownOutcome(t *testing.T) {
	inVirtualTime(t, func(t *testing.T, f *fakeCluster) {
		f.start("a")
		c := f.client("a")
		connection, err := grpc.NewClient("passthrough:///a", grpc.WithContextDialer(f.dial), grpc.WithTransportCredentials(c.servers.security),
			grpc.WithStreamInterceptor(func(context.Context, *grpc.StreamDesc, *grpc.ClientConn, string, grpc.Streamer, ...grpc.CallOption) (grpc.ClientStream, error) {
				return closedStream{}, nil
			}))
		if err != nil {
			t.Fatal(err)
		}
		defer connection.Close()
		s := f.serverOf(c, "a")
		s.link().Close()
		s.link().ClientConn = connection
		p := manualPipeline(s)
		sent, behind := queueGet(p, strings.Repeat("k", batchBytes)), queueGet(p, "key")
		p.run()
		c.tasks.Wait()
		expectFailure(t, sent.failure, "", "it may or may not have happened: closed")
		expectFailure(t, behind.failure, "", "closed")
	})
}

func TestBehindABalancerOnlyARefusalThatAnotherServerMayNotGiveRetiresAPipeline(t *testing.T) {
	for reason, want := range map[string]bool{protocol.NoLeader: true, protocol.BadKey: false, protocol.Busy: false} {
		p := manualPipeline(detachedServer())
		p.server.isBalanced.Store(true)
		if p.leaveIfRefused(serverError(reason, 0)); p.isRetired != want {
			t.Errorf("%s: got %t, want %t", reason, p.isRetired, want)
		}
	}
}

func TestAnAbandonedCallStallsItsStreamOnlyIfItWasSent(t *testing.T) {
	for _, wasSent := range []bool{false, true} {
		p := manualPipeline(detachedServer())
		abandoned := queueGet(p, "key")
		if wasSent {
			takeMessages(t, p)
		}
		p.cancel(abandoned)
		takeMessages(t, p)
		if stalledTicks, _ := p.tick(); (stalledTicks > 0) != wasSent {
			t.Errorf("sent: %t: got a stall of %d ticks, want one only after a request", wasSent, stalledTicks)
		}
	}
}
