package operator

import (
	"context"
	"errors"
	"iter"
	"slices"

	"github.com/driftless-raft/driftless/api"
	"github.com/driftless-raft/driftless/client"
	"github.com/driftless-raft/driftless/internal/errorinfo"
	"github.com/driftless-raft/driftless/internal/protocol"
	"github.com/driftless-raft/driftless/statemachine/kv"
)

// PartBytes is about how much is restored at a time. It is small enough that only a stalled cluster exceeds the
// timeout.
const PartBytes = 1 << 20

// put sends a backup to the leader part by part.
func (r *keyRestore) put(ctx context.Context, backup kv.View, done *RestoreResult) error {
	for part := range splitBackup(backup, r.present) {
		r.Steps.restart()
		answer, err := r.putPart(ctx, part)
		if err != nil {
			return err
		}
		done.Restored += answer.GetRestored()
		done.Present += answer.GetPresent()
		if r.progress != nil {
			r.progress(done.Restored + done.Present)
		}
	}
	return nil
}

// putPart sends one part to the leader. It allows for two quirks of servers of 0.6.0: they accept requests for other
// clusters, and they may report that a request had no effect although keys were stored, both as leaders and if they
// stop while they forward the part.
func (r *keyRestore) putPart(ctx context.Context, part []byte) (answer *api.RestoreResponse, err error) {
	replaced, unknown, lost := false, false, false
	err = r.Client.Cluster(ctx, func(leader api.ClusterClient) error {
		status, err := leader.Status(ctx, &api.StatusRequest{})
		if err != nil {
			return err
		}
		isOld := status.GetNewestRelease() == 0
		replaced = isOld && status.GetCluster() != 0 && status.GetCluster() != r.cluster
		if replaced {
			return nil
		}
		answer, err = Upload(ctx, leader, part, r.awaited)
		reason, _ := errorinfo.Reason(err)
		// A server that stops while it forwards the part gives one of these reasons.
		lost = lost || err != nil && (reason == "" || reason == protocol.Stopped || reason == protocol.OutcomeUnknown)
		unknown = unknown || reason == protocol.Stopped || isOld && reason != protocol.BadBackup
		return err
	})
	if failed, is := errors.AsType[*client.Error](err); is {
		failed.Unknown = failed.Unknown || unknown
		// If the outcome is known, the part was refused, as for a missing certificate.
		lost = lost && failed.Unknown
	}
	r.unanswered = r.unanswered || lost
	if replaced {
		return nil, errClusterReplaced
	}
	return answer, err
}

// EncodeBackup returns a store as a backup.
func EncodeBackup(store *kv.Store) []byte {
	backup := make([]byte, store.SnapshotBytes())
	store.Save(backup)
	return backup
}

// splitBackup splits a backup into smaller backups, without some keys.
func splitBackup(backup kv.View, without map[string]bool) iter.Seq[[]byte] {
	return func(yield func([]byte) bool) {
		part, length := kv.New(1), 0
		cut := func() bool {
			full := part
			part, length = kv.New(1), 0
			return yield(EncodeBackup(full))
		}
		for item := range backup.Range("", "") {
			if without[item.Key] {
				continue
			}
			command, err := kv.Put(item.Key, item.Value)
			if err != nil {
				panic(err) // the item comes from a store, so it is valid
			}
			part.Apply(0, command)
			length += len(command)
			if length >= PartBytes && !cut() {
				return
			}
		}
		cut()
	}
}

// pieceBytes is how much of a backup goes into one message.
const pieceBytes = 64 << 10

// Upload sends a backup to the leader. The backup may be one part of awaited, the backup that the cluster is waiting
// for.
func Upload(ctx context.Context, leader api.ClusterClient, backup []byte, awaited *api.BackupSummary) (*api.RestoreResponse, error) {
	stream, err := leader.Restore(ctx)
	if err != nil {
		return nil, err
	}
	for piece := range slices.Chunk(backup, pieceBytes) {
		if stream.Send(&api.RestoreRequest{Piece: piece, Restore: awaited}) != nil {
			break // the answer says why
		}
	}
	return stream.CloseAndRecv()
}
