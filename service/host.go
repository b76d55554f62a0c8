package service

import (
	"context"
	"errors"
	"fmt"
	"sync/atomic"
	"time"

	"github.com/driftless-raft/driftless/api"
	"github.com/driftless-raft/driftless/internal/hosting"
	"github.com/driftless-raft/driftless/internal/problems"
	"github.com/driftless-raft/driftless/internal/protocol"
	"github.com/driftless-raft/driftless/raft"
	"github.com/driftless-raft/driftless/server"
	"github.com/driftless-raft/driftless/service/internal/keyrestore"
	"github.com/driftless-raft/driftless/statemachine/kv"
)

// A host serves the clients of one state machine. It implements [api.KeyValueServer] and [api.MachineServer], which
// share sessions, limits and the pipeline.
type host struct {
	api.UnimplementedKeyValueServer
	api.UnimplementedMachineServer
	api.UnimplementedCoordinationServer
	api.UnimplementedLocksServer
	server         *server.Server
	owned          hosting.Server[server.Call, server.Calls] // the same server
	machine        hostedMachine
	machineVersion uint32 // the newest that it supports
	limits         limits
	guard          accessGuard
	beside         besideQueries
	problems       *problems.List  // the server's
	ended          <-chan struct{} // closed when the server has ended
	pendingBytes   atomic.Int64    // bytes of commands whose outcome is not known yet
	recorder       refusalRecorder
	failures       failureCounter
	inProgress     chan struct{}             // holds an element for each unary request at the server
	traces         *tracing                  // or nil
	clusterID      atomic.Uint64             // 0: not known yet
	bootstrappedAt atomic.Pointer[time.Time] // when; nil: not since the server was started
	gate           keyrestore.Gate
	savedHistory   atomic.Pointer[savedWatchHistory] // nil: none
	progress       watchProgress
	leaderSilences atomic.Uint64 // how often sleeping watchers were woken because no leader was heard
	quota          quota         // of the store

	lists    atomic.Int32 // that are being sent
	caughtUp atomic.Bool  // see [host.checkCaughtUp]

	awaitsVoters, closing atomic.Bool // see [conditions]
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
func (h *host) cluster(ctx context.Context) (uint64, error) {
	if cluster := h.clusterID.Load(); cluster != 0 {
		return cluster, nil
	}
	status, err := h.server.Status(ctx)
	if err != nil {
		return 0, clientError(err)
	}
	if status.Identity.Cluster == 0 && h.awaitsVoters.Load() {
		return 0, awaitingVoters()
	}
	if status.Identity.Cluster == 0 {
		return 0, clientError(&server.Error{Code: raft.EmptyStore})
	}
	h.clusterID.Store(status.Identity.Cluster)
	return status.Identity.Cluster, nil
}

// clusterFor is cluster for a request that names the cluster that it is for. 0 stands for any.
func (h *host) clusterFor(ctx context.Context, requested uint64) (uint64, error) {
	own, err := h.cluster(ctx)
	if err == nil && requested != 0 && requested != own {
		err = refuse(protocol.WrongCluster, fmt.Sprintf("this server belongs to cluster %016x, and the request is for cluster %016x", own, requested),
			protocol.ServerCluster, fmt.Sprintf("%016x", own))
	}
	return own, err
}

// write replicates a write, and returns its answer once it is applied.
func (h *host) write(ctx context.Context, w write) (*api.Answer, error) {
	cluster, err := h.cluster(ctx)
	if err != nil {
		return nil, err
	}
	d := demandOf(w, sessionCodecOf(cluster))
	response, err := h.propose(ctx, d, 0)
	if err == nil {
		err = h.checkNotDropped(w.GetSession(), d.command[1:])
	}
	if err != nil {
		return nil, err
	}
	return h.answer(w, response)
}

// propose replicates a command if it is admitted. Unless the term is 0, the server must lead in it.
func (h *host) propose(ctx context.Context, d demand, term raft.Term) ([]byte, error) {
	if err := h.awaitAdmission(ctx, d); err != nil {
		return nil, err
	}
	defer h.removePending(d.command)
	if err := h.acquire(ctx); err != nil {
		return nil, err
	}
	defer h.release()
	response, err := h.owned.Propose(ctx, d.command[1:], term) // It adds the server's header itself.
	return response, clientError(err)
}

// acquire waits until the server can take another request. The caller then calls release.
func (h *host) acquire(ctx context.Context) error {
	select {
	case h.inProgress <- struct{}{}:
		return nil
	case <-ctx.Done():
		return clientError(&server.Error{Err: context.Cause(ctx)})
	case <-h.ended:
		return clientError(&server.Error{Err: server.ErrClosed})
	}
}

func (h *host) release() { <-h.inProgress }

// read answers a read.
func (h *host) read(ctx context.Context, r read) (*api.Answer, error) {
	view, err := h.viewFor(ctx, r)
	if err != nil {
		return nil, err
	}
	cluster, err := h.cluster(ctx)
	if err != nil {
		return nil, err
	}
	return h.answerRead(r, view, cluster), nil
}

// answerRead adds what a view can't tell: how much time has passed since its last tick.
func (h *host) answerRead(r read, view kv.View, cluster uint64) *api.Answer {
	answer := r.answer(view, cluster)
	if got := answer.GetGet(); got.GetItem().GetTtlMs() > 0 {
		got.RemainingMs = uint64(h.store().timeLeft(view, got.GetItem().GetKey()).Milliseconds())
	}
	return answer
}

// viewFor checks a read, and waits for a state of the store that is fresh enough for it.
func (h *host) viewFor(ctx context.Context, r read) (kv.View, error) {
	if err := h.awaitAdmission(ctx, demand{machine: hosting.Store, invalid: r.check()}); err != nil {
		return kv.View{}, err
	}
	return h.view(ctx, r.GetFreshness(), r.GetStalenessMaxMs())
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

// storedItem is itemOf with the time to live.
func storedItem(view kv.View, item *kv.Item) *api.Item {
	stored := itemOf(item)
	stored.TtlMs = uint64(view.TTL(item.Key).Milliseconds())
	return stored
}

// view returns the store's state, once it has the given freshness.
func (h *host) view(ctx context.Context, freshness api.Freshness, staleMs uint32) (kv.View, error) {
	var view kv.View
	err := h.readMachine(ctx, freshness, staleMs, func() { view = h.machine.view() })
	return view, err
}

// readMachine calls a function in the server's goroutine, once the machine has the given freshness.
func (h *host) readMachine(ctx context.Context, freshness api.Freshness, staleMs uint32, read func()) error {
	_, err := h.cluster(ctx)
	if err == nil {
		err = h.acquire(ctx)
	}
	if err != nil {
		return err
	}
	defer h.release()
	switch mode, staleness := modeOf(freshness, staleMs); {
	case staleness > 0:
		err = h.server.ReadWithin(ctx, staleness, read)
	default:
		err = h.server.Read(ctx, mode, read)
	}
	var refused *server.Error
	if freshness == api.Freshness_LEASE && errors.As(err, &refused) && (refused.Code == raft.NoLease || refused.Code == raft.NotLeader) {
		err = h.server.Read(ctx, raft.Linearizable, read)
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
