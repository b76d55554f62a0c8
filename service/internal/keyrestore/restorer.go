package keyrestore

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"sync"
	"sync/atomic"

	"google.golang.org/grpc"
	"google.golang.org/grpc/status"

	"github.com/driftless-raft/driftless/api"
	"github.com/driftless-raft/driftless/internal/datadir"
	"github.com/driftless-raft/driftless/internal/errorinfo"
	"github.com/driftless-raft/driftless/internal/hosting"
	"github.com/driftless-raft/driftless/internal/protocol"
	"github.com/driftless-raft/driftless/raft"
	"github.com/driftless-raft/driftless/server"
	"github.com/driftless-raft/driftless/service/internal/apierror"
	"github.com/driftless-raft/driftless/service/internal/operations"
	"github.com/driftless-raft/driftless/service/internal/poll"
	"github.com/driftless-raft/driftless/service/internal/requests"
	"github.com/driftless-raft/driftless/statemachine"
	"github.com/driftless-raft/driftless/statemachine/kv"
)

// A Config holds the dependencies and settings of a [Restorer].
type Config struct {
	Server *server.Server
	// ClusterID returns the cluster ID of Server, or 0 while the server is empty.
	ClusterID func() uint64
	Requests  *requests.Handler
	Directory *datadir.Directory
	// Record is what [Read] has found in Directory. It may be nil.
	Record *Record
	// View returns the current state of the key-value store. It is nil for a custom state machine, which never has a
	// record.
	View func() kv.View
	// QuotaBytes is the store's quota, which limits the size of an uploaded backup. 0 means no limit.
	QuotaBytes int64
}

// A Restorer serves Cluster.Restore. In a cluster that was bootstrapped for such a restore, it is also the
// [requests.Hold] that keeps clients out until the restore has ended. It is safe for concurrent use.
type Restorer struct {
	server     *server.Server
	requests   *requests.Handler
	quotaBytes int64
	gate       gate
}

// New returns the restorer of a server. Call it before the server serves clients, because it installs the hold if
// [Config.Record] is set.
func New(c *Config) *Restorer {
	k := &Restorer{server: c.Server, requests: c.Requests, quotaBytes: c.QuotaBytes}
	k.gate.directory, k.gate.cluster, k.gate.view = c.Directory, c.ClusterID, c.View
	if c.Record != nil {
		k.gate.record.Store(c.Record)
		k.requests.SetHold(k)
	}
	return k
}

// Expect stores the record of a backup in the data directory, and makes the record's cluster refuse clients at this
// server until that backup is restored.
func (k *Restorer) Expect(record *Record) error {
	if err := k.gate.save(record); err != nil {
		return fmt.Errorf("%s can't be written: %w", datadir.Restore, err)
	}
	k.gate.record.Store(record)
	k.requests.SetHold(k)
	return nil
}

// Applies implements [requests.Hold]. It reports whether this server has a record for its current cluster, even if the
// restore has ended.
func (k *Restorer) Applies() bool { return k.gate.Record() != nil }

// Refusal implements [requests.Hold]. It returns an error while clients have to wait for the restore.
func (k *Restorer) Refusal() error { return k.gate.Check() }

// restoreWorkers is how many puts one restore makes concurrently.
const restoreWorkers = 256

// uploadSlack is the number of bytes by which an upload may exceed the quota. Uploads are limited because they are held
// in memory. The slack admits those parts of a backup whose keys exist already.
const uploadSlack = 4 << 20

// Restore implements [api.ClusterServer]. It receives a backup, checks all of it, and only then creates those of its
// keys that the store lacks. Only the leader serves the request. If the request fails after a key may have been
// created, the error is [protocol.OutcomeUnknown], and the request can be repeated.
func (k *Restorer) Restore(stream grpc.ClientStreamingServer[api.RestoreRequest, api.RestoreResponse]) error {
	own, err := k.server.Status(stream.Context())
	if err != nil {
		return apierror.Of(err)
	}
	if own.Role != raft.Leader {
		return apierror.NotLeader(&own)
	}
	var backup []byte
	var summary *api.BackupSummary
	for {
		request, err := stream.Recv()
		if errors.Is(err, io.EOF) {
			break
		}
		if err != nil {
			return err
		}
		backup, summary = append(backup, request.GetPiece()...), cmp.Or(summary, request.GetRestore())
		if quota := k.quotaBytes; quota > 0 && int64(len(backup)) > quota+uploadSlack {
			return apierror.New(protocol.QuotaExceeded,
				fmt.Sprintf("the backup is larger than the quota of %d bytes: raise the servers' setting quota-bytes", quota))
		}
	}
	store := kv.New(1)
	if damage := store.Load(backup); damage != statemachine.Intact {
		return apierror.New(protocol.BadBackup, fmt.Sprintf("these %d bytes are not an intact backup: %v", len(backup), damage))
	}
	if store.View().Expiring() > 0 {
		return apierror.New(protocol.BadBackup, "the backup has keys that expire, which this call would store permanently")
	}
	backup = nil //nolint:ineffassign,wastedassign // it may be large: free its memory
	if err := k.checkExpectedBackup(stream.Context(), summary); err != nil {
		return err
	}
	// Without a record, this leader could not tell which keys may still be put, and which keys clients have deleted.
	if summary != nil && store.View().Items() > 0 && k.gate.Record() == nil {
		return apierror.New(protocol.BadBackup,
			"the leader does not know that its cluster was created for this backup: "+
				"the restore has ended before it joined, or the cluster was created otherwise")
	}
	response, err := k.restore(stream.Context(), store.View(), summary, own.Term)
	if err != nil {
		return err
	}
	return stream.SendAndClose(response)
}

// restore creates those items of a view whose keys the store lacks. The view may hold only a part of the backup for
// which the cluster was bootstrapped. The summary describes that backup, and is nil if the request only adds missing
// keys.
func (k *Restorer) restore(
	ctx context.Context, view kv.View, summary *api.BackupSummary, term raft.Term,
) (*api.RestoreResponse, error) {
	items, failed := make(chan kv.Item), make(chan error, restoreWorkers)
	var restored, present atomic.Uint64
	// unknown is set if a put has failed but may still take effect.
	var unknown atomic.Bool
	var tasks sync.WaitGroup
	for range restoreWorkers {
		tasks.Go(func() {
			for item := range items {
				r, err := k.restoreItem(ctx, &item, summary, term)
				switch {
				case err != nil:
					if reason, _ := errorinfo.Reason(err); reason == protocol.OutcomeUnknown {
						unknown.Store(true)
					}
					failed <- err
					return
				case r.GetSwapped():
					restored.Add(1)
				default:
					present.Add(1)
				}
			}
		})
	}
	err := distribute(view, items, failed)
	close(items)
	tasks.Wait()
	select {
	case late := <-failed:
		err = cmp.Or(err, late)
	default:
	}
	if err != nil && (restored.Load() > 0 || unknown.Load()) {
		err = apierror.New(protocol.OutcomeUnknown, fmt.Sprintf("%d of %d keys were put, and perhaps some more: %s",
			restored.Load(), view.Items(), status.Convert(err).Message()))
	}
	if err != nil {
		return nil, err
	}
	return &api.RestoreResponse{Restored: restored.Load(), Present: present.Load()}, nil
}

// restoreItem puts an item unless the store has its key. It retries while too many commands are pending, because
// concurrent puts of long values can exceed the limit by themselves.
func (k *Restorer) restoreItem(
	ctx context.Context, item *kv.Item, summary *api.BackupSummary, term raft.Term,
) (*api.CompareAndSwapResponse, error) {
	for {
		// Once the gate is open, a client may have deleted the key, so the item is skipped. A low revision alone does
		// not prove that the restore is still running, because a new leader may still be applying its log.
		if summary != nil && !k.gate.AdmitPut() {
			return &api.CompareAndSwapResponse{}, nil
		}
		answer, err := k.createItem(ctx, item, term)
		if summary != nil {
			k.gate.EndPut()
		}
		if reason, _ := errorinfo.Reason(err); reason != protocol.Busy ||
			poll.Pause(ctx, apierror.Describe(protocol.Busy).RetryDelay) != nil {
			return answer.GetCompareAndSwap(), err
		}
	}
}

// distribute sends the items of a view to the workers. It stops at the first error of a worker, and returns that error.
func distribute(view kv.View, items chan<- kv.Item, failed <-chan error) error {
	for item := range view.Range("", "") {
		select {
		case items <- item:
		case err := <-failed:
			return err
		}
	}
	return nil
}

// checkExpectedBackup returns an error if the cluster was bootstrapped for a different backup than the given one. A
// request that names no backup only adds missing keys, and is admitted whenever clients are.
func (k *Restorer) checkExpectedBackup(ctx context.Context, backup *api.BackupSummary) error {
	err := k.requests.RefusalOfClients(ctx)
	if reason, _ := errorinfo.Reason(err); reason != protocol.Restoring && (err != nil || backup == nil) {
		return err
	}
	if record := k.gate.Record(); record != nil &&
		(backup.GetItems() != record.Items || !bytes.Equal(backup.GetDigest(), record.Digest)) {
		advice := "run the command that created it again, or move the servers' directories away"
		if err == nil {
			advice = "that restore has ended, and the cluster serves clients"
		}
		return apierror.New(protocol.BadBackup, fmt.Sprintf("this cluster was created for another backup, of %d keys: %s",
			record.Items, advice))
	}
	return nil
}

// BeforeBootstrap prepares an empty server for a bootstrap request that names a backup, so that the server refuses
// clients until that backup is restored. It does nothing if the request names no backup, or if the server belongs to a
// cluster already. It returns an error if the server has a custom state machine, or can't store the record.
func (k *Restorer) BeforeBootstrap(ctx context.Context, r *api.BootstrapRequest) error {
	const digestBytesMax = 64
	if r.GetRestore() == nil {
		return nil
	}
	if len(r.GetRestore().GetDigest()) > digestBytesMax {
		return apierror.New(protocol.BadRequest, fmt.Sprintf("the digest of a backup has at most %d bytes", digestBytesMax))
	}
	status, err := k.server.Status(ctx)
	if err := cmp.Or(apierror.Of(err), requests.CheckMachine(hosting.Store, k.requests.Kind())); err != nil ||
		status.Identity.Cluster != 0 {
		return err
	}
	record := Record{Cluster: r.GetCluster(), Items: r.GetRestore().GetItems(), Digest: r.GetRestore().GetDigest()}
	return apierror.Of(k.Expect(&record))
}

// createItem creates an item of a backup unless its key exists. The write is refused outside the term in which the
// restore was checked, because under another leader the restore could end, and clients could delete keys, without this
// server's gate knowing.
func (k *Restorer) createItem(ctx context.Context, item *kv.Item, term raft.Term) (*api.Answer, error) {
	create := &api.CompareAndSwapRequest{Key: item.Key, Value: item.Value}
	return k.requests.WriteDespiteHold(ctx, operations.Swap{CompareAndSwapRequest: create}, term)
}
