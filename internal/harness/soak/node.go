package soak

import (
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"time"

	"github.com/driftless-raft/driftless/internal/harness/proccluster"
)

const (
	diskBytes    = 64 << 20
	segmentBytes = 4 << 20 // This is the smallest allowed segment size.
)

// A node is one of the cluster's three machines.
type node struct {
	*proccluster.Server
	other   proccluster.Addresses // other are the addresses to which the node moves next.
	program string                // program is the binary that the node runs.
	ahead   time.Duration         // how far its monotonic and boot clocks are ahead of this machine's
	life    *processSamples       // life holds the samples of the node's current process.
}

// createNodes gives three nodes their addresses and disks.
func (r *run) createNodes() (err error) {
	for range 3 {
		n := &node{Server: r.processes.Add(), program: cmp.Or(r.From, r.Program)}
		r.nodes = append(r.nodes, n)
		if n.Addresses, err = r.processes.FreeAddresses(); err != nil {
			return err
		}
		if n.other, err = r.processes.FreeAddresses(); err != nil {
			return err
		}
		disk := r.path(fmt.Sprint("disk", n.Number))
		n.Directory, n.LogPath = filepath.Join(disk, "data"), r.path(fmt.Sprintf("node%d.log", n.Number))
		if err := os.Mkdir(disk, 0o700); err != nil {
			return err
		}
		if r.NoDisks == nil {
			r.NoDisks = n.MountDisk(disk, diskBytes)
		}
	}
	return nil
}

// start writes a node's settings, with some more, and starts its server.
func (r *run) start(n *node, more ...string) error {
	settings := map[string]any{
		"directory": n.Directory, "lease-reads": true,
		"address": n.ClientAddress, "peer-address": n.PeerAddress, "admin-address": n.AdminAddress,
		"ca": r.serverFile("ca"), "certificate": r.serverFile("server"), "peer-ca": r.serverFile("peer-ca"), "peer-certificate": r.serverFile("peer"),
		// Small limits are reached early in a server's life, so that growth after that means a leak.
		"segment-bytes": segmentBytes, "journal-bytes": segmentBytes, "events": max(500, 30*r.Rate),
	}
	if n.program == r.Program { // An older binary may not know these settings.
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
	n.life = &processSamples{server: n.Number, began: time.Now()}
	return n.Launch(command)
}
