// Command driftless runs servers, reads and writes their keys, operates clusters, and runs the simulator and its tools.
//
// Most commands are in the file of their name. `cluster add`, `replace`, `promote`, `remove` and `transfer` are in members.go,
// and `cluster snapshot` is in backup.go.
package main

import (
	"errors"
	"fmt"
	"io"
	"os"
	"reflect"
	"strings"

	"github.com/alecthomas/kong"
)

// The exit codes.
const (
	exitOK          = 0   // success
	exitFailed      = 1   // negative result, such as a broken rule, a missing key or another revision
	exitUsage       = 2   // bad usage, an unusable input file or, without a proxy, no reachable server
	exitOutput      = 3   // the result could not be written
	exitRefused     = 4   // refused, or no answer in time: no key was changed, but a membership change may be partly done
	exitUnknown     = 5   // the outcome is unknown, only a part was done, or the data that was read may be outdated or wrong
	exitInterrupted = 130 // interrupted by Ctrl-C; standard error says if a change may have been made
)

// commands is the command line.
type commands struct {
	Up           upCommand           `cmd:"" help:"Start a cluster on this machine and show its state."`
	Stop         stopCommand         `cmd:"" aliases:"down" help:"Stop the cluster of 'driftless up'. Its data stays."`
	KV           kvCommand           `cmd:"" name:"kv" help:"Read and write the cluster's keys."`
	Cluster      clusterCommand      `cmd:"" help:"Show a cluster's state, change its members, back up and restore."`
	Context      contextCommand      `cmd:"" help:"Choose the cluster that commands use."`
	Serve        serveCommand        `cmd:"" help:"Run one server of a cluster."`
	Config       configCommand       `cmd:"" help:"Check a server's settings file, or print an example."`
	Certificates certificatesCommand `cmd:"" help:"Create or renew the certificates of a cluster."`
	Check        checkCommand        `cmd:"" help:"Check this machine's disk, clock and ports."`
	Bench        benchCommand        `cmd:"" help:"Measure a cluster's throughput and latency."`
	Soak         soakCommand         `cmd:"" help:"Run a cluster on this machine through failures, restores and an optional upgrade, and check what clients see."`

	Sim        simCommand        `cmd:"" help:"Run clusters of the real core in an adversarial simulator."`
	Replay     replayCommand     `cmd:"" help:"Replay a recording, up to any event."`
	Explain    explainCommand    `cmd:"" help:"Write a report of a recording, or of a simulated run: what happened and why."`
	Playground playgroundCommand `cmd:"" help:"Experiment with a simulated cluster in a browser."`
	Explore    exploreCommand    `cmd:"" help:"Visit all states that a small cluster of the real core can reach within budgets."`
	Version    versionCommand    `cmd:"" help:"Print the version and the core's fingerprint."`

	Completion completionCommand `cmd:"" help:"Print the completion script of a shell."`
	Complete   completeCommand   `cmd:"" hidden:""`
}

// streams are where a command reads and writes: data to out, all else to err.
type streams struct {
	in  io.Reader
	out io.Writer
	err *os.File
}

// An exitError only carries an exit code. Any message has been printed already.
type exitError int

func (e exitError) Error() string { return fmt.Sprintf("exit code %d", int(e)) }

func main() { os.Exit(run(os.Args[1:], streams{in: os.Stdin, out: os.Stdout, err: os.Stderr})) }

// run parses and runs a command line and returns the exit code.
func run(arguments []string, s streams) int {
	parser, err := commandLine(s)
	if err != nil {
		panic(err) // the command line above is malformed
	}
	return runCommand(parser, arguments, s)
}

// commandLine returns the parser.
func commandLine(s streams) (*kong.Kong, error) {
	return kong.New(&commands{},
		kong.Name("driftless"),
		kong.Description("A Raft that doesn't drift.\n\nThe commands of kv also work without 'kv', and 'status' is 'cluster status'."),
		kong.Writers(s.out, s.err),
		kong.Bind(s),
		kong.Vars{"timeout": "Time to keep trying; 0 sets no limit"}, // commands with a timeout per step override it
		kong.PostBuild(nameVariables),
		kong.KindMapper(reflect.String, kong.MapperFunc(decodeText)),
		decimal(reflect.TypeFor[int]()), decimal(reflect.TypeFor[int64]()), decimal(reflect.TypeFor[uint32]()), decimal(reflect.TypeFor[uint64]()),
		kong.ConfigureHelp(kong.HelpOptions{Compact: true, NoExpandSubcommands: true}),
		kong.Exit(func(code int) { panic(exitError(code)) }),
	)
}

// runCommand parses the arguments, runs the command and returns the exit code, also for kong's own exits (--help).
func runCommand(parser *kong.Kong, arguments []string, s streams) (code int) {
	defer func() {
		switch reason := recover().(type) {
		case nil:
		case exitError:
			code = int(reason)
		default:
			panic(reason) // a bug must not exit with 0
		}
	}()
	arguments, err := normalize(parser.Model.Node, arguments)
	if err != nil {
		fmt.Fprintf(s.err, "driftless: %v\n", err)
		return exitUsage
	}
	context, err := parser.Parse(arguments)
	var syntax *kong.ParseError
	var e exitError
	switch {
	case errors.As(err, &syntax):
		command := recognizedCommand(syntax)
		hint := hintFor(command, err)
		if hint == "" && strings.HasPrefix(command, "driftless kv ") && strings.HasPrefix(err.Error(), "unknown flag") {
			err = fmt.Errorf("%w; %s", err, dashAdvice)
		}
		fmt.Fprintf(s.err, "driftless: %v\n%sRun `%s --help` for usage.\n", err, hint, command)
		return exitUsage
	case err == nil:
		err = runParsed(context, s)
	}
	switch {
	case err == nil:
		return exitOK
	case errors.As(err, &e):
		return int(e)
	}
	fmt.Fprintf(s.err, "driftless: the result could not be written: %v\n", err)
	return exitOutput
}

// runParsed runs a command whose syntax is valid.
func runParsed(parsed *kong.Context, s streams) error {
	if err := refuseEmptyFlags(parsed, s); err != nil {
		return s.fail(exitUsage, err)
	}
	if command := commandPath(parsed.Selected()); command == "explain" || strings.HasPrefix(command, "check ") { // silent until they end
		defer s.printDelayNotices(func() string { return "still working" })()
	}
	return parsed.Run()
}

// recognizedCommand returns the command that was recognized in an invalid command line.
func recognizedCommand(syntax *kong.ParseError) string {
	if command := syntax.Context.Selected(); command != nil {
		return "driftless " + commandPath(command)
	}
	return syntax.Context.Model.Name
}
