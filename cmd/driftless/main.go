// Command driftless runs servers, reads and writes their keys, operates clusters, and runs the simulator and its tools.
//
// This package has only the tree of commands. Their flags and output are in the packages below internal, by subject, and
// what they do to a cluster is in the module's package internal/ops/operator.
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
	Up           local.UpCommand        `cmd:"" help:"Start a cluster on this machine and show its state."`
	Stop         local.StopCommand      `cmd:"" aliases:"down" help:"Stop the cluster of 'driftless up'. Its data stays."`
	KV           keys.Command           `cmd:"" name:"kv" help:"Read and write the cluster's keys."`
	Lock         locked.Command         `cmd:"" help:"Run a command while holding a lock."`
	Cluster      cluster.Command        `cmd:"" help:"Show a cluster's state, change its members, back up and restore."`
	Context      connect.ContextCommand `cmd:"" help:"Choose the cluster that commands use."`
	Serve        serve.Command          `cmd:"" help:"Run one server of a cluster."`
	Config       serve.ConfigCommand    `cmd:"" help:"Check a server's settings file, or print an example."`
	Certificates certificates.Command   `cmd:"" help:"Create or renew the certificates of a cluster."`
	Check        check.Command          `cmd:"" help:"Check this machine's disk, clock and ports."`
	Bench        keys.BenchCommand      `cmd:"" help:"Measure a cluster's throughput and latency."`
	Soak         local.SoakCommand      `cmd:"" help:"Run a cluster on this machine through failures, restores and an optional upgrade, and check what clients see."`

	Sim        simulate.SimCommand        `cmd:"" help:"Run clusters of the real core in an adversarial simulator."`
	Replay     simulate.ReplayCommand     `cmd:"" help:"Replay a recording, up to any event."`
	Explain    simulate.ExplainCommand    `cmd:"" help:"Say what happened and why: the incidents of a cluster, or a simulated run."`
	Playground simulate.PlaygroundCommand `cmd:"" help:"Experiment with a simulated cluster in a browser."`
	Explore    simulate.ExploreCommand    `cmd:"" help:"Visit all states that a small cluster of the real core can reach within budgets."`
	Version    versionCommand             `cmd:"" help:"Print the version and the core's fingerprint."`

	Completion completionCommand `cmd:"" help:"Print the completion script of a shell."`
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
		kong.Description("A Raft that doesn't drift.\n\nThe commands of kv also work without 'kv', and 'status' is 'cluster status'."),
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
	// These two look at the flags of other commands.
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
	if err := refuseEmptyFlags(parsed, s); err != nil {
		return s.Fail(cli.ExitUsage, err)
	}
	if command := cli.CommandPath(parsed.Selected()); command == "explain" || strings.HasPrefix(command, "check ") { // silent until they end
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
