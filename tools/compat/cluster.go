package main

import (
	"context"
	"errors"
	"fmt"
	"net"
	"os"
	"os/exec"
	"runtime"
	"slices"
	"strings"

	"github.com/driftless-raft/driftless/internal/harness/proccluster"
)

// Every server uses these ports, which is possible because each server has its own loopback address.
const (
	peerPort   = 7300
	clientPort = 7400
	adminPort  = 7500
)

// segmentBytes is the smallest allowed size of a log segment.
const segmentBytes = 4 << 20

// A cluster is a set of `driftless serve` processes, each of which runs a released binary or the current binary.
type cluster struct {
	*proccluster.Cluster
	members []*member
}

// A member is one server, with its own directory.
type member struct {
	*proccluster.Server
	home     string   // the server's working directory; if empty, the working directory of this process
	settings []string // flags in addition to the addresses and other flags that every server gets
}

// newCluster makes an empty cluster in a folder.
func newCluster(folder string) (*cluster, error) {
	if runtime.GOOS != "linux" {
		return nil, errors.New("servers need loopback addresses beside 127.0.0.1, as Linux has them")
	}
	ports := proccluster.Ports{Client: clientPort, Peer: peerPort, Admin: adminPort}
	config := proccluster.Config{Folder: folder, Ports: ports, Logs: proccluster.NewLogs()}
	c := &cluster{Cluster: proccluster.New(config)}
	free, err := net.Listen("tcp", c.Address(1, clientPort))
	if err != nil {
		return nil, fmt.Errorf("servers need the default ports at loopback addresses of their own: %w", err)
	}
	return c, errors.Join(free.Close(), os.MkdirAll(folder, 0o700))
}

// add adds a server to the cluster, but does not start it.
func (c *cluster) add(settings ...string) *member {
	m := &member{Server: c.Add(), settings: settings}
	c.members = append(c.members, m)
	return m
}

// flags returns the command-line flags with which the server is started.
func (m *member) flags() []string {
	return append([]string{
		"--address=" + m.ClientAddress, "--peer-address=" + m.PeerAddress, "--admin-address=" + m.AdminAddress,
		"--directory=" + m.Directory, fmt.Sprintf("--segment-bytes=%d", segmentBytes), "--log-format=json",
	}, m.settings...)
}

// start starts the server and waits until it serves.
func (m *member) start(ctx context.Context, program string) error {
	return m.launch(ctx, nil, append([]string{program, "serve"}, m.flags()...)...)
}

// launch runs a command that starts the server, and waits until the server is serving. The flag --with-parent makes the
// server exit when this process does.
func (m *member) launch(ctx context.Context, environment []string, words ...string) error {
	command := exec.Command(words[0], append(words[1:], "--with-parent")...)
	command.Dir = m.home
	command.Env = append(withoutSettings(os.Environ()), environment...)
	return m.Start(ctx, command, "serving")
}

// newOperator returns an operator that runs the given binary. The operator does not inherit DRIFTLESS_ variables, so
// that the settings of whoever runs this tool can't affect a check.
func newOperator(program, home string) *proccluster.Operator {
	return &proccluster.Operator{Program: program, Home: home, Environment: withoutSettings(os.Environ())}
}

// withoutSettings removes the DRIFTLESS_ variables from an environment.
func withoutSettings(environment []string) []string {
	return slices.DeleteFunc(environment, func(variable string) bool { return strings.HasPrefix(variable, "DRIFTLESS_") })
}
