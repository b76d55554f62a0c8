package service_test

import (
	"runtime"
	"sync"
	"testing"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"github.com/driftless-raft/driftless/api"
	"github.com/driftless-raft/driftless/internal/harness/slow"
	"github.com/driftless-raft/driftless/raft"
	"github.com/driftless-raft/driftless/service"
	"github.com/driftless-raft/driftless/service/internal/fixtures"
	"github.com/driftless-raft/driftless/service/servicetest"
)

func TestAWatcherThatReadsNothingGetsAnError(t *testing.T) {
	slow.Test(t)
	t.Parallel()
	adapt := func(_ raft.ID, config *service.Config) { config.Events = 50 }
	fixtures.WithCluster(t, 3, adapt, func(c *fixtures.Cluster) {
		values := api.NewKeyValueClient(c.Dial(c.Leader()))
		from := uint64(0)
		idle, err := values.Watch(c.Ctx, &api.WatchRequest{After: &from})
		if err != nil {
			c.Fatal(err)
		}
		if first, err := idle.Recv(); err != nil || len(first.GetEvents()) != 0 {
			c.Fatal(first, err)
		}
		for range 400 {
			if _, err := values.Put(c.Ctx, &api.PutRequest{Key: "key", Value: make([]byte, 64<<10)}); err != nil {
				c.Fatal(err)
			}
		}
		for told := from; ; {
			response, err := idle.Recv()
			if err != nil {
				if reason := reasonIn(err); reason != "TOO_SLOW" && reason != "FORGOTTEN" {
					c.Errorf("it ended with %v", err)
				}
				break
			}
			for _, event := range response.GetEvents() {
				if told++; event.GetItem().GetRevision() != told {
					c.Fatalf("revision %d after %d", event.GetItem().GetRevision(), told-1)
				}
			}
		}
	})
}

// heapMost is what three servers and their clients may take in a test.
const heapMost = 1 << 30

// collectGarbage keeps what earlier tests have left out of a measurement of the heap.
func collectGarbage() {
	runtime.GC()
	runtime.GC() // a sync.Pool is emptied in two cycles
}

func TestAClientThatNeverReadsTakesLittleMemoryAndDoesNotAffectOthers(t *testing.T) {
	slow.Test(t)
	collectGarbage()
	c := servicetest.StartCluster(t, nil, nil)
	leader := c.Leader()
	values := api.NewKeyValueClient(c.Dial(leader))
	if _, err := values.Put(t.Context(), &api.PutRequest{Key: "long", Value: make([]byte, 1<<20)}); err != nil {
		t.Fatal(err)
	}
	var tasks sync.WaitGroup
	defer tasks.Wait()
	greedy := c.Dial(leader)
	defer greedy.Close()
	for range 4 {
		stream, err := api.NewKeyValueClient(greedy).Pipeline(t.Context())
		if err != nil {
			t.Fatal(err)
		}
		tasks.Go(func() {
			get := &api.Question{Request: &api.Question_Get{Get: &api.GetRequest{Key: "long"}}}
			for range 10_000 {
				if stream.Send(&api.PipelineRequest{Questions: []*api.Question{get, get, get, get}}) != nil {
					return
				}
			}
		})
	}
	for range 50 {
		c.Until("others are served", func() bool { // perhaps by another leader, if the machine is busy
			_, err := api.NewKeyValueClient(c.Dial(c.Leader())).Put(t.Context(), &api.PutRequest{Key: "key"})
			return err == nil
		})
		var memory runtime.MemStats
		if runtime.ReadMemStats(&memory); memory.HeapInuse > heapMost {
			t.Fatalf("the heap has %d MiB", memory.HeapInuse>>20)
		}
	}
}

func TestTooManyConcurrentCommandsAreRefusedWithinTheMemoryLimit(t *testing.T) {
	slow.Test(t)
	collectGarbage()
	c := servicetest.StartCluster(t, nil, nil)
	leader := c.Leader()
	value := make([]byte, 4<<10)
	var tasks sync.WaitGroup
	var mutex sync.Mutex
	done, refused, unknown := uint64(0), 0, uint64(0)
	put := func(values api.KeyValueClient) bool {
		_, err := values.Put(t.Context(), &api.PutRequest{Key: "key", Value: value})
		mutex.Lock()
		defer mutex.Unlock()
		switch {
		case err == nil:
			done++
		case status.Code(err) == codes.Unavailable && reasonIn(err) != "":
			refused++
		case reasonIn(err) == "OUTCOME_UNKNOWN": // the leader was lost all the same
			unknown++
		default:
			t.Errorf("a put ended with %v", err)
		}
		return err == nil
	}
	for range 4 {
		values := api.NewKeyValueClient(c.Dial(leader))
		for range 1000 {
			tasks.Go(func() { put(values) })
		}
	}
	tasks.Wait()
	var memory runtime.MemStats
	if runtime.ReadMemStats(&memory); memory.HeapInuse > heapMost {
		t.Errorf("the heap has %d MiB", memory.HeapInuse>>20)
	}
	c.Until("puts succeed again", func() bool { return put(api.NewKeyValueClient(c.Dial(c.Leader()))) })
	var read *api.RangeResponse
	c.Until("the store can be read", func() bool {
		var err error
		read, err = api.NewKeyValueClient(c.Dial(c.Leader())).Range(t.Context(), &api.RangeRequest{})
		return err == nil
	})
	if read.GetRevision() < done || read.GetRevision() > done+unknown {
		t.Errorf("%d puts done, %d refused and %d of unknown outcome have made %d changes", done, refused, unknown, read.GetRevision())
	}
}
