package keys

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"io"
	"strconv"
	"sync"
	"time"

	"github.com/driftless-raft/driftless/client"
	"github.com/driftless-raft/driftless/cmd/driftless/internal/cli"
	"github.com/driftless-raft/driftless/cmd/driftless/internal/connect"
	"github.com/driftless-raft/driftless/internal/environment"
	"github.com/driftless-raft/driftless/internal/ops/operator"
)

type watchCommand struct {
	Prefix  string  `arg:"" optional:"" allowempty:"" help:"Key prefix (default: all keys)."`
	Exact   bool    `help:"Watch only the key that equals the prefix, and no longer keys."`
	After   *uint64 `placeholder:"REVISION" help:"Resume after this revision, provided that the cluster still has all later changes. 0 starts from the first change."`
	Cluster string  `placeholder:"NUMBER" help:"Cluster ID that the revision belongs to, as shown by 'driftless cluster status'. The watch fails on any other cluster."`
	Context string  `env:"DRIFTLESS_CONTEXT" placeholder:"NAME" help:"Context to use (default: the current context). See 'driftless context list'."`
	Proxy   string  `env:"DRIFTLESS_PROXY" placeholder:"URL" help:"HTTP proxy to connect through, or 'none' (default: HTTPS_PROXY, unless NO_PROXY lists the server)."`
	JSON    bool    `help:"Print JSON, one object per line."`
}

// Run prints changes until Ctrl-C.
func (w *watchCommand) Run(s cli.Streams) error { return w.follow(context.Background(), s) }

func (w *watchCommand) follow(interrupted context.Context, s cli.Streams) error {
	if w.Exact && w.Prefix == "" {
		return s.Fail(cli.ExitUsage, errors.New("--exact needs a key: use 'driftless kv watch KEY --exact'"))
	}
	after := client.Now
	if w.After != nil {
		after = *w.After
	}
	which := connect.Flags{Context: w.Context, Proxy: w.Proxy}
	which.Needs = connect.Needs{Endless: true, Interrupted: interrupted}
	if w.Cluster != "" {
		var err error
		which.OnlyCluster, err = strconv.ParseUint(w.Cluster, 16, 64)
		if err != nil || which.OnlyCluster == 0 {
			return s.Fail(cli.ExitUsage, fmt.Errorf("--cluster is %q, and must be a cluster ID in hexadecimal, as 'driftless cluster status' prints it", w.Cluster))
		}
	}
	return which.WithClient(s, func(ctx context.Context, c *client.Client, known *connect.Context) error {
		ctx, end := context.WithCancel(ctx)
		reported := make(chan struct{})
		go func() { defer close(reported); reportSilence(ctx, s.Err, c, known) }()
		defer func() { end(); <-reported }()
		// WithClient pins the context only after a success, and a watch never ends with success. So pin it here,
		// because a later watch may resume from the revisions that this watch prints.
		pin := sync.OnceFunc(func() {
			// Don't pin the context to a cluster from --cluster that only a minority of the servers belong to.
			if which.OnlyCluster == 0 || known.Cluster == 0 && known.Successor(ctx, c) == which.OnlyCluster {
				known.PinCluster(ctx, c)
			}
		})
		watch := c.Watch
		if w.Exact {
			watch = c.WatchKey
		}
		for event, err := range watch(ctx, w.Prefix, after) {
			if err != nil {
				return err
			}
			pin()
			out := bufio.NewWriter(s.Out)
			shown := itemOf(&event.Item, !event.Deleted)
			shown.Deleted, shown.More = event.Deleted, event.More
			switch {
			case w.JSON:
				cli.WriteJSON(out, shown)
			case event.Deleted:
				fmt.Fprintf(out, "%d\tdel\t%s\n", event.Revision, quoteIfNeeded(event.Key))
			default:
				fmt.Fprintf(out, "%d\tput\t", event.Revision)
				shown.WriteText(out)
			}
			if err := cli.Flush(out); err != nil {
				return err
			}
		}
		return nil
	})
}

const (
	silenceCheckEvery = 10 * time.Second
	silenceCheckTime  = 5 * time.Second // a healthy cluster answers within this time
)

// reportSilence prints a notice when the cluster stops answering, and when it answers again. The watch itself keeps
// waiting.
func reportSilence(ctx context.Context, to io.Writer, c *client.Client, known *connect.Context) {
	for silent := false; ; {
		asking, end := context.WithTimeout(ctx, silenceCheckTime)
		_, err := c.Range(asking, client.Range{Prefix: connect.NoKeys.Prefix, After: connect.NoKeys.After})
		end()
		switch {
		case ctx.Err() != nil:
			return
		case err != nil && !silent:
			fmt.Fprintf(to, "driftless: the watch is waiting for the cluster to respond: %s\n", operator.MessageOf(err))
			for _, warning := range known.CertificateWarnings() {
				fmt.Fprintln(to, "driftless: "+warning)
			}
		case err == nil && silent:
			fmt.Fprintln(to, "driftless: the cluster answers again")
		}
		silent = err != nil
		if !environment.Sleep(ctx, silenceCheckEvery) {
			return
		}
	}
}
