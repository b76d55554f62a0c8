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

// The ports of each server, which has a loopback address of its own.
const (
	peerPort   = 7300
	clientPort = 7400
	adminPort  = 7500
)

// segmentBytes is the smallest allowed size of a log segment.
const segmentBytes = 4 << 20

// A cluster is servers of released or present programs, each `driftless serve`.
type cluster struct {
	*proccluster.Cluster
	members []*member
}

// A member is one server, with its own directory.
type member struct {
	*proccluster.Server
	home     string   // its working directory; empty: that of this process
	settings []string // flags beside the addresses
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

// add prepares another server.
func (c *cluster) add(settings ...string) *member {
	m := &member{Server: c.Add(), settings: settings}
	c.members = append(c.members, m)
	return m
}

// flags are those with which a server is started.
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

// launch starts a server command that exits with this process, and waits until
// it serves.
func (m *member) launch(ctx context.Context, environment []string, words ...string) error {
	command := exec.Command(words[0], append(words[1:], "--with-parent")...)
	command.Dir, command.Env = m.home, append(withoutSettings(os.Environ()), environment...)
	return m.Start(ctx, command, "serving")
}

// newOperator returns an operator who runs a program, and has none of this machine's settings.
func newOperator(program, home string) *proccluster.Operator {
	return &proccluster.Operator{Program: program, Home: home, Environment: withoutSettings(os.Environ())}
}

// withoutSettings removes the DRIFTLESS_ variables from an environment.
func withoutSettings(environment []string) []string {
	return slices.DeleteFunc(environment, func(variable string) bool { return strings.HasPrefix(variable, "DRIFTLESS_") })
}
