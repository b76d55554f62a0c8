package main

import (
	"bytes"
	"cmp"
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"iter"
	"slices"
	"sync/atomic"

	"github.com/driftless-raft/driftless/api"
	"github.com/driftless-raft/driftless/client"
	"github.com/driftless-raft/driftless/internal/errorinfo"
	"github.com/driftless-raft/driftless/internal/protocol"
	"github.com/driftless-raft/driftless/statemachine/kv"
)

// A keyRestore puts keys into a cluster: into a new one if the target names its servers.
type keyRestore struct {
	*targetCluster
	soleSource string // names the source if the new cluster must hold nothing else; empty: existing keys may stay

	awaited *api.BackupSummary // the cluster serves no clients until this backup is restored; nil: it does
	present map[string]bool    // keys that are not sent: a client may delete them at any moment
	equal   int                // how many of them have the backup's value

	unanswered bool // an upload may not have been answered by the leader, and so may still be on its way

	stored atomic.Uint64 // keys that are known to be there, for notices
}

// run stores the keys, and passes the result to a function.
func (r *keyRestore) run(s streams, backup kv.View, emit func(*restoreResult) error) error {
	r.timeoutPerStep = true
	keys := plural(uint64(backup.Items()), "key")
	r.progress = func() string { return fmt.Sprintf("%d of %s stored", r.stored.Load(), keys) }
	summary := summaryOf(backup)
	return r.withClient(s, func(ctx context.Context, c *client.Client, known *clusterContext) error {
		if err := r.ensureCluster(ctx, c, backup, summary); err != nil {
			return err
		}
		// The first client would follow a cluster that replaces the checked one. Such a cluster refuses this client.
		c, err := r.client(known)
		if err != nil {
			return partialError{err}
		}
		defer c.Close() //nolint:errcheck // no request is in flight
		isOpen := len(r.servers) > 0 && r.awaited == nil && r.equal < backup.Items()
		if isOpen {
			if err := r.warnOrRefuseOpenCluster(ctx, s, c); err != nil {
				return err
			}
		}
		done := &restoreResult{Cluster: clusterName(r.cluster), Present: uint64(len(r.present))}
		if err = r.put(ctx, c, backup, done); err != nil {
			err = r.explainFailure(ctx, err, done, keys)
		} else if err = emit(done); err == nil && isOpen {
			err = r.checkSkipped(ctx, c, backup)
		} else if err == nil && r.awaited != nil && done.Present > 0 {
			err = r.checkComplete(ctx, c, backup)
		}
		// A cluster that was created for the backup ignores late uploads, and one without keys does no harm.
		if r.unanswered && r.awaited == nil && len(r.present) < backup.Items() {
			return cmp.Or(err, s.fail(exitUnknown, errUnanswered))
		}
		return err
	})
}

// explainFailure returns the error of a restore whose upload has failed.
func (r *keyRestore) explainFailure(ctx context.Context, err error, done *restoreResult, keys string) error {
	refused, is := errors.AsType[*client.Error](err)
	if errors.Is(err, errClusterReplaced) || is && refused.Reason == protocol.WrongCluster {
		return partialError{errClusterReplaced}
	}
	if is && refused.Reason == protocol.BadBackup && done.Restored == 0 && !refused.Unknown {
		return fmt.Errorf("nothing was restored: %s", refused.Message)
	}
	if there := done.Restored + done.Present; there > 0 || len(r.servers) > 0 || is && refused.Unknown {
		return partialError{fmt.Errorf("%d of %s are there, and perhaps some more: %s; run the same command again to continue",
			there, keys, r.explainError(ctx, err))}
	}
	return fmt.Errorf("nothing was restored: %s", r.explainError(ctx, err))
}

var (
	errClusterReplaced = errors.New("another cluster has replaced the one that was being restored, and has got no key: find out why, and begin again")
	errUnanswered      = errors.New("an upload got no answer, and brings back deleted keys if a proxy still delivers it: " +
		"before clients return, restart any proxy or tunnel in front of the servers or between them")
)

const (
	beginAgain  = "to be sure of all values, stop the clients, back up what they have written, empty the servers' directories, and begin again"
	inUseAdvice = "clients may have written to that cluster, so back it up before you empty its directories"
)

// warnOrRefuseOpenCluster warns that the named servers serve clients while keys are missing. 0.6.0 has restored backups that way, and
// scripts may rely on it; a recovery is refused, unless the servers are too old to refuse clients.
func (r *keyRestore) warnOrRefuseOpenCluster(ctx context.Context, s streams, c *client.Client) error {
	canRefuse := true
	for _, one := range r.servers {
		now, err := awaitStatus(ctx, c, one.address)
		if err != nil {
			return err
		}
		canRefuse = canRefuse && now.GetNewestRelease() > 0
	}
	if canRefuse && r.soleSource != "" {
		return errors.New("nothing was restored: these servers are a cluster already, and serve clients; name empty servers, and do not bootstrap them")
	}
	fmt.Fprintln(s.err, "driftless: this cluster serves clients during the restore: keep them away until it has ended")
	return nil
}

func summaryOf(backup kv.View) *api.BackupSummary {
	hash := sha256.New()
	_, _ = backup.WriteTo(hash) // a hash never fails
	return &api.BackupSummary{Items: uint64(backup.Items()), Digest: hash.Sum(nil)}
}

// ensureCluster creates a cluster of the servers, if any are named, unless an interrupted restore already has. Such a cluster
// has seen only new keys, so continuing there brings no deleted key back. It notes the cluster's number.
func (r *keyRestore) ensureCluster(ctx context.Context, c *client.Client, backup kv.View, summary *api.BackupSummary) error {
	if len(r.servers) == 0 || r.hasOnlyNewKeys(ctx, c) {
		// A status may be stale: servers that have just started have applied nothing. After a read, one has applied everything.
		restoring, err := r.isRestoring(ctx, c)
		switch {
		case err != nil && len(r.servers) == 0:
			return fmt.Errorf("nothing was restored: %s\nIf the servers are empty, name them: driftless cluster restore FILE 1=HOST:PORT 2=HOST:PORT 3=HOST:PORT",
				r.explainError(ctx, err))
		case err != nil: // a read has no unknown outcome
			return fmt.Errorf("nothing was restored: %s", r.explainError(ctx, err))
		case restoring:
			r.awaited = summary // the leader refuses it if the cluster waits for another
			return nil
		case len(r.servers) == 0:
			return nil
		case r.hasOnlyNewKeys(ctx, c):
			// A key that this does not find must not be a deleted one.
			if err := r.findPresent(ctx, c, backup); err != nil {
				return err
			}
			if r.hasOnlyNewKeys(ctx, c) {
				return r.checkSameBackup(ctx, c, summary)
			}
		}
	}
	if err := r.checkQuotas(ctx, c, backup); err != nil {
		return err
	}
	plan, err := r.createCluster(ctx, c, summary)
	if err == nil {
		r.cluster, r.awaited = plan.Cluster, plan.restore
	} else if errors.Is(err, errHasCluster) {
		err = fmt.Errorf("%w: %s; %s", err, r.existingClusterAdvice(), inUseAdvice)
	}
	return err
}

// checkSameBackup returns an error if the cluster was created for another backup: the two together would have keys that
// were deleted between them. It sends a part without keys, which the leader compares with its record.
func (r *keyRestore) checkSameBackup(ctx context.Context, c *client.Client, summary *api.BackupSummary) error {
	err := c.Cluster(ctx, func(leader api.ClusterClient) error {
		_, err := upload(ctx, leader, encodeBackup(kv.New(1)), summary)
		return err
	})
	if err != nil {
		return fmt.Errorf("nothing was restored: %s; %s", r.explainError(ctx, err), inUseAdvice)
	}
	return nil
}

// existingClusterAdvice says what to do if the named servers are a cluster already. It may not be the current context's.
func (r *keyRestore) existingClusterAdvice() string {
	if r.soleSource != "" {
		return "name empty servers"
	}
	return fmt.Sprintf("name empty servers, or add all keys that this cluster lacks, even deleted ones, by 'driftless context add NAME %s' "+
		"and 'driftless cluster restore FILE --context NAME'", r.servers[0].address)
}

// isRestoring makes a linearizable read, and reports whether the cluster refuses it because its restore has not ended. It
// reads by a backup: the client would repeat any other read until the restore has ended. It notes the cluster's number.
func (r *keyRestore) isRestoring(ctx context.Context, c *client.Client) (restoring bool, err error) {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	err = c.Cluster(ctx, func(server api.ClusterClient) error {
		status, err := server.Status(ctx, &api.StatusRequest{})
		if err != nil {
			return err
		}
		r.cluster = status.GetCluster()
		stream, err := server.Backup(ctx, &api.BackupRequest{})
		if err != nil {
			return err
		}
		if _, err = stream.Recv(); err != nil && slices.Contains(stream.Trailer().Get(protocol.ReasonTrailer), protocol.Restoring) {
			restoring, err = true, nil
		}
		return err
	})
	return restoring, err
}

// hasOnlyNewKeys reports whether the servers are one cluster, and none has applied a deletion or overwritten a key.
func (r *keyRestore) hasOnlyNewKeys(ctx context.Context, c *client.Client) bool {
	clusters := map[uint64]bool{}
	for _, one := range r.servers {
		now, err := awaitStatus(ctx, c, one.address)
		if err != nil || now.GetId() != one.id || now.GetRevision() != now.GetItems() {
			return false
		}
		clusters[now.GetCluster()] = true
	}
	return len(clusters) == 1 && !clusters[0]
}

// findPresent notes which keys of the backup the cluster has. It returns an error if the cluster has only others, and so was not
// created for the backup. With soleSource, it must have no other keys or values either: adding the missing ones would produce a
// state that never existed.
func (r *keyRestore) findPresent(ctx context.Context, c *client.Client, backup kv.View) error {
	r.present = map[string]bool{}
	isEmpty := true
	for page, err := range r.readAllPages(ctx, c) {
		if err != nil {
			return err
		}
		isEmpty = isEmpty && len(page.Items) == 0
		for _, there := range page.Items {
			item, known := backup.Get(there.Key)
			if known {
				r.present[there.Key] = true
			}
			same := known && bytes.Equal(item.Value, there.Value)
			if same {
				r.equal++
			}
			if r.soleSource != "" && !same {
				return fmt.Errorf("these servers are cluster %s already, and %q is not there as in %s: it was created from something else, or clients have changed it since; "+
					"nothing was changed; %s", clusterName(page.Cluster), there.Key, r.soleSource, inUseAdvice)
			}
		}
		if !page.More && !isEmpty && r.equal == 0 {
			return fmt.Errorf("these servers are cluster %s already, which has nothing of the backup: %s", clusterName(page.Cluster), r.existingClusterAdvice())
		}
	}
	return nil
}

// readAllPages reads all items of the cluster, and restarts the timeout after each page. It ends after an error.
func (r *keyRestore) readAllPages(ctx context.Context, c *client.Client) iter.Seq2[client.Page, error] {
	return func(yield func(client.Page, error) bool) {
		for next, more := (client.Range{}), true; more; r.resetTimer() {
			page, err := c.Range(ctx, next)
			if !yield(page, err) || err != nil {
				return
			}
			if more = page.More; len(page.Items) > 0 {
				next.After = page.Items[len(page.Items)-1].Key
			}
		}
	}
}

// partBytes is about how much is restored at a time. It is small enough that only a stalled cluster exceeds the
// timeout.
const partBytes = 1 << 20

// put sends a backup to the leader part by part.
func (r *keyRestore) put(ctx context.Context, c *client.Client, backup kv.View, done *restoreResult) error {
	for part := range splitBackup(backup, r.present) {
		r.resetTimer()
		answer, err := r.putPart(ctx, c, part)
		if err != nil {
			return err
		}
		done.Restored += answer.GetRestored()
		done.Present += answer.GetPresent()
		r.stored.Store(done.Restored + done.Present)
	}
	return nil
}

// putPart sends one part to the leader. Servers of 0.6.0 accept requests for other clusters, and may answer "no effect" after
// keys were put: as leaders, and if they stop while they forward the part.
func (r *keyRestore) putPart(ctx context.Context, c *client.Client, part []byte) (answer *api.RestoreResponse, err error) {
	replaced, unknown, lost := false, false, false
	err = c.Cluster(ctx, func(leader api.ClusterClient) error {
		status, err := leader.Status(ctx, &api.StatusRequest{})
		if err != nil {
			return err
		}
		isOld := status.GetNewestRelease() == 0
		if replaced = isOld && status.GetCluster() != 0 && status.GetCluster() != r.cluster; replaced {
			return nil
		}
		answer, err = upload(ctx, leader, part, r.awaited)
		reason, _ := errorinfo.Reason(err)
		// A server that stops while it forwards the part gives one of these reasons.
		lost = lost || err != nil && (reason == "" || reason == protocol.Stopped || reason == protocol.OutcomeUnknown)
		unknown = unknown || reason == protocol.Stopped || isOld && reason != protocol.BadBackup
		return err
	})
	if failed, is := errors.AsType[*client.Error](err); is {
		failed.Unknown = failed.Unknown || unknown
		lost = lost && failed.Unknown // otherwise it was refused, as for a missing certificate
	}
	r.unanswered = r.unanswered || lost
	if replaced {
		return nil, errClusterReplaced
	}
	return answer, err
}

// encodeBackup returns a store as a backup.
func encodeBackup(store *kv.Store) []byte {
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
			return yield(encodeBackup(full))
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
			if length += len(command); length >= partBytes && !cut() {
				return
			}
		}
		cut()
	}
}

// pieceBytes is how much of a backup goes into one message.
const pieceBytes = 64 << 10

// upload sends a backup to the leader. It may be a part of the one that the cluster waits for.
func upload(ctx context.Context, leader api.ClusterClient, backup []byte, awaited *api.BackupSummary) (*api.RestoreResponse, error) {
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
