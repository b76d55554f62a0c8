package keys

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/driftless-raft/driftless/api"
	"github.com/driftless-raft/driftless/client"
	"github.com/driftless-raft/driftless/cmd/driftless/internal/cli"
	"github.com/driftless-raft/driftless/cmd/driftless/internal/connect"
	"github.com/driftless-raft/driftless/internal/kvjson"
	"github.com/driftless-raft/driftless/internal/ops/operator"
	"github.com/driftless-raft/driftless/internal/protocol"
	"github.com/driftless-raft/driftless/internal/wording"
)

func changeOf(c *api.Change) client.Change {
	change := client.Change{Key: c.GetKey(), Value: c.GetValue(), Delete: c.GetDelete(), TTL: client.Forever}
	if c.GetTtlMs() >= 0 {
		change.TTL = time.Duration(c.GetTtlMs()) * time.Millisecond
	}
	return change
}

type transactCommand struct {
	If            []string   `sep:"none" placeholder:"KEY=REVISION" help:"Require a key to have this revision. Revision 0 requires that the key does not exist."`
	Put           []string   `sep:"none" placeholder:"KEY=VALUE" help:"Set a key. The key ends at the first equals sign, so use --file for a key that has one."`
	Del           []string   `sep:"none" placeholder:"KEY" help:"Delete a key."`
	TTL           timeToLive `placeholder:"TIME" help:"Time to live (TTL) of each key that --put sets, such as 10s, or 'forever' to remove its TTL."`
	File          string     `placeholder:"FILE" help:"Read more conditions and changes from a JSON file, or - for standard input."`
	connect.Flags `embed:""`
}

// Help returns the long description for `driftless kv transact --help`.
func (transactCommand) Help() string {
	return `You can repeat --if, --put and --del. Exit code 1 means that a condition failed. The format of --file is:

    {"if":   [{"key": "a", "revision": 7}],
     "then": [{"key": "a", "delete": true}, {"key": "b", "value": "x", "ttl": "10s"}]}`
}

// A transactResult is the output of `kv transact`.
type transactResult struct {
	Done     bool   `json:"done"`               // false: a condition does not hold, and nothing was changed
	Revision uint64 `json:"revision,omitempty"` // the revision of the last change
	Failed   string `json:"failed,omitempty"`   // the key whose condition failed
}

// WriteText writes the result for people.
func (r *transactResult) WriteText(out io.Writer) {
	if r.Done {
		fmt.Fprintf(out, "done at revision %d\n", r.Revision)
	} else {
		fmt.Fprintf(out, "nothing was changed: %q does not have the expected revision\n", r.Failed)
	}
}

// Run carries out a transaction.
func (t *transactCommand) Run(s cli.Streams) error {
	conditions, changes, err := t.parse(s)
	if err != nil {
		return s.Fail(cli.ExitUsage, err)
	}
	return t.WithClient(s, func(ctx context.Context, c *client.Client, _ *connect.Context) error {
		switch done, err := c.Transact(ctx, conditions, changes...); {
		case err != nil:
			return err
		case done.Applied:
			return s.Print(t.JSON, &transactResult{Done: true, Revision: done.Revision})
		default:
			return cmp.Or[error](s.Print(t.JSON, &transactResult{Failed: conditions[done.Failed].Key}), cli.ExitError(cli.ExitFailed))
		}
	})
}

func (t *transactCommand) parse(s cli.Streams) (conditions []client.Condition, changes []client.Change, err error) {
	more, err := t.readFile(s)
	if err != nil {
		return nil, nil, fmt.Errorf("%s: %w", t.File, err)
	}
	for _, c := range more.GetConditions() {
		conditions = append(conditions, client.Condition{Key: c.GetKey(), Revision: c.GetRevision()})
	}
	for _, c := range more.GetChanges() {
		changes = append(changes, changeOf(c))
	}
	for _, text := range t.If {
		at := strings.LastIndex(text, "=")
		revision, err := strconv.ParseUint(text[at+1:], 10, 64)
		if at < 0 || err != nil {
			return nil, nil, fmt.Errorf("--if is %q, and must be KEY=REVISION", text)
		}
		conditions = append(conditions, client.Condition{Key: text[:at], Revision: revision})
	}
	for _, text := range t.Put {
		change, err := parsePut(s, text, conditions)
		if err != nil {
			return nil, nil, err
		}
		change.TTL = time.Duration(t.TTL)
		changes = append(changes, change)
	}
	if t.TTL != 0 && len(t.Put) == 0 {
		return nil, nil, errors.New(`--ttl applies only to --put: in a file, give each change its own "ttl"`)
	}
	for _, key := range t.Del {
		changes = append(changes, client.Change{Key: key, Delete: true})
	}
	if len(conditions)+len(changes) == 0 {
		return nil, nil, errors.New("the transaction is empty: give --if, --put, --del or --file")
	}
	return conditions, changes, nil
}

// restOfKey matches a value that looks like the rest of a key such as dt=2027/offset, followed by that key's value.
var restOfKey = regexp.MustCompile(`^[\w.-]+/[\w./-]+=[^=]`)

// parsePut splits KEY=VALUE at the first equals sign, because many values have further ones. It refuses the text if a
// condition shows that a longer key is meant, and only warns if the text merely looks so.
func parsePut(s cli.Streams, text string, conditions []client.Condition) (client.Change, error) {
	const advice = "--put sets the key %q, which ends at the first equals sign: use --file to set a key that has one"
	key, value, has := strings.Cut(text, "=")
	namesLongerKey := func(c client.Condition) bool { return c.Key != key && strings.HasPrefix(text, c.Key+"=") }
	switch {
	case !has:
		return client.Change{}, fmt.Errorf("--put is %q, and must be KEY=VALUE", text)
	case slices.ContainsFunc(conditions, namesLongerKey):
		return client.Change{}, fmt.Errorf("nothing was changed, because "+advice, key)
	case restOfKey.MatchString(value):
		fmt.Fprintf(s.Err, "driftless: "+advice+"\n", key)
	}
	return client.Change{Key: key, Value: []byte(value)}, nil
}

func (t *transactCommand) readFile(s cli.Streams) (*api.TransactRequest, error) {
	switch t.File {
	case "":
		return &api.TransactRequest{}, nil
	case "-":
		return kvjson.ReadTransaction(s.In)
	}
	file, err := os.Open(t.File)
	if err != nil {
		return nil, err
	}
	defer file.Close() //nolint:errcheck // It was only read.
	return kvjson.ReadTransaction(file)
}

func (d *deleteCommand) deleteIf(s cli.Streams, revision uint64) error {
	if revision == 0 {
		return s.Fail(cli.ExitUsage, errors.New("--revision is 0, but an existing key has a revision of at least 1"))
	}
	return d.WithClient(s, func(ctx context.Context, c *client.Client, _ *connect.Context) error {
		done, now, err := changeIf(ctx, c, revision, client.Change{Key: d.Key, Delete: true})
		if err != nil {
			return err
		}
		message := fmt.Sprintf("removed at revision %d", now)
		if !done {
			message = fmt.Sprintf("not removed: there is no key %q of revision %d", d.Key, revision)
		}
		return printWrite(s, d.JSON, &writeResult{Key: d.Key, Done: done, Revision: now, message: message})
	})
}

// changeIf is like [client.Client.CompareAndSwap] for any change.
func changeIf(ctx context.Context, c *client.Client, expected uint64, change client.Change) (done bool, revision uint64, err error) {
	outcome, err := c.Transact(ctx, []client.Condition{{Key: change.Key, Revision: expected}}, change)
	if err != nil || outcome.Applied {
		return outcome.Applied, outcome.Revision, err
	}
	now, err := withoutValue(ctx, c, change.Key)
	return false, now.Revision, err
}

// withoutValue reads a key's revision and TTL. The item is zero if the key does not exist.
func withoutValue(ctx context.Context, c *client.Client, key string) (client.Item, error) {
	page, err := c.Range(ctx, client.Range{Prefix: key, Limit: 1, KeysOnly: true})
	if len(page.Items) == 0 || page.Items[0].Key != key {
		return client.Item{}, err
	}
	return page.Items[0], err
}

type renewCommand struct {
	Key           string `arg:"" help:"Key to renew."`
	Revision      uint64 `placeholder:"N" help:"Renew the key only if it has this revision."`
	connect.Flags `embed:""`
}

// Run renews a key.
func (r *renewCommand) Run(s cli.Streams) error {
	return r.WithClient(s, func(ctx context.Context, c *client.Client, _ *connect.Context) error {
		renewed, err := c.Renew(ctx, r.Key, r.Revision)
		if err != nil {
			return err
		}
		result := writeResult{Key: r.Key, Done: renewed, Revision: r.Revision, message: "renewed"}
		if !renewed {
			result.message = r.whyNotRenewed()
		}
		// Renew does not return the key's revision. A failure to read it must not hide the outcome of the renewal.
		if r.JSON && (!renewed || r.Revision == 0) {
			item, _, err := c.Get(ctx, r.Key, client.Linearizable)
			if err != nil {
				fmt.Fprintf(s.Err, "driftless: the key's revision is unknown: %v\n", err)
			}
			result.Revision = item.Revision
		}
		return printWrite(s, r.JSON, &result)
	})
}

// whyNotRenewed lists the possible causes, because the server does not say which of them applies.
func (r *renewCommand) whyNotRenewed() string {
	if r.Revision == 0 {
		return fmt.Sprintf("not renewed: %q has no TTL, or does not exist: 'driftless kv put KEY VALUE --ttl 10s' sets a TTL", r.Key)
	}
	return fmt.Sprintf("not renewed: %q is not at revision %d, has no TTL, or does not exist: "+
		"'driftless kv get KEY --json' shows its revision and TTL", r.Key, r.Revision)
}

// A batch makes many changes in few transactions.
type batch struct {
	context context.Context
	client  *client.Client
	flags   *connect.Flags
	// skipsExisting says that each condition requires a change's key to be absent, and that the change is left out if the
	// key exists. Otherwise a failed condition is an error.
	skipsExisting bool

	conditions []client.Condition
	changes    []client.Change
	bytes      int
	done       atomic.Uint64
}

func (b *batch) add(change client.Change, conditions ...client.Condition) error {
	bytes := protocol.ConditionalWriteBytes(change.Key, change.Value)
	repeats := slices.ContainsFunc(b.changes, func(earlier client.Change) bool { return earlier.Key == change.Key })
	if repeats || len(b.changes) == protocol.TransactionPartsMax || b.bytes+bytes > protocol.TransactionBytesMax {
		if err := b.flush(); err != nil {
			return err
		}
	}
	b.conditions, b.changes, b.bytes = append(b.conditions, conditions...), append(b.changes, change), b.bytes+bytes
	return nil
}

// flush commits the batch's changes.
func (b *batch) flush() error {
	switch err := b.commit(); {
	case err != nil && b.done.Load() > 0:
		return operator.Partial(fmt.Errorf("only the first %s %s certainly written: %s; run the same command again",
			wording.Plural(b.done.Load(), "key"), wording.Agree(b.done.Load(), "is", "are"), operator.MessageOf(err)))
	case err != nil:
		return err
	}
	return b.flags.Working(func() error {
		b.done.Add(uint64(len(b.changes)))
		b.conditions, b.changes, b.bytes = nil, nil, 0
		return nil
	})
}

func (b *batch) commit() error {
	for len(b.changes) > 0 {
		done, err := b.client.Transact(b.context, b.conditions, b.changes...)
		switch {
		case err != nil || done.Applied:
			return err
		case !b.skipsExisting:
			return fmt.Errorf("a client has just changed %q", b.conditions[done.Failed].Key)
		}
		b.dropExisting(done.Failed)
	}
	return nil
}

// dropExisting removes the change whose condition has failed, and the other conditional changes whose keys exist. A
// transaction names only its first failed condition, so a repeated import would otherwise need one for each key.
func (b *batch) dropExisting(failed int) {
	existing := make([]string, len(b.conditions))
	existing[failed] = b.conditions[failed].Key
	var reads sync.WaitGroup
	for i := failed + 1; i < len(existing); i++ {
		reads.Go(func() {
			// If the read fails, the next transaction finds out whether the key exists.
			item, _ := withoutValue(b.context, b.client, b.conditions[i].Key)
			existing[i] = item.Key
		})
	}
	reads.Wait()
	b.conditions = slices.DeleteFunc(b.conditions, func(c client.Condition) bool { return slices.Contains(existing, c.Key) })
	b.changes = slices.DeleteFunc(b.changes, func(c client.Change) bool { return slices.Contains(existing, c.Key) })
}
