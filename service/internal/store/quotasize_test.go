package store

import (
	"fmt"
	"runtime/debug"
	"testing"
	"time"

	"github.com/driftless-raft/driftless/service/internal/hosted"
	"github.com/driftless-raft/driftless/statemachine/kv"
)

func TestTheDefaultQuotaIsTwoFifthsOfTheMemory(t *testing.T) {
	defer debug.SetMemoryLimit(debug.SetMemoryLimit(250_000_000))
	if got, want := quotaOf(0).bytesFor(0), int64(100_000_000); got != want {
		t.Errorf("got %d bytes, want %d", got, want)
	}
}

func TestAConfiguredQuotaAppliesAndANegativeOneIsNone(t *testing.T) {
	if configured, negative := quotaOf(5).bytesFor(1<<60), quotaOf(-1).bytesFor(1<<60); configured != 5 || negative != 0 {
		t.Errorf("got %d and %d", configured, negative)
	}
}

func TestOnlySmallKeysThatExpireReachTheLimitOfTheHeapFirst(t *testing.T) {
	for name, row := range map[string]struct {
		change kv.Change
		want   bool
	}{
		"small keys":              {},
		"small keys that expire":  {kv.Change{TTL: time.Hour}, true},
		"larger keys that expire": {kv.Change{TTL: time.Hour, Value: make([]byte, 50)}, false},
	} {
		m := newMachine(1, 2)
		m.quota = quota{backupBytes: 1000 * quotaPercent, heapBytes: 1000 * heapPercent}
		for i := 0; m.size.Load() < m.quota.bytesFor(m.overhead.Load()); i++ {
			row.change.Key = fmt.Sprint(i)
			command, _ := kv.AppendTransaction([]byte{hosted.DirectCommand}, nil, []kv.Change{row.change})
			m.Apply(1, command)
		}
		if got := m.size.Load() < m.quota.backupBytes; got != row.want {
			t.Errorf("%s, full at %d bytes: got %v, want %v", name, m.size.Load(), got, row.want)
		}
	}
}
