package main

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"path/filepath"
	"slices"
	"strings"
)

// shapeStates lists states of the store, each with the command that is run first in order to set up the state. The
// responses to shapeCommands and shapeRequests are compared in each state, because a JSON field or list is most easily
// dropped by mistake when it is empty.
var shapeStates = []struct {
	name string
	line string
}{
	{"without keys", "cluster backup a.backup"},
	{"with an empty value", "kv put a"},
	{"with a key that expires", "kv put a text --ttl=1h"},
}

// shapeCommands are run with --json in each of shapeStates. A test checks that each released command with --json,
// except soak, is run by this list or elsewhere in this package.
var shapeCommands = []string{
	"kv get a", "kv list", "kv list --keys", "kv export", "kv export --backup=a.backup", "kv import -",
	"kv diff a.backup", "kv revert a.backup --all --delete", "kv renew a", "kv del missing", "kv del a --prefix",
	"kv transact --if=a=0 --del=missing",
	"cluster status", "cluster inspect a.backup", "cluster finalize-upgrade", "context list",
	"explain --cluster", "explain --cluster --until=1h",
}

// stoppedCommands are the commands that [collectShapes] runs last, after it has stopped the server.
var stoppedCommands = []string{
	"cluster recover ../server-1 --backup=recovered.backup", "explain ../server-1", "replay ../server-1",
	"certificates --client=admin", "certificates --renew",
}

var shapeRequests = []request{
	{method: "GET", path: "/v1/keys/a"},
	{method: "GET", path: "/v1/keys"},
	{method: "GET", path: "/v1/list"},
	{method: "DELETE", path: "/v1/keys/missing"},
	{method: "POST", path: "/v1/transact", body: `{"if": [{"key": "a", "revision": 0}], "then": [{"key": "b", "delete": true}]}`},
	{method: "POST", path: "/v1/renew", body: `{"key": "a"}`},
	{method: "POST", path: "/v1/sessions"},
	{method: "POST", path: "/v1/lock", body: `{"key": "lock", "ttl": "1h", "wait": "0s"}`},
	{method: "DELETE", path: "/v1/keys/lock"},
}

// shapes compares the field names and types of JSON responses. It also feeds the output of the kv commands and of the
// GET requests in shapeRequests to 'kv import', because scripts pipe the output of one command into another.
func (comp *comparison) shapes(ctx context.Context) error {
	comp.logf("the shapes of JSON answers")
	was, err := collectShapes(ctx, filepath.Join(comp.folder, "shapes", "old"), comp.old.program)
	if err != nil {
		return comp.baselineError(err)
	}
	is, err := collectShapes(ctx, filepath.Join(comp.folder, "shapes", "new"), comp.new.program)
	if err != nil {
		comp.recordError("the shapes of JSON answers", err)
		return nil
	}
	var differences []string
	compared := 0
	notRun := map[string][]string{}
	for state := range was {
		for i, o := range was[state] {
			if now := is[state][i]; isUnknown(o) && isUnknown(now) && !strings.HasPrefix(now.name, importOf) {
				differences = append(differences, now.name+": no release knows this"+excerpt(now))
			}
			// The first outcome belongs to the command that sets up the state. If the release lacks that command, the
			// whole state is skipped.
			if isUnknown(o) || isUnknown(was[state][0]) {
				const reason = "the release lacks the command or route, or refuses the input"
				notRun[reason] = append(notRun[reason], o.name)
				continue
			}
			o.loose = true
			o.headers = nil
			compared++
			differences = append(differences, o.differences(is[state][i])...)
		}
	}
	comp.report.Results = append(comp.report.Results, result{
		Release: comp.old.name, What: fmt.Sprintf("the shapes of %d JSON answers, empty and filled", compared),
		Differences: differences, NotRun: notRun,
	})
	return nil
}

const importOf = "the import of "

// isUnknown reports whether the binary rejected a command as bad usage, or the server had no such HTTP route.
func isUnknown(o *outcome) bool {
	return o.code == 2 || (o.code == 404 && !strings.Contains(o.name, "/v1/keys"))
}

// collectShapes runs a server with the given binary, and returns the outcomes for each of shapeStates, followed by the
// outcomes of stoppedCommands.
func collectShapes(ctx context.Context, folder, program string) (states [][]*outcome, err error) {
	s, err := newSetup(folder, program)
	if err != nil {
		return nil, err
	}
	defer func() { err = errors.Join(err, s.cluster.Close()) }()
	if err := s.prepare(ctx, &plan{empty: []int{1}, before: "cluster bootstrap 1={1}; kv list"}); err != nil {
		return nil, err
	}
	for _, state := range shapeStates {
		outcomes, err := s.shapesAfter(ctx, state.line)
		if err != nil {
			return nil, err
		}
		for _, o := range outcomes {
			o.name += ", " + state.name
		}
		states = append(states, outcomes)
	}
	if err := s.cluster.members[0].Stop(ctx); err != nil {
		return nil, err
	}
	outcomes, err := s.runAll(ctx, withJSON("version", stoppedCommands))
	return append(states, outcomes), err
}

func withJSON(first string, others []string) (commands []command) {
	for _, line := range append([]string{first}, others...) {
		commands = append(commands, command{line: line + " --json"})
	}
	return commands
}

func (s *setup) shapesAfter(ctx context.Context, line string) ([]*outcome, error) {
	printed, err := s.runAll(ctx, withJSON(line, shapeCommands))
	if err != nil {
		return nil, err
	}
	served, err := send(ctx, s.cluster.Address(1, clientPort), shapeRequests)
	if err != nil {
		return nil, err
	}
	outcomes := slices.Concat(printed, served)
	for _, o := range slices.Clone(outcomes) {
		if !strings.HasPrefix(o.name, "driftless kv ") && !strings.HasPrefix(o.name, "GET ") {
			continue
		}
		var saved bytes.Buffer
		for _, answer := range o.answers {
			_ = json.NewEncoder(&saved).Encode(answer) // The value was decoded from JSON, so encoding it can't fail.
		}
		imported, err := s.run(ctx, &command{line: "kv import - --json", input: saved.String()})
		if err != nil {
			return nil, err
		}
		imported.name = importOf + o.name
		if isUnknown(o) {
			imported.code = 2
		}
		outcomes = append(outcomes, imported)
	}
	console, err := send(ctx, s.cluster.Address(1, adminPort), []request{{method: "GET", path: "/console/cluster.json"}})
	return append(outcomes, console...), err
}
