package main

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"os"
	"path/filepath"
	"strings"
	"sync"

	"github.com/driftless-raft/driftless/internal/harness/verdict"
)

// localCommands are command lines that need no cluster. Most of those that print JSON have loose set, because values
// such as measurements and simulation results vary between runs or releases.
var localCommands = []command{
	{line: "version --json", loose: true},
	{line: "config example"},
	{line: "config check missing.yaml --json"},
	{line: "completion bash"},
	{line: "check disk --for=50ms --json", loose: true},
	{line: "check clock --json", loose: true},
	{line: "check ports --nodes=3 --json", loose: true},
	{line: "sim --seeds=1-3 --out= --json", loose: true},
	{line: "sim --seeds=4 --nodes=3 --no-histories --spec --json", loose: true},
	{line: "explore --nodes=2 --elections=1 --proposals=1 --json", loose: true},
	{line: "explain --seed=1 --output=report.html --json", loose: true},
	{line: "frobnicate"},
}

// defaultPorts is held while 'check ports' may run, because two concurrent runs would each find the other's ports in
// use.
var defaultPorts sync.Mutex

// local compares the commands that need no cluster, and checks that both
// releases can resume each other's `driftless up` cluster.
func (comp *comparison) local(ctx context.Context) error {
	defaultPorts.Lock()
	defer defaultPorts.Unlock()
	comp.logf("commands for this machine, and 'driftless up'")
	c, err := newCluster(filepath.Join(comp.folder, "local"))
	if err != nil {
		return err
	}
	var outcomes [2][]*outcome
	for i, r := range []*release{comp.old, comp.new} {
		u := &user{program: r.program, home: filepath.Join(c.Folder, fmt.Sprint(i)), cluster: c}
		if err := os.Mkdir(u.home, 0o700); err != nil {
			return err
		}
		if outcomes[i], err = u.runAll(ctx, localCommands); err != nil {
			return err
		}
	}
	comp.record("today's commands that need no cluster", compareAll(outcomes[0], outcomes[1]))

	u := &user{home: filepath.Join(c.Folder, "up"), cluster: c}
	if err := os.Mkdir(u.home, 0o700); err != nil {
		return err
	}
	port := 20_000 + rand.IntN(10_000)
	var was *outcome
	var differences []string
	for i, r := range []*release{comp.old, comp.new, comp.old} {
		u.program = r.program
		is, err := u.up(ctx, port, i)
		if err != nil {
			comp.recordError("a cluster of 'driftless up' survives an upgrade and a downgrade", err)
			return nil
		}
		if was == nil {
			was = is
		}
		differences = append(differences, was.differences(is)...)
	}
	comp.record("a cluster of 'driftless up' survives an upgrade and a downgrade", differences)
	return nil
}

// up starts the cluster with 'driftless up', checks that it has the keys from all earlier starts, writes another key,
// and stops the cluster. The parameter times is the number of earlier starts.
func (u *user) up(ctx context.Context, port, times int) (*outcome, error) {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	words := []string{"up", "--dir=cluster", "--nodes=3", fmt.Sprintf("--port=%d", port), "--json"}
	process := newOperator(u.program, u.home).Command(ctx, words...)
	process.Dir = u.home
	out, err := process.StdoutPipe()
	if err != nil {
		return nil, err
	}
	if err := process.Start(); err != nil {
		return nil, err
	}
	line, err := bufio.NewReader(out).ReadBytes('\n')
	if err != nil {
		return nil, errors.Join(verdict.FindingError("'driftless up' does not start"), err, process.Wait())
	}
	o := &outcome{name: "driftless up", loose: true}
	if o.answers, err = decode([]byte(strings.ReplaceAll(string(line), u.home, "HOME"))); err != nil {
		return nil, err
	}
	for before := range times {
		got, err := u.run(ctx, &command{line: fmt.Sprintf("kv get time-%d", before), text: true})
		if err == nil && got.text != "written" {
			err = verdict.FindingError(fmt.Sprintf("what was written before the cluster was started again is not there: %s", got.stderr))
		}
		if err != nil {
			return nil, err
		}
	}
	if written, err := u.run(ctx, &command{line: fmt.Sprintf("kv put time-%d written", times)}); err != nil || written.code != 0 {
		return nil, errors.Join(verdict.FindingError("nothing can be written"), err)
	}
	if err := process.Process.Signal(os.Interrupt); err != nil {
		return nil, err
	}
	if err := process.Wait(); err != nil {
		return nil, verdict.FindingError("'driftless up' does not exit cleanly: " + err.Error())
	}
	return o, nil
}
