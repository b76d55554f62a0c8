package main

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"sync/atomic"
	"syscall"

	"github.com/driftless-raft/driftless/internal/serverprocess"
	"github.com/driftless-raft/driftless/internal/verdict"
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
	folder  string
	subnet  string // the first three bytes of all addresses
	logs    *serverprocess.Logs
	members []*member
}

// A member is one server, with its own directory.
type member struct {
	serverprocess.Process
	cluster   *cluster
	directory string
	home      string   // its working directory; empty: that of this process
	settings  []string // flags beside the addresses
}

// Subnets are counted through, since random ones would collide among hundreds of clusters.
var (
	firstSubnet = rand.Uint32N(250 * 250)
	subnets     atomic.Uint32
)

func nextSubnet() string {
	number := firstSubnet + subnets.Add(1)
	return fmt.Sprintf("127.%d.%d", 1+number/250%250, number%250)
}

// newCluster makes an empty cluster in a folder. Each has addresses of its own in 127.0.0.0/8, which
// no other program takes while a server is restarted.
func newCluster(folder string) (*cluster, error) {
	c := &cluster{folder: folder, subnet: nextSubnet(), logs: serverprocess.NewLogs()}
	free, err := net.Listen("tcp", c.at(1, clientPort))
	if err != nil {
		return nil, fmt.Errorf("servers need loopback addresses beside 127.0.0.1, as Linux has them: %w", err)
	}
	return c, errors.Join(free.Close(), os.MkdirAll(folder, 0o700))
}

// add prepares another server.
func (c *cluster) add(settings ...string) *member {
	number := len(c.members) + 1
	name := filepath.Join(c.folder, fmt.Sprintf("server-%d", number))
	m := &member{cluster: c, directory: name, settings: settings}
	m.Number, m.Logs, m.LogPath = number, c.logs, name+".log"
	c.members = append(c.members, m)
	return m
}

// at is an address of the server with a number, counted from 1.
func (c *cluster) at(number, port int) string { return fmt.Sprintf("%s.%d:%d", c.subnet, number, port) }

// clients returns the client addresses of the first count servers.
func (c *cluster) clients(count int) []string {
	var addresses []string
	for number := 1; number <= count; number++ {
		addresses = append(addresses, c.at(number, clientPort))
	}
	return addresses
}

// flags are those with which a server is started.
func (m *member) flags() []string {
	return append([]string{
		"--directory=" + m.directory, "--address=" + m.cluster.at(m.Number, clientPort), "--peer-address=" + m.cluster.at(m.Number, peerPort),
		"--admin-address=" + m.cluster.at(m.Number, adminPort), fmt.Sprintf("--segment-bytes=%d", segmentBytes), "--log-format=json",
	}, m.settings...)
}

// start starts the server and waits until it serves.
func (m *member) start(ctx context.Context, program string) error {
	return m.launch(ctx, nil, append([]string{program, "serve"}, m.flags()...)...)
}

// launch starts a server command that exits with this process, and waits until
// it serves.
func (m *member) launch(ctx context.Context, environment []string, words ...string) error {
	before := m.Logs.Length()
	command := exec.Command(words[0], append(words[1:], "--with-parent")...)
	command.Dir, command.Env = m.home, append(withoutSettings(os.Environ()), environment...)
	if err := m.Launch(command); err != nil {
		return err
	}
	within, cancel := context.WithTimeoutCause(ctx, serverprocess.Timeout, verdict.FindingError(fmt.Sprintf("server %d does not start", m.Number)))
	defer cancel()
	return m.await(within, before, "serving")
}

// await waits until the server has logged a message, or has ended.
func (m *member) await(ctx context.Context, after int, message string) error {
	ctx, cancel := context.WithCancelCause(ctx)
	defer cancel(nil)
	gone := m.Exited()
	go func() {
		select {
		case <-gone:
			cancel(verdict.FindingError(fmt.Sprintf("server %d has ended: %s", m.Number, m.Logs.Last(m.Number, after))))
		case <-ctx.Done():
		}
	}()
	_, err := m.Logs.Await(ctx, after, serverprocess.HasMessage(m.Number, message))
	return err
}

// stop sends SIGTERM and requires a clean exit.
func (m *member) stop(ctx context.Context) error {
	before := m.Logs.Length()
	if err := m.Signal(syscall.SIGTERM); err != nil {
		return err
	}
	within, cancel := context.WithTimeout(ctx, serverprocess.Timeout)
	defer cancel()
	select {
	case <-m.Exited():
	case <-within.Done():
		return verdict.FindingError(fmt.Sprintf("server %d does not exit on SIGTERM", m.Number))
	}
	if code := m.ExitCode(); code != 0 {
		return verdict.FindingError(fmt.Sprintf("server %d exited on SIGTERM with code %d: %s", m.Number, code, m.Logs.Last(m.Number, before)))
	}
	return m.Kill()
}

// withoutSettings removes the DRIFTLESS_ variables from an environment.
func withoutSettings(environment []string) []string {
	return slices.DeleteFunc(environment, func(variable string) bool { return strings.HasPrefix(variable, "DRIFTLESS_") })
}

// close ends all servers.
func (c *cluster) close() error {
	var err error
	for _, m := range c.members {
		err = errors.Join(err, m.Close())
	}
	return err
}
