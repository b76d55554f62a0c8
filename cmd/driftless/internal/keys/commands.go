// Package keys is `driftless kv` and `driftless bench`, the commands that read and write keys.
package keys

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"io"
	"strconv"
	"time"

	"github.com/driftless-raft/driftless/api"
	"github.com/driftless-raft/driftless/client"
	"github.com/driftless-raft/driftless/cmd/driftless/internal/cli"
	"github.com/driftless-raft/driftless/cmd/driftless/internal/connect"
	"github.com/driftless-raft/driftless/internal/kvjson"
	"github.com/driftless-raft/driftless/internal/protocol"
)

// Command is `driftless kv`.
type Command struct {
	Put   putCommand    `cmd:"" aliases:"set" help:"Set the value of a key."`
	Get   getCommand    `cmd:"" help:"Print the value of a key."`
	Del   deleteCommand `cmd:"" aliases:"delete,rm" help:"Delete a key, or all keys with a prefix."`
	Cas   casCommand    `cmd:"" help:"Compare-and-swap: set a key only if it has the expected revision."`
	List  listCommand   `cmd:"" aliases:"ls" help:"Print keys and values, sorted by key."`
	Watch watchCommand  `cmd:"" help:"Watch a prefix or a key for changes, starting now or from an earlier revision."`

	Transact transactCommand `cmd:"" aliases:"txn" help:"Run a transaction: apply several changes atomically if all conditions hold."`
	Renew    renewCommand    `cmd:"" help:"Keep a key alive by restarting its time to live (TTL)."`
	Export   exportCommand   `cmd:"" help:"Export keys from the cluster or from a backup as JSON Lines."`
	Import   importCommand   `cmd:"" help:"Import keys that were exported from Driftless, etcd or Consul."`
	Diff     diffCommand     `cmd:"" help:"Show which keys have changed since a backup."`
	Revert   revertCommand   `cmd:"" help:"Revert a key or a prefix to its state in a backup, after a preview."`
}

// An item is a key that can also be printed as text.
type item struct{ kvjson.Item }

func itemOf(from *client.Item, withValue bool) *item {
	message := &api.Item{Key: from.Key, Value: from.Value, Revision: from.Revision, TtlMs: uint64(from.TTL.Milliseconds())}
	return &item{kvjson.ItemOf(message, withValue)}
}

// WriteText writes an item on a line of its own, whatever its value holds.
func (i *item) WriteText(out io.Writer) {
	switch {
	case i.Value != nil:
		fmt.Fprintf(out, "%s\t%s\n", quoteIfNeeded(i.Key), quoteIfNeeded(*i.Value))
	case i.Base64 != nil:
		fmt.Fprintf(out, "%s\t%q\n", quoteIfNeeded(i.Key), i.Base64)
	default:
		fmt.Fprintln(out, quoteIfNeeded(i.Key))
	}
}

// quoteIfNeeded quotes a text that is empty or has characters that need escaping.
func quoteIfNeeded(text string) string {
	quoted := strconv.Quote(text)
	if text != "" && quoted == `"`+text+`"` {
		return text
	}
	return quoted
}

// A writeResult is the output of `kv put`, `kv del` and `kv cas`.
type writeResult struct {
	Key      string `json:"key"`      // the key
	Done     bool   `json:"done"`     // false if del found no key, or if the revision did not match
	Revision uint64 `json:"revision"` // the revision of the change, or else of the key; 0 if the key does not exist
	// the approximate time until the key expires, if the write has kept the key's TTL
	Remaining string `json:"remaining,omitempty"`
	message   string
}

// WriteText writes the result for people.
func (c *writeResult) WriteText(out io.Writer) { fmt.Fprintln(out, c.message) }

// printWrite prints the result of a write, and returns the exit code.
func printWrite(s cli.Streams, asJSON bool, c *writeResult) error {
	if err := s.Print(asJSON, c); err != nil {
		return err
	}
	if !c.Done {
		return cli.ExitError(cli.ExitFailed)
	}
	return nil
}

type putCommand struct {
	Key           string  `arg:"" help:"Key: 1 to 1,024 bytes of UTF-8."`
	Value         *string `arg:"" optional:"" help:"Value, up to 1 MiB, or - for standard input (the default). Quote shell variables, or an empty variable counts as omitted."`
	ttlFlag       `embed:""`
	connect.Flags `embed:""`
}

// Help returns the long description for `driftless kv put --help`.
func (putCommand) Help() string {
	return `If the value is - or omitted, the command reads it from standard input. Empty input is an error, unless it comes
from an empty file; to store an empty value, pass "". A value that looks like a flag goes after --.`
}

// Run stores a value.
func (p *putCommand) Run(s cli.Streams) error {
	value, err := readValue(s, p.Value)
	if err != nil {
		return err
	}
	return p.WithClient(s, func(ctx context.Context, c *client.Client, _ *connect.Context) error {
		ctx, kept := protocol.WithKeptTTL(ctx)
		var revision uint64
		if p.TTL != 0 {
			revision, err = c.PutWithTTL(ctx, p.Key, value, time.Duration(p.TTL))
		} else {
			revision, err = c.Put(ctx, p.Key, value)
		}
		if err != nil {
			return err
		}
		return printStored(s, p.JSON, p.Key, revision, kept.Remaining)
	})
}

type getCommand struct {
	Key            string `arg:"" help:"Key to read."`
	PrintRevision  bool   `help:"Print the key's revision instead of its value, for 'kv cas' and 'kv transact'."`
	freshnessFlags `embed:""`
	connect.Flags  `embed:""`
}

// Run prints a value unchanged. On a terminal it escapes control characters, adds a newline, and says when the key expires.
func (g *getCommand) Run(s cli.Streams) error {
	g.Paged = true
	return g.WithClient(s, func(ctx context.Context, c *client.Client, known *connect.Context) error {
		found, there, err := c.Get(ctx, g.Key, g.mode())
		if err != nil {
			return err
		}
		g.warnOfMissedEntries(ctx, s, c, known)
		if !there {
			return s.Fail(cli.ExitFailed, fmt.Errorf("there is no key %q", g.Key))
		}
		return g.show(ctx, s, c, &found)
	})
}

func (g *getCommand) show(ctx context.Context, s cli.Streams, c *client.Client, found *client.Item) error {
	atTerminal := s.WritesToTerminal()
	var left time.Duration
	// A script gets no notice of the expiry, because it may capture standard error together with the value.
	if found.TTL != 0 && (g.JSON || atTerminal) {
		left = timeLeft(ctx, c, g.Key, g.mode())
	}
	out := bufio.NewWriter(s.Out)
	if g.JSON {
		remaining := kvjson.FormatTTL(uint64(left.Milliseconds()))
		cli.WriteJSON(out, kvjson.Reading{Item: itemOf(found, true).Item, Remaining: remaining})
		return cli.Flush(out)
	}
	switch {
	case g.PrintRevision:
		fmt.Fprintln(out, found.Revision)
	case atTerminal:
		fmt.Fprintf(cli.AsText(out), "%s\n", found.Value)
	default:
		_, _ = out.Write(found.Value) // Flush returns its error.
	}
	err := cli.Flush(out)
	if err == nil && left > 0 {
		fmt.Fprintf(s.Err, "driftless: expires in about %v, of %v\n", roughly(left), found.TTL)
	}
	return err
}

type deleteCommand struct {
	Key           string  `arg:"" help:"Key to delete, or a prefix if you pass --prefix."`
	Revision      *uint64 `xor:"keys" placeholder:"N" help:"Delete the key only if it has this revision."`
	Prefix        bool    `xor:"keys" help:"Delete all keys that begin with the argument, after a preview."`
	Yes           bool    `help:"Confirm a deletion by --prefix. Without this flag, the command only counts the keys and exits with code 1."`
	connect.Flags `embed:""`
}

// Help returns the long description for `driftless kv del --help`.
func (deleteCommand) Help() string {
	return `With --prefix, all matching keys, including locks, are deleted in batches, and --timeout applies to each batch.
Keys written during the deletion may survive it. If the command is interrupted, run it again.`
}

// Run removes a key, or those of a prefix.
func (d *deleteCommand) Run(s cli.Streams) error {
	switch {
	case d.Prefix:
		return d.deletePrefix(s)
	case d.Yes:
		return s.Fail(cli.ExitUsage, errors.New("nothing was removed: --yes needs --prefix"))
	case d.Revision != nil:
		return d.deleteIf(s, *d.Revision)
	}
	return d.WithClient(s, func(ctx context.Context, c *client.Client, _ *connect.Context) error {
		found, revision, err := c.Delete(ctx, d.Key)
		if err != nil {
			return err
		}
		message := fmt.Sprintf("removed at revision %d", revision)
		if !found {
			message = fmt.Sprintf("there was no key %q", d.Key)
		}
		return printWrite(s, d.JSON, &writeResult{Key: d.Key, Done: found, Revision: revision, message: message})
	})
}

type casCommand struct {
	Key           string  `arg:"" help:"Key to set."`
	Expected      uint64  `arg:"" help:"Revision that the key must have, or 0 if the key must not exist."`
	Value         *string `arg:"" optional:"" help:"New value, or - for standard input (the default)."`
	ttlFlag       `embed:""`
	connect.Flags `embed:""`
}

// Run stores a value on a condition.
func (p *casCommand) Run(s cli.Streams) error {
	value, err := readValue(s, p.Value)
	if err != nil {
		return err
	}
	return p.WithClient(s, func(ctx context.Context, c *client.Client, known *connect.Context) error {
		ctx, kept := protocol.WithKeptTTL(ctx)
		swapped, revision, err := p.swap(ctx, c, value)
		if err != nil {
			return err
		}
		if swapped {
			return printStored(s, p.JSON, p.Key, revision, kept.Remaining)
		}
		// Pin the context although the command fails, because its output names a revision of this cluster.
		known.PinCluster(ctx, c)
		message := fmt.Sprintf("not stored: %q has revision %d", p.Key, revision)
		if revision == 0 {
			message = fmt.Sprintf("not stored: there is no key %q", p.Key)
		}
		return printWrite(s, p.JSON, &writeResult{Key: p.Key, Revision: revision, message: message})
	})
}

func (p *casCommand) swap(ctx context.Context, c *client.Client, value []byte) (swapped bool, revision uint64, err error) {
	if p.TTL == 0 {
		return c.CompareAndSwap(ctx, p.Key, p.Expected, value)
	}
	return changeIf(ctx, c, p.Expected, client.Change{Key: p.Key, Value: value, TTL: time.Duration(p.TTL)})
}
