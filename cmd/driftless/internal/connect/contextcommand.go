package connect

import (
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/driftless-raft/driftless/cmd/driftless/internal/cli"
	"github.com/driftless-raft/driftless/internal/contexts"
	"github.com/driftless-raft/driftless/internal/ops/operator"
)

// ContextCommand is `driftless context`.
type ContextCommand struct {
	List   contextListCommand   `cmd:"" aliases:"ls" help:"List the saved contexts."`
	Use    contextUseCommand    `cmd:"" help:"Choose the cluster that commands use by default."`
	Add    contextAddCommand    `cmd:"" help:"Add or replace a context, and make it the current context."`
	Remove contextRemoveCommand `cmd:"" aliases:"delete,rm" help:"Remove a context. The cluster's servers and data are not affected."`
}

type contextListCommand struct {
	JSON bool `help:"Print one JSON object instead of text."`
}

// A contextListResult is the output of `context list`.
type contextListResult struct {
	Contexts []listedContext `json:"contexts"` // all contexts
}

type listedContext struct {
	Name    string `json:"name"`              // the context's name
	Used    bool   `json:"used"`              // true for the current context
	Problem string `json:"problem,omitempty"` // why it can't be used
	Context
}

// Run lists the contexts.
func (c *contextListCommand) Run(s cli.Streams) error {
	names, err := ContextList()
	if err != nil {
		return s.Fail(cli.ExitRefused, err)
	}
	used, err := contexts.Current()
	if err != nil {
		return s.Fail(cli.ExitRefused, err)
	}
	list := &contextListResult{Contexts: []listedContext{}}
	for _, name := range names {
		shown := listedContext{Name: name, Used: name == used}
		if known, err := LoadContext(name); err != nil {
			shown.Problem, shown.Servers = err.Error(), []string{}
		} else {
			shown.Context = *known
		}
		list.Contexts = append(list.Contexts, shown)
	}
	s.WarnOfContextVariable(used)
	return s.Print(c.JSON, list)
}

// WriteText writes the result for people.
func (c *contextListResult) WriteText(out io.Writer) {
	if len(c.Contexts) == 0 {
		fmt.Fprintln(out, "There are no contexts yet: 'driftless up' creates one for its cluster, 'driftless context add' one for any other.")
	}
	for _, one := range c.Contexts {
		mark := " "
		if one.Used {
			mark = "*"
		}
		fmt.Fprintf(out, "%s %-16s %s%s\n", mark, one.Name, strings.Join(one.Servers, " "), one.Problem)
	}
}

type contextUseCommand struct {
	Name string `arg:"" help:"Name of the context."`
	JSON bool   `help:"Print one JSON object instead of text."`
}

// A contextResult is the output of `context use` and `context add`.
type contextResult struct {
	Context string `json:"context"` // the new current context
}

// WriteText writes the result for people.
func (c *contextResult) WriteText(out io.Writer) {
	fmt.Fprintf(out, "Commands now use %s.\n", c.Context)
}

// Run makes a context the one in use.
func (c *contextUseCommand) Run(s cli.Streams) error {
	known, err := LoadContext(c.Name)
	if err != nil {
		return s.Fail(cli.ExitUsage, err)
	}
	if named := os.Getenv("DRIFTLESS_CONTEXT"); named != "" && named != known.Name {
		return s.Fail(cli.ExitUsage, fmt.Errorf("commands would still use %q, because DRIFTLESS_CONTEXT names it: unset that variable first", named))
	}
	if err := UseContext(known.Name); err != nil {
		return s.Fail(cli.ExitRefused, err)
	}
	return s.Print(c.JSON, &contextResult{known.Name})
}

type contextAddCommand struct {
	Name        string   `arg:"" help:"Name of the context: up to 64 ASCII letters, digits, dots, dashes and underscores, beginning with a letter or digit."`
	Servers     []string `arg:"" placeholder:"HOST:PORT" help:"Client addresses of the servers. One is enough, but more allow failover. The context is pinned to the first cluster that it reaches, and refuses any other until you add it again."`
	CA          string   `name:"ca" placeholder:"FILE" help:"CA certificate (PEM) for verifying the servers."`
	Certificate string   `placeholder:"FILE" help:"Client certificate for mutual TLS."`
	Key         string   `placeholder:"FILE" help:"Private key for --certificate, if it is in a separate file."`
	JSON        bool     `help:"Print one JSON object instead of text."`
}

// Validate is called by kong.
func (c *contextAddCommand) Validate() error {
	switch {
	case (c.CA == "") != (c.Certificate == ""):
		return errors.New("--ca and --certificate must be set together")
	case c.Key != "" && c.Certificate == "":
		return errors.New("--key requires --ca and --certificate")
	}
	for _, server := range c.Servers {
		if !operator.IsAddress(server) {
			return fmt.Errorf("%q must be a host and a port, as in 10.0.0.1:7400", server)
		}
	}
	_, err := contexts.Path(c.Name)
	return err
}

// Run adds a context, and uses it.
func (c *contextAddCommand) Run(s cli.Streams) error {
	added := &Context{contexts.Context{Name: c.Name, Servers: c.Servers}}
	for _, file := range []struct {
		from string
		to   *string
	}{{c.CA, &added.CA}, {c.Certificate, &added.Certificate}, {c.Key, &added.Key}} {
		if file.from == "" {
			continue
		}
		whole, err := filepath.Abs(file.from)
		if err != nil {
			return s.Fail(cli.ExitUsage, err)
		}
		*file.to = whole
	}
	if _, err := added.TLS(); err != nil {
		return s.Fail(cli.ExitUsage, err)
	}
	if old, err := LoadContext(added.Name); err == nil && !slices.Equal(old.Servers, added.Servers) {
		fmt.Fprintf(s.Err, "driftless: %s was %s before\n", old.Name, strings.Join(old.Servers, ", "))
	}
	if err := added.Save(); err != nil {
		return s.Fail(cli.ExitRefused, err)
	}
	if err := UseContext(added.Name); err != nil {
		return s.Fail(cli.ExitRefused, err)
	}
	s.WarnOfContextVariable(added.Name)
	return s.Print(c.JSON, &contextResult{added.Name})
}

type contextRemoveCommand struct {
	Name string `arg:"" help:"Name of the context."`
}

// Run removes a context, even a damaged one. No other context becomes current in its place, because later commands
// would then change a different cluster.
func (c *contextRemoveCommand) Run(s cli.Streams) error {
	path, err := contexts.Path(c.Name)
	if err != nil {
		return s.Fail(cli.ExitUsage, err)
	}
	if err = os.Remove(path); errors.Is(err, fs.ErrNotExist) {
		return s.Fail(cli.ExitUsage, fmt.Errorf("there is no context %q: 'driftless context list' lists them", c.Name))
	}
	if err == nil {
		err = (&Context{contexts.Context{Name: c.Name}}).unpinCluster()
	}
	message := "Removed " + c.Name + "."
	if used, _ := contexts.Current(); err == nil && used == c.Name {
		message += " No context is in use now: 'driftless context use' chooses one."
		err = UseContext("")
	}
	if err != nil {
		return s.Fail(cli.ExitRefused, err)
	}
	_, err = fmt.Fprintln(cli.AsText(s.Out), message)
	return err
}
