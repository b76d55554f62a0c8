//go:build linux

package main

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"math/rand/v2"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"time"

	"github.com/driftless-raft/driftless/api"
	"github.com/driftless-raft/driftless/client"
	"github.com/driftless-raft/driftless/internal/serverprocess"
	"github.com/driftless-raft/driftless/internal/verdict"
	"github.com/driftless-raft/driftless/raft"
	"github.com/driftless-raft/driftless/trace"
)

// A cluster is a number of servers, each a process of its own with real sockets and disks, and a client.
type cluster struct {
	*client.Client
	others  []*client.Client // closed with the cluster
	folder  string
	timeout time.Duration // T
	all     []*process    // the members and the spares
	servers []*process    // the members
	network *network
	logs    *serverprocess.Logs
	retired []string // directories of destroyed servers
}

// A process is a server, whose process may be running or not.
type process struct {
	serverprocess.Process
	serverConfig
	program string   // the program to run; empty: this one
	within  []string // a command that runs the process, for example in another namespace
	disk    string   // the directory of its data directories
	small   bool     // disk is a small mounted one, which can be filled
	retired int      // how many directories it has lost
}

// spares is how many servers can be added to a cluster's first ones.
const spares = 2

// firstCluster is the number of the first cluster.
const firstCluster = 7

// newCluster prepares the servers, but does not start them.
func newCluster(folder string, size int, timeout time.Duration) (*cluster, error) {
	subnet := fmt.Sprintf("127.%d.%d", 1+rand.IntN(250), rand.IntN(250)) // all of 127 is the loopback's
	n, err := newNetwork(subnet, size+spares)
	if err != nil {
		return nil, err
	}
	c := &cluster{folder: folder, timeout: timeout, network: n, logs: serverprocess.NewLogs()}
	for number := 1; number <= size+spares; number++ {
		p := &process{disk: folder, serverConfig: serverConfig{
			Directory: filepath.Join(folder, fmt.Sprint(number)), ElectionTimeout: timeout,
			Address: n.address(number, peersPort), Advertise: n.address(number, linksPort), ClientAddress: n.address(number, clientsPort),
			Peers: map[raft.ID]string{}, SegmentBytes: 4 << 20,
		}}
		p.Number, p.Logs, p.LogPath = number, c.logs, filepath.Join(folder, fmt.Sprintf("server-%d.log", number))
		for other := 1; other <= size+spares; other++ {
			if other != number {
				p.Peers[raft.ID(other)] = n.address(other, linksPort)
			}
		}
		c.all = append(c.all, p)
	}
	c.servers = slices.Clone(c.all[:size])
	c.Client, err = client.New(&client.Config{Servers: c.addresses()})
	return c, err
}

func (c *cluster) at(number int) *process { return c.all[number-1] }

// addresses returns the client addresses of all possible servers.
func (c *cluster) addresses() (addresses []string) {
	for _, p := range c.all {
		addresses = append(addresses, p.ClientAddress)
	}
	return addresses
}

// without returns the members except some.
func (c *cluster) without(some ...*process) []*process {
	return slices.DeleteFunc(slices.Clone(c.servers), func(p *process) bool { return slices.Contains(some, p) })
}

// retire kills a server, and moves its directory away.
func (c *cluster) retire(p *process) error {
	if err := p.Kill(); err != nil {
		return err
	}
	old := filepath.Join(c.folder, "retired", fmt.Sprintf("%d-%d", p.Number, p.retired))
	p.retired++
	if _, err := os.Stat(p.Directory); errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	c.retired = append(c.retired, old)
	return errors.Join(copyDirectory(p.Directory, old), os.RemoveAll(p.Directory))
}

// copyDirectory copies a server's directory, as `cp -a` does.
func copyDirectory(from, to string) error {
	if err := os.MkdirAll(filepath.Dir(to), 0o700); err != nil {
		return err
	}
	if out, err := exec.Command("cp", "-a", "--sparse=always", from, to).CombinedOutput(); err != nil {
		return fmt.Errorf("%s can't be copied: %w: %s", from, err, out)
	}
	return nil
}

// bootstrap starts all servers, and creates a cluster of them.
func (c *cluster) bootstrap(ctx context.Context) error {
	request := &api.BootstrapRequest{Cluster: firstCluster}
	for _, p := range c.servers {
		if err := p.start(ctx); err != nil {
			return err
		}
		request.Members = append(request.Members, &api.Member{Id: uint32(p.Number), Incarnation: 100 + uint32(p.Number)})
	}
	for _, p := range c.servers {
		connection, err := c.At(p.ClientAddress)
		if err != nil {
			return err
		}
		request.Id = uint32(p.Number)
		if _, err := api.NewClusterClient(connection).Bootstrap(ctx, request); err != nil {
			return fmt.Errorf("server %d can't create the cluster: %w", p.Number, err)
		}
	}
	return nil
}

// launch starts the server's process, without waiting until it serves.
func (p *process) launch() error {
	serverConfig, err := json.Marshal(&p.serverConfig)
	if err != nil {
		return err
	}
	program := p.program
	if program == "" {
		if program, err = os.Executable(); err != nil {
			return err
		}
	}
	words := append(append([]string(nil), p.within...), program)
	command := exec.Command(words[0], words[1:]...)
	command.Env = append(os.Environ(), configVariable+"="+string(serverConfig))
	return p.Launch(command)
}

// start starts the server, and waits until it serves.
func (p *process) start(ctx context.Context) error {
	before := p.Logs.Length()
	if err := p.launch(); err != nil {
		return err
	}
	within, cancel := context.WithTimeoutCause(ctx, serverprocess.Timeout, verdict.FindingError(fmt.Sprintf("server %d does not start", p.Number)))
	defer cancel()
	line, err := p.Logs.Await(within, before, func(l *serverprocess.Line) bool {
		return l.Server == p.Number && (l.Message == eventReady || l.Message == eventEnded)
	})
	if err == nil && line.Message == eventEnded {
		err = verdict.FindingError(fmt.Sprintf("server %d does not start: %s", p.Number, line.Error))
	}
	return err
}

// leader waits until all servers follow a leader and have all committed entries. It returns the leader and its term.
func (c *cluster) leader(ctx context.Context) (leader *process, term uint64, err error) {
	var addresses []string
	for _, p := range c.servers {
		addresses = append(addresses, p.ClientAddress)
	}
	s, err := serverprocess.Leader(ctx, c.Client, addresses)
	if err != nil {
		return nil, 0, err
	}
	return c.at(int(s.GetId())), s.GetTerm(), nil
}

// close kills all processes.
func (c *cluster) close() error {
	err := c.Close()
	for _, other := range c.others {
		err = errors.Join(err, other.Close())
	}
	for _, p := range c.all {
		err = errors.Join(err, p.Close())
	}
	c.network.close()
	return errors.Join(err, c.keepDisks())
}

// replay replays the journals of all servers through the core, which must have the same effects again.
func (c *cluster) replay() (inputs uint64, err error) {
	directories := slices.Clone(c.retired)
	for _, p := range c.servers {
		if kept, err := filepath.Glob(journalsIn(p.Directory)); err != nil || len(kept) == 0 {
			return inputs, errors.Join(verdict.FindingError(fmt.Sprintf("server %d has no journal", p.Number)), err)
		}
		directories = append(directories, p.Directory)
	}
	for _, directory := range directories {
		journals, err := filepath.Glob(journalsIn(directory))
		if err != nil {
			return inputs, err
		}
		for _, name := range journals {
			replayed, err := replayJournal(name)
			if err != nil {
				return inputs, err
			}
			inputs += replayed
		}
	}
	return inputs, nil
}

// journalsIn returns the pattern of a directory's journals.
func journalsIn(directory string) string { return filepath.Join(directory, "journal-*") }

// replayJournal replays one journal.
func replayJournal(name string) (inputs uint64, err error) {
	recorded, err := os.ReadFile(name)
	if err != nil || len(recorded) == 0 { // the server was killed as it began
		return 0, err
	}
	replayed, err := trace.ReplayJournal(bytes.NewReader(recorded), nil)
	if err != nil {
		return 0, verdict.FindingError(fmt.Sprintf("%s does not replay: %v", name, err))
	}
	return replayed.Inputs, nil
}

// kill ends servers, as a loss of power does.
func kill(victims ...*process) (err error) {
	for _, p := range victims {
		err = errors.Join(err, p.Kill())
	}
	return err
}
