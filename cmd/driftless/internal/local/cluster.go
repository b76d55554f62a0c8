package local

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"

	"go.yaml.in/yaml/v4"

	"github.com/driftless-raft/driftless/cmd/driftless/internal/cli"
	"github.com/driftless-raft/driftless/cmd/driftless/internal/localstate"
	"github.com/driftless-raft/driftless/internal/certificate"
	"github.com/driftless-raft/driftless/internal/datadir/osfile"
	"github.com/driftless-raft/driftless/internal/environment"
	"github.com/driftless-raft/driftless/internal/ops/formation"
	"github.com/driftless-raft/driftless/internal/platform"
	"github.com/driftless-raft/driftless/internal/userfile"
	"github.com/driftless-raft/driftless/internal/wording"
)

// A Cluster is a directory with all that a cluster on this machine needs:
//
//	cluster.json       the cluster's number and members
//	certificates/      made whenever it starts
//	node1.yaml …       the settings of each node
//	node1.log …        its log since the cluster was started
//	node1/ …           its data
//	curl               options for curl, with the certificates
//	pid                the owning process, which holds a lock on the file
type Cluster struct {
	Directory string
	Lock      *os.File

	mutex sync.Mutex // guards the fields below
	localstate.Record
	untried []uint32 // untried lists the nodes that have certainly never received the plan.
}

// Open locks a directory for this process.
func Open(directory string) (*Cluster, error) {
	directory, err := filepath.Abs(directory)
	if err != nil {
		return nil, err
	}
	if err := os.MkdirAll(directory, 0o700); err != nil {
		return nil, fmt.Errorf("the cluster's directory can't be created: %w; choose another with --dir", err)
	}
	c := &Cluster{Directory: directory}
	c.Lock, err = os.OpenFile(c.Path("pid"), os.O_CREATE|os.O_RDWR, 0o600)
	if err != nil {
		return nil, fmt.Errorf("the cluster's directory can't be written: %w; choose another with --dir", err)
	}
	if platform.Lock(c.Lock) != nil {
		pid, _ := io.ReadAll(c.Lock) // The file is empty if its owner is still starting.
		_ = c.Lock.Close()
		return nil, fmt.Errorf("process %s already runs the cluster in %s: stop it with Ctrl-C or 'kill %[1]s', or choose another directory with --dir",
			cmp.Or(strings.TrimSpace(string(pid)), "PID"), directory)
	}
	if err := c.Lock.Truncate(0); err != nil {
		_ = c.Lock.Close()
		return nil, fmt.Errorf("the cluster's directory can't be written: %w; choose another with --dir", err)
	}
	return c, nil
}

// writePID writes the process ID, which signals to other commands that all files are ready. Until then they would find the
// certificates of an earlier run, which are no longer valid.
func (c *Cluster) writePID() error {
	_, err := fmt.Fprintln(c.Lock, os.Getpid())
	return err
}

// Path returns a path in the cluster's directory.
func (c *Cluster) Path(elements ...string) string {
	return filepath.Join(append([]string{c.Directory}, elements...)...)
}

// localFiles are patterns for the files that a local cluster overwrites or deletes. The plan, cluster.json, is last, so
// that an interrupted reset can be repeated.
var localFiles = []string{
	"node[0-9]", "node[0-9].yaml", "node[0-9].log", "certificates/ca.pem", "certificates/server.pem", "certificates/client.pem",
	"certificates/peer-ca.pem", "certificates/peer.pem", "curl", "cluster.json",
}

// curlOptions is how the file curl begins.
const curlOptions = "silent\nshow-error\n"

// checkOwner returns an error if the directory has a cluster's file names, but this command did not write them. They may be the
// data and the certificates of servers that were set up by hand.
func (c *Cluster) checkOwner() error {
	options, _ := os.ReadFile(c.Path("curl")) // This file identifies the directory even if the plan is lost.
	if new(localstate.Record).Read(c.Directory) == nil || strings.HasPrefix(string(options), curlOptions) {
		return nil
	}
	for _, pattern := range localFiles {
		found, _ := fs.Glob(os.DirFS(c.Directory), pattern) // the pattern is valid
		for _, name := range found {
			inside, err := os.ReadDir(c.Path(name)) // an empty directory may be a prepared volume
			if err != nil || slices.ContainsFunc(inside, func(e fs.DirEntry) bool { return e.Name() != "lost+found" }) {
				return fmt.Errorf("%s was not written by 'driftless up', and could be lost: choose another directory with --dir", c.Path(name))
			}
		}
	}
	return nil
}

// Load reads the cluster's plan, or creates one. If nodes is 0, an existing cluster may have any size, and a new one
// gets 3 nodes.
func (c *Cluster) Load(nodes int) error {
	err := c.Read(c.Directory)
	if errors.Is(err, fs.ErrNotExist) {
		if nodes == 0 {
			nodes = defaultNodes
		}
		var ids []uint32
		for id := range uint32(nodes) {
			ids = append(ids, id+1)
		}
		c.Plan = formation.NewPlan(ids...)
		data, _ := fs.Glob(os.DirFS(c.Directory), "node[0-9]/*") // the pattern is valid
		if slices.ContainsFunc(data, func(name string) bool { return filepath.Base(name) != "lost+found" }) {
			// Only the plan was lost. Empty nodes must join the others, or they could form a second cluster.
			c.Bootstrapped = ids
		} else {
			c.untried = ids
		}
		return c.Save()
	}
	if err != nil {
		return fmt.Errorf("the cluster's description can't be read: %w; %s", err, c.resetAdvice(1))
	}
	if there := len(c.Plan.Members); nodes != 0 && nodes != there {
		return fmt.Errorf("the cluster in %s has %s, not %d: --dir chooses another directory, and %s", c.Directory,
			wording.Plural(there, "node"), nodes, c.resetAdvice(1))
	}
	return nil
}

// resetAdvice explains how to start over without losing a node's data.
func (c *Cluster) resetAdvice(node uint32) string {
	return fmt.Sprintf("--reset deletes all data and starts over: 'driftless cluster recover %s --backup FILE' "+
		"saves what a node has",
		cli.ShellQuote(c.Path(fmt.Sprintf("node%d", node))))
}

const (
	segmentBytes = 16 << 20         // the size of a node's log segments, and of its journal
	nodeBytes    = 3 * segmentBytes // a node's initial size: two segments and a journal
)

// checkSpace returns an error if the disk has no space for the nodes that are still to be created. They would wait for space
// silently.
func (c *Cluster) checkSpace() error {
	free, known := environment.SystemFiles{}.FreeBytes(c.Directory)
	needed := uint64(len(c.Plan.Members)-len(c.Bootstrapped)) * nodeBytes
	if !known || free >= needed {
		return nil
	}
	return fmt.Errorf("%s would need %d MiB, and the disk of %s has %d: make room, or choose another one with --dir",
		wording.Plural(len(c.Plan.Members), "node"), needed>>20, c.Directory, free>>20)
}

// Save writes the plan to disk, before any node gets it.
func (c *Cluster) Save() error {
	text, err := json.MarshalIndent(c.Record, "", "  ")
	if err != nil {
		return err
	}
	return userfile.Replace(c.Path("cluster.json"), append(text, '\n'))
}

// awaitStopped waits until no process uses a node's data, since the nodes of a killed 'driftless up' need a moment to
// stop. It returns an error if a process keeps running, because after a reset that process would acknowledge writes
// into deleted files.
func (c *Cluster) awaitStopped(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, stopTimeout)
	defer cancel()
	for id := 0; id <= localstate.NodesMax; {
		files, err := osfile.Read(c.Path(fmt.Sprintf("node%d", id)))
		if err == nil {
			_ = files.Close() // nothing was written
		}
		if locked, is := errors.AsType[*osfile.LockedError](err); !is {
			id++
		} else if !environment.Sleep(ctx, localstate.StartupPollInterval) {
			return fmt.Errorf("nothing was deleted: another process uses %s: stop it first", locked.Path)
		}
	}
	return nil
}

// reset removes the cluster's files, and no others. If the directory holds no cluster, it removes nothing, because
// files with the same names would be the user's own.
func (c *Cluster) reset() error {
	settings, _ := fs.Glob(os.DirFS(c.Directory), "node[0-9].yaml") // the pattern is valid
	if _, err := os.Lstat(c.Path("cluster.json")); err != nil && len(settings) == 0 {
		return nil
	}
	for _, pattern := range localFiles {
		// DirFS keeps the directory's name from being read as a pattern.
		found, err := fs.Glob(os.DirFS(c.Directory), pattern)
		if err != nil {
			return err
		}
		for _, name := range found {
			if err := os.RemoveAll(c.Path(name)); err != nil {
				return err
			}
		}
	}
	return nil
}

// issueCertificates issues certificates from two authorities, one for client connections and one for peer connections. The
// authorities' keys are not kept.
func (c *Cluster) issueCertificates() error {
	here := []string{"localhost", localstate.Loopback, "::1"}
	for name, hosts := range map[string]map[string][]string{
		"ca":      {"server": here, "client": nil},
		"peer-ca": {"peer": here},
	} {
		authority, err := certificate.NewAuthority("driftless " + name)
		if err != nil {
			return err
		}
		if err := userfile.Replace(c.certificate(name), authority.PEM()); err != nil {
			return err
		}
		for owner, at := range hosts {
			text, err := authority.Issue("driftless "+owner, at...)
			if err != nil {
				return err
			}
			if err := userfile.Replace(c.certificate(owner), text); err != nil {
				return err
			}
		}
	}
	return nil
}

func (c *Cluster) certificate(name string) string { return c.Path("certificates", name+".pem") }

// A localNode is a node's ID and addresses.
type localNode struct {
	id                      uint32
	clients, peers, console string
}

// prepare chooses the nodes' ports, and writes their certificates and settings.
func (c *Cluster) prepare(out io.Writer, port int) ([]localNode, error) {
	if err := c.checkSpace(); err != nil {
		return nil, err
	}
	nodes, err := c.assignPorts(out, port)
	if err != nil {
		return nil, err
	}
	if err := errors.Join(c.issueCertificates(), c.configure(nodes)); err != nil {
		return nil, fmt.Errorf("the cluster's files can't be written: %w", err)
	}
	return nodes, nil
}

// assignPorts finds free ports for all nodes, and prints those that differ from the defaults.
func (c *Cluster) assignPorts(out io.Writer, base int) ([]localNode, error) {
	var nodes []localNode
	given := map[int]bool{}
	for _, m := range c.Plan.Members {
		var ports [3]int
		for i, purpose := range []string{"other nodes", "clients", "its console"} {
			usual := base + i*(localstate.ClientPort-localstate.PeerPort) + int(m.ID)
			free, err := localstate.FreePort(usual, given)
			if err != nil {
				return nil, err
			}
			ports[i] = free
			if free != usual {
				fmt.Fprintf(out, "Port %d is taken: node %d serves %s at %d.\n", usual, m.ID, purpose, free)
			}
		}
		nodes = append(nodes, localNode{id: m.ID, peers: localstate.Address(ports[0]), clients: localstate.Address(ports[1]), console: localstate.Address(ports[2])})
	}
	return nodes, nil
}

// configure writes the settings of all nodes.
func (c *Cluster) configure(nodes []localNode) error {
	peers := map[uint32]string{}
	for _, n := range nodes {
		peers[n.id] = n.peers
	}
	for _, n := range nodes {
		text, err := yaml.Marshal(map[string]any{
			"directory": c.Path(fmt.Sprintf("node%d", n.id)), "address": n.clients, "peer-address": n.peers, "peers": peers, "admin-address": n.console,
			"ca": c.certificate("ca"), "certificate": c.certificate("server"),
			"peer-ca": c.certificate("peer-ca"), "peer-certificate": c.certificate("peer"),
			"segment-bytes": segmentBytes, "journal-bytes": segmentBytes, // small, to spare a laptop's disk
		})
		if err != nil {
			return err
		}
		if err := userfile.Replace(c.Path(fmt.Sprintf("node%d.yaml", n.id)), text); err != nil {
			return err
		}
	}
	options := curlOptions + fmt.Sprintf("cacert = %q\ncert = %q\n", c.certificate("ca"), c.certificate("client"))
	return userfile.Replace(c.Path("curl"), []byte(options))
}

// process returns the process for a node, without starting it. The function started is called after each start, so that
// the caller can make sure that the node is a member.
func (c *Cluster) process(n localNode, started func(context.Context)) *serverProcess {
	name := fmt.Sprintf("node%d", n.id)
	// Remove the log of the previous run. If that fails, the new log is appended to it.
	_ = os.Remove(c.Path(name + ".log"))
	return &serverProcess{
		name: fmt.Sprintf("node %d", n.id), log: c.Path(name + ".log"), started: started,
		arguments: []string{"serve", "--with-parent", "--config", c.Path(name + ".yaml")},
	}
}
