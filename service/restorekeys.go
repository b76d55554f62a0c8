package service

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
	"github.com/driftless-raft/driftless/internal/errorinfo"
	"github.com/driftless-raft/driftless/internal/hosting"
	"github.com/driftless-raft/driftless/internal/protocol"
	"github.com/driftless-raft/driftless/raft"
	"github.com/driftless-raft/driftless/service/internal/keyrestore"
	"github.com/driftless-raft/driftless/statemachine"
	"github.com/driftless-raft/driftless/statemachine/kv"
)

// This file and package keyrestore serve Cluster.Restore, which puts keys one by one. Commands before 0.8.0 fill a new
// cluster that way, and later ones only add missing keys. restore.go begins a cluster with a backup.

const restoreWorkers = 256 // concurrent puts of a restore

// uploadSlack is by how much an upload, which is held in memory, may exceed the quota. It lets the parts of a backup pass
// whose keys exist already.
const uploadSlack = 4 << 20

// Restore implements [api.ClusterServer]. It puts nothing before the whole backup has been checked.
func (c *clusterServer) Restore(stream grpc.ClientStreamingServer[api.RestoreRequest, api.RestoreResponse]) error {
	own, err := c.server.Status(stream.Context())
	if err != nil {
		return clientError(err)
	}
	if own.Role != raft.Leader {
		return notLeaderError(&own)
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
		if quota := c.host.quota.backupBytes; quota > 0 && int64(len(backup)) > quota+uploadSlack {
			return refuse(protocol.QuotaExceeded, fmt.Sprintf("the backup is larger than the quota of %d bytes: raise the servers' setting quota-bytes", quota))
		}
	}
	store := kv.New(1)
	if damage := store.Load(backup); damage != statemachine.Intact {
		return refuse(protocol.BadBackup, fmt.Sprintf("these %d bytes are not an intact backup: %v", len(backup), damage))
	}
	if store.View().Expiring() > 0 {
		return refuse(protocol.BadBackup, "the backup has keys that expire, which this call would store for good")
	}
	backup = nil //nolint:ineffassign,wastedassign // it may be large: free its memory
	if err := c.host.checkExpectedBackup(stream.Context(), summary); err != nil {
		return err
	}
	if summary != nil && store.View().Items() > 0 && c.host.gate.Record() == nil { // it could not tell which keys may still be put
		return refuse(protocol.BadBackup, "the leader does not know that its cluster was created for this backup: the restore has ended before it joined, or the cluster was created otherwise")
	}
	response, err := c.restore(stream.Context(), store.View(), summary, own.Term)
	if err != nil {
		return err
	}
	return stream.SendAndClose(response)
}

// restore puts the items of a view whose keys the store does not have. The view may be a part of the backup that the
// cluster was created for.
func (c *clusterServer) restore(ctx context.Context, view kv.View, summary *api.BackupSummary, term raft.Term) (*api.RestoreResponse, error) {
	items, failed := make(chan kv.Item), make(chan error, restoreWorkers)
	var restored, present atomic.Uint64
	var unknown atomic.Bool // a put has failed, and may still take effect
	var tasks sync.WaitGroup
	for range restoreWorkers {
		tasks.Go(func() {
			for item := range items {
				r, err := c.restoreItem(ctx, &item, summary, term)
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
		err = refuse(protocol.OutcomeUnknown, fmt.Sprintf("%d of %d keys were put, and perhaps some more: %s", restored.Load(), view.Items(), status.Convert(err).Message()))
	}
	if err != nil {
		return nil, err
	}
	return &api.RestoreResponse{Restored: restored.Load(), Present: present.Load()}, nil
}

// restoreItem puts an item unless the store has its key. It retries while too many commands are pending, because
// concurrent puts of long values can exceed the limit by themselves.
func (c *clusterServer) restoreItem(ctx context.Context, item *kv.Item, summary *api.BackupSummary, term raft.Term) (*api.CompareAndSwapResponse, error) {
	for {
		// Once the gate is open, clients may delete the key. The revision does not tell: a new leader may still be applying its log.
		if summary != nil && !c.host.gate.AdmitPut() {
			return &api.CompareAndSwapResponse{}, nil
		}
		answer, err := c.host.createItem(ctx, item, term)
		if summary != nil {
			c.host.gate.EndPut()
		}
		if reason, _ := errorinfo.Reason(err); reason != protocol.Busy || pause(ctx, errorReasonFor(protocol.Busy).retryDelay) != nil {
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
func (h *host) checkExpectedBackup(ctx context.Context, backup *api.BackupSummary) error {
	err := h.admitWhenCurrent(ctx, demand{})
	if reason, _ := errorinfo.Reason(err); reason != protocol.Restoring && (err != nil || backup == nil) {
		return err
	}
	if record := h.gate.Record(); record != nil && (backup.GetItems() != record.Items || !bytes.Equal(backup.GetDigest(), record.Digest)) {
		advice := "run the command that created it again, or move the servers' directories away"
		if err == nil {
			advice = "that restore has ended, and the cluster serves clients"
		}
		return refuse(protocol.BadBackup, fmt.Sprintf("this cluster was created for another backup, of %d keys: %s", record.Items, advice))
	}
	return nil
}

// expectRestore has an empty server refuse clients until the restore has ended, if the cluster is created for a backup.
func (c *clusterServer) expectRestore(ctx context.Context, r *api.BootstrapRequest) error {
	const digestBytesMax = 64
	if r.GetRestore() == nil {
		return nil
	}
	if len(r.GetRestore().GetDigest()) > digestBytesMax {
		return refuse(protocol.BadRequest, fmt.Sprintf("the digest of a backup has at most %d bytes", digestBytesMax))
	}
	status, err := c.server.Status(ctx)
	if err := cmp.Or(clientError(err), checkMachine(hosting.Store, c.host.kind())); err != nil || status.Identity.Cluster != 0 {
		return err
	}
	record := keyrestore.Record{Cluster: r.GetCluster(), Items: r.GetRestore().GetItems(), Digest: r.GetRestore().GetDigest()}
	return clientError(c.host.gate.Expect(&record))
}

// checkKeyRestore is all that admission asks about such a restore. The caller has called [host.cluster].
func (h *host) checkKeyRestore(d *demand) error {
	if h.gate.Record() == nil || d.restores {
		return nil
	}
	if err := h.gate.Check(); err != nil {
		return refuse(protocol.Restoring, err.Error())
	}
	if d.write != nil && d.write.GetSession() != nil && !isEncoded(d.write.GetSession().GetId()) {
		// A restored cluster assigns no such numbers. This one is of the original, whose commands may be in the backup.
		return noSuchSession(d.write.GetSession())
	}
	return nil
}

// createItem creates one of a backup, in the term in which the restore was checked. Under another leader that could end,
// and clients delete keys, without this server's gate knowing.
func (h *host) createItem(ctx context.Context, item *kv.Item, term raft.Term) (*api.Answer, error) {
	d := demandOf(swapOperation{&api.CompareAndSwapRequest{Key: item.Key, Value: item.Value}}, sessionCodec{})
	d.restores = true
	response, err := h.propose(ctx, d, term)
	if err != nil {
		return nil, err
	}
	return answerOf(d.write, response)
}
