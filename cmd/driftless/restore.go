package main

import (
	"bufio"
	"errors"
	"fmt"
	"io"
	"os"

	"github.com/driftless-raft/driftless/statemachine"
	"github.com/driftless-raft/driftless/statemachine/kv"
)

type restoreCommand struct {
	File          string          `arg:"" help:"Backup of 'driftless cluster backup', or - for standard input."`
	Servers       []serverAddress `arg:"" optional:"" placeholder:"ID=HOST:PORT" help:"Create a new cluster of these empty servers first: see 'driftless cluster bootstrap'."`
	targetCluster `embed:"" set:"timeout=Time to wait for each step"`
}

// Help returns the long description for `driftless cluster restore --help`.
func (restoreCommand) Help() string {
	return `Existing keys are not changed, so the same command continues an interrupted restore. Exit code 5
says that only some of the keys may be there, or that an upload may still arrive. A cluster that the
command creates refuses clients until it has all keys. If the cluster exists already, or has servers of
0.6.0, keep clients away until every run has ended, also one that hangs: they would see keys missing,
and keys that they delete may come back.

Keys get new revisions. Clients of the old cluster continue at the same addresses: their watches end
with FORGOTTEN, and revisions that they have read before are no longer valid.`
}

// Validate is called by kong.
func (r *restoreCommand) Validate() error { return checkDistinctIDs(r.Servers) }

// A restoreResult is the output of `cluster restore`.
type restoreResult struct {
	Cluster  string `json:"cluster"`  // the cluster's number, in hexadecimal
	Restored uint64 `json:"restored"` // keys that were put
	Present  uint64 `json:"present"`  // keys that were there already, and were left as they are
}

func (r *restoreResult) writeText(out io.Writer) {
	fmt.Fprintf(out, "put %s into cluster %s", plural(r.Restored, "key"), r.Cluster)
	if r.Present > 0 {
		fmt.Fprintf(out, "; %s existed already", plural(r.Present, "other"))
	}
	fmt.Fprintln(out)
}

// read loads and checks the whole backup, so that nothing of a damaged one is restored.
func (r *restoreCommand) read(s streams) (kv.View, error) {
	from := &errorKeepingReader{Reader: s.in}
	if r.File != "-" {
		if there, err := os.Stat(r.File); err == nil && there.IsDir() {
			return kv.View{}, fmt.Errorf("%s is a directory: name one of its .backup files", r.File)
		}
		file, err := os.Open(r.File)
		if err != nil {
			return kv.View{}, err
		}
		defer file.Close() //nolint:errcheck // it was only read
		from.Reader = file
	}
	buffered, all := bufio.NewReader(from), kv.New(1)
	head, _ := buffered.Peek(statemachine.FrameBytes) // Loading reports a shorter file.
	version := statemachine.VersionOf(head)
	damage := all.LoadStream(buffered)
	if from.err != nil {
		return kv.View{}, from.err
	}
	switch damage {
	case statemachine.Intact:
		return all.View(), nil
	case statemachine.UnknownVersion:
		return kv.View{}, fmt.Errorf("%s has backup format version %d, which this program does not support: restore it with the program that wrote it, or a newer one",
			r.File, version)
	default:
		return kv.View{}, fmt.Errorf("%s is not a backup: %v", r.File, damage)
	}
}

// An errorKeepingReader tells a file that can't be read from a damaged one, which loading a store does not.
type errorKeepingReader struct {
	io.Reader
	err error
}

// Read implements [io.Reader].
func (r *errorKeepingReader) Read(into []byte) (int, error) {
	n, err := r.Reader.Read(into)
	if err != nil && !errors.Is(err, io.EOF) {
		r.err = err
	}
	return n, err
}

// Run restores a backup. A cluster created for it gets a new number, so that its servers can't be mixed up with those
// of the original.
func (r *restoreCommand) Run(s streams) error {
	stop := s.printDelayNotices(func() string { return "reading the backup" })
	backup, err := r.read(s)
	stop()
	if err != nil {
		return s.fail(exitUsage, err)
	}
	r.servers = r.Servers
	into := keyRestore{targetCluster: &r.targetCluster}
	return into.run(s, backup, func(done *restoreResult) error { return s.print(r.JSON, done) })
}
