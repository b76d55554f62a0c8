package admin_test

import (
	"net/http"
	"sync"
	"testing"

	"github.com/driftless-raft/driftless/internal/platform"
)

// puts has 64 callers put 5,000 times together.
func (c *cluster) puts() {
	const callers, each = 64, 5000 / 64
	value := make([]byte, 128)
	var tasks sync.WaitGroup
	for range callers {
		tasks.Go(func() {
			for range each {
				if _, err := c.Put(c.Context(), "key", value); err != nil {
					c.Error(err)
				}
			}
		})
	}
	tasks.Wait()
}

// BenchmarkScrape is what it costs to ask a server for its metrics, once every 15 seconds
// as a rule.
func BenchmarkScrape(b *testing.B) {
	c := startCluster(b, nil, 0)
	c.puts()
	before := platform.CPUTime()
	for b.Loop() {
		c.request(1, http.MethodGet, "/metrics", "")
	}
	b.ReportMetric(float64(platform.CPUTime()-before)/float64(b.N), "cpu-ns/op")
}
