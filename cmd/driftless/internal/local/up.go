// Package local is `driftless up`, `stop` and `soak`, the commands that run a cluster of processes on this machine.
package local

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"runtime"
	"slices"
	"strings"
	"sync"
	"syscall"
	"text/tabwriter"
	"time"

	"github.com/driftless-raft/driftless/client"
	"github.com/driftless-raft/driftless/cmd/driftless/internal/cli"
	"github.com/driftless-raft/driftless/cmd/driftless/internal/connect"
	"github.com/driftless-raft/driftless/cmd/driftless/internal/localstate"
	"github.com/driftless-raft/driftless/internal/clientconn"
	"github.com/driftless-raft/driftless/internal/contexts"
	"github.com/driftless-raft/driftless/internal/wording"
)

// defaultNodes is how many nodes a new cluster on this machine has.
const defaultNodes = 3

// UpCommand is `driftless up`.
type UpCommand struct {
	Nodes int    `placeholder:"N" help:"Number of nodes in a new cluster, 1 to 9 (default: 3)."`
	Dir   string `placeholder:"DIR" help:"Directory of the cluster (default: under the user's state directory)."`
	Port  int    `default:"7300" placeholder:"PORT" help:"Base port (default: ${default}). Node N listens on PORT+N for peers, on PORT+100+N for clients and on PORT+200+N for its console."`
	Reset bool   `help:"Delete the existing data and start with an empty cluster."`
	JSON  bool   `help:"Print only one JSON object, when the cluster is ready."`

	RestartAfter *time.Duration `placeholder:"TIME" help:"Delay before a killed node is restarted (default: 30s in a terminal, none with --json or redirected streams)."`
}

// Help returns the long description for `driftless up --help`.
func (UpCommand) Help() string {
	return `Each node is a separate process with its own data directory and certificates, and clients connect
with mutual TLS (mTLS). Ctrl-C stops all nodes but keeps their data for the next 'driftless up'.
The command saves a context, so that 'driftless kv' and 'driftless cluster' can find the cluster.
The context is named after the directory, with a number appended if that name is taken.

Each node serves a web console that shows its state. The nodes accept connections only from this
machine, but any local user can open the consoles. If a port is in use, the node takes the next
free port.

Exit codes: 0 stopped, 2 bad usage or another process is running the cluster, 4 the cluster could
not be started.`
}

// Validate is called by kong.
func (u *UpCommand) Validate() error {
	switch {
	case u.Nodes < 0 || u.Nodes > localstate.NodesMax:
		return fmt.Errorf("--nodes is %d, but must be from 1 to %d", u.Nodes, localstate.NodesMax)
	case u.Port < 1 || u.Port > localstate.PortMax:
		return fmt.Errorf("--port is %d, but must be from 1 to %d", u.Port, localstate.PortMax)
	case u.RestartAfter != nil && *u.RestartAfter < 0:
		return fmt.Errorf("--restart-after is %v, but can't be negative", *u.RestartAfter)
	}
	return nil
}

// downtime returns how long a killed node stays down. A person needs time to look at the degraded cluster, whereas a
// script may count on the node's quick return.
func (u *UpCommand) downtime(isInteractive bool) time.Duration {
	switch {
	case u.RestartAfter != nil:
		return *u.RestartAfter
	case isInteractive && !u.JSON:
		return 30 * time.Second
	}
	return 0
}

// location returns the cluster's directory and the name of its context.
func (u *UpCommand) location() (directory, name string, err error) {
	if u.Dir != "" {
		directory, err = filepath.Abs(u.Dir)
		name = filepath.Base(directory)
		if !contexts.Names.MatchString(name) {
			name = "local"
		}
		return directory, name, err
	}
	state, err := contexts.StateDirectory()
	return filepath.Join(state, "local"), "local", err
}

// Run runs a cluster until a signal arrives.
func (u *UpCommand) Run(s cli.Streams) error {
	interrupted, stop := s.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	defer stop()
	directory, name, err := u.location()
	if err != nil {
		return s.Fail(cli.ExitRefused, err)
	}
	c, err := Open(directory)
	if err != nil {
		return s.Fail(cli.ExitUsage, err)
	}
	defer c.Lock.Close() //nolint:errcheck // nothing was written that matters
	if err := c.checkOwner(); err != nil {
		return s.Fail(cli.ExitUsage, err)
	}
	if u.Reset {
		if err := c.awaitStopped(interrupted); err != nil {
			return s.Fail(cli.ExitUsage, err)
		}
		if err := c.reset(); err != nil {
			return s.Fail(cli.ExitRefused, err)
		}
	}
	if err := c.Load(u.Nodes); err != nil {
		return s.Fail(cli.ExitUsage, err)
	}
	nodes, err := c.prepare(s.Err, u.Port)
	if err != nil {
		return s.Fail(cli.ExitRefused, err)
	}
	name = connect.UnusedContextName(name, c.Directory)
	known := &connect.Context{Context: contexts.Context{Name: name, CA: c.certificate("ca"), Certificate: c.certificate("client"), Directory: c.Directory}}
	for _, n := range nodes {
		known.Servers = append(known.Servers, n.clients)
	}
	if before, err := contexts.Current(); err == nil && before != "" && before != name {
		fmt.Fprintf(s.Err, "Commands now use %s instead of %s: 'driftless context use %[2]s' switches back.\n", name, before)
	}
	if err := errors.Join(known.Save(), connect.UseContext(name), c.writePID()); err != nil {
		return s.Fail(cli.ExitRefused, fmt.Errorf("the context can't be saved: %w", err))
	}
	s.WarnOfContextVariable(name)
	return u.supervise(interrupted, s, c, known, nodes)
}

// supervise runs the nodes and shows their status.
func (u *UpCommand) supervise(interrupted context.Context, s cli.Streams, c *Cluster, known *connect.Context, nodes []localNode) error {
	security, err := known.TLS()
	if err != nil {
		return s.Fail(cli.ExitRefused, err)
	}
	asking, err := client.New(&client.Config{Servers: known.Servers, TLS: security, Proxy: clientconn.NoProxy})
	if err != nil {
		return s.Fail(cli.ExitRefused, err)
	}
	defer asking.Close() //nolint:errcheck // no request is in flight
	line := newStatusLine(s)
	alive, end := context.WithCancel(context.Background())
	var running sync.WaitGroup
	processes := make([]*serverProcess, len(nodes))
	for i, n := range nodes {
		processes[i] = c.process(n, func(ctx context.Context) { c.ensureMember(ctx, asking, n, nodes, line.print) })
		processes[i].downtime = u.downtime(s.IsInteractive())
		running.Go(func() { processes[i].run(alive, line.print) })
	}
	ready := func(leader uint32) error { return u.printReady(s, c, known, nodes, processes, leader) }
	err = line.follow(interrupted, asking, known.Servers, ready)
	end()
	running.Wait()
	if err != nil {
		return err
	}
	line.print("Stopped. The data is kept: '" + u.restartCommand() + "' starts the cluster again.")
	return nil
}

// restartCommand returns the command that starts the cluster again.
func (u *UpCommand) restartCommand() string {
	if u.Dir != "" {
		return cli.Invocation() + " up --dir " + cli.ShellQuote(u.Dir)
	}
	return cli.Invocation() + " up"
}

// WithInvocation replaces `go run ./cmd/driftless` in a command by this program's invocation.
func WithInvocation(command string) string {
	return strings.Replace(command, "go run ./cmd/driftless", cli.Invocation(), 1)
}

// A ReadyCluster is the output of `up`.
type ReadyCluster struct {
	Context   string      `json:"context"`   // the name of the cluster's context
	Directory string      `json:"directory"` // the cluster's directory
	Cluster   string      `json:"cluster"`   // the cluster ID, in hexadecimal
	Leader    uint32      `json:"leader"`    // the initial leader
	Nodes     []readyNode `json:"nodes"`     // the nodes, each of which is a process
	curl      string
}

type readyNode struct {
	ID      uint32 `json:"id"`      // the node's ID, starting at 1
	Process int64  `json:"process"` // its process ID, until it is restarted
	Clients string `json:"clients"` // the address for clients
	Peers   string `json:"peers"`   // the address for other nodes
	Console string `json:"console"` // the URL of its console
	Log     string `json:"log"`     // the path of its log
}

// printReady prints the cluster's addresses, and commands to try.
func (u *UpCommand) printReady(s cli.Streams, c *Cluster, known *connect.Context, nodes []localNode, processes []*serverProcess, leader uint32) error {
	ready := &ReadyCluster{Context: known.Name, Directory: c.Directory, Cluster: wording.ClusterName(c.Plan.Cluster), Leader: leader, curl: c.Path("curl")}
	for i, n := range nodes {
		ready.Nodes = append(ready.Nodes, readyNode{n.id, processes[i].id.Load(), n.clients, n.peers, "http://" + n.console, processes[i].log})
	}
	return s.Print(u.JSON, ready)
}

// WriteText writes the result for people.
func (r *ReadyCluster) WriteText(out io.Writer) {
	fmt.Fprintf(out, "A cluster of %s runs on this machine, in %s.\n\n", wording.Plural(uint64(len(r.Nodes)), "node"), r.Directory)
	table := tabwriter.NewWriter(out, 0, 0, 2, ' ', 0)
	fmt.Fprint(table, "  node\tclient address\tconsole\tprocess\n")
	for _, n := range r.Nodes {
		fmt.Fprintf(table, "  %d\t%s\t%s\t%d\n", n.ID, n.Clients, n.Console, n.Process)
	}
	_ = table.Flush()   // A write error stays in out, whose own flush reports it.
	leads := r.Nodes[0] // This default applies if the leader is a server that joined later.
	if at := slices.IndexFunc(r.Nodes, func(n readyNode) bool { return n.ID == r.Leader }); at >= 0 {
		leads = r.Nodes[at]
	}
	r.suggestCommands(out, runtime.GOOS, leads)
	fmt.Fprint(out, "\nCtrl-C stops the cluster.\n\n")
}

// suggestCommands writes commands to try that work on an operating system.
func (r *ReadyCluster) suggestCommands(out io.Writer, system string, leader readyNode) {
	fmt.Fprintf(out, `
Try in another terminal:

  %[1]s kv put hello world
  %[1]s kv get hello
  %[1]s cluster status
`, cli.Invocation())
	// The curl of Windows takes no client certificate in PEM format, and cmd.exe has no comments with #.
	if system == "windows" {
		if len(r.Nodes) > 2 {
			fmt.Fprintf(out, "\nKill the leader, and the others continue:\n\n  taskkill /F /PID %d\n", leader.Process)
		}
		return
	}
	fmt.Fprintf(out, "  curl -K %s https://%s/v1/keys/hello\n", cli.ShellQuote(r.curl), leader.Clients)
	if len(r.Nodes) > 2 {
		fmt.Fprintf(out, "  kill -9 %d    # node %d, which leads: the others continue without it\n", leader.Process, leader.ID)
	}
}
