// Command driftless is the Driftless server and command-line tool. It runs servers, reads and writes keys,
// administers clusters, and runs the simulator and its tools.
//
//	driftless up                   # runs a local cluster of three servers until Ctrl-C
//	driftless kv put db/host db1   # in a second terminal
//	driftless cluster status
//
// Run `driftless --help` or see docs/reference/commands.md for all commands.
//
// This package defines only the command tree. The flags and output of the commands are in the packages under
// cmd/driftless/internal, grouped by subject. The procedures that they run against a cluster are in
// internal/ops/operator.
package main

import (
	"errors"
	"fmt"
	"os"
	"reflect"
	"strings"

	"github.com/alecthomas/kong"

	"github.com/driftless-raft/driftless/cmd/driftless/internal/certificates"
	"github.com/driftless-raft/driftless/cmd/driftless/internal/check"
	"github.com/driftless-raft/driftless/cmd/driftless/internal/cli"
	"github.com/driftless-raft/driftless/cmd/driftless/internal/cluster"
	"github.com/driftless-raft/driftless/cmd/driftless/internal/connect"
	"github.com/driftless-raft/driftless/cmd/driftless/internal/keys"
	"github.com/driftless-raft/driftless/cmd/driftless/internal/local"
	"github.com/driftless-raft/driftless/cmd/driftless/internal/locked"
	"github.com/driftless-raft/driftless/cmd/driftless/internal/serve"
	"github.com/driftless-raft/driftless/cmd/driftless/internal/simulate"
)

// commands is the command line.
type commands struct {
	Up           local.UpCommand        `cmd:"" help:"Start a local cluster and show its status."`
	Stop         local.StopCommand      `cmd:"" aliases:"down" help:"Stop the cluster started by 'driftless up', and keep its data."`
	KV           keys.Command           `cmd:"" name:"kv" help:"Read, write and watch keys."`
	Lock         locked.Command         `cmd:"" help:"Run a command while holding a distributed lock."`
	Cluster      cluster.Command        `cmd:"" help:"Show cluster status, change membership, back up and restore."`
	Context      connect.ContextCommand `cmd:"" help:"Manage contexts, the saved addresses and certificates of clusters."`
	Serve        serve.Command          `cmd:"" help:"Run one server of a cluster."`
	Config       serve.ConfigCommand    `cmd:"" help:"Validate a server's configuration file, or print an example."`
	Certificates certificates.Command   `cmd:"" help:"Create or rotate the certificates for mutual TLS (mTLS)."`
	Check        check.Command          `cmd:"" help:"Check this machine's disk, clock and ports."`
	Bench        keys.BenchCommand      `cmd:"" help:"Measure a cluster's throughput and latency."`
	Soak         local.SoakCommand      `cmd:"" help:"Soak-test a local cluster with faults, restores and an optional upgrade, and verify what clients see."`

	Sim        simulate.SimCommand        `cmd:"" help:"Test the Raft core in a deterministic simulator with fault injection."`
	Replay     simulate.ReplayCommand     `cmd:"" help:"Replay a recording of a simulation or of real servers."`
	Explain    simulate.ExplainCommand    `cmd:"" help:"Troubleshoot a cluster's incidents or a simulation: report what happened and why."`
	Playground simulate.PlaygroundCommand `cmd:"" help:"Experiment with a simulated cluster in a browser."`
	Explore    simulate.ExploreCommand    `cmd:"" help:"Model-check the Raft core: visit every state that a small cluster can reach within given bounds."`
	Version    versionCommand             `cmd:"" help:"Print the version and the Raft core's fingerprint."`

	Completion completionCommand `cmd:"" help:"Print a shell completion script."`
	Complete   completeCommand   `cmd:"" hidden:""`
}

func main() {
	s := cli.Streams{In: os.Stdin, Out: os.Stdout, Err: os.Stderr}
	if locked.RunAsSupervisor(os.Args[1:], s) {
		os.Exit(cli.ExitOK)
	}
	os.Exit(run(os.Args[1:], s))
}

// run parses and runs a command line and returns the exit code.
func run(arguments []string, s cli.Streams) int {
	s = s.ForPeople()
	parser, err := commandLine(s, withoutOtherCommands(arguments))
	if err != nil {
		panic(err) // the command line above is malformed
	}
	return runCommand(parser, arguments, s)
}

// commandLine returns the parser.
func commandLine(s cli.Streams, options ...kong.Option) (*kong.Kong, error) {
	return cli.NewParser(&commands{}, s, append(options,
		kong.Description("Driftless is a replicated key-value store with locks and watches, built on Raft consensus.\n\n"+
			"You can omit 'kv' before its subcommands, and 'status' is short for 'cluster status'."),
		kong.PostBuild(serve.NameVariables),
	)...)
}

// withoutOtherCommands limits the parser to the command that the first argument names, if it names one. Building the
// parser for all commands would be most of the work of a short command.
func withoutOtherCommands(arguments []string) kong.Option {
	var others []string
	named := false
	for command := range reflect.TypeFor[commands]().Fields() {
		if len(arguments) > 0 && arguments[0] == strings.ToLower(command.Name) {
			named = true
		} else {
			others = append(others, command.Name)
		}
	}
	// The commands complete and config need the flags of other commands.
	if !named || arguments[0] == "complete" || arguments[0] == "config" {
		return kong.IgnoreFields()
	}
	return kong.IgnoreFields(`^commands\.(` + strings.Join(others, "|") + `)$`)
}

// runCommand parses the arguments, runs the command and returns the exit code, also for kong's own exits (--help).
func runCommand(parser *kong.Kong, arguments []string, s cli.Streams) (code int) {
	defer func() {
		switch reason := recover().(type) {
		case nil:
		case cli.ExitError:
			code = int(reason)
		default:
			panic(reason) // a bug must not exit with 0
		}
	}()
	arguments, err := normalize(parser.Model.Node, arguments)
	if err != nil {
		fmt.Fprintf(s.Err, "driftless: %v\n", err)
		return cli.ExitUsage
	}
	context, err := parser.Parse(arguments)
	var syntax *kong.ParseError
	var e cli.ExitError
	switch {
	case errors.As(err, &syntax):
		command := recognizedCommand(syntax)
		hint := hintFor(command, err)
		if hint == "" && strings.HasPrefix(command, "driftless kv ") && strings.HasPrefix(err.Error(), "unknown flag") {
			err = fmt.Errorf("%w; %s", err, dashAdvice)
		}
		fmt.Fprintf(s.Err, "driftless: %v\n%sRun `%s --help` for usage.\n", err, hint, command)
		return cli.ExitUsage
	case err == nil:
		err = runParsed(context, s)
	}
	switch {
	case err == nil:
		return cli.ExitOK
	case errors.As(err, &e):
		return int(e)
	}
	fmt.Fprintf(s.Err, "driftless: the result could not be written: %v\n", err)
	return cli.ExitOutput
}

// runParsed runs a command whose syntax is valid.
func runParsed(parsed *kong.Context, s cli.Streams) error {
	if err := refuseSlips(parsed); err != nil {
		return s.Fail(cli.ExitUsage, err)
	}
	// These commands print nothing until they finish, so show that they are still running.
	if command := cli.CommandPath(parsed.Selected()); command == "explain" || strings.HasPrefix(command, "check ") {
		defer s.PrintDelayNotices(func() string { return "still working" })()
	}
	return parsed.Run()
}

// recognizedCommand returns the command that was recognized in an invalid command line.
func recognizedCommand(syntax *kong.ParseError) string {
	if command := syntax.Context.Selected(); command != nil {
		return "driftless " + cli.CommandPath(command)
	}
	return syntax.Context.Model.Name
}
