package soak

import (
	"testing"
	"time"

	"github.com/driftless-raft/driftless/internal/harness/virtualtime"
)

// lifeOf returns a life with a sample every 10 seconds, in which one resource changes.
func lifeOf(samples, resource int, use func(at int) int64) *processSamples {
	l := &processSamples{server: 1, began: time.Now()}
	for at := range samples {
		var s sample
		s[resource] = use(at)
		time.Sleep(10 * time.Second)
		l.add(s)
	}
	return l
}

func TestALeakOfEachResourceIsFoundInBoundedMemory(t *testing.T) {
	virtualtime.Test(t, func(t *testing.T) {
		for i, resource := range resources {
			for _, samples := range []int{40, samplesMax + 1, 10_000} {
				l := lifeOf(samples, i, func(at int) int64 { return int64(at) * 8 * resource.tolerance / int64(samples) })
				_, err := l.judge()
				expectFinding(t, err, "growing: "+resource.name)
				if len(l.lows) > samplesMax {
					t.Errorf("%d samples are kept", len(l.lows))
				}
			}
		}
	})
}

func TestUseThatIsBoundedIsNoLeak(t *testing.T) {
	virtualtime.Test(t, func(t *testing.T) {
		for name, use := range map[string]func(at int) int64{
			"a cache that fills":    func(at int) int64 { return int64(min(at, 150)) << 10 },
			"a log that is cut":     func(at int) int64 { return int64(at%70) << 10 },
			"a buffer that is late": func(at int) int64 { return int64(at/300) << 20 },
		} {
			if all, err := lifeOf(400, 0, use).judge(); err != nil || len(all) != len(resources) {
				t.Errorf("%s: %v, %v", name, all, err)
			}
		}
	})
}

func TestGrowthIsSkippedIfNoServerHasLivedLongEnough(t *testing.T) {
	virtualtime.Test(t, func(t *testing.T) {
		r := newRun(&Options{})
		r.longest = lifeOf(20, 0, func(at int) int64 { return int64(at) << 20 })
		if err := r.judgeGrowth(); err != nil || r.report.Skipped["growth"] == "" {
			t.Errorf("%v, %+v", err, r.report)
		}
	})
}
