package gctuning

import (
	"runtime"
	"runtime/metrics"
	"testing"
)

// set is the percentage that the collector goes by.
func set() uint64 {
	sample := []metrics.Sample{{Name: "/gc/gogc:percent"}}
	metrics.Read(sample)
	return sample[0].Value.Uint64()
}

const collections = 10_000 // at most, until a cleanup has run

// becomes collects garbage until the percentage is set.
func becomes(t *testing.T, percent uint64) {
	t.Helper()
	for range collections {
		if set() == percent {
			return
		}
		runtime.GC()
	}
	t.Fatalf("%d %% is set, and should be %d", set(), percent)
}

func TestMuchDataLeavesLessToGarbageForAsLongAsItIsThere(t *testing.T) {
	stop := limit(64 << 20)
	defer stop()
	data := make([]byte, 64<<20)
	becomes(t, fewerPercent)
	runtime.KeepAlive(data)
	becomes(t, usualPercent)
}

func TestAStoppedLimitLeavesTheCollectorAsItWas(t *testing.T) {
	stop := limit(0)
	becomes(t, fewerPercent)
	stop()
	becomes(t, usualPercent)
}

func TestTheUsersChoiceStays(t *testing.T) {
	t.Setenv("GOGC", "100")
	defer limit(0)()
	collected := make(chan struct{})
	runtime.AddCleanup(new([64]byte), func(c chan struct{}) { close(c) }, collected)
	runtime.GC()
	<-collected
	if set() != usualPercent {
		t.Errorf("%d %% is set", set())
	}
}
