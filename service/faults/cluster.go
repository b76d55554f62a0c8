//go:build linux

package main

import (
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"time"

	"github.com/driftless-raft/driftless/api"
	"github.com/driftless-raft/driftless/client"
	"github.com/driftless-raft/driftless/internal/harness/proccluster"
	"github.com/driftless-raft/driftless/internal/harness/verdict"
	"github.com/driftless-raft/driftless/raft"
	"github.com/driftless-raft/driftless/trace"
)

// A cluster is a number of servers, each a process of its own with real sockets and disks, and a client.
type cluster struct {
	*client.Client
	others    []*client.Client // closed with the cluster
	processes *proccluster.Cluster
	timeout   time.Duration // T
	all       []*process    // the members and the spares
	servers   []*process    // the members
	network   *network
	logs      *proccluster.Logs
	retired   []string // directories of destroyed servers
}

// A process is a server, whose process may be running or not.
type process struct {
	*proccluster.Server
	settings
	program string   // the program to run; empty: this one
	within  []string // a command that runs the process, for example in another namespace
	retired int      // how many directories it has lost
}

// spares is how many servers can be added to a cluster's first ones.
const spares = 2

// firstCluster is the number of the first cluster.
const firstCluster = 7

// newCluster prepares the servers, but does not start them.
func newCluster(folder string, size int, timeout time.Duration) (*cluster, error) {
	logs, ports := proccluster.NewLogs(), proccluster.Ports{Client: clientsPort, Peer: peersPort}
	processes := proccluster.New(proccluster.Config{Folder: folder, Ports: ports, Logs: logs})
	n, err := newNetwork(processes.Address, size+spares)
	if err != nil {
		return nil, err
	}
	c := &cluster{processes: processes, timeout: timeout, network: n, logs: logs}
	for number := 1; number <= size+spares; number++ {
		p := &process{Server: processes.Add(), settings: settings{
			ElectionTimeout: timeout, SegmentBytes: 4 << 20,
			Advertise: n.address(number, linksPort), Peers: map[raft.ID]string{},
		}}
		for other := 1; other <= size+spares; other++ {
			if other != number {
				p.Peers[raft.ID(other)] = n.address(other, linksPort)
			}
		}
		c.all = append(c.all, p)
	}
	c.servers = slices.Clone(c.all[:size])
	c.Client, err = client.New(&client.Config{Servers: c.processes.ClientAddresses()})
	return c, err
}

func (c *cluster) at(number int) *process { return c.all[number-1] }

// without returns the members except some.
func (c *cluster) without(some ...*process) []*process {
	return slices.DeleteFunc(slices.Clone(c.servers), func(p *process) bool { return slices.Contains(some, p) })
}

// retire kills a server, and moves its directory away.
func (c *cluster) retire(p *process) error {
	if err := p.Kill(); err != nil {
		return err
	}
	old := filepath.Join(c.processes.Folder, "retired", fmt.Sprintf("%d-%d", p.Number, p.retired))
	p.retired++
	if _, err := os.Stat(p.Directory); errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	c.retired = append(c.retired, old)
	return errors.Join(copyDirectory(p.Directory, old), p.Wipe())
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
	var members []*api.Member
	for _, p := range c.servers {
		if err := p.start(ctx); err != nil {
			return err
		}
		members = append(members, &api.Member{Id: uint32(p.Number), Incarnation: 100 + uint32(p.Number)})
	}
	return c.processes.Bootstrap(ctx, c.Client, firstCluster, members)
}

// command returns what runs the server.
func (p *process) command() (*exec.Cmd, error) {
	config, err := json.Marshal(&serverConfig{
		Directory: p.Directory, Address: p.PeerAddress, ClientAddress: p.ClientAddress, settings: p.settings,
	})
	if err != nil {
		return nil, err
	}
	own, err := os.Executable()
	if err != nil {
		return nil, err
	}
	words := append(slices.Clip(p.within), cmp.Or(p.program, own))
	command := exec.Command(words[0], words[1:]...)
	command.Env = append(os.Environ(), configVariable+"="+string(config))
	return command, nil
}

// start starts the server, and waits until it serves.
func (p *process) start(ctx context.Context) error {
	command, err := p.command()
	if err != nil {
		return err
	}
	return p.Start(ctx, command, eventReady)
}

// leader waits until all servers follow a leader and have all committed entries. It returns the leader and its term.
func (c *cluster) leader(ctx context.Context) (leader *process, term uint64, err error) {
	var addresses []string
	for _, p := range c.servers {
		addresses = append(addresses, p.ClientAddress)
	}
	s, err := proccluster.Leader(ctx, c.Client, addresses)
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
	err = errors.Join(err, c.processes.Close())
	c.network.close()
	return err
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
