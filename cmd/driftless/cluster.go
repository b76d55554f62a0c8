package main

import (
	"fmt"
	"strconv"
	"strings"
)

// clusterCommand is `driftless cluster`.
type clusterCommand struct {
	Status    statusCommand    `cmd:"" help:"Show the leader and the state of every server."`
	Bootstrap bootstrapCommand `cmd:"" help:"Create a cluster of empty servers. Done once."`
	Add       addCommand       `cmd:"" help:"Add an empty server as a member."`
	Replace   replaceCommand   `cmd:"" help:"Replace a member that is lost for good, or that has lost its disk, by an empty server."`
	Promote   promoteCommand   `cmd:"" help:"Give a learner a vote."`
	Remove    removeCommand    `cmd:"" help:"Remove a member."`
	Transfer  transferCommand  `cmd:"" help:"Transfer leadership to another server."`
	Snapshot  snapshotCommand  `cmd:"" help:"Take a snapshot on each server that answers, and compact its log. This is not a backup: see 'driftless cluster backup'."`
	Finalize  finalizeCommand  `cmd:"" name:"finalize-upgrade" help:"Make an upgrade final: programs that don't support the new release can't rejoin afterwards."`
	Rollout   rolloutCommand   `cmd:"" help:"Replace outdated pods on Kubernetes, a running one only while no other voter is missing. The Helm chart runs it."`
	Backup    backupCommand    `cmd:"" help:"Write a consistent backup of all keys to a file."`
	Restore   restoreCommand   `cmd:"" help:"Create a cluster from a backup, or add its missing keys to one."`
	Recover   recoverCommand   `cmd:"" help:"Last resort when most disks are lost: read one stopped server's directory and, given empty servers, create a new cluster from it."`
}

// clusterName formats a cluster's number.
func clusterName(number uint64) string { return fmt.Sprintf("%016x", number) }

// A serverAddress is a server's ID and client address.
type serverAddress struct {
	id      uint32
	address string
}

// UnmarshalText reads ID=HOST:PORT.
func (p *serverAddress) UnmarshalText(text []byte) error {
	id, address, is := strings.Cut(string(text), "=")
	number, err := strconv.ParseUint(id, 10, 32)
	if !is || err != nil || number == 0 || !isAddress(address) {
		return fmt.Errorf("%q must be a server's ID and its client address, as in 4=10.0.0.4:7400", text)
	}
	p.id, p.address = uint32(number), address
	return nil
}
