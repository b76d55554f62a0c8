package keys

import (
	"bufio"
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"iter"
	"slices"
	"strconv"
	"strings"
	"sync/atomic"
	"time"

	"github.com/driftless-raft/driftless/client"
	"github.com/driftless-raft/driftless/cmd/driftless/internal/cli"
	"github.com/driftless-raft/driftless/cmd/driftless/internal/connect"
	"github.com/driftless-raft/driftless/internal/ops/clusterview"
	"github.com/driftless-raft/driftless/internal/ops/operator"
	"github.com/driftless-raft/driftless/internal/progress/meter"
	"github.com/driftless-raft/driftless/internal/protocol"
	"github.com/driftless-raft/driftless/statemachine/kv"
)

type diffCommand struct {
	File          string  `arg:"" help:"Backup file, or - for standard input. A directory or s3://BUCKET/PREFIX selects the newest backup there."`
	Key           string  `xor:"keys" help:"Select only this key."`
	Prefix        *string `xor:"keys" help:"Select only the keys with this prefix."`
	connect.Flags `embed:"" set:"timeout=Time to wait for each step"`
}

// Help returns the long description for `driftless kv diff --help`.
func (diffCommand) Help() string {
	return "Keys with a TTL, such as locks, are ignored. Exit code 1 means that there are differences."
}

// A difference is a line of `kv diff` and `kv revert`.
type difference struct {
	Key    string `json:"key"`              // the key
	Backup *item  `json:"backup,omitempty"` // the item in the backup; absent if the key was added since
	Now    *item  `json:"now,omitempty"`    // the current item; absent if the key was deleted since

	old, now *client.Item
}

// WriteText writes the result for people.
func (d *difference) WriteText(out io.Writer) {
	brief := func(i *client.Item) string {
		if len(i.Value) > 60 {
			return fmt.Sprintf("%.40q… (%d bytes)", i.Value, len(i.Value))
		}
		return strconv.Quote(string(i.Value))
	}
	switch key := quoteIfNeeded(d.Key); {
	case d.old == nil:
		fmt.Fprintf(out, "added    %s: is %s\n", key, brief(d.now))
	case d.now == nil:
		fmt.Fprintf(out, "deleted  %s: was %s\n", key, brief(d.old))
	case d.now.TTL != 0:
		fmt.Fprintf(out, "changed  %s: was %s, is %s and expires\n", key, brief(d.old), brief(d.now))
	default:
		fmt.Fprintf(out, "changed  %s: was %s, is %s\n", key, brief(d.old), brief(d.now))
	}
}

// isTooLarge reports whether the key could be reverted only at the risk of overwriting a concurrent write.
func (d *difference) isTooLarge() bool {
	return d.old != nil && protocol.ConditionalWriteBytes(d.Key, d.old.Value) > protocol.TransactionBytesMax
}

// differenceOf compares a key's item in the backup with its current item. One of the two may be nil. It returns nil if
// there is nothing to revert.
func differenceOf(old, now *client.Item) *difference {
	if cmp.Or(old, now).TTL != 0 || old != nil && now != nil && now.TTL == 0 && bytes.Equal(old.Value, now.Value) {
		return nil
	}
	d := &difference{Key: strings.Clone(cmp.Or(old, now).Key), now: now}
	if old != nil {
		d.old = &client.Item{Key: d.Key, Value: bytes.Clone(old.Value), Revision: old.Revision}
		d.Backup = itemOf(d.old, true)
	}
	if now != nil {
		d.Now = itemOf(now, true)
	}
	return d
}

// compare calls found for each difference between the backup and the cluster, in the order of the keys. It keeps only
// one page of either side in memory.
func (d *diffCommand) compare(ctx context.Context, c *client.Client, backup *operator.Backup, found func(*difference)) error {
	prefix := *cmp.Or(d.Prefix, &d.Key)
	nextPage, stop := iter.Pull2(pagesOf(ctx, c, client.Range{Prefix: prefix}))
	defer stop()
	live, err, _ := nextPage()
	// merge compares the cluster's items up to the key of old, which is the backup's next item. If old is nil, merge
	// compares all remaining items.
	merge := func(old *client.Item) error {
		for err == nil {
			if len(live.Items) == 0 && live.More {
				live, err, _ = nextPage()
				continue
			}
			before, now := old, (*client.Item)(nil)
			if len(live.Items) > 0 && (old == nil || live.Items[0].Key <= old.Key) {
				now, live.Items = &live.Items[0], live.Items[1:]
				if old != nil && now.Key != old.Key {
					before = nil
				}
			} else if old == nil {
				break
			}
			if one := differenceOf(before, now); one != nil && (d.Key == "" || one.Key == d.Key) {
				found(one)
			}
			if before != nil {
				break
			}
		}
		return err
	}
	return d.Working(func() error { // Later pages have a timeout of their own.
		if err := backup.Scan(func(old kv.Item, ttl time.Duration) error {
			if !strings.HasPrefix(old.Key, prefix) {
				return nil
			}
			return merge(&client.Item{Key: old.Key, Value: old.Value, Revision: old.Revision, TTL: ttl})
		}); err != nil {
			return err
		}
		return merge(nil)
	})
}

// show prints the differences that wants selects, and afterwards calls then.
func (d *diffCommand) show(s cli.Streams, wants func(*difference) bool, then func(context.Context, *client.Client) error) error {
	d.Paged, d.TimeoutPerStep = true, true
	return d.WithBackup(s, d.File, func(backup *operator.Backup) error {
		return d.WithClient(s, func(ctx context.Context, c *client.Client, _ *connect.Context) error {
			out := bufio.NewWriter(s.Out)
			err := d.compare(ctx, c, backup, func(one *difference) {
				if wants(one) {
					cli.Show(out, d.JSON, one)
				}
			})
			if err := cmp.Or(d.Working(func() error { return cli.Flush(out) }), err); err != nil {
				return err
			}
			return then(ctx, c)
		})
	})
}

// Run prints the differences.
func (d *diffCommand) Run(s cli.Streams) error {
	var code error
	wants := func(*difference) bool { code = cli.ExitError(cli.ExitFailed); return true }
	return d.show(s, wants, func(context.Context, *client.Client) error { return code })
}

type revertCommand struct {
	diffCommand `embed:""`
	All         bool `xor:"keys" help:"Revert all keys."`
	Delete      bool `help:"Also delete the keys that were added since the backup."`
	Yes         bool `help:"Apply the changes. Without this flag, the command only previews them, and exits with code 1 if there are any."`
}

// Help returns the long description for `driftless kv revert --help`.
func (revertCommand) Help() string {
	return `Clients can keep running: the command stops rather than overwrite a concurrent write.
Each transaction reverts up to 128 keys and 1 MiB. Keys with a TTL, such as locks, are not changed.`
}

// Run shows the differences, and undoes them on request.
func (r *revertCommand) Run(s cli.Streams) error {
	if *cmp.Or(r.Prefix, &r.Key) == "" && !r.All {
		return s.Fail(cli.ExitUsage, errors.New("specify which keys to revert: --key, --prefix or --all"))
	}
	var chosen []*difference
	differs := false
	wants := func(d *difference) bool {
		wanted := d.old != nil || r.Delete
		differs = differs || wanted
		if wanted && r.Yes {
			chosen = append(chosen, d)
		}
		return wanted
	}
	all := &batch{flags: &r.Flags}
	var total atomic.Uint64
	r.Progress = func(*clusterview.Status) meter.Step {
		if total.Load() == 0 { // The differences are still being printed.
			return meter.Step{}
		}
		return meter.Keys(all.done.Load(), total.Load(), "put back")
	}
	return r.show(s, wants, func(ctx context.Context, c *client.Client) error {
		switch {
		case !r.Yes && differs: // A script that lacks --yes must not take the preview for success.
			return s.Fail(cli.ExitFailed, errors.New("nothing was changed: add --yes to undo what is shown"))
		case !r.Yes:
			return nil
		}
		if at := slices.IndexFunc(chosen, (*difference).isTooLarge); at >= 0 {
			return fmt.Errorf("nothing was changed, because %.40q is too large for a conditional write: stop its writers, "+
				"put it back with 'driftless kv export KEY --backup FILE | driftless kv import', and repeat this command", chosen[at].Key)
		}
		all.context, all.client = ctx, c
		total.Store(uint64(len(chosen)))
		for _, d := range chosen {
			change := client.Change{Key: d.Key, Delete: d.old == nil}
			if d.old != nil {
				change.Value, change.TTL = d.old.Value, client.Forever
			}
			if err := all.add(change, client.Condition{Key: d.Key, Revision: cmp.Or(d.now, &client.Item{}).Revision}); err != nil {
				return err
			}
		}
		if err := all.flush(); err != nil {
			return err
		}
		return s.Print(r.JSON, &countResult{all.done.Load()})
	})
}
