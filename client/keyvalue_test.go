package client_test

import (
	"fmt"
	"testing"
	"time"

	"github.com/driftless-raft/driftless/client"
	"github.com/driftless-raft/driftless/internal/platform"
	"github.com/driftless-raft/driftless/service/servicetest"
)

func TestWhatIsPutCanBeRead(t *testing.T) {
	t.Parallel()
	withCluster(t, nil, func(t *testing.T, c *cluster) {
		for i := range uint64(10) {
			if revision, err := c.Put(t.Context(), "name", []byte{byte(i)}); err != nil || revision != i+1 {
				t.Fatal(revision, err)
			}
			item, found, err := c.Get(t.Context(), "name", client.Linearizable)
			if err != nil || !found || item.Revision != i+1 || item.Value[0] != byte(i) {
				t.Fatal(item, found, err)
			}
		}
	})
}

func BenchmarkPut(b *testing.B) {
	for _, load := range []struct{ callers, bytes int }{{1, 128}, {64, 128}, {1024, 128}, {64, 4096}, {1024, 4096}} {
		b.Run(fmt.Sprintf("callers=%d/bytes=%d", load.callers, load.bytes), func(b *testing.B) {
			config := &client.Config{}
			for _, s := range servicetest.StartCluster(b, nil, nil).Services {
				config.Servers = append(config.Servers, s.Address())
			}
			c := newClient(b, config)
			value := make([]byte, load.bytes)
			if _, err := c.Put(b.Context(), "key", value); err != nil {
				b.Fatal(err)
			}
			b.SetParallelism(max(load.callers/2, 1))
			before := platform.CPUTime()
			b.ResetTimer()
			b.RunParallel(func(pb *testing.PB) {
				for pb.Next() {
					if _, err := c.Put(b.Context(), "key", value); err != nil {
						b.Error(err)
						return
					}
				}
			})
			b.ReportMetric(float64((platform.CPUTime()-before).Nanoseconds())/float64(b.N), "cpu-ns/op")
		})
	}
}

func TestAStaleReadWithABoundBelowAMillisecondIsLinearizable(t *testing.T) {
	for _, bound := range []time.Duration{-time.Hour, -1, 1, time.Millisecond - 1} {
		if client.Stale(bound) != client.Linearizable {
			t.Errorf("what may be %v old may be older", bound)
		}
	}
}
