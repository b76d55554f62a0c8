package service_test

import (
	"bytes"
	"fmt"
	"net/http"
	"net/http/httptest"
	"runtime"
	"testing"
	"testing/synctest"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/protobuf/proto"

	"github.com/driftless-raft/driftless/api"
	"github.com/driftless-raft/driftless/service/internal/expect"
	"github.com/driftless-raft/driftless/service/internal/fixtures"
)

// storedValues are the ways in which a megabyte is stored: the number of keys, and the byte that their values repeat.
var storedValues = map[string]struct {
	keys int
	fill byte
}{"text": {1, 'a'}, "binary": {1, 0xff}, "a transaction": {125, 'a'}}

// expectNoCopies stores a megabyte, and starts readers that stop reading after the beginning of their response. Each may
// cost a quarter of a megabyte, which includes the client's own buffers.
func expectNoCopies(t *testing.T, readerOf func(*fixtures.Cluster) (start func())) {
	t.Helper()
	const readers, storedBytes = 40, 1_000_000
	for name, stored := range storedValues {
		fixtures.WithCluster(t, 1, nil, func(c *fixtures.Cluster) {
			write := &api.TransactRequest{}
			for i := range stored.keys {
				value := bytes.Repeat([]byte{stored.fill}, storedBytes/stored.keys)
				write.Changes = append(write.Changes, &api.Change{Key: fmt.Sprint("k", i), Value: value})
			}
			expect.Success(c, expect.ErrOf(api.NewCoordinationClient(c.Dial(1)).Transact(c.Ctx, write)))
			start := readerOf(c)
			before := retainedBytes()
			for range readers {
				start()
			}
			if got := (retainedBytes() - before) / readers; got > storedBytes/4 {
				c.Errorf("%s: got %d bytes for each reader, want at most %d", name, got, storedBytes/4)
			}
		})
	}
}

// retainedBytes returns the size of the heap once the server has sent what it can.
func retainedBytes() int64 {
	time.Sleep(time.Second)
	synctest.Wait()
	runtime.GC()
	runtime.GC() // The second collection empties the pools.
	var memory runtime.MemStats
	runtime.ReadMemStats(&memory)
	return int64(memory.HeapAlloc)
}

// A stalledResponse blocks in its first Write until its request ends, and keeps the data meanwhile, as a socket does.
type stalledResponse struct {
	*httptest.ResponseRecorder
	request *http.Request
}

func (w stalledResponse) Write(data []byte) (int, error) {
	<-w.request.Context().Done()
	runtime.KeepAlive(data)
	return 0, w.request.Context().Err()
}

func TestSlowReadersOverHTTPHoldNoCopyOfLongValues(t *testing.T) {
	for _, target := range []string{"/v1/watch?after=0", "/v1/list", "/v1/keys", "/v1/keys/k0", "/v1/keys/k0?raw"} {
		t.Run(target, func(t *testing.T) {
			expectNoCopies(t, func(c *fixtures.Cluster) func() {
				return func() {
					r := httptest.NewRequestWithContext(c.Ctx, http.MethodGet, target, nil)
					w := stalledResponse{httptest.NewRecorder(), r}
					go c.Services[1].Handler().ServeHTTP(w, r)
					synctest.Wait()
					if w.Code != http.StatusOK {
						c.Errorf("got status %d, want 200", w.Code)
					}
				}
			})
		})
	}
}

func TestSlowReadersOverGRPCHoldNoCopyOfLongValues(t *testing.T) {
	pipelined := func(question *api.Question) proto.Message {
		return &api.PipelineRequest{Questions: []*api.Question{question}}
	}
	get := &api.GetRequest{Key: "k0"}
	for name, call := range map[string]struct {
		method  string
		request proto.Message
	}{
		"Watch":           {api.KeyValue_Watch_FullMethodName, &api.WatchRequest{After: new(uint64(0))}},
		"List":            {api.Coordination_List_FullMethodName, &api.RangeRequest{}},
		"Range":           {api.KeyValue_Range_FullMethodName, &api.RangeRequest{}},
		"Get":             {api.KeyValue_Get_FullMethodName, get},
		"pipelined Range": {api.KeyValue_Pipeline_FullMethodName, pipelined(&api.Question{Request: &api.Question_Range{}})},
		"pipelined Get":   {api.KeyValue_Pipeline_FullMethodName, pipelined(&api.Question{Request: &api.Question_Get{Get: get}})},
	} {
		t.Run(name, func(t *testing.T) {
			expectNoCopies(t, func(c *fixtures.Cluster) func() {
				// With a fixed window, the client accepts only the beginning of a response that it is not asked to receive.
				connection := c.Dial(1, grpc.WithStaticStreamWindowSize(64<<10))
				return func() {
					stream, err := connection.NewStream(c.Ctx, &grpc.StreamDesc{ServerStreams: true}, call.method)
					expect.Success(c, err)
					expect.Success(c, stream.SendMsg(call.request))
					if header, err := stream.Header(); header == nil {
						c.Errorf("got no response (%v), want its beginning", err)
					}
				}
			})
		})
	}
}

func TestASlowWatcherOfSmallValuesCostsAtMostHalfAMegabyte(t *testing.T) {
	const watchers, changes, want = 20, 3000, 500_000
	for _, shape := range []struct{ keyBytes, valueBytes, perTransaction int }{
		{8, 0, 128}, {16, 100, 128}, {16, 480, 125}, {16, 480, 8}, {16, 520, 125}, {200, 511, 128}, {1024, 512, 128},
	} {
		fixtures.WithCluster(t, 1, nil, func(c *fixtures.Cluster) {
			write := &api.TransactRequest{}
			for i := range shape.perTransaction {
				key := fmt.Sprintf("%0*d", shape.keyBytes, i)
				write.Changes = append(write.Changes, &api.Change{Key: key, Value: make([]byte, shape.valueBytes)})
			}
			for range changes / shape.perTransaction {
				expect.Success(c, expect.ErrOf(fixtures.RequestsOf(c.Services[1]).Transact(c.Ctx, write)))
			}
			overGRPC := api.NewKeyValueClient(c.Dial(1, grpc.WithStaticStreamWindowSize(64<<10)))
			for name, start := range map[string]func(){
				"gRPC": func() {
					expect.Success(c, expect.ErrOf(overGRPC.Watch(c.Ctx, &api.WatchRequest{After: new(uint64(0))})))
				},
				"HTTP": func() {
					r := httptest.NewRequestWithContext(c.Ctx, http.MethodGet, "/v1/watch?after=0", nil)
					go c.Services[1].Handler().ServeHTTP(stalledResponse{httptest.NewRecorder(), r}, r)
				},
			} {
				before := retainedBytes()
				for range watchers {
					start()
				}
				got := (retainedBytes() - before) / watchers
				c.Logf("%s, %+v: %d bytes for each watcher", name, shape, got)
				if got > want {
					c.Errorf("%s, %+v: got %d bytes for each watcher, want at most %d", name, shape, got, want)
				}
			}
		})
	}
}
