package service

import (
	"runtime/debug"
	"slices"

	"github.com/KimMachineGun/automemlimit/memlimit"

	"github.com/driftless-raft/driftless/api"
	"github.com/driftless-raft/driftless/statemachine/kv"
)

// quotaPercent is the share of the memory that the default quota has. A server that receives a snapshot holds the data
// twice, and the rest is for the tree around the items and for garbage. The quota does not follow the measured heap: a
// restore must know beforehand whether it fits.
const quotaPercent = 40

// quotaOf returns the quota for [Config.QuotaBytes], or 0 for none.
func quotaOf(configured int64) int64 {
	if configured != 0 {
		return max(configured, 0)
	}
	memory := uint64(debug.SetMemoryLimit(-1)) // GOMEMLIMIT, or the largest number
	return int64(leastMemory(memory, memlimit.FromCgroup, memlimit.FromSystem) / 100 * quotaPercent)
}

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
func growsStore(w write, view kv.View) bool {
	if t, is := w.(transactOperation); is {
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
