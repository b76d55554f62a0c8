package service

import (
	"context"
	"fmt"
	"maps"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/grpc/metadata"
	"google.golang.org/grpc/status"
	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/types/known/emptypb"

	"github.com/driftless-raft/driftless/api"
	"github.com/driftless-raft/driftless/internal/errorinfo"
	"github.com/driftless-raft/driftless/internal/memcluster"
	"github.com/driftless-raft/driftless/raft"
)

// Helpers for the tests of what operators and other members ask of a service.

// shortLog makes a service cheaper to start. Its commands must be short.
func shortLog(_ raft.ID, c *Config) { c.Server.Storage.SegmentBytes, c.Events = 1<<16, 16 }

// shortLogAnd is shortLog with further changes.
func shortLogAnd(adapt func(*Config)) func(raft.ID, *Config) {
	return func(id raft.ID, c *Config) { shortLog(id, c); adapt(c) }
}

func operatorAt(c *VirtualCluster, id raft.ID) *clusterServer { return c.Services[id].cluster }

// errOf drops the response of a request.
func errOf[R any](_ R, err error) error { return err }

// expectOutcome checks the reason of an error and a part of its message. Without both, there must be no error.
func expectOutcome(t testing.TB, err error, reason, message string) {
	t.Helper()
	if got, _ := errorinfo.Reason(err); got != reason || (err == nil) != (reason+message == "") || !strings.Contains(status.Convert(err).Message(), message) {
		t.Errorf("got %s %v, want %s %q", got, err, reason, message)
	}
}

func mustSucceed(t testing.TB, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// expectDuration checks how much virtual time a function takes.
func expectDuration(t testing.TB, want time.Duration, do func()) {
	t.Helper()
	begun := time.Now()
	if do(); time.Since(begun) != want {
		t.Errorf("it took %v, want %v", time.Since(begun), want)
	}
}

// inBackground starts a request, and returns once it waits.
func inBackground(request func() error) <-chan error {
	ended := make(chan error, 1)
	go func() { ended <- request() }()
	synctest.Wait()
	return ended
}

// limitedTo returns a context that ends after a time.
func limitedTo(c *VirtualCluster, timeout time.Duration) context.Context {
	ctx, cancel := context.WithTimeout(c.Ctx, timeout)
	c.Cleanup(cancel)
	return ctx
}

// expectMembers compares the members that a server knows with a text such as "1 voter, 2 learner".
func expectMembers(c *VirtualCluster, id raft.ID, want string) {
	c.Helper()
	var members []string
	for _, m := range c.Status(id).Members {
		members = append(members, fmt.Sprint(uint32(m.ID), map[bool]string{true: " voter", false: " learner"}[m.Voter]))
	}
	if got := strings.Join(members, ", "); got != want {
		c.Errorf("the members are %q, want %q", got, want)
	}
}

// absentLearner returns the request to add a server as a learner. None runs with its incarnation.
func absentLearner(id raft.ID) *api.AddRequest {
	return &api.AddRequest{Id: uint32(id), Incarnation: 1, Address: memcluster.PeerAddress(id)}
}

// withLeader1 runs a test with a cluster that server 1 leads.
func withLeader1(t *testing.T, size int, test func(c *VirtualCluster)) {
	t.Helper()
	WithCluster(t, size, shortLog, func(c *VirtualCluster) {
		mustSucceed(c, errOf(operatorAt(c, c.Leader()).Transfer(c.Ctx, &api.TransferRequest{To: 1})))
		time.Sleep(200 * time.Millisecond)
		test(c)
	})
}

// stopServer ends the server of a service, which continues to answer.
func stopServer(c *VirtualCluster, id raft.ID) {
	ended, cancel := context.WithCancel(c.Ctx)
	cancel()
	_ = c.Services[id].Server().Close(ended)
}

// A steppedContext calls a function whenever a request begins to wait for something.
type steppedContext struct {
	context.Context
	step func()
}

func (c steppedContext) Done() <-chan struct{} {
	c.step()
	return c.Context.Done()
}

// stoppingAfter returns a context with which server 1 stops once it has answered a number of calls.
func stoppingAfter(c *VirtualCluster, calls int) context.Context {
	return steppedContext{c.Ctx, func() {
		if calls--; calls == 0 {
			synctest.Wait()
			stopServer(c, 1)
		}
	}}
}

// A memberScript answers a request, whose message has only unknown fields.
type memberScript func(ctx context.Context, method string, request proto.Message) (proto.Message, error)

// A scriptedMember answers at the client address of a server, in its place.
type scriptedMember struct {
	mutex    sync.Mutex
	script   memberScript
	requests map[string]int         // by method, such as Status
	metadata map[string]metadata.MD // of the last request
}

func newScriptedMember(c *VirtualCluster, id raft.ID, script memberScript, options ...grpc.ServerOption) *scriptedMember {
	m := &scriptedMember{script: script, requests: map[string]int{}, metadata: map[string]metadata.MD{}}
	s, listener := grpc.NewServer(append(options, grpc.UnknownServiceHandler(m.handle))...), c.Network.Listen(memcluster.Address(id))
	go s.Serve(listener)
	c.Cleanup(s.Stop)
	return m
}

func (m *scriptedMember) handle(_ any, stream grpc.ServerStream) error {
	request := new(emptypb.Empty)
	if err := stream.RecvMsg(request); err != nil {
		return err
	}
	method, _ := grpc.MethodFromServerStream(stream)
	method = method[strings.LastIndex(method, "/")+1:]
	m.mutex.Lock()
	m.requests[method]++
	m.metadata[method], _ = metadata.FromIncomingContext(stream.Context())
	script := m.script
	m.mutex.Unlock()
	response, err := script(stream.Context(), method, request)
	if err != nil {
		return err
	}
	return stream.SendMsg(response)
}

func (m *scriptedMember) follow(script memberScript) {
	m.mutex.Lock()
	defer m.mutex.Unlock()
	m.script = script
}

// received returns the numbers of requests and their metadata, by method.
func (m *scriptedMember) received() (map[string]int, map[string]metadata.MD) {
	m.mutex.Lock()
	defer m.mutex.Unlock()
	return maps.Clone(m.requests), maps.Clone(m.metadata)
}

// reporting answers with a status, and lets other requests end with the given errors, the last one repeatedly.
func reporting(own *api.StatusResponse, others ...error) memberScript {
	return func(_ context.Context, method string, _ proto.Message) (proto.Message, error) {
		if method == "Status" {
			return own, nil
		}
		var err error
		if len(others) > 0 {
			err, others = others[0], others[min(1, len(others)-1):]
		}
		return &emptypb.Empty{}, err
	}
}

func failingWith(err error) memberScript {
	return func(context.Context, string, proto.Message) (proto.Message, error) { return nil, err }
}

func neverAnswering(ctx context.Context, _ string, _ proto.Message) (proto.Message, error) {
	<-ctx.Done()
	return nil, status.FromContextError(ctx.Err()).Err()
}

// statusOfMember returns the status of a server in the tests' cluster, whose members are as Bootstrap creates them.
func statusOfMember(id, leader raft.ID, members ...raft.ID) *api.StatusResponse {
	s := &api.StatusResponse{Cluster: memcluster.ID, Id: uint32(id), Leader: uint32(leader), Settled: true, Term: 100, Commit: 100}
	for _, m := range members {
		s.Members = append(s.Members, &api.Member{Id: uint32(m), Incarnation: 100 + uint32(m), ClientAddress: memcluster.Address(m)})
	}
	return s
}

// changedStatus returns a status after a change.
func changedStatus(s *api.StatusResponse, change func(*api.StatusResponse)) *api.StatusResponse {
	change(s)
	return s
}
