package server

import (
	"path/filepath"
	"testing"

	"github.com/driftless-raft/driftless/internal/datadir/osfile"
	"github.com/driftless-raft/driftless/raft"
	"github.com/driftless-raft/driftless/server/internal/applier"
	"github.com/driftless-raft/driftless/server/internal/fixtures"
	"github.com/driftless-raft/driftless/storage/wal"
)

// An instantDisk has carried out an operation when Submit returns. It leaves out syncs.
type instantDisk struct {
	*osfile.Worker
	done chan osfile.Completion

	full      bool   // no segment can be reserved, and no snapshot written
	spare     uint64 // what the last reservation was to leave free
	free      uint64
	freeKnown bool
}

func (d *instantDisk) attach(directory *osfile.Directory) disk {
	d.Worker, d.done = osfile.NewWorker(directory), make(chan osfile.Completion, 256)
	return d
}

func (d *instantDisk) Submit(o wal.Operation) {
	done := osfile.Completion{Number: o.Number}
	if o.Kind == wal.Allocate {
		d.spare = o.Spare
	}
	switch {
	case o.Kind == wal.Sync || o.Kind == wal.SyncDirectory:
	case d.full && (o.Kind == wal.Allocate || o.Kind == wal.Write && o.File.Kind == wal.TemporaryFile):
		done.Err = wal.ErrNoSpace
	default:
		d.Worker.Submit(o)
		done.Err = (<-d.Worker.Done()).Err
	}
	d.done <- done
}

func (d *instantDisk) Done() <-chan osfile.Completion { return d.done }
func (d *instantDisk) Free() (uint64, bool)           { return d.free, d.freeKnown }

func (d *instantDisk) Stop() {
	d.Worker.Stop()
	<-d.Worker.Done()
	close(d.done)
}

// drain makes all writes of a log durable.
func (d *instantDisk) drain(log *wal.Log) {
	for log.Flush(); len(d.done) > 0; log.Flush() {
		done := <-d.done
		log.Complete(done.Number, done.Err)
	}
}

const builtSegmentBytes = 256 << 10

// A storeBuilder writes the data directory of server 1, each write in a batch of its own.
type storeBuilder struct {
	t         *testing.T
	settings  *Config // with the directory and its machine
	files     testFiles
	path      string
	directory *osfile.Directory // nil: it is closed
	disk      instantDisk
	log       *wal.Log
	initial   *raft.Configuration
	term      raft.Term
	entries   []raft.Entry
}

// buildStore begins a directory in term 1.
func buildStore(t *testing.T, initial *raft.Configuration) *storeBuilder {
	t.Helper()
	return emptyStore(t, inMemory(new(Config))).begin(initial)
}

// buildRealStore is buildStore on a real disk.
func buildRealStore(t *testing.T, initial *raft.Configuration) *storeBuilder {
	t.Helper()
	return emptyStore(t, onRealDisk(t, new(Config))).begin(initial)
}

func emptyStore(t *testing.T, settings *Config) *storeBuilder {
	return &storeBuilder{t: t, settings: settings, files: filesOf(settings), path: settings.Directory}
}

func (b *storeBuilder) begin(initial *raft.Configuration) *storeBuilder {
	b.t.Helper()
	b.initial = initial
	var err error
	b.directory, err = b.files.openLog(b.path)
	mustSucceed(b.t, err)
	b.log, _, err = wal.Open(wal.Options{SegmentBytes: builtSegmentBytes}, b.directory, b.disk.attach(b.directory))
	mustSucceed(b.t, err)
	b.t.Cleanup(b.close)
	return b.write(raft.Write{Kind: raft.WriteIdentity, Identity: identityOfServer1, Snapshot: &raft.Snapshot{Configuration: *initial}}).hardState(1, 0)
}

func (b *storeBuilder) write(w raft.Write) *storeBuilder {
	durable, _ := b.log.Durable()
	w.Number = durable + 1
	b.log.Write(&w)
	b.disk.drain(b.log)
	return b
}

func (b *storeBuilder) hardState(term raft.Term, commit raft.Index) *storeBuilder {
	b.term = term
	return b.write(raft.Write{Kind: raft.WriteHardState, HardState: raft.HardState{Term: term, Commit: commit}})
}

func (b *storeBuilder) add(entries ...raft.Entry) *storeBuilder {
	for i := range entries {
		entries[i].Index, entries[i].Term = raft.Index(len(b.entries)+1), b.term
		b.entries = append(b.entries, entries[i])
	}
	return b.write(raft.Write{Kind: raft.WriteEntries, Entries: entries})
}

// letters adds an entry of two bytes for each letter.
func (b *storeBuilder) letters(text string) *storeBuilder {
	var entries []raft.Entry
	for _, letter := range text {
		entries = append(entries, commandEntry(string(letter)))
	}
	return b.add(entries...)
}

func (b *storeBuilder) clusterVersion(version uint32) *storeBuilder {
	return b.add(raft.Entry{Data: applier.EncodeClusterVersion(version)})
}

func (b *storeBuilder) configure(c *raft.Configuration) *storeBuilder {
	return b.add(raft.Entry{Kind: raft.ConfigurationChange, Configuration: c})
}

// stateAt returns the state after an entry.
func (b *storeBuilder) stateAt(index raft.Index) *applier.State {
	state := applier.NewState(new(fixtures.Letters))
	for i := range b.entries[:index] {
		state.Apply(&b.entries[i])
	}
	return state
}

// snapshot replaces the entries up to an index, which must not change the configuration, by a snapshot.
func (b *storeBuilder) snapshot(index raft.Index) *storeBuilder {
	var taken raft.Snapshot
	b.log.TakeSnapshot(index, fixtures.SnapshotOf(b.stateAt(index)), &taken)
	taken.Term, taken.Configuration = b.entries[index-1].Term, *b.initial
	return b.write(raft.Write{Kind: raft.WriteSnapshot, Snapshot: &taken}).write(raft.Write{Kind: raft.WriteCompact, Index: index, Term: taken.Term})
}

// file puts a file beside those of the log, or in place of one.
func (b *storeBuilder) file(name string, content []byte) *storeBuilder {
	mustSucceed(b.t, b.files.write(filepath.Join(b.path, name), content))
	return b
}

// close ends the log with an end marker.
func (b *storeBuilder) close() {
	if b.directory == nil {
		return
	}
	b.log.WriteEndMarker()
	b.disk.drain(b.log)
	b.disk.Stop()
	mustSucceed(b.t, b.log.Cause(), b.directory.Close())
	b.directory = nil
}
