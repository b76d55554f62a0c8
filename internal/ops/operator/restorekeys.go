package operator

import (
	"bytes"
	"cmp"
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"iter"
	"slices"

	"github.com/driftless-raft/driftless/api"
	"github.com/driftless-raft/driftless/client"
	"github.com/driftless-raft/driftless/internal/backupfile"
	"github.com/driftless-raft/driftless/internal/formation"
	"github.com/driftless-raft/driftless/internal/protocol"
	"github.com/driftless-raft/driftless/internal/wording"
	"github.com/driftless-raft/driftless/statemachine/kv"
)

// A keyRestore puts keys one by one, as releases before 0.8.0 did. Scripts rely on that to add missing keys to a cluster,
// or to fill one that they have bootstrapped. It creates a cluster only of servers that are too old for restore.go.
type keyRestore struct {
	*Session
	servers    []Server
	progress   func(stored uint64) // or nil
	cluster    uint64              // cluster is the ID of the cluster that was checked or created.
	soleSource string              // names the source if the new cluster must hold nothing else; empty: existing keys may stay

	// awaited is the backup for which the cluster waits before it serves clients, or nil.
	awaited *api.BackupSummary
	// present holds the keys that the cluster already has. They are not sent, because a client may delete them at any
	// moment.
	present map[string]bool
	equal   int // equal counts the present keys that have the backup's value.

	unanswered bool // an upload may not have been answered by the leader, and so may still be on its way
}

func (r *keyRestore) run(ctx context.Context, backup kv.View) (*RestoreResult, error) {
	if err := r.ensureCluster(ctx, backup, SummaryOf(backup)); err != nil {
		return nil, err
	}
	// The session's client would follow a cluster that replaces the checked cluster. So use a client that is pinned to
	// the checked cluster, and that any other cluster refuses.
	pinned := *r.Session
	pinned.Target.Cluster = cmp.Or(r.cluster, r.Target.Cluster)
	var err error
	pinned.Client, err = pinned.Target.NewClient()
	if err != nil {
		return nil, Partial(err)
	}
	defer pinned.Close()
	r.Session = &pinned
	done, err := r.putAndCheck(ctx, backup)
	// A late upload is harmless if the cluster was created for the backup, because it then ignores the upload, or if
	// the upload has no keys.
	if r.unanswered && r.awaited == nil && len(r.present) < backup.Items() {
		if err == nil {
			return done, Partial(errUnanswered)
		}
		r.warnf("%v", errUnanswered)
	}
	return done, err
}

// putAndCheck stores the keys, and compares them with the backup if clients may have interfered.
func (r *keyRestore) putAndCheck(ctx context.Context, backup kv.View) (*RestoreResult, error) {
	isOpen := len(r.servers) > 0 && r.awaited == nil && r.equal < backup.Items()
	if isOpen {
		if err := r.warnOrRefuseOpenCluster(ctx); err != nil {
			return nil, err
		}
	}
	done := &RestoreResult{Cluster: wording.ClusterName(r.cluster), Present: uint64(len(r.present))}
	switch err := r.put(ctx, backup, done); {
	case err != nil:
		return nil, r.explainFailure(ctx, err, done, wording.Plural(uint64(backup.Items()), "key"))
	case isOpen:
		return done, r.checkSkipped(ctx, backup)
	case r.awaited != nil && done.Present > 0:
		return done, r.checkComplete(ctx, backup)
	}
	return done, nil
}

// explainFailure returns the error of a restore whose upload has failed.
func (r *keyRestore) explainFailure(ctx context.Context, err error, done *RestoreResult, keys string) error {
	refused, is := errors.AsType[*client.Error](err)
	if errors.Is(err, errClusterReplaced) || is && refused.Reason == protocol.WrongCluster {
		return Partial(errClusterReplaced)
	}
	if is && refused.Reason == protocol.BadBackup && done.Restored == 0 && !refused.Unknown {
		return fmt.Errorf("nothing was restored: %s", refused.Message)
	}
	if there := done.Restored + done.Present; there > 0 || len(r.servers) > 0 || is && refused.Unknown {
		return Partial(fmt.Errorf("%d of %s are there, and perhaps some more: %s; run the same command again to continue",
			there, keys, r.Steps.explain(ctx, err)))
	}
	return fmt.Errorf("nothing was restored: %s", r.Steps.explain(ctx, err))
}

var (
	errClusterReplaced = errors.New("another cluster has replaced the cluster that was being restored, and no key was written to it: find out why, and begin again")
	errUnanswered      = errors.New("an upload got no answer, and brings back deleted keys if a proxy still delivers it: " +
		"before clients return, restart any proxy or tunnel in front of the servers or between them")
)

const (
	beginAgain  = "to be sure of all values, stop the clients, back up what they have written, empty the servers' directories, and begin again"
	inUseAdvice = "clients may have written to that cluster, so back it up before you empty its directories"
)

// warnOrRefuseOpenCluster warns that the named servers serve clients while keys are missing. 0.6.0 has restored backups that way, and
// scripts may rely on it; a recovery is refused, unless the servers are too old to refuse clients.
func (r *keyRestore) warnOrRefuseOpenCluster(ctx context.Context) error {
	canRefuse := true
	for _, one := range r.servers {
		now, err := AwaitStatus(ctx, r.Client, one.Address)
		if err != nil {
			return err
		}
		canRefuse = canRefuse && now.GetNewestRelease() > 0
	}
	if canRefuse && r.soleSource != "" {
		return errors.New("nothing was restored: these servers are a cluster already, and serve clients; name empty servers, and do not bootstrap them")
	}
	r.warnf("this cluster serves clients during the restore: keep them away until it has ended")
	return nil
}

// SummaryOf returns the summary by which a cluster recognizes its backup.
func SummaryOf(backup kv.View) *api.BackupSummary {
	hash := sha256.New()
	_, _ = backup.WriteTo(hash) // a hash never fails
	return &api.BackupSummary{Items: uint64(backup.Items()), Digest: hash.Sum(nil)}
}

// ensureCluster creates a cluster of the named servers, if there are any, unless an interrupted restore has already
// created it. Such a cluster has seen only new keys, so continuing there brings no deleted key back. ensureCluster
// records the cluster ID in r.cluster.
func (r *keyRestore) ensureCluster(ctx context.Context, backup kv.View, summary *api.BackupSummary) error {
	if len(r.servers) == 0 || r.hasOnlyNewKeys(ctx) {
		// A status may be stale, because servers that have just started have applied nothing. After a linearizable
		// read, at least one server has applied everything.
		restoring, err := r.isRestoring(ctx)
		switch {
		case err != nil && len(r.servers) == 0:
			return fmt.Errorf("nothing was restored: %s\nIf the servers are empty, name them: driftless cluster restore FILE 1=HOST:PORT 2=HOST:PORT 3=HOST:PORT",
				r.Steps.explain(ctx, err))
		case err != nil: // a read has no unknown outcome
			return fmt.Errorf("nothing was restored: %s", r.Steps.explain(ctx, err))
		case restoring:
			r.awaited = summary // The leader refuses this backup if the cluster is waiting for another.
			return nil
		case len(r.servers) == 0:
			return nil
		case r.hasOnlyNewKeys(ctx):
			// Check for deletions again afterwards, because a key that findPresent misses must not be a deleted key.
			if err := r.findPresent(ctx, backup); err != nil {
				return err
			}
			if r.hasOnlyNewKeys(ctx) {
				return r.checkSameBackup(ctx, summary)
			}
		}
	}
	if err := checkRoom(&backupfile.Summary{OfStore: true, Bytes: backup.SnapshotBytes()}, r.observe(ctx, r.servers)); err != nil {
		return fmt.Errorf("nothing was restored: %w", err)
	}
	created, err := r.createCluster(ctx, r.servers, summary)
	if err == nil {
		r.cluster, r.awaited = created.GetCluster(), created.GetRestore()
	} else if errors.Is(err, formation.ErrHasCluster) {
		err = fmt.Errorf("%w: %s; %s", err, r.existingClusterAdvice(), inUseAdvice)
	}
	return err
}

// checkSameBackup returns an error if the cluster was created for another backup: the two together would have keys that
// were deleted between them. It sends a part without keys, which the leader compares with its record.
func (r *keyRestore) checkSameBackup(ctx context.Context, summary *api.BackupSummary) error {
	err := r.Client.Cluster(ctx, func(leader api.ClusterClient) error {
		_, err := Upload(ctx, leader, EncodeBackup(kv.New(1)), summary)
		return err
	})
	if err != nil {
		return fmt.Errorf("nothing was restored: %s; %s", r.Steps.explain(ctx, err), inUseAdvice)
	}
	return nil
}

// existingClusterAdvice says what to do if the named servers are a cluster already. It may not be the current context's.
func (r *keyRestore) existingClusterAdvice() string {
	if r.soleSource != "" {
		return "name empty servers"
	}
	return fmt.Sprintf("name empty servers, or add all keys that this cluster lacks, even deleted ones, by 'driftless context add NAME %s' "+
		"and 'driftless cluster restore FILE --context NAME'", r.servers[0].Address)
}

// isRestoring makes a linearizable read, and reports whether the cluster refuses the read because its restore has not
// ended. The read is a backup request, because the client would retry any other read until the restore has ended.
// isRestoring records the cluster ID in r.cluster.
func (r *keyRestore) isRestoring(ctx context.Context) (restoring bool, err error) {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	read := func(server api.ClusterClient) error {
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
	}
	err = UntilBootstrapped(ctx, func() error { return r.Client.Cluster(ctx, read) })
	return restoring, err
}

// hasOnlyNewKeys reports whether the servers are one cluster, and none has applied a deletion or overwritten a key.
func (r *keyRestore) hasOnlyNewKeys(ctx context.Context) bool {
	clusters := map[uint64]bool{}
	for _, one := range r.servers {
		now, err := AwaitStatus(ctx, r.Client, one.Address)
		if err != nil || now.GetId() != one.ID || now.GetRevision() != now.GetItems() {
			return false
		}
		clusters[now.GetCluster()] = true
	}
	return len(clusters) == 1 && !clusters[0]
}

// findPresent notes which keys of the backup the cluster has. It returns an error if the cluster has only others, and so was not
// created for the backup. With soleSource, it must have no other keys or values either: adding the missing ones would produce a
// state that never existed.
func (r *keyRestore) findPresent(ctx context.Context, backup kv.View) error {
	r.present = map[string]bool{}
	isEmpty := true
	for page, err := range r.readAllPages(ctx) {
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
					"nothing was changed; %s", wording.ClusterName(page.Cluster), there.Key, r.soleSource, inUseAdvice)
			}
		}
		if !page.More && !isEmpty && r.equal == 0 {
			return fmt.Errorf("these servers are cluster %s already, which has nothing of the backup: %s", wording.ClusterName(page.Cluster), r.existingClusterAdvice())
		}
	}
	return nil
}

// readAllPages reads all items of the cluster, and restarts the timeout after each page. It ends after an error.
func (s *Session) readAllPages(ctx context.Context) iter.Seq2[client.Page, error] {
	return func(yield func(client.Page, error) bool) {
		for next, more := (client.Range{}), true; more; s.Steps.restart() {
			page, err := s.Client.Range(ctx, next)
			if !yield(page, err) || err != nil {
				return
			}
			more = page.More
			if len(page.Items) > 0 {
				next.After = page.Items[len(page.Items)-1].Key
			}
		}
	}
}
