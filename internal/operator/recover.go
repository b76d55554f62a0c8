package operator

import (
	"context"
	"errors"
	"fmt"
	"io"
	"strings"

	"github.com/driftless-raft/driftless/internal/environment"
	"github.com/driftless-raft/driftless/internal/wording"
	"github.com/driftless-raft/driftless/service"
	"github.com/driftless-raft/driftless/statemachine/kv"
)

// A RecoverResult is the output of `cluster recover`.
type RecoverResult struct {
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

// WriteText writes the result for people.
func (r *RecoverResult) WriteText(out io.Writer) {
	switch owner := fmt.Sprintf("%s belongs to server %d of cluster %s.", r.Directory, r.Server, r.Cluster); {
	case r.Read < r.Last: // by its last entry it would be preferred to directories that hold more
		fmt.Fprintf(out, "%s Only its entries up to %d can be read.\n", owner, r.Read)
	case r.Cluster != wording.ClusterName(0):
		fmt.Fprintf(out, "%s Its last entry is %d, of term %d.\n", owner, r.Last, r.LastTerm)
	}
	fmt.Fprintf(out, "It holds %s, at revision %d.\n", wording.Plural(r.Keys, "key"), r.Revision)
	switch {
	case r.Read > r.Committed:
		fmt.Fprintf(out, "Certainly committed: entries up to %d. Entries %d to %d may be committed or not; they have changed %s.\n",
			r.Committed, r.Committed+1, r.Read, wording.Plural(r.Uncertain, "key"))
	case r.Read > 0:
		fmt.Fprintf(out, "All %d entries are certainly committed.\n", r.Read)
	}
	if r.committedRevision < r.Revision {
		fmt.Fprintf(out, "Only revision %d is certain, so a backup with a lower revision than %d can be newer: prefer one from after this server lost contact.\n",
			r.committedRevision, r.Revision)
	}
	if r.TornBytes > 0 {
		fmt.Fprintf(out, "After the last entry, %s can't be read. Unless the server crashed while it wrote them, they are damage, and later entries are missing.\n",
			wording.Plural(r.TornBytes, "byte"))
	}
	switch {
	case r.Backup != "":
		fmt.Fprintf(out, "%s holds all of them.\n", r.Backup)
	case r.Created != "" && r.Present > 0:
		fmt.Fprintf(out, "Cluster %s was created with them; %s existed there already. Don't start servers of the old cluster any more.\n", r.Created, wording.Plural(r.Present, "key"))
	case r.Created != "":
		fmt.Fprintf(out, "Cluster %s was created with all of them. Don't start servers of the old cluster any more.\n", r.Created)
	case r.Keys > 0:
		fmt.Fprintf(out, "To create a new cluster from this: driftless cluster recover %s 1=HOST:PORT 2=HOST:PORT 3=HOST:PORT\n", r.Directory)
	}
}

// A Survivor is what the directory of a stopped server holds.
type Survivor struct {
	Keys   kv.View // after the last entry that could be read, committed or not
	Report *RecoverResult
}

// ReadSurvivor reads the directory of a stopped server, and does not change it.
func ReadSurvivor(env environment.Environment, directory string) (*Survivor, error) {
	left, err := environment.In(env, service.ReadForRecovery)(directory)
	if err != nil {
		return nil, err
	}
	return &Survivor{Keys: left.LatestView, Report: reportOf(directory, left)}, nil
}

// Doubt returns a [PartialError] if the keys may be incomplete, outdated or wrong.
func (s *Survivor) Doubt() error {
	if s.Report.Damage == "" {
		return nil
	}
	return Partial(errors.New(s.Report.Damage))
}

// Recover is [Session.Restore] into a new cluster that must hold a survivor's keys and no others.
func (s *Session) Recover(ctx context.Context, from *Survivor, request RestoreRequest) (*RecoverResult, error) {
	found := *from.Report
	into := keyRestore{Session: s, servers: request.Servers, progress: request.Progress, soleSource: found.Directory}
	done, err := into.run(ctx, from.Keys)
	if done == nil {
		return nil, err
	}
	found.Created, found.Restored, found.Present = done.Cluster, done.Restored, done.Present
	return &found, errors.Join(from.Doubt(), err)
}

// reportOf describes the recovered data.
func reportOf(directory string, left *service.RecoveredData) *RecoverResult {
	found := &RecoverResult{
		Directory: directory, Cluster: wording.ClusterName(left.Identity.Cluster), Server: uint32(left.Identity.Self.ID), Term: uint64(left.Term),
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
