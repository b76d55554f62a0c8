package main

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"sync"

	"github.com/driftless-raft/driftless/client"
)

// A session holds the outcomes of one call of [runSession], which tests one release's commands and client library
// against the servers of the same or another release. It has nothing to do with the client sessions of Raft.
type session struct {
	commands, calls, store, admin []*outcome
	messages                      *outcome
}

// emptyServers is how many servers [runSession] starts. [clusterCommands] uses servers 1 to 7, so the last server is
// still empty when the client library is tested.
const emptyServers = 8

// benchCommand uses many clients, because a few clients would take seconds to delete the benchmark's 1,000 keys.
var benchCommand = command{line: "bench --clients=64 --for=200ms --reads=50 --bytes=16 --json", loose: true, retry: true}

// runSession starts servers of the release serving. It tests them with the commands and the client library of the
// release programs, and with HTTP requests. After an error it returns the outcomes so far.
func runSession(ctx context.Context, folder string, programs, serving *release) (s *session, err error) {
	s = &session{}
	c, err := newCluster(folder)
	if err != nil {
		return s, err
	}
	defer func() { err = errors.Join(err, c.Close()) }()
	for range emptyServers {
		if err := c.add("--lease-reads", "--election-timeout=1s").start(ctx, serving.program); err != nil {
			return s, err
		}
	}
	u := &user{program: programs.program, home: filepath.Join(folder, "home"), cluster: c}
	if err := os.MkdirAll(u.home, 0o700); err != nil {
		return s, err
	}
	if s.commands, err = u.runAll(ctx, clusterCommands); err != nil {
		return s, err
	}
	// Make server 1 the leader, because some responses depend on whether a leader or a follower sends them, and must be
	// comparable between runs.
	if _, err := u.runAll(ctx, []command{{line: "cluster transfer 1"}}); err != nil {
		return s, err
	}
	if s.store, err = send(ctx, c.Address(2, clientPort), storeRequests); err != nil {
		return s, err
	}
	if s.admin, err = send(ctx, c.Address(1, adminPort), adminRequests); err != nil {
		return s, err
	}
	if s.calls, err = u.call(ctx, programs.caller); err != nil {
		return s, err
	}
	// The benchmark's writes vary, so it runs last.
	measured, err := u.runAll(ctx, []command{benchCommand})
	if err != nil {
		return s, err
	}
	s.commands = append(s.commands, measured...)
	asked, err := client.New(&client.Config{Servers: c.ClientAddresses()[:1]})
	if err != nil {
		return s, err
	}
	defer asked.Close() //nolint:errcheck // No request is pending, so an error would not matter.
	connection, err := asked.At(c.Address(1, clientPort))
	if err != nil {
		return s, err
	}
	s.messages, err = messages(ctx, connection)
	return s, err
}

// call runs a program that exercises the client library's calls, and returns an outcome for each call.
func (u *user) call(ctx context.Context, program string) ([]*outcome, error) {
	addresses := u.cluster.ClientAddresses()
	arguments := []string{"calls", addresses[emptyServers-1], addresses[0], addresses[1]}
	text, err := output(ctx, u.home, nil, append([]string{program}, arguments...)...)
	if err != nil {
		return nil, err
	}
	values, err := decode([]byte(strings.ReplaceAll(text, u.cluster.Subnet, "127.x.y")))
	if err != nil {
		return nil, err
	}
	var outcomes []*outcome
	for _, value := range values {
		fields, _ := value.(map[string]any)
		outcomes = append(outcomes, &outcome{name: fmt.Sprintf("client library, %v", fields["call"]), answers: []any{value}})
	}
	return outcomes, nil
}

// sessions runs released and current clients against released and current servers, and compares each combination with
// the combination in which both are released. It then calls [comparison.storedData].
func (comp *comparison) sessions(ctx context.Context) error {
	comp.logf("commands, calls and requests, with old and new servers")
	pairs := [][2]*release{{comp.old, comp.old}, {comp.old, comp.new}, {comp.new, comp.old}, {comp.new, comp.new}}
	sessions := make([]*session, len(pairs))
	failures := make([]error, len(pairs))
	var tasks sync.WaitGroup
	for i, pair := range pairs {
		tasks.Go(func() {
			sessions[i], failures[i] = runSession(ctx, filepath.Join(comp.folder, fmt.Sprintf("session-%d", i+1)), pair[0], pair[1])
		})
	}
	tasks.Wait()
	if failures[0] != nil {
		return comp.baselineError(failures[0])
	}
	was := sessions[0]
	for i, pair := range pairs[1:] {
		on := fmt.Sprintf("%s %%s on %s servers", pair[0].name, pair[1].name)
		is := sessions[i+1]
		err := failures[i+1]
		if err != nil {
			done := min(len(was.commands), len(is.commands))
			comp.record(fmt.Sprintf(on, "programs"), append(compareAll(was.commands[:done], is.commands[:done]), err.Error()))
			continue
		}
		comp.record(fmt.Sprintf(on, "commands"), compareAll(was.commands, is.commands))
		comp.record(fmt.Sprintf(on, "client library"), compareAll(was.calls, is.calls))
	}
	if is := sessions[1]; failures[1] == nil {
		comp.record("HTTP requests to the store", compareAll(was.store, is.store))
		comp.record("HTTP requests to the admin port, and metrics", compareAll(was.admin, is.admin))
		comp.record("RPC services and their messages", was.messages.differences(is.messages))
	}
	return comp.storedData(ctx)
}

// compareAll lists the differences between two lists of outcomes.
func compareAll(was, is []*outcome) []string {
	if len(was) != len(is) {
		return []string{fmt.Sprintf("got %d outcomes, want %d", len(is), len(was))}
	}
	var found []string
	for i := range was {
		found = append(found, was[i].differences(is[i])...)
	}
	return found
}
