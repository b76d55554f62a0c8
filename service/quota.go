package service

import (
	"context"
	"fmt"
	"runtime/debug"

	"github.com/KimMachineGun/automemlimit/memlimit"

	"github.com/driftless-raft/driftless/internal/protocol"
	"github.com/driftless-raft/driftless/raft"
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

// checkQuota returns an error if a write would make the store grow beyond the quota. The leader decides before it proposes the
// command, so members may have different quotas, and still apply the same log.
func (k *keyValueServer) checkQuota(w write, bytes int) error {
	if k.quota == 0 {
		return nil
	}
	stored := k.machine.storedBytes.Load()
	if stored+k.pendingBytes.Load()+int64(bytes) <= k.quota {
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
	if stored+int64(bytes) <= k.quota {
		return refuse(protocol.Busy, "with the commands that are pending, the store may exceed its quota")
	}
	return refuse(protocol.QuotaExceeded, fmt.Sprintf("the store holds %d bytes, and its quota is %d: raise the servers' setting quota-bytes, or delete keys unless a restore is in progress", stored, k.quota))
}
