package operator

import (
	"bufio"
	"cmp"
	"errors"
	"fmt"
	"io"
	"time"

	"github.com/driftless-raft/driftless/internal/backupfile"
	"github.com/driftless-raft/driftless/internal/environment"
	"github.com/driftless-raft/driftless/internal/userfile"
	"github.com/driftless-raft/driftless/internal/wording"
	"github.com/driftless-raft/driftless/statemachine"
	"github.com/driftless-raft/driftless/statemachine/kv"
)

// A Backup is a backup that has been verified, and can be read again. It is never held in memory as a whole, except by
// View.
type Backup struct {
	*backupfile.Summary
	Name string
	open func() (io.ReadCloser, error)
}

// OpenBackup reads and verifies all of a backup, so that no procedure starts with a damaged backup.
func OpenBackup(name string, open func() (io.ReadCloser, error)) (*Backup, error) {
	b := &Backup{Name: name, open: open}
	var err error
	b.Summary, err = b.check(nil)
	return b, err
}

// BackupOf is like [OpenBackup], for a backup that a function writes. The function must write the same bytes on every
// call.
func BackupOf(name string, write func(io.Writer) error) (*Backup, error) {
	return OpenBackup(name, func() (io.ReadCloser, error) {
		from, to := io.Pipe()
		go func() { _ = to.CloseWithError(write(to)) }() // It ends when the reader is closed.
		return from, nil
	})
}

func (b *Backup) check(each func(kv.Item, time.Duration) error) (*backupfile.Summary, error) {
	from, err := b.open()
	if err != nil {
		return nil, err
	}
	defer from.Close() //nolint:errcheck // It was only read.
	summary, err := backupfile.Check(from, each)
	if errors.As(err, new(*backupfile.DamageError)) {
		return nil, fmt.Errorf("%s %w", b.Name, err)
	}
	return summary, err
}

// Scan passes on the items of the store, as [kv.Scan] does.
func (b *Backup) Scan(each func(kv.Item, time.Duration) error) error {
	if !b.OfStore {
		return fmt.Errorf("%s is a backup of a custom state machine, which has no keys", b.Name)
	}
	_, err := b.check(each)
	return err
}

// View loads the store.
func (b *Backup) View() (kv.View, error) {
	from, err := b.open()
	if err != nil {
		return kv.View{}, err
	}
	defer from.Close() //nolint:errcheck // It was only read.
	store := kv.New(1)
	if damage := store.LoadStream(from); damage != statemachine.Intact {
		// The store mistakes a failed download for a truncated backup. The reader repeats its error, so read again to
		// find the real cause.
		if _, err := from.Read(make([]byte, 1)); err != nil && !errors.Is(err, io.EOF) {
			return kv.View{}, err
		}
		return kv.View{}, fmt.Errorf("%s can't be read as keys: %v", b.Name, damage)
	}
	return store.View(), nil
}

// An InspectResult is the output of `cluster inspect`.
type InspectResult struct {
	File     string `json:"file"`               // the backup
	Bytes    uint64 `json:"bytes"`              // its length
	Program  bool   `json:"program,omitempty"`  // true for a backup of a custom state machine
	Cluster  string `json:"cluster,omitempty"`  // the cluster ID in hexadecimal, for a custom state machine
	Revision uint64 `json:"revision"`           // the store's revision, or the last log index of a custom state machine
	Keys     uint64 `json:"keys"`               // the number of keys
	Expiring uint64 `json:"expiring,omitempty"` // keys with a time to live
}

// Describe says what the backup holds.
func (b *Backup) Describe() *InspectResult {
	r := &InspectResult{File: b.Name, Bytes: b.Bytes, Program: !b.OfStore, Revision: b.Index, Keys: b.Keys, Expiring: b.Expiring}
	if b.Cluster != 0 {
		r.Cluster = wording.ClusterName(b.Cluster)
	}
	return r
}

// WriteText writes the result for people.
func (r *InspectResult) WriteText(out io.Writer) {
	what := fmt.Sprintf("%s at revision %d", wording.Plural(r.Keys, "key"), r.Revision)
	if r.Program {
		what = fmt.Sprintf("a custom state machine up to entry %d", r.Revision)
	}
	fmt.Fprintf(out, "%s is intact, and holds %s, in %d bytes\n", r.File, what, r.Bytes)
}

// WriteBackupFile writes a backup to a new file.
func WriteBackupFile(files environment.FileSystem, name string, write func(io.Writer) error) error {
	file, err := userfile.NewDraft(files, name)
	if err != nil {
		return err
	}
	out := bufio.NewWriter(file)
	if err = cmp.Or(write(out), out.Flush()); err != nil {
		return errors.Join(err, file.Discard())
	}
	return file.Publish(name)
}
