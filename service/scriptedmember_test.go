package service

import (
	"context"
	"maps"
	"strings"
	"sync"

	"google.golang.org/grpc"
	"google.golang.org/grpc/metadata"
	"google.golang.org/grpc/status"
	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/types/known/emptypb"

	"github.com/driftless-raft/driftless/api"
	"github.com/driftless-raft/driftless/internal/harness/memcluster"
	"github.com/driftless-raft/driftless/internal/harness/memhosts"
	"github.com/driftless-raft/driftless/raft"
)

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
	s, listener := grpc.NewServer(append(options, grpc.UnknownServiceHandler(m.handle))...), c.Network.Listen(memhosts.Address(id))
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

func (m *scriptedMember) setScript(script memberScript) {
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

// answeringStatus answers with a status, and lets other requests end with the given errors, the last one repeatedly.
func answeringStatus(own *api.StatusResponse, others ...error) memberScript {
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
		s.Members = append(s.Members, &api.Member{Id: uint32(m), Incarnation: 100 + uint32(m), ClientAddress: memhosts.Address(m)})
	}
	return s
}

// changedStatus returns a status after a change.
func changedStatus(s *api.StatusResponse, change func(*api.StatusResponse)) *api.StatusResponse {
	change(s)
	return s
}
