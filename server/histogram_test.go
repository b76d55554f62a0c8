package server

import (
	"testing"
	"time"
)

func TestAHistogramHasFourBucketsForEachOctave(t *testing.T) {
	const ms = time.Millisecond
	for took, bucket := range map[time.Duration]int{
		-time.Second: 0, 0: 0, 1: 0, 500 * ms: 76, 594 * ms: 77, 595 * ms: 78, 707 * ms: 78, 708 * ms: 79, 840 * ms: 79, 841 * ms: 80,
		time.Hour: durationBuckets - 1,
	} {
		var got, want Durations
		got.add(took)
		got.add(took)
		want.Counts[bucket], want.Sum = 2, 2*max(took, 0)
		if got != want {
			t.Errorf("twice %v is counted as %v, and belongs in bucket %d", took, got, bucket)
		}
	}
}
