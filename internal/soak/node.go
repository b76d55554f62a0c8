package soak

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"math/rand/v2"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"syscall"
	"time"

	"github.com/driftless-raft/driftless/internal/serverprocess"
)

const (
	diskBytes    = 64 << 20
	segmentBytes = 4 << 20 // the least
)

// addresses are where a server listens.
type addresses struct{ clients, peers, admin string }

// A node is one of the cluster's three machines.
type node struct {
	serverprocess.Process
	addresses
	other   addresses       // where it moves to next
	disk    string          // holds its data directory
	small   bool            // the disk is a file system that this run has mounted, and may fill
	program string          // that it runs
	ahead   time.Duration   // how far its monotonic and boot clocks are ahead of this machine's
	life    *processSamples // of its process
}

func (n *node) directory() string { return filepath.Join(n.disk, "data") }

// member returns the server's argument for commands.
func (n *node) member() string { return fmt.Sprintf("%d=%s", n.Number, n.clients) }

// createNodes gives three nodes their addresses and disks.
func (r *run) createNodes() error {
	port := 10000 + rand.IntN(20000) // below the ports of outgoing connections
	for id := 1; id <= 3; id++ {
		n := &node{disk: r.path(fmt.Sprint("disk", id)), program: r.Program}
		n.Number, n.LogPath = id, r.path(fmt.Sprintf("node%d.log", id))
		if r.From != "" {
			n.program = r.From
		}
		r.nodes = append(r.nodes, n)
		for _, address := range []*string{&n.clients, &n.peers, &n.admin, &n.other.clients, &n.other.peers, &n.other.admin} {
			var err error
			if *address, err = freeAddress(r.host, &port); err != nil {
				return err
			}
		}
		if err := os.Mkdir(n.disk, 0o700); err != nil {
			return err
		}
		if r.NoDisks == nil {
			r.NoDisks = mountDisk(n.disk)
			n.small = r.NoDisks == nil
		}
	}
	return nil
}

// freeAddress advances a port to the next free one.
func freeAddress(host string, port *int) (address string, err error) {
	for range 100 {
		*port++
		var listener net.Listener
		if listener, err = net.Listen("tcp", net.JoinHostPort(host, strconv.Itoa(*port))); err == nil {
			return listener.Addr().String(), listener.Close()
		}
	}
	return "", err
}

// start writes a node's settings, with some more, and starts its server.
func (r *run) start(n *node, more ...string) error {
	settings := map[string]any{
		"directory": n.directory(), "address": n.clients, "peer-address": n.peers, "admin-address": n.admin, "lease-reads": true,
		"ca": r.serverFile("ca"), "certificate": r.serverFile("server"), "peer-ca": r.serverFile("peer-ca"), "peer-certificate": r.serverFile("peer"),
		// Small limits are reached early in a server's life, so that growth after that means a leak.
		"segment-bytes": segmentBytes, "journal-bytes": segmentBytes, "events": max(500, 30*r.Rate),
	}
	if n.program == r.Program { // an older one may not know these
		settings["backup-to"], settings["backup-every"], settings["backup-keep"] = r.path("backups"), "20s", 2
		settings["trust-vm-clock"] = true // the servers share one machine, so none is paused with its clock alone
	}
	file := r.path(fmt.Sprintf("node%d.yaml", n.Number))
	text, err := json.MarshalIndent(settings, "", "  ") // JSON is YAML
	if err := errors.Join(err, os.WriteFile(file, text, 0o600)); err != nil {
		return err
	}
	line := append([]string{n.program, "serve", "--with-parent", "--config", file}, more...)
	if n.ahead != 0 {
		ahead := strconv.Itoa(int(n.ahead.Seconds()))
		line = append([]string{"unshare", "--time", "--monotonic", ahead, "--boottime", ahead}, line...)
	}
	command := exec.Command(line[0], line[1:]...)
	command.Env = r.Environment
	endWithParent(command)
	n.life = &processSamples{server: n.Number, began: time.Now()}
	return n.Launch(command)
}

// stop ends a server as a service manager does.
func (n *node) stop(ctx context.Context) error {
	if err := n.checkRunning(); err != nil {
		return err
	}
	if n.Signal(syscall.SIGTERM) != nil { // Windows has no such signal
		return n.Kill()
	}
	select {
	case <-ctx.Done():
		return context.Cause(ctx)
	case <-time.After(serverprocess.Timeout):
		return finding("silent: server %d has not ended %v after SIGTERM", n.Number, serverprocess.Timeout)
	case <-n.Exited():
	}
	if code := n.ExitCode(); code != 0 {
		return finding("crashed: server %d has ended with exit code %d after SIGTERM", n.Number, code)
	}
	return n.Kill()
}

// kill ends a server by SIGKILL.
func (n *node) kill() error { return errors.Join(n.checkRunning(), n.Kill()) }

// checkRunning returns a finding if a server has ended by itself.
func (n *node) checkRunning() error {
	select {
	case <-n.Exited():
		return finding("crashed: server %d has ended with exit code %d", n.Number, n.ExitCode())
	default:
		return nil
	}
}

// destroy kills a server and deletes its data.
func (n *node) destroy() error { return errors.Join(n.kill(), os.RemoveAll(n.directory())) }

// release removes a small disk. Its data may be kept, at the same path.
func (n *node) release(keep bool) error {
	if !n.small {
		return nil
	}
	if _, err := os.Stat(n.directory()); err != nil || !keep {
		return unmountDisk(n.disk)
	}
	kept := n.disk + ".kept"
	return errors.Join(os.CopyFS(kept, os.DirFS(n.directory())), unmountDisk(n.disk), os.Rename(kept, n.directory()))
}
