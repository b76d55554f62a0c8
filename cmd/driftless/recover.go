package main

import (
	"bufio"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"path/filepath"
	"strings"

	"github.com/driftless-raft/driftless/server"
	"github.com/driftless-raft/driftless/service"
	"github.com/driftless-raft/driftless/statemachine/kv"
)

type recoverCommand struct {
	Directory     string          `arg:"" help:"Data directory of a stopped server. It is not changed."`
	Servers       []serverAddress `arg:"" optional:"" placeholder:"ID=HOST:PORT" help:"Empty servers to create a new cluster of, with the directory's readable keys."`
	Backup        string          `placeholder:"FILE" help:"Write the readable keys to a new file instead, for 'driftless cluster restore'."`
	targetCluster `embed:"" set:"timeout=Time to wait for each step"`
}

// Help returns the long description for `driftless cluster recover --help`.
func (recoverCommand) Help() string {
	return `If a majority of the servers can be started again, start them instead: nothing is lost then.

Without servers or --backup the command only reports what the directory holds. One server can't know
which of the last entries in its log were committed. A new cluster gets all of them: it may contain a
change that was reported as failed, and lacks those that this server does not have. If several
servers are left, use the one whose last entry has the highest term, and of those the highest index.
Compare a damaged one by its revision instead.

The new cluster has a new number, so it refuses servers of the old one. Keys get new revisions.
It refuses clients until it has all keys, unless it has servers of 0.6.0.
Run the same command again to continue after an interruption. Before you recover from another
directory, empty the new servers, which loses what clients have written there. Exit code 5 says that
only some of the data could be read or stored, or that it may be outdated or wrong.`
}

// Validate is called by kong.
func (r *recoverCommand) Validate() error {
	switch {
	case r.Backup == "":
	case len(r.Servers) > 0:
		return errors.New("name servers or --backup, not both")
	case r.Backup == "-":
		return errors.New("--backup can't write to standard output, which gets the report: name a new file")
	case isWithin(r.Backup, r.Directory), isWithin(followLinks(filepath.Dir(r.Backup)), r.Directory):
		return fmt.Errorf("--backup %s is in the data directory, and would be lost when that is emptied: name a file elsewhere", r.Backup)
	}
	return checkDistinctIDs(r.Servers)
}

// A recoverResult is the output of `cluster recover`.
type recoverResult struct {
	Directory string `json:"directory"`            // the directory that was read
	Cluster   string `json:"cluster"`              // the server's cluster, in hexadecimal
	Server    uint32 `json:"server"`               // the server's ID
	Term      uint64 `json:"term"`                 // the server's last term
	Committed uint64 `json:"committed"`            // index of the last entry that is certainly committed
	Last      uint64 `json:"last"`                 // index of the last entry of its log
	LastTerm  uint64 `json:"last_term"`            // of that entry
	Read      uint64 `json:"read"`                 // index of the last entry that could be read
	Keys      uint64 `json:"keys"`                 // the number of keys once that entry is applied
	Revision  uint64 `json:"revision"`             // the store's revision after that entry
	Uncertain uint64 `json:"uncertain"`            // keys that were written or deleted by entries that may not be committed
	TornBytes uint64 `json:"torn_bytes,omitempty"` // unreadable bytes after the last entry
	Damage    string `json:"damage,omitempty"`     // why not all could be read, or the data may be outdated or wrong
	Backup    string `json:"backup,omitempty"`     // the file that was written
	Created   string `json:"created,omitempty"`    // the number of the new cluster, in hexadecimal
	Restored  uint64 `json:"restored,omitempty"`   // keys that were put there
	Present   uint64 `json:"present,omitempty"`    // keys that an interrupted attempt or a client had already stored

	committedRevision uint64
}

func (r *recoverResult) writeText(out io.Writer) {
	switch owner := fmt.Sprintf("%s belongs to server %d of cluster %s.", r.Directory, r.Server, r.Cluster); {
	case r.Read < r.Last: // by its last entry it would be preferred to directories that hold more
		fmt.Fprintf(out, "%s Only its entries up to %d can be read.\n", owner, r.Read)
	case r.Cluster != clusterName(0):
		fmt.Fprintf(out, "%s Its last entry is %d, of term %d.\n", owner, r.Last, r.LastTerm)
	}
	fmt.Fprintf(out, "It holds %s, at revision %d.\n", plural(r.Keys, "key"), r.Revision)
	switch {
	case r.Read > r.Committed:
		fmt.Fprintf(out, "Certainly committed: entries up to %d. Entries %d to %d may be committed or not; they have changed %s.\n",
			r.Committed, r.Committed+1, r.Read, plural(r.Uncertain, "key"))
	case r.Read > 0:
		fmt.Fprintf(out, "All %d entries are certainly committed.\n", r.Read)
	}
	if r.committedRevision < r.Revision {
		fmt.Fprintf(out, "Only revision %d is certain, so a backup with a lower revision than %d can be newer: prefer one from after this server lost contact.\n",
			r.committedRevision, r.Revision)
	}
	if r.TornBytes > 0 {
		fmt.Fprintf(out, "After the last entry, %s can't be read. Unless the server crashed while it wrote them, they are damage, and later entries are missing.\n",
			plural(r.TornBytes, "byte"))
	}
	switch {
	case r.Backup != "":
		fmt.Fprintf(out, "%s holds all of them.\n", r.Backup)
	case r.Created != "" && r.Present > 0:
		fmt.Fprintf(out, "Cluster %s was created with them; %s existed there already. Don't start servers of the old cluster any more.\n", r.Created, plural(r.Present, "key"))
	case r.Created != "":
		fmt.Fprintf(out, "Cluster %s was created with all of them. Don't start servers of the old cluster any more.\n", r.Created)
	case r.Keys > 0:
		fmt.Fprintf(out, "To create a new cluster from this: driftless cluster recover %s 1=HOST:PORT 2=HOST:PORT 3=HOST:PORT\n", r.Directory)
	}
}

// Run reads a stopped server's directory and, on request, creates a backup or a new cluster from it.
func (r *recoverCommand) Run(s streams) error {
	if r.Backup != "" && exists(r.Backup) {
		return s.fail(exitUsage, fmt.Errorf("%s exists already: name a new file for the backup", r.Backup))
	}
	stop := s.printDelayNotices(func() string { return "reading " + r.Directory })
	left, err := service.ReadForRecovery(r.Directory)
	stop()
	switch {
	case errors.Is(err, server.ErrNoStore), errors.Is(err, fs.ErrNotExist):
		return s.fail(exitUsage, err)
	case err != nil:
		return s.fail(exitRefused, err)
	}
	found := r.report(left)
	switch {
	case len(r.Servers) > 0:
		r.servers = r.Servers
		into := keyRestore{targetCluster: &r.targetCluster, soleSource: r.Directory}
		return into.run(s, left.LatestView, func(done *restoreResult) error {
			found.Created, found.Restored, found.Present = done.Cluster, done.Restored, done.Present
			return r.finish(s, found)
		})
	case r.Backup != "":
		if err := saveView(r.Backup, left.LatestView); err != nil {
			return &outputError{err}
		}
		found.Backup = r.Backup
	}
	return r.finish(s, found)
}

// report describes the recovered data.
func (r *recoverCommand) report(left *service.RecoveredData) *recoverResult {
	found := &recoverResult{
		Directory: r.Directory, Cluster: clusterName(left.Identity.Cluster), Server: uint32(left.Identity.Self.ID), Term: uint64(left.Term),
		Committed: uint64(left.Committed), Last: uint64(left.Last), LastTerm: uint64(left.LastTerm), Read: uint64(left.Applied),
		Keys: uint64(left.LatestView.Items()), Revision: left.LatestView.Revision(), Uncertain: differences(left.CommittedView, left.LatestView), TornBytes: left.TornBytes,
		committedRevision: left.CommittedView.Revision(),
	}
	switch {
	case left.Damage != nil && left.Identity.Cluster == 0:
		found.Damage = fmt.Sprintf("the log is damaged, so only the newest undamaged snapshot could be read: %v", left.Damage)
	case left.Damage != nil:
		found.Damage = fmt.Sprintf("the log is damaged, so all entries after %d are left out: %v", left.Last, left.Damage)
	case left.Applied < left.Last:
		found.Damage = fmt.Sprintf("entry %d is damaged, so it and all later ones are left out", left.Applied+1)
	}
	if left.Warning != nil {
		found.Damage = strings.TrimPrefix(fmt.Sprintf("%s; the directory is in doubt: %v", found.Damage, left.Warning), "; ")
	}
	if found.Damage != "" {
		found.Damage += fmt.Sprintf("; compare its revision, %d, with those of this cluster's other directories and backups", found.Revision)
	}
	return found
}

// finish prints what was found, and returns the exit code.
func (r *recoverCommand) finish(s streams, found *recoverResult) error {
	if err := s.print(r.JSON, found); err != nil {
		return err
	}
	if found.Damage != "" {
		return s.fail(exitUnknown, errors.New(found.Damage))
	}
	return nil
}

// differences returns how many keys have another revision in one view than in another, or are in one of them only.
func differences(before, after kv.View) uint64 {
	count := uint64(0)
	for item := range after.Range("", "") {
		if old, there := before.Get(item.Key); !there || old.Revision != item.Revision {
			count++
		}
	}
	for item := range before.Range("", "") {
		if _, there := after.Get(item.Key); !there {
			count++
		}
	}
	return count
}

// saveView writes a view to a new file atomically.
func saveView(name string, view kv.View) error {
	file, err := createTemporary(name)
	if err != nil {
		return err
	}
	out := bufio.NewWriter(file)
	_, err = view.WriteTo(out)
	return publishBy(renameToNew, file, name, errors.Join(err, out.Flush()))
}
