// Package proccluster runs a cluster of real servers as processes of this machine. It has what the soak test and the
// compatibility check do to servers. They decide what a server runs, when things happen to it, and what must hold
// afterwards.
//
// Its invariants are:
//   - A server has at most one process at a time. Its addresses, directory and log file outlast its processes.
//   - No process outlives the cluster. If this program dies, the standard input of its servers closes, and on Linux
//     they are killed.
//   - Only a disk that this package has mounted is ever filled, and only a network that it has created is ever changed.
//   - What a server does wrong is a [verdict.FindingError]. What this machine can't do is another error.
//
// A process that has ended by itself stays its server's until [Server.Kill]. That tells a crash from a fault that was
// injected:
//
//	s.Launch(command) // CheckRunning returns nil.
//	                  // The process panics: CheckRunning returns a finding, and Launch is refused.
//	s.Kill()          // CheckRunning returns nil, since the server is meant to be down.
//
// One goroutine owns a cluster and its servers. Any may read the [Logs], or call [Operator.Run].
package proccluster

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"

	"github.com/driftless-raft/driftless/internal/harness/verdict"
)

// Config describes a cluster.
type Config struct {
	Folder string // receives the servers' directories and log files
	Ports  Ports  // Ports are used by each server. If they are zero, give each server [Cluster.FreeAddresses].
	// Logs receives the lines of all servers, which [Server.Start] and [Server.Await] need. The lines stay in memory
	// until [Logs.Clear].
	Logs *Logs
}

// A Cluster is a number of servers, which need not run or be members.
type Cluster struct {
	Config
	Subnet  string    // the first three bytes of all addresses
	Servers []*Server // server 1 is the first

	lastPort int // lastPort is the last port that FreeAddresses has tried.
}

// New returns a cluster without servers. Its folder must exist before one is launched.
func New(config Config) *Cluster {
	return &Cluster{Config: config, Subnet: nextSubnet(), lastPort: randomPort()}
}

// Add prepares another server, and does not start it.
func (c *Cluster) Add() *Server {
	number := len(c.Servers) + 1
	name := filepath.Join(c.Folder, fmt.Sprint("server-", number))
	s := &Server{Number: number, Addresses: c.addressesOf(number), Directory: name, LogPath: name + ".log", logs: c.Logs}
	c.Servers = append(c.Servers, s)
	return s
}

// Close kills all servers and unmounts their small disks. Their logs and directories stay at the same paths.
func (c *Cluster) Close() error {
	err := c.killAll()
	for _, s := range c.Servers {
		err = errors.Join(err, s.unmountKeepingData())
	}
	return err
}

// Remove kills all servers, and removes their small disks and the cluster's folder.
func (c *Cluster) Remove() error {
	err := c.killAll()
	for _, s := range c.Servers {
		err = errors.Join(err, s.unmount())
	}
	return errors.Join(err, os.RemoveAll(c.Folder))
}

func (c *Cluster) killAll() (err error) {
	for _, s := range c.Servers {
		err = errors.Join(err, s.Kill())
	}
	return err
}

func finding(format string, arguments ...any) error {
	return verdict.FindingError(fmt.Sprintf(format, arguments...))
}
