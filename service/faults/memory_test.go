//go:build linux

package main

import (
	"context"
	"encoding/json"
	"fmt"
	"io"
	"sync"
	"testing"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/grpc/credentials/insecure"

	"github.com/driftless-raft/driftless/api"
	"github.com/driftless-raft/driftless/internal/harness/proccluster"
)

// heap returns the size of a server's heap after a garbage collection, in MiB.
func (t *trial) heap(p *process) uint64 {
	t.Helper()
	before := t.logs.Length()
	_, err := io.WriteString(p, measureHeap)
	t.must(err)
	ctx, cancel := context.WithTimeoutCause(t.Context(), proccluster.Timeout, fmt.Errorf("server %d does not measure its heap", p.Number))
	defer cancel()
	line, err := t.logs.Await(ctx, before, proccluster.HasMessage(p.Number, eventHeap))
	t.must(err)
	var heap struct{ Live uint64 }
	t.must(json.Unmarshal([]byte(line.Text), &heap))
	return heap.Live >> 20
}

// bounded measures the heaps of servers a few times, and fails the test if one exceeds a limit.
func (t *trial) bounded(what string, mostMiB uint64, of ...*process) {
	t.Helper()
	worst := uint64(0)
	for range 10 {
		for _, p := range of {
			worst = max(worst, t.heap(p))
		}
		t.must(proccluster.Sleep(t.Context(), 200*time.Millisecond))
	}
	t.Logf("%s: %d MiB", what, worst)
	if worst > mostMiB {
		t.Errorf("%s: a server has a heap of %d MiB, and the limit is %d", what, worst, mostMiB)
	}
}

// leading waits until a server leads, and returns it.
func (t *trial) leading() (leader *process) {
	t.Helper()
	t.must(proccluster.Until(t.Context(), "no server leads", func(ctx context.Context) bool {
		for _, p := range t.servers {
			if s, err := proccluster.Status(ctx, t.Client, p.ClientAddress); err == nil && s.GetRole() == "leader" {
				leader = p
			}
		}
		return leader != nil
	}))
	return leader
}

// dial opens a connection to a server.
func (t *trial) dial(p *process) api.KeyValueClient {
	t.Helper()
	connection, err := grpc.NewClient("passthrough:///"+p.ClientAddress, grpc.WithTransportCredentials(insecure.NewCredentials()))
	t.must(err)
	t.Cleanup(func() { _ = connection.Close() })
	return api.NewKeyValueClient(connection)
}

func TestMemoryStaysBoundedUnderMisbehavingPeersAndClients(t *testing.T) {
	heavy(t)
	try(t, nil, func(t *trial) {
		ctx, stop := context.WithCancel(t.Context())
		var tasks sync.WaitGroup
		defer func() { stop(); tasks.Wait() }()
		t.bounded("at first", 50, t.servers...)

		long := make([]byte, 1<<20)
		t.put("memory/long", string(long))
		silent := t.dial(t.leading())
		for range 16 {
			stream, err := silent.Pipeline(ctx)
			t.must(err)
			tasks.Go(func() { // it requests a hundred GiB, and reads nothing
				get := &api.Question{Request: &api.Question_Get{Get: &api.GetRequest{Key: "memory/long"}}}
				for range 1000 {
					if stream.Send(&api.PipelineRequest{Questions: []*api.Question{get, get, get, get, get, get}}) != nil {
						return
					}
				}
			})
		}
		t.bounded("clients that never read", 400, t.servers...)

		for i := range 10 {
			watched := t.dial(t.leading())
			for range 1000 {
				_, err := watched.Watch(ctx, &api.WatchRequest{Prefix: fmt.Sprint(i)})
				t.must(err)
			}
		}
		t.bounded("and 10,000 watchers", 600, t.servers...)

		suspended := t.next(t.leading())
		t.must(suspended.Pause())
		value := make([]byte, 64<<10)
		for caller := range 1000 {
			tasks.Go(func() {
				for ctx.Err() == nil {
					_, _ = t.clients.Write(ctx, fmt.Sprint("memory/", caller%50), value)
				}
			})
		}
		t.bounded("and many concurrent puts, while a peer does not answer", 1000, t.next(suspended), t.next(t.next(suspended)))
		t.must(suspended.Resume())
		stop()
		tasks.Wait()
		t.follows()
		t.bounded("when all is over", 400, t.servers...)
	})
}
