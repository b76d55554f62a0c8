package service

import (
	"context"
	"fmt"
	"runtime/debug"
	"runtime/metrics"
	"sync"

	"github.com/KimMachineGun/automemlimit/memlimit"

	"github.com/driftless-raft/driftless/internal/protocol"
	"github.com/driftless-raft/driftless/raft"
)

// A quota limits the size of the store. Unless it is configured, it follows the memory that the process is measured to
// use: the same data takes little more than its size in large values, and several times as much in small ones.
// The zero value sets no limit.
type quota struct {
	// guaranteed is how many bytes the store may hold whatever is measured, or 0 if there is no quota.
	guaranteed int64
	// memory is how many bytes the process may use, or 0 if the quota is configured.
	memory int64

	mutex       sync.Mutex
	collections uint64 // how many garbage collections had ended at the last measurement
	measured    int64  // the quota by that measurement
}

// quotaOf returns the quota for [Config.QuotaBytes].
func quotaOf(configured int64) quota {
	if configured != 0 {
		return quota{guaranteed: max(configured, 0)}
	}
	goLimit := uint64(debug.SetMemoryLimit(-1)) // GOMEMLIMIT, or the largest number
	memory := int64(leastMemory(goLimit, memlimit.FromCgroup, memlimit.FromSystem))
	// A quarter leaves room for the tree around the items, for garbage, and for the state that a snapshot keeps.
	return quota{guaranteed: memory / 4, memory: memory}
}

// bytes returns the quota for a store of the given size, or 0 for none.
func (q *quota) bytes(stored int64) int64 {
	if q.memory == 0 {
		return q.guaranteed
	}
	samples := []metrics.Sample{{Name: "/gc/cycles/total:gc-cycles"}, {Name: "/gc/heap/live:bytes"}}
	q.mutex.Lock()
	defer q.mutex.Unlock()
	metrics.Read(samples)
	// The live heap is known only as of the last collection, so it is compared with the store of that time.
	if collections := samples[0].Value.Uint64(); collections != q.collections || q.measured == 0 {
		q.collections = collections
		q.measured = max(q.guaranteed, largestStore(q.memory, int64(samples[1].Value.Uint64()), stored))
	}
	return q.measured
}

// largestStore estimates the size of the store at which the live heap takes three quarters of the memory.
func largestStore(memory, liveHeap, stored int64) int64 {
	usable := memory / 4 * 3
	if stored < memory/16 || liveHeap <= stored { // The heap does not show yet what a stored byte costs.
		return usable - max(liveHeap-stored, 0)
	}
	return int64(float64(usable) * float64(stored) / float64(liveHeap))
}

// quotaBytes returns the present quota, or 0 for none.
func (k *keyValueServer) quotaBytes() int64 { return k.quota.bytes(k.machine.storedBytes.Load()) }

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

// checkQuota returns an error if a write would make the store grow beyond the quota. The leader decides before it proposes the
// command, so members may have different quotas, and still apply the same log.
func (k *keyValueServer) checkQuota(w write, bytes int) error {
	if k.quota.guaranteed == 0 {
		return nil
	}
	stored := k.machine.storedBytes.Load()
	needed := stored + k.pendingBytes.Load() + int64(bytes)
	if needed <= k.quota.guaranteed {
		return nil
	}
	limit := k.quota.bytes(stored)
	if needed <= limit {
		return nil
	}
	storing, is := w.(storingOperation)
	if !is {
		return nil
	}
	if item, found := k.machine.view().Get(storing.GetKey()); found && len(item.Value) >= len(storing.GetValue()) {
		return nil
	}
	if status, err := k.server.Status(context.Background()); err != nil || status.Role != raft.Leader {
		return clientError(err) // a follower refuses the command itself, and names the leader
	}
	if stored+int64(bytes) <= limit {
		return refuse(protocol.Busy, "with the commands that are pending, the store may exceed its quota")
	}
	return refuse(protocol.QuotaExceeded, fmt.Sprintf("the store holds %d bytes, and its quota is %d: raise the servers' setting quota-bytes, or delete keys unless a restore is in progress", stored, limit))
}

// sizeWarnings says which warnings about the size of the store apply.
type sizeWarnings struct{ nearQuota, beyondGuarantee bool }

// warnOfSize returns the warnings that apply, and logs those that did not before.
func (s *Service) warnOfSize(ctx context.Context, before sizeWarnings) sizeWarnings {
	k := s.cluster.keyValue
	stored, limit := k.machine.storedBytes.Load(), k.quotaBytes()
	now := sizeWarnings{
		nearQuota:       limit > 0 && stored >= limit/100*protocol.QuotaWarningPercent,
		beyondGuarantee: k.quota.memory > 0 && stored > k.quota.guaranteed,
	}
	if now.nearQuota && !before.nearQuota {
		s.logger.WarnContext(ctx, "the store is near its quota", "stored_bytes", stored, "quota_bytes", limit)
	}
	if now.beyondGuarantee && !before.beyondGuarantee {
		s.logger.WarnContext(ctx, "the store takes over a quarter of the memory",
			"stored_bytes", stored, "memory_bytes", k.quota.memory)
	}
	return now
}
