package soak

import (
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/driftless-raft/driftless/internal/harness/proccluster"
)

const (
	diskBytes       = 64 << 20
	segmentBytes    = 4 << 20                // This is the smallest allowed segment size.
	electionTimeout = 500 * time.Millisecond // This is the servers' default.
	exitTime        = 20 * time.Second       // A server that can't continue must exit within this time.
)

// A node is a machine that runs a member of the cluster, or the spare machine.
type node struct {
	*proccluster.Server
	other   proccluster.Addresses // other are the addresses that the node gets when all servers move.
	program string                // program is the binary that the node runs.
	ahead   time.Duration         // how far its monotonic and boot clocks are ahead of this machine's
	life    *processSamples       // life holds the samples of the node's current process.
}

// createNodes gives the members and the spare their addresses and disks. If there is a network, each node has two hosts
// in it.
func (r *run) createNodes() {
	r.network, r.noNetwork = proccluster.NewNetwork(r.processes.Folder, 2*(r.Servers+1))
	for i := range r.Servers + 1 {
		n := &node{Server: r.processes.Add(), program: cmp.Or(r.From, r.Program)}
		r.members = append(r.members, n)
		n.Addresses, n.other = r.newAddresses(2*i), r.newAddresses(2*i+1)
		disk := r.path(fmt.Sprint("disk", n.Number))
		n.Directory, n.LogPath = filepath.Join(disk, "data"), r.path(fmt.Sprintf("node%d.log", n.Number))
		r.must(os.Mkdir(disk, 0o700))
		if r.NoDisks == nil {
			r.NoDisks = n.MountDisk(disk, diskBytes)
		}
	}
	r.members, r.spare = r.members[:r.Servers], r.members[r.Servers]
	r.spare.program = r.Program // It is first used after the upgrade.
}

// newAddresses returns the addresses of a host of the network or, if there is no network, free loopback addresses.
func (r *run) newAddresses(host int) proccluster.Addresses {
	if r.network != nil {
		r.hosts = append(r.hosts, r.network.Hosts[host].Host())
		return r.network.Hosts[host]
	}
	free, err := r.processes.FreeAddresses()
	r.must(err)
	r.hosts = []string{free.Host()}
	return free
}

// others returns the members except some.
func (r *run) others(some ...*node) []*node {
	return slices.DeleteFunc(slices.Clone(r.members), func(n *node) bool { return slices.Contains(some, n) })
}

// filesOf returns the paths of the files in a node's data directory whose names begin with one of the prefixes.
func (r *run) filesOf(n *node, prefixes ...string) (paths []string) {
	all, err := os.ReadDir(n.Directory)
	if !errors.Is(err, fs.ErrNotExist) {
		r.must(err)
	}
	for _, file := range all {
		if slices.ContainsFunc(prefixes, func(prefix string) bool { return strings.HasPrefix(file.Name(), prefix) }) {
			paths = append(paths, filepath.Join(n.Directory, file.Name()))
		}
	}
	return paths
}

// command writes a node's settings, and returns the command that runs its server with some more flags.
func (r *run) command(n *node, flags ...string) *exec.Cmd {
	settings := map[string]any{
		"directory": n.Directory, "lease-reads": true, "log-format": "json",
		"address": n.ClientAddress, "peer-address": n.PeerAddress, "admin-address": n.AdminAddress,
		"ca": r.serverFile("ca"), "certificate": r.serverFile("server"), "peer-ca": r.serverFile("peer-ca"), "peer-certificate": r.serverFile("peer"),
		// Small limits are reached early in a server's life, so that growth after that means a leak.
		"segment-bytes": segmentBytes, "journal-bytes": segmentBytes, "events": min(max(500, 30*r.Rate), 10_000),
	}
	if n.program != r.From { // An older binary may not know these settings.
		settings["trust-vm-clock"] = true // the servers share one machine, so none is paused with its clock alone
	}
	if n.program == r.Program {
		r.must(os.MkdirAll(r.path("backups"), 0o700))
		settings["backup-to"], settings["backup-every"], settings["backup-keep"] = r.path("backups"), "5s", 2
	}
	file := r.path(fmt.Sprintf("node%d.yaml", n.Number))
	text, err := json.MarshalIndent(settings, "", "  ") // JSON is YAML
	r.must(errors.Join(err, os.WriteFile(file, text, 0o600)))
	line := append([]string{n.program, "serve", "--with-parent", "--config", file}, flags...)
	if n.ahead != 0 {
		ahead := strconv.Itoa(int(n.ahead.Seconds()))
		line = append([]string{"unshare", "--time", "--monotonic", ahead, "--boottime", ahead}, line...)
	}
	if r.network != nil {
		line = append(r.network.Enter(n.Addresses), line...)
	}
	command := exec.Command(line[0], line[1:]...)
	command.Env = r.Environment
	return command
}

// startWith starts a node's server with some more flags, and waits until it serves.
func (r *run) startWith(n *node, flags ...string) {
	n.life = &processSamples{server: n.Number, began: time.Now()}
	r.must(n.Start(r.ctx, r.command(n, flags...), "serving"))
}

func (r *run) start(nodes ...*node) {
	for _, n := range nodes {
		r.startWith(n)
	}
}

// checkRunning checks that none of some servers has crashed.
func (r *run) checkRunning(nodes ...*node) {
	for _, n := range nodes {
		r.must(n.CheckRunning())
	}
}

func (r *run) kill(nodes ...*node) {
	for _, n := range nodes {
		r.checkRunning(n)
		r.must(n.Kill())
	}
}

// destroy kills servers and deletes their data, after it has replayed their recordings.
func (r *run) destroy(nodes ...*node) {
	r.kill(nodes...)
	for _, n := range nodes {
		r.replay(n)
		r.must(n.Wipe())
	}
}

// expectExit checks that a server exits in time, with an error that contains a text.
func (r *run) expectExit(n *node, text string) {
	select {
	case <-r.ctx.Done():
		r.must(r.ctx.Err())
	case <-time.After(exitTime):
		r.must(finding("silent: server %d keeps running, but should exit with the error %q", n.Number, text))
	case <-n.Exited():
	}
	if exit := n.CheckRunning().Error(); !strings.Contains(exit, "exit code 1:") || !strings.Contains(exit, text) {
		r.must(finding("%s; it should have exited with code 1 and the error %q", exit, text))
	}
	r.must(n.Kill())
}

// expectRefusal starts a server twice, and checks that it exits each time with an error that contains a text.
func (r *run) expectRefusal(n *node, text string) {
	for range 2 {
		r.processes.Logs.Clear() // The error must be that of this start.
		r.must(n.Launch(r.command(n)))
		r.expectExit(n, text)
	}
}
