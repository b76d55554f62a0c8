package service

import (
	"context"
	"crypto/sha256"
	"encoding/binary"
	"fmt"

	"github.com/driftless-raft/driftless/raft"
	"github.com/driftless-raft/driftless/service/internal/store"
	"github.com/driftless-raft/driftless/statemachine"
)

// testHooks are for the fixtures of tests, which reach them through [Service.Cluster].
type testHooks struct{ service *Service }

// Parts returns the parts of the service, for the tests in their packages.
func (h testHooks) Parts() []any {
	s := h.service
	return []any{s.config, s.machine, s.requests, s.store, s.restorer, s.bulk, s.members, s.forwarder, s.gateway, s.grpc}
}

// InUse returns by name the counters that limit requests. They are zero while there is no request.
func (h testHooks) InUse() map[string]int64 {
	pendingBytes, unary := h.service.requests.InUse()
	counts := map[string]int64{"pending bytes": pendingBytes, "unary requests": unary}
	if m, is := h.service.machine.(*store.Machine); is {
		counts["queues for locks"] = int64(m.Queues())
	}
	return counts
}

// OpenConnections returns how many connections of clients count towards their limit.
func (h testHooks) OpenConnections() int64 { return h.service.mux.OpenConnections() }

// StateHash returns a hash of a snapshot of the state machine and its sessions. Equal databases may be saved as
// different bytes, so a database counts with its digest.
func (h testHooks) StateHash(ctx context.Context) (string, error) {
	var state statemachine.State
	hash, hosted := sha256.New(), h.service.machine.Described()
	table, _ := h.service.machine.(interface{ AppendTable(to []byte) []byte })
	err := h.service.server.Read(ctx, raft.Stale, func() {
		if hosted.Program.Database == nil {
			state = statemachine.Freeze(h.service.machine)
		} else {
			hash.Write(binary.LittleEndian.AppendUint64(table.AppendTable(nil), hosted.Program.Digest()))
		}
	})
	if err != nil {
		return "", err
	}
	if state != nil {
		err = statemachine.WriteState(state, hash)
	}
	return fmt.Sprintf("%.8x", hash.Sum(nil)), err
}
