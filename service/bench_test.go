package service_test

import (
	"fmt"
	"testing"

	"github.com/driftless-raft/driftless/api"
	"github.com/driftless-raft/driftless/internal/platform"
	"github.com/driftless-raft/driftless/service/servicetest"
)

func BenchmarkUnary(b *testing.B) {
	for _, callers := range []int{1, 64, 1024} {
		b.Run(fmt.Sprint(callers), func(b *testing.B) {
			c := servicetest.StartCluster(b, nil, nil)
			client := api.NewKeyValueClient(c.Dial(c.Leader()))
			value := make([]byte, 128)
			c.Until("", func() bool {
				_, err := client.Put(b.Context(), &api.PutRequest{Key: "key", Value: value})
				return err == nil
			})
			b.SetParallelism(max(callers/2, 1))
			before := platform.CPUTime()
			b.ResetTimer()
			b.RunParallel(func(pb *testing.PB) {
				for pb.Next() {
					if _, err := client.Put(b.Context(), &api.PutRequest{Key: "key", Value: value}); err != nil {
						b.Error(err)
						return
					}
				}
			})
			b.ReportMetric(float64((platform.CPUTime()-before).Nanoseconds())/float64(b.N), "cpu-ns/op")
		})
	}
}
