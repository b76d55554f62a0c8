package service

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"sync/atomic"
	"time"

	"github.com/driftless-raft/driftless/api"
	"github.com/driftless-raft/driftless/internal/protocol"
	"github.com/driftless-raft/driftless/raft"
	"github.com/driftless-raft/driftless/server"
	"github.com/driftless-raft/driftless/statemachine/kv"
)

// keyValueServer implements [api.KeyValueServer] and [api.MachineServer], which share sessions, limits and the pipeline.
type keyValueServer struct {
	api.UnimplementedKeyValueServer
	api.UnimplementedMachineServer
	server         *server.Server
	machine        *storeMachine   // the store; empty if there is a custom machine
	custom         *customMachine  // nil: the server runs the store
	ended          <-chan struct{} // closed when the server has ended
	pendingBytes   atomic.Int64    // bytes of commands whose outcome is not known yet
	inProgress     chan struct{}   // holds an element for each unary request at the server
	traces         *tracing        // or nil
	clusterID      atomic.Uint64   // 0: not known yet
	leader         knownLeader
	bootstrappedAt atomic.Pointer[time.Time] // when; nil: not since the server was started
	gate           restoreGate
	savedHistory   atomic.Pointer[savedWatchHistory] // nil: none
	progress       watchProgress
	quota          int64 // of the store, in bytes; 0: none
	// awaitsVoters: writes are refused, because the cluster starts with one voter, and too few have joined it.
	awaitsVoters atomic.Bool
	// closing: commands are refused, because the last snapshot of a custom machine would lack them.
	closing atomic.Bool
}

const (
	pendingBytesMax = 256 << 20
	// requestsMax is how many unary requests are at the server at a time. It answers whole rounds of them at once:
	// without a limit, the goroutines that wake up then would keep the server's own goroutine from running, and a
	// leader from sending its heartbeats.
	requestsMax = 4096

	pageItems = 1000
	pageBytes = 1 << 20 // a page ends with the item that exceeds it
)

// cluster returns the number of the server's cluster, which never changes while the server runs.
func (k *keyValueServer) cluster(ctx context.Context) (uint64, error) {
	if cluster := k.clusterID.Load(); cluster != 0 {
		return cluster, nil
	}
	status, err := k.server.Status(ctx)
	if err != nil {
		return 0, clientError(err)
	}
	if status.Identity.Cluster == 0 && k.awaitsVoters.Load() {
		return 0, awaitingVoters()
	}
	if status.Identity.Cluster == 0 {
		return 0, clientError(&server.Error{Code: raft.EmptyStore})
	}
	k.clusterID.Store(status.Identity.Cluster)
	return status.Identity.Cluster, nil
}

// clusterFor is cluster for a request that names the cluster that it is for. 0 stands for any.
func (k *keyValueServer) clusterFor(ctx context.Context, requested uint64) (uint64, error) {
	own, err := k.cluster(ctx)
	if err == nil && requested != 0 && requested != own {
		err = refuse(protocol.WrongCluster, fmt.Sprintf("this server belongs to cluster %016x, and the request is for cluster %016x", own, requested),
			protocol.ServerCluster, fmt.Sprintf("%016x", own))
	}
	return own, err
}

// write replicates a write, and returns its answer once it is applied.
func (k *keyValueServer) write(ctx context.Context, w write) (*api.Answer, error) {
	cluster, err := k.cluster(ctx)
	if _, restores := w.(restoreOperation); err == nil && !restores {
		err = k.awaitRestored(ctx)
	}
	if err != nil {
		return nil, err
	}
	command, err := k.commandOf(w, sessionCodecOf(cluster))
	if err != nil {
		return nil, err
	}
	response, err := k.propose(ctx, command[1:]) // Propose adds the server's header itself
	if err == nil {
		err = k.checkNotDropped(w.GetSession(), command[1:])
	}
	if err != nil {
		return nil, err
	}
	return answerOf(w, response)
}

// propose replicates a command, unless too many are pending.
func (k *keyValueServer) propose(ctx context.Context, command []byte) ([]byte, error) {
	if !k.addPending(command) {
		return nil, k.whyNotPending(ctx)
	}
	defer k.removePending(command)
	if err := k.acquire(ctx); err != nil {
		return nil, err
	}
	defer k.release()
	response, err := k.server.Propose(framedContext{Context: ctx}, command)
	return response, clientError(err)
}

// A framedContext tells the server that a command is the service's own.
type framedContext struct {
	protocol.Framed
	context.Context
}

// addPending counts a command as pending, or returns false if that would exceed the limit or the service is closing.
// It counts first, so that Close either sees the command or has it refused.
func (k *keyValueServer) addPending(command []byte) bool {
	if k.pendingBytes.Add(int64(len(command))) > pendingBytesMax || k.closing.Load() {
		k.removePending(command)
		return false
	}
	return true
}

func (k *keyValueServer) removePending(command []byte) { k.pendingBytes.Add(-int64(len(command))) }

// whyNotPending returns the error for a command that addPending has refused.
func (k *keyValueServer) whyNotPending(ctx context.Context) error {
	if !k.closing.Load() {
		return refuse(protocol.Busy, fmt.Sprintf("commands of more than %d bytes are pending", pendingBytesMax))
	}
	if status, err := k.server.Status(ctx); err == nil && status.Role != raft.Leader {
		return notLeaderError(&status)
	}
	return clientError(&server.Error{Err: server.ErrClosed})
}

// acquire waits until the server can take another request. The caller then calls release.
func (k *keyValueServer) acquire(ctx context.Context) error {
	select {
	case k.inProgress <- struct{}{}:
		return nil
	case <-ctx.Done():
		return clientError(&server.Error{Err: context.Cause(ctx)})
	case <-k.ended:
		return clientError(&server.Error{Err: server.ErrClosed})
	}
}

func (k *keyValueServer) release() { <-k.inProgress }

// read answers a read.
func (k *keyValueServer) read(ctx context.Context, r read) (*api.Answer, error) {
	view, err := k.viewFor(ctx, r)
	if err != nil {
		return nil, err
	}
	cluster, err := k.cluster(ctx)
	if err != nil {
		return nil, err
	}
	return r.answer(view, cluster), nil
}

// viewFor checks a read, and waits for a state of the store that is fresh enough for it.
func (k *keyValueServer) viewFor(ctx context.Context, r read) (kv.View, error) {
	if err := cmp.Or(k.checkMachine(false), r.check()); err != nil {
		return kv.View{}, err
	}
	if err := k.awaitRestored(ctx); err != nil {
		return kv.View{}, err
	}
	return k.view(ctx, r.GetFreshness(), r.GetStalenessMaxMs())
}

// checkKey returns an error if a key is empty or too long.
func checkKey(key string) error {
	if len(key) == 0 || len(key) > kv.KeyBytesMax {
		return clientError(&kv.KeySizeError{Bytes: len(key)})
	}
	return nil
}

func itemOf(item *kv.Item) *api.Item {
	return &api.Item{Key: item.Key, Value: item.Value, Revision: item.Revision}
}

// view returns the store's state, once it has the given freshness.
func (k *keyValueServer) view(ctx context.Context, freshness api.Freshness, staleMs uint32) (kv.View, error) {
	var view kv.View
	err := k.readMachine(ctx, freshness, staleMs, func() { view = k.machine.view() })
	return view, err
}

// readMachine calls a function in the server's goroutine, once the machine has the given freshness.
func (k *keyValueServer) readMachine(ctx context.Context, freshness api.Freshness, staleMs uint32, read func()) error {
	_, err := k.cluster(ctx)
	if err == nil {
		err = k.acquire(ctx)
	}
	if err != nil {
		return err
	}
	defer k.release()
	switch mode, staleness := modeOf(freshness, staleMs); {
	case staleness > 0:
		err = k.server.ReadWithin(ctx, staleness, read)
	default:
		err = k.server.Read(ctx, mode, read)
	}
	var refused *server.Error
	if freshness == api.Freshness_LEASE && errors.As(err, &refused) && (refused.Code == raft.NoLease || refused.Code == raft.NotLeader) {
		err = k.server.Read(ctx, raft.Linearizable, read)
	}
	return clientError(err)
}

// modeOf returns how the server has to read and, for a stale read, how old the state may be.
func modeOf(freshness api.Freshness, staleMs uint32) (raft.ReadMode, time.Duration) {
	switch freshness {
	case api.Freshness_LEASE:
		return raft.Lease, 0
	case api.Freshness_STALE:
		return raft.Stale, time.Duration(staleMs) * time.Millisecond
	default:
		return raft.Linearizable, 0
	}
}
