package main

import (
	"bufio"
	"bytes"
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"slices"
	"strings"

	"github.com/driftless-raft/driftless/client"
	"github.com/driftless-raft/driftless/internal/harness/proccluster"
)

// A command is a command line of driftless, without the binary's name. In the line, {N} stands for the client address
// of server N.
type command struct {
	line    string
	input   string // the command's standard input
	lines   int    // how many lines of output to read before sending Ctrl-C; 0 if the command exits by itself
	text    bool   // whether to compare the output as text, instead of as JSON or not at all
	loose   bool   // whether to compare only the types of JSON values
	retry   bool   // whether to retry after a failure, which a busy machine can cause
	kill    int    // the number of a server to kill before the command runs, or 0
	members []int  // the cluster's members after the command; nil if they don't change

	environment []string
}

// clusterCommands are the command lines with which [runSession] tests a cluster. The order matters, because later
// commands rely on the state that earlier commands have left. All servers start empty: servers 1 to 3 become a cluster,
// servers 4 to 6 join that cluster later, and server 7 restores a backup.
var clusterCommands = []command{
	{line: "kv get name --json"},
	{line: "context add prod {1} {2} {3} --json"},
	{line: "context add other {1} --json"},
	{line: "context use other --json"},
	{line: "context use prod --json"},
	{line: "context use missing --json"},
	{line: "context list --json"},
	{line: "cluster status --json"},
	{line: "cluster bootstrap 1={1} 2={2} 3={3} --json", members: []int{1, 2, 3}},
	{line: "cluster bootstrap 1={1} 2={2} 3={3} --json"},
	{line: "cluster bootstrap 1={1} 2={2} 3={3} --once=job --json --timeout=5s"},
	{line: "cluster transfer 1 --json"},
	{line: "cluster status --json"},
	{line: "cluster status --context=other --json"},

	{line: "kv put name Ada --json"},
	{line: "kv put name Grace"},
	{line: "kv put bytes --json", input: "\xff\x00"},
	{line: "kv get name", text: true},
	{line: "kv get name --json"},
	{line: "kv get name --json --lease"},
	{line: "kv get name --json --stale=10s --context=other --timeout=5s"},
	{line: "kv get bytes --json"},
	{line: "kv get missing --json"},
	{line: "kv cas name 2 Joan --json"},
	{line: "kv cas name 2 Jean --json"},
	{line: "kv cas new 0 --json"},
	{line: "kv list --json"},
	{line: "kv list n --keys --json --lease"},
	{line: "kv list --stale=0", text: true},
	{line: "kv del new --json"},
	{line: "kv del new --json"},
	{line: "kv watch --after=0 --json", lines: 6},
	{line: "kv watch n --after=3", lines: 2, text: true},

	{line: "cluster transfer 2 --json"},
	{line: "cluster transfer --json", loose: true},
	{line: "cluster snapshot --json"},
	{line: "cluster add 4={4} --json", members: []int{1, 2, 3, 4}},
	{line: "cluster add 5={5} --learner --json", members: []int{1, 2, 3, 4, 5}},
	{line: "cluster promote 5 --json"},
	{line: "cluster status --json"},
	{line: "cluster remove 4 --json", members: []int{1, 2, 3, 5}},
	{line: "cluster remove --above=3 --json --timeout=20s", members: []int{1, 2, 3}},
	{line: "cluster remove 77 --json"},
	{line: "cluster replace 3={6} --json", kill: 3, members: []int{1, 2, 6}},
	{line: "cluster status --json"},

	{line: "cluster backup a.backup --json"},
	{line: "cluster backup a.backup --json"},
	{line: "cluster backup another.backup --from={2} --json"},
	{line: "cluster restore a.backup --json"},
	{line: "cluster restore a.backup 1={7} --json"},
}

// A user runs one release's commands against a cluster, which may run another
// release.
type user struct {
	program string
	home    string // where the program keeps its state, and writes files
	cluster *cluster
	members []int // the servers that are members now
}

// runAll runs commands and returns their outcomes, up to the first error.
func (u *user) runAll(ctx context.Context, commands []command) ([]*outcome, error) {
	var outcomes []*outcome
	for i := range commands {
		c := &commands[i]
		if c.kill > 0 {
			if err := u.cluster.members[c.kill-1].Kill(); err != nil {
				return outcomes, err
			}
			u.members = slices.DeleteFunc(slices.Clone(u.members), func(number int) bool { return number == c.kill })
		}
		if err := u.awaitLeader(ctx); err != nil {
			return outcomes, fmt.Errorf("before '%s': %w", c.line, err)
		}
		o, err := u.run(ctx, c)
		for tries := 1; err == nil && c.retry && o.code != 0 && tries < 5; tries++ {
			o, err = u.run(ctx, c)
		}
		if err != nil {
			return outcomes, fmt.Errorf("'%s': %w", c.line, err)
		}
		outcomes = append(outcomes, o)
		if c.members != nil {
			u.members = c.members
		}
	}
	return outcomes, nil
}

// awaitLeader waits until the members agree on a leader and have caught up.
func (u *user) awaitLeader(ctx context.Context) error {
	if len(u.members) == 0 {
		return nil
	}
	var addresses []string
	for _, number := range u.members {
		addresses = append(addresses, u.cluster.Address(number, clientPort))
	}
	c, err := client.New(&client.Config{Servers: addresses})
	if err != nil {
		return err
	}
	defer c.Close() //nolint:errcheck // No request is pending, so an error would not matter.
	_, err = proccluster.Leader(ctx, c, addresses)
	return err
}

// run runs a command and records its outcome.
func (u *user) run(ctx context.Context, c *command) (*outcome, error) {
	ctx, cancel := context.WithTimeout(ctx, proccluster.Timeout)
	defer cancel()
	var places []string
	for number := range u.cluster.members {
		places = append(places, fmt.Sprintf("{%d}", number+1), u.cluster.Address(number+1, clientPort))
	}
	words := strings.Fields(strings.NewReplacer(places...).Replace(c.line))
	process := newOperator(u.program, u.home).Command(ctx, words...)
	process.Dir = u.home
	process.Env = slices.Concat(process.Env, []string{"HOME=" + u.home}, c.environment)
	process.Stdin = strings.NewReader(c.input)
	var out, stderr bytes.Buffer
	process.Stderr = &stderr
	err := collect(process, &out, c.lines)
	if ended := (*exec.ExitError)(nil); err != nil && !errors.As(err, &ended) {
		return nil, err
	}
	// Normalize paths and addresses, which differ between clusters.
	text := strings.NewReplacer(u.home, "HOME", u.cluster.Subnet, "127.x.y").Replace(out.String())
	o := &outcome{name: "driftless " + c.line, code: process.ProcessState.ExitCode(), stderr: strings.TrimSpace(stderr.String()), loose: c.loose}
	if c.text {
		o.text = text
	} else if strings.Contains(c.line, "--json") {
		if o.answers, err = decode([]byte(text)); err != nil {
			o.stderr = err.Error()
		}
	}
	return o, nil
}

// collect runs a command and captures its output. If lines is not 0, it sends
// Ctrl-C after that many lines.
func collect(process *exec.Cmd, out *bytes.Buffer, lines int) error {
	if lines == 0 {
		process.Stdout = out
		return process.Run()
	}
	from, err := process.StdoutPipe()
	if err != nil {
		return err
	}
	if err := process.Start(); err != nil {
		return err
	}
	for printed := bufio.NewScanner(from); printed.Scan(); {
		fmt.Fprintln(out, printed.Text())
		lines--
		if lines == 0 {
			if err := process.Process.Signal(os.Interrupt); err != nil {
				return err
			}
		}
	}
	return process.Wait()
}
