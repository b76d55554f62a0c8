package main

import (
	"bufio"
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"strconv"
	"time"
	"unicode/utf8"

	"github.com/driftless-raft/driftless/client"
)

// kvCommand is `driftless kv`.
type kvCommand struct {
	Put   putCommand    `cmd:"" aliases:"set" help:"Store a value."`
	Get   getCommand    `cmd:"" help:"Print a value."`
	Del   deleteCommand `cmd:"" aliases:"delete,rm" help:"Remove a key."`
	Cas   casCommand    `cmd:"" help:"Store a value if the key has the expected revision."`
	List  listCommand   `cmd:"" aliases:"ls" help:"Print keys and values, sorted by key."`
	Watch watchCommand  `cmd:"" help:"Print each change as it happens, or all since a revision."`
}

// An item is a key with its value and revision. A value that is not UTF-8 is in base64, as over HTTP.
type item struct {
	Key      string  `json:"key"`               // the key
	Value    *string `json:"value,omitempty"`   // the value, if it is UTF-8
	Base64   []byte  `json:"base64,omitempty"`  // the value, if it is not
	Revision uint64  `json:"revision"`          // of its last change
	Deleted  bool    `json:"deleted,omitempty"` // only in a watch: it was removed
}

func itemOf(from *client.Item, withValue bool) *item {
	i := &item{Key: from.Key, Revision: from.Revision}
	switch {
	case !withValue:
	case utf8.Valid(from.Value):
		text := string(from.Value)
		i.Value = &text
	default:
		i.Base64 = from.Value
	}
	return i
}

// writeText writes an item on a line of its own, whatever its value holds.
func (i *item) writeText(out io.Writer) {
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
	Done     bool   `json:"done"`     // false: del found no key, or cas another revision than expected
	Revision uint64 `json:"revision"` // of the change or, if there was none, of the key's item; 0: there is none
	message  string
}

func (c *writeResult) writeText(out io.Writer) { fmt.Fprintln(out, c.message) }

// printWrite prints the result of a write, and returns the exit code.
func (s streams) printWrite(asJSON bool, c *writeResult) error {
	if err := s.print(asJSON, c); err != nil {
		return err
	}
	if !c.Done {
		return exitError(exitFailed)
	}
	return nil
}

type putCommand struct {
	Key           string  `arg:"" help:"Key: 1 to 1,024 bytes of UTF-8."`
	Value         *string `arg:"" optional:"" help:"Value of up to 1 MiB; read from standard input if omitted. Quote variables: an unset one is no value."`
	targetCluster `embed:""`
}

// Help returns the long description for `driftless kv put --help`.
func (putCommand) Help() string {
	return `Empty standard input replaces a value only if it is an empty file: '' stores an empty value.
In a 'while read' loop, an omitted value would be read from the loop's input.
A value that looks like a flag goes after --.
If a program that writes to standard input fails half way, its part is stored: write to a file first.`
}

// Run stores a value.
func (p *putCommand) Run(s streams) error {
	value, unintended, err := s.value(p.Value)
	if err != nil {
		return err
	}
	return p.withClient(s, func(ctx context.Context, c *client.Client, _ *clusterContext) error {
		var revision uint64
		if unintended {
			revision, err = putEmptyWithoutLoss(ctx, s, c, p.Key)
		} else {
			revision, err = c.Put(ctx, p.Key, value)
		}
		if err != nil {
			return err
		}
		return s.printWrite(p.JSON, &writeResult{Key: p.Key, Done: true, Revision: revision, message: fmt.Sprintf("stored at revision %d", revision)})
	})
}

// freshnessFlags holds the flags that choose the kind of read.
type freshnessFlags struct {
	Lease bool           `xor:"freshness" help:"Let the leader answer from its lease, if it has one. Linearizable as long as clock drift stays within its --clock-error."`
	Stale *time.Duration `xor:"freshness" placeholder:"TIME" help:"Read from any server, accepting data up to TIME old, such as 5s, or of any age with 0."`
}

func (f *freshnessFlags) mode() client.Freshness {
	switch {
	case f.Stale != nil:
		return client.Stale(*f.Stale)
	case f.Lease:
		return client.Lease
	}
	return client.Linearizable
}

type getCommand struct {
	Key            string `arg:"" help:"The key."`
	freshnessFlags `embed:""`
	targetCluster  `embed:""`
}

// Run prints a value unchanged. On a terminal it adds a newline.
func (g *getCommand) Run(s streams) error {
	g.paged = true
	return g.withClient(s, func(ctx context.Context, c *client.Client, known *clusterContext) error {
		found, there, err := c.Get(ctx, g.Key, g.mode())
		if err != nil {
			return err
		}
		g.warnOfMissedEntries(ctx, s, c, known)
		if !there {
			return s.fail(exitFailed, fmt.Errorf("there is no key %q", g.Key))
		}
		return g.show(s, &found)
	})
}

func (g *getCommand) show(s streams, found *client.Item) error {
	if g.JSON {
		return s.print(true, itemOf(found, true))
	}
	out := bufio.NewWriter(s.out)
	_, _ = out.Write(found.Value) // flush returns its error
	if terminal, is := s.out.(*os.File); is && isTerminal(terminal) {
		fmt.Fprintln(out)
	}
	return flush(out)
}

type deleteCommand struct {
	Key           string `arg:"" help:"The key."`
	targetCluster `embed:""`
}

// Run removes a key.
func (d *deleteCommand) Run(s streams) error {
	return d.withClient(s, func(ctx context.Context, c *client.Client, _ *clusterContext) error {
		found, revision, err := c.Delete(ctx, d.Key)
		if err != nil {
			return err
		}
		message := fmt.Sprintf("removed at revision %d", revision)
		if !found {
			message = fmt.Sprintf("there was no key %q", d.Key)
		}
		return s.printWrite(d.JSON, &writeResult{Key: d.Key, Done: found, Revision: revision, message: message})
	})
}

type casCommand struct {
	Key           string  `arg:"" help:"The key."`
	Expected      uint64  `arg:"" help:"Revision that the key must have; 0 if it must not exist."`
	Value         *string `arg:"" optional:"" help:"New value; read from standard input if omitted."`
	targetCluster `embed:""`
}

// Run stores a value on a condition.
func (p *casCommand) Run(s streams) error {
	value, unintended, err := s.value(p.Value)
	if err != nil {
		return err
	}
	if unintended && p.Expected != 0 { // The revision shows that the caller knows the value that is replaced.
		fmt.Fprintln(s.err, "driftless: "+emptyValueWarning)
	}
	p.hasRevision = p.Expected != 0
	return p.withClient(s, func(ctx context.Context, c *client.Client, known *clusterContext) error {
		swapped, revision, err := c.CompareAndSwap(ctx, p.Key, p.Expected, value)
		if err != nil {
			return err
		}
		if !swapped { // the command fails, and yet names a revision of this cluster
			known.pinCluster(ctx, c)
		}
		message := fmt.Sprintf("stored at revision %d", revision)
		switch {
		case !swapped && revision == 0:
			message = fmt.Sprintf("not stored: there is no key %q", p.Key)
		case !swapped:
			message = fmt.Sprintf("not stored: %q has revision %d", p.Key, revision)
		}
		return s.printWrite(p.JSON, &writeResult{Key: p.Key, Done: swapped, Revision: revision, message: message})
	})
}

type listCommand struct {
	Prefix         string `arg:"" optional:"" help:"Prefix of the keys (all keys)."`
	Keys           bool   `help:"Print keys without values."`
	freshnessFlags `embed:""`
	targetCluster  `embed:""`
}

// Help returns the long description for `driftless kv list --help`.
func (listCommand) Help() string {
	return `Beyond 1,000 keys or about 1 MiB, the keys are read at different moments. So a watch after the highest
revision in the list can miss changes. To miss none, note the revision of 'driftless cluster status'
first, list without --stale, and watch after that revision.`
}

// Run prints items page by page. Concurrent changes may or may not appear.
func (l *listCommand) Run(s streams) error {
	l.paged = true
	return l.withClient(s, func(ctx context.Context, c *client.Client, known *clusterContext) error {
		question := client.Range{Prefix: l.Prefix, KeysOnly: l.Keys, Freshness: l.mode()}
		for cluster := uint64(0); ; {
			page, err := c.Range(ctx, question)
			if err != nil && question.After != "" {
				return partialError{errors.New("the list is incomplete: " + messageOf(err))}
			}
			if err != nil {
				return err
			}
			if cluster = cmp.Or(cluster, page.Cluster); page.Cluster != cluster {
				return partialError{errors.New("the list is incomplete, because another cluster has replaced the one that it began with")}
			}
			out := bufio.NewWriter(s.out)
			for i := range page.Items {
				show(out, l.JSON, itemOf(&page.Items[i], !l.Keys))
				question.After = page.Items[i].Key
			}
			if err := flush(out); err != nil {
				return err
			}
			if page.More {
				continue
			}
			l.warnOfMissedEntries(ctx, s, c, known)
			return nil
		}
	})
}
