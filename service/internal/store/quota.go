package store

import (
	"runtime/debug"
	"slices"
	"time"

	"github.com/KimMachineGun/automemlimit/memlimit"

	"github.com/driftless-raft/driftless/api"
	"github.com/driftless-raft/driftless/service/internal/operations"
	"github.com/driftless-raft/driftless/statemachine/kv"
)

// The default quota has two limits, as shares of the memory. Neither follows the measured heap, so that equal stores
// get equal answers.
const (
	// quotaPercent limits the size of a backup. A server that receives a snapshot holds the data twice, and the rest is
	// for the tree around the items and for garbage.
	quotaPercent = 40
	// heapPercent limits what the keys take on the heap. Only small keys that expire reach it first. A lower limit
	// would refuse stores that work with 0.8.0, which has none.
	heapPercent = 75
)

// A quota limits the store. A limit of 0 is none.
type quota struct{ backupBytes, heapBytes int64 }

// quotaOf returns the quota for service.Config.QuotaBytes.
func quotaOf(configured int64) quota {
	if configured != 0 {
		return quota{backupBytes: max(configured, 0)}
	}
	memory := uint64(debug.SetMemoryLimit(-1)) // GOMEMLIMIT, or the largest number
	percent := int64(leastMemory(memory, memlimit.FromCgroup, memlimit.FromSystem) / 100)
	return quota{backupBytes: percent * quotaPercent, heapBytes: percent * heapPercent}
}

// bytesFor returns up to which size of its backup a store may grow, if its keys take so much more on the heap, or 0 for
// any size. With both limits in one figure, warnings and alerts need not know which one is near.
func (q quota) bytesFor(overhead int64) int64 {
	if q.heapBytes == 0 {
		return q.backupBytes
	}
	return max(1, min(q.backupBytes, q.heapBytes-overhead))
}

// Usage implements requests.Keys.
func (m *Machine) Usage() (stored, quota int64) {
	return m.size.Load(), m.quota.bytesFor(m.overhead.Load())
}

// BackupBytesMax returns the size of the largest backup that the quota admits, or 0 for any.
func (m *Machine) BackupBytesMax() int64 { return m.quota.backupBytes }

// Grows implements requests.Keys.
func (m *Machine) Grows(w operations.Write) bool { return growsStore(w, m.View()) }

// Reserve implements requests.Keys.
func (m *Machine) Reserve(w operations.Write) bool { return m.reserve.take(w, m.View(), time.Now()) }

// leastMemory returns the least of an amount of memory and the limits that the providers know.
func leastMemory(memory uint64, providers ...memlimit.Provider) uint64 {
	for _, provider := range providers {
		if limit, err := provider(); err == nil && limit > 0 {
			memory = min(memory, limit)
		}
	}
	return memory
}

// A storingOperation is a write that stores a value.
type storingOperation interface {
	GetKey() string
	GetValue() []byte
}

// growsStore reports whether a write stores a new value or a longer one. Others are admitted beyond the quota.
func growsStore(w operations.Write, view kv.View) bool {
	if t, is := w.(operations.Transact); is {
		return slices.ContainsFunc(t.GetChanges(), func(c *api.Change) bool {
			return !c.GetDelete() && (isLonger(c, view) || c.GetTtlMs() > 0 && view.TTL(c.GetKey()) == 0)
		})
	}
	storing, is := w.(storingOperation)
	return is && isLonger(storing, view)
}

func isLonger(storing storingOperation, view kv.View) bool {
	item, found := view.Get(storing.GetKey())
	return !found || len(item.Value) < len(storing.GetValue())
}
