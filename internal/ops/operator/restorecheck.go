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
// does that has lost its restore.json. In a correct restore, the first revisions have stored the backup's items, and
// the removal of any of those items has used up a later revision. The check can miss an item that was never stored if
// many writes have followed.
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
