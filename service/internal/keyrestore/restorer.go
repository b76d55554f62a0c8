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

// A Config has all that a [Restorer] uses.
type Config struct {
	Server     *server.Server
	ClusterID  func() uint64 // of the same server
	Requests   *requests.Handler
	Directory  *datadir.Directory
	Record     *Record        // in the directory, or nil
	View       func() kv.View // nil for a custom machine, which never has a record
	QuotaBytes int64          // 0: none
}

// A Restorer serves Cluster.Restore. It is the [requests.Hold] of a cluster that was created for such a restore.
type Restorer struct {
	server     *server.Server
	requests   *requests.Handler
	quotaBytes int64
	gate       gate
}

// New returns the restorer of a server that serves no client yet.
func New(c *Config) *Restorer {
	k := &Restorer{server: c.Server, requests: c.Requests, quotaBytes: c.QuotaBytes}
	k.gate.directory, k.gate.cluster, k.gate.view = c.Directory, c.ClusterID, c.View
	if c.Record != nil {
		k.gate.record.Store(c.Record)
		k.requests.SetHold(k)
	}
	return k
}

// Expect records the backup that clients have to wait for.
func (k *Restorer) Expect(record *Record) error {
	if err := k.gate.save(record); err != nil {
		return fmt.Errorf("%s can't be written: %w", datadir.Restore, err)
	}
	k.gate.record.Store(record)
	k.requests.SetHold(k)
	return nil
}

// Applies implements [requests.Hold].
func (k *Restorer) Applies() bool { return k.gate.Record() != nil }

// Refusal implements [requests.Hold].
func (k *Restorer) Refusal() error { return k.gate.Check() }

const restoreWorkers = 256 // concurrent puts of a restore

// uploadSlack is by how much an upload, which is held in memory, may exceed the quota. It lets the parts of a backup pass
// whose keys exist already.
const uploadSlack = 4 << 20

// Restore implements [api.ClusterServer]. It puts nothing before the whole backup has been checked.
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
	if summary != nil && store.View().Items() > 0 && k.gate.Record() == nil { // it could not tell which keys may still be put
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

// restore puts the items of a view whose keys the store does not have. The view may be a part of the backup that the
// cluster was created for.
func (k *Restorer) restore(
	ctx context.Context, view kv.View, summary *api.BackupSummary, term raft.Term,
) (*api.RestoreResponse, error) {
	items, failed := make(chan kv.Item), make(chan error, restoreWorkers)
	var restored, present atomic.Uint64
	var unknown atomic.Bool // a put has failed, and may still take effect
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
		// Once the gate is open, clients may delete the key. The revision does not tell: a new leader may still be applying
		// its log.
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

// distribute sends the items to the restorers until one of them fails.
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

// checkExpectedBackup returns an error if the cluster waits for another backup than the one that is being restored.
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

// BeforeBootstrap has an empty server refuse clients until the restore has ended, if the cluster is created for a backup.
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

// createItem creates an item of a backup, in the term in which the restore was checked. Under another leader the restore
// could end, and clients delete keys, without this server's gate knowing.
func (k *Restorer) createItem(ctx context.Context, item *kv.Item, term raft.Term) (*api.Answer, error) {
	create := &api.CompareAndSwapRequest{Key: item.Key, Value: item.Value}
	return k.requests.WriteDespiteHold(ctx, operations.Swap{CompareAndSwapRequest: create}, term)
}
