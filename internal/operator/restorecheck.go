package operator

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"

	"github.com/driftless-raft/driftless/internal/wording"
	"github.com/driftless-raft/driftless/statemachine/kv"
)

// checkQuotas returns an error if the backup fits the quota of none of the servers. A cluster that was created for it
// would get a part of the keys, and refuse its clients.
func (r *keyRestore) checkQuotas(ctx context.Context, backup kv.View) error {
	needed, largest := backup.SnapshotBytes(), uint64(0)
	for _, one := range r.servers {
		// A server that does not answer has no known quota. Creating the cluster then reports it.
		now, _ := AwaitStatus(ctx, r.Client, one.Address)
		if now.GetQuotaBytes() == 0 || now.GetQuotaBytes() >= needed {
			return nil
		}
		largest = max(largest, now.GetQuotaBytes())
	}
	return fmt.Errorf("nothing was restored: the backup has %d bytes, and the servers' quota is %d: "+
		"give them more memory, or raise quota-bytes", needed, largest)
}

// checkSkipped returns an error if a cluster that served clients during the restore has other values than the backup: a
// key that one of them has created is not restored.
func (r *keyRestore) checkSkipped(ctx context.Context, backup kv.View) error {
	if !r.hasOnlyNewKeys(ctx) {
		return Partial(errors.New("a server is silent, or clients have deleted or overwritten keys meanwhile, which the restore may have undone: " + beginAgain))
	}
	count, example := uint64(0), ""
	for page, err := range r.readAllPages(ctx) {
		if err != nil {
			return Partial(fmt.Errorf("the keys that existed already could not be compared: %s", r.Steps.explain(ctx, err)))
		}
		for _, there := range page.Items {
			if item, known := backup.Get(there.Key); known && !bytes.Equal(item.Value, there.Value) {
				count, example = count+1, cmp.Or(example, there.Key)
			}
		}
	}
	if count == 0 {
		return nil
	}
	return Partial(fmt.Errorf("clients have written %s meanwhile, such as %q, and may not have seen the earlier values: %s",
		wording.Plural(count, "key"), example, beginAgain))
}

// checkComplete returns an error if a cluster that was created for the backup has served clients too early, as a server
// without its restore.json does. Otherwise the first revisions have put the backup's items, and each of them that is gone has
// taken a later revision. Many later writes can hide a missing item.
func (r *keyRestore) checkComplete(ctx context.Context, backup kv.View) error {
	items := uint64(backup.Items())
	restored, revision, foreign := uint64(0), uint64(0), false
	for page, err := range r.readAllPages(ctx) {
		if err != nil {
			return Partial(fmt.Errorf("the restore has ended, but its keys could not be compared with the backup: %s", r.Steps.explain(ctx, err)))
		}
		revision = page.Revision
		for _, there := range page.Items {
			if there.Revision <= items {
				item, known := backup.Get(there.Key)
				restored, foreign = restored+1, foreign || !known || !bytes.Equal(item.Value, there.Value)
			}
		}
	}
	if foreign || restored+revision < 2*items {
		return Partial(errors.New("this cluster has served clients before the restore had ended, and may lack keys of the backup: " + beginAgain))
	}
	return nil
}
