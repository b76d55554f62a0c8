package keys

import (
	"bufio"
	"cmp"
	"context"
	"fmt"
	"io"
	"strings"
	"sync/atomic"
	"time"

	"github.com/driftless-raft/driftless/api"
	"github.com/driftless-raft/driftless/client"
	"github.com/driftless-raft/driftless/cmd/driftless/internal/cli"
	"github.com/driftless-raft/driftless/cmd/driftless/internal/connect"
	"github.com/driftless-raft/driftless/internal/kvjson"
	"github.com/driftless-raft/driftless/internal/ops/clusterview"
	"github.com/driftless-raft/driftless/internal/ops/operator"
	"github.com/driftless-raft/driftless/internal/progress/meter"
	"github.com/driftless-raft/driftless/internal/wording"
	"github.com/driftless-raft/driftless/statemachine/kv"
)

type exportCommand struct {
	Prefix        string `arg:"" optional:"" allowempty:"" help:"Key prefix (default: all keys)."`
	Backup        string `placeholder:"FILE" help:"Read this backup instead of the cluster."`
	connect.Flags `embed:"" set:"timeout=Time to wait for each step"`
}

// Help returns the long description for `driftless kv export --help`.
func (exportCommand) Help() string {
	return `If there are no keys, the only line is {"progress":true}, because 'driftless kv import' refuses empty input.
An export that fails partway ends with {"incomplete":true}, so that the import refuses it too.

The output is pure ASCII, with other characters escaped, so that a shell's code page can't corrupt it.`
}

// Run prints the keys and values, all as of the same revision.
func (e *exportCommand) Run(s cli.Streams) error {
	var exported atomic.Uint64
	export := e.exportCluster
	if e.Backup != "" {
		export = e.exportBackup
	}
	err := export(s, &exported)
	out := bufio.NewWriter(s.Out)
	switch hasKeys := exported.Load() > 0; {
	case err == nil && !hasKeys:
		cli.WriteJSON(out, kvjson.Ending{Progress: true})
	case err != nil && hasKeys: // A pipeline loses the exit code.
		cli.WriteJSON(out, kvjson.Ending{Incomplete: true})
	}
	return cmp.Or(err, cli.Flush(out))
}

func (e *exportCommand) exportCluster(s cli.Streams, exported *atomic.Uint64) error {
	e.Paged, e.TimeoutPerStep = true, true
	if s.WritesToFile() {
		e.Progress = func(cluster *clusterview.Status) meter.Step {
			if e.Prefix != "" {
				return meter.Keys(exported.Load(), 0, "exported")
			}
			return meter.Keys(exported.Load(), cluster.Items, "exported")
		}
	}
	return e.WithClient(s, func(ctx context.Context, c *client.Client, _ *connect.Context) error {
		for page, err := range pagesOf(ctx, c, client.Range{Prefix: e.Prefix}) {
			if err := cmp.Or(err, e.Working(func() error { return exportPage(s, page) })); err != nil {
				return err
			}
			exported.Add(uint64(len(page.Items)))
		}
		return nil
	})
}

func (e *exportCommand) exportBackup(s cli.Streams, exported *atomic.Uint64) error {
	return e.WithBackup(s, e.Backup, func(backup *operator.Backup) error {
		var read atomic.Uint64
		if s.WritesToFile() {
			defer s.ShowProgress(func() meter.Step { return meter.Keys(read.Load(), backup.Keys, "read") }, nil)()
		}
		out := bufio.NewWriter(s.Out)
		err := backup.Scan(func(one kv.Item, ttl time.Duration) error {
			read.Add(1)
			if strings.HasPrefix(one.Key, e.Prefix) {
				saved := client.Item{Key: one.Key, Value: one.Value, Revision: one.Revision, TTL: ttl}
				cli.WriteASCIIJSON(out, itemOf(&saved, true))
				exported.Add(1)
			}
			return nil
		})
		if err != nil {
			err = s.Fail(cli.ExitUsage, err)
		}
		return cmp.Or(err, cli.Flush(out))
	})
}

func exportPage(s cli.Streams, page client.Page) error {
	out := bufio.NewWriter(s.Out)
	for i := range page.Items {
		cli.WriteASCIIJSON(out, itemOf(&page.Items[i], true))
	}
	return cli.Flush(out)
}

type importCommand struct {
	File          string `arg:"" optional:"" default:"-" help:"Output of 'driftless kv export', 'etcdctl get -w json' or 'consul kv export' (default: standard input)."`
	SkipLeased    bool   `help:"Skip etcd keys that are attached to a lease, instead of rejecting the file."`
	DropFlags     bool   `help:"Import Consul keys without their flags, instead of rejecting the file."`
	EmptyValues   bool   `help:"Store empty values if the file has only keys, instead of rejecting the file."`
	connect.Flags `embed:"" set:"timeout=Time to wait for each step"`
}

// Help returns the long description for `driftless kv import --help`.
func (importCommand) Help() string {
	return `The whole file is validated before anything is written. Existing keys are overwritten. The import is not
atomic, so clients see the keys arrive in batches. If the command is interrupted, run it again.
A key with a TTL might be a lock, so it is imported only if it does not already exist.

The file can also be the response of GET /v1/list, or a single JSON array such as the output of 'jq -s'. It must be in UTF-8,
or in UTF-16 with a byte order mark, in which case an unpaired surrogate becomes U+FFFD. Piped input is copied to a temporary
file, so the directory in TMPDIR needs room for it.

The import rejects empty input, an incomplete export, and a file from which it would lose information. If a key appears
twice with different values, the import warns, and keeps the last value that has no TTL.`
}

// A countResult is the last output of `kv import` and `kv revert`.
type countResult struct {
	Written uint64 `json:"written"` // keys that were stored or removed
}

// WriteText writes the result for people.
func (c *countResult) WriteText(out io.Writer) {
	fmt.Fprintf(out, "wrote %s\n", wording.Plural(c.Written, "key"))
}

// Run stores the keys of a file.
func (i *importCommand) Run(s cli.Streams) error {
	var survey *kvjson.Survey
	read, stop := s.ShowReading("checking the input", i.File)
	input, err := s.OpenInput(i.File, func(from io.Reader) (err error) {
		survey, err = i.format().Check(io.TeeReader(from, read))
		return err
	})
	if err == nil {
		defer input.Close()
		stop()
		read, stop = s.ShowReading("looking for repeated keys", i.File)
		err = survey.CheckRepeats(io.TeeReader(input.Reader(), read))
	}
	stop()
	if err != nil {
		return s.Fail(cli.ExitUsage, fmt.Errorf("nothing was imported from %s: %w", i.File, err))
	}
	for _, warning := range survey.Warnings {
		fmt.Fprintln(s.Err, "driftless: "+warning)
	}
	all := &batch{flags: &i.Flags, skipsExisting: true}
	i.TimeoutPerStep = true
	i.Progress = func(*clusterview.Status) meter.Step { return meter.Keys(all.done.Load(), survey.Keys, "stored") }
	return i.WithClient(s, func(ctx context.Context, c *client.Client, _ *connect.Context) error {
		all.context, all.client = ctx, c
		if err := i.format().Read(input.Reader(), func(c *api.Change) error { return importOne(all, c) }); err != nil {
			return err
		}
		if err := all.flush(); err != nil {
			return err
		}
		if written := all.done.Load(); written < survey.Keys {
			fmt.Fprintf(s.Err, "driftless: left out %s with a TTL, because the import does not overwrite existing keys that might be locks\n",
				wording.Plural(survey.Keys-written, "key"))
		}
		return s.Print(i.JSON, &countResult{all.done.Load()})
	})
}

func (i *importCommand) format() kvjson.Export {
	return kvjson.Export{SkipLeased: i.SkipLeased, DropFlags: i.DropFlags, EmptyValues: i.EmptyValues}
}

func importOne(all *batch, c *api.Change) error {
	if c.GetTtlMs() <= 0 {
		return all.add(changeOf(c))
	}
	return all.add(changeOf(c), client.Condition{Key: c.GetKey()})
}
