package server

import (
	"cmp"
	"errors"
	"fmt"
	"io"
	"math"
	"slices"

	"github.com/driftless-raft/driftless/internal/backupfile"
	"github.com/driftless-raft/driftless/internal/datadir"
	"github.com/driftless-raft/driftless/internal/datadir/osfile"
	"github.com/driftless-raft/driftless/internal/environment"
	"github.com/driftless-raft/driftless/internal/hosting"
	"github.com/driftless-raft/driftless/internal/protocol"
	"github.com/driftless-raft/driftless/raft"
	"github.com/driftless-raft/driftless/server/internal/applier"
	"github.com/driftless-raft/driftless/server/internal/divergence"
	"github.com/driftless-raft/driftless/server/internal/history"
	"github.com/driftless-raft/driftless/statemachine"
	"github.com/driftless-raft/driftless/storage/wal"
)

// RecoveredData describes what [ReadForRecovery] or [Recover] has found in the data directory of a stopped server.
// Check Damage and Warning before you trust the data, because neither of them makes those functions return an error.
type RecoveredData struct {
	// Identity is the cluster and the member that the directory belongs to.
	Identity raft.Identity
	// Term is the latest term that the server had stored.
	Term raft.Term
	// Snapshot is the index of the last entry that the directory's snapshot contains, or 0 if there is no snapshot.
	// Last is the index of the last entry in the log.
	Snapshot, Last raft.Index
	// LastTerm is the term of the entry at Last. Among several directories of one cluster, the most complete log is the
	// log with the highest LastTerm, and among those the log with the highest Last.
	LastTerm raft.Term
	// Committed is the index of the last entry that is certainly committed. Later entries may or may not have been
	// committed and acknowledged to clients, which only a majority of the servers could tell.
	Committed raft.Index
	// Applied is the index of the last entry that the recovered data includes. It equals Last, unless the next entry is
	// damaged or you have asked [Recover] to leave entries out.
	Applied raft.Index
	// AppliedTerm is the term of the entry at Applied.
	AppliedTerm raft.Term
	// Damage says why a part of the log can't be read, or is nil. The recovered data then consists of what was written
	// before the damage. If the newest intact snapshot may hold more than that, the recovered data is that snapshot
	// alone, and all the fields above are zero.
	Damage error
	// TornBytes is the number of unreadable bytes after the last entry. They come from a write that a crash has
	// interrupted, or from damage.
	TornBytes uint64
	// Warning says why the directory is known to be outdated, incomplete or wrong, or is nil. For example, its server
	// may have fallen behind, or may have been removed from the cluster.
	Warning error
}

// ErrNoLog means that a directory holds no log of a cluster member, for example because its server never bootstrapped
// or joined a cluster. The errors of [ReadForRecovery] and [Recover] wrap it.
var ErrNoLog = errors.New("the directory has no log of a cluster member")

// ReadForRecovery loads the data directory of a stopped server into a state machine, which must be in its initial
// state. It restores the directory's snapshot, and applies all later entries of the log, whether they were committed or
// not. It does not change the directory.
//
// This is the last resort when a majority of the servers is permanently lost. The result lacks any write that had not
// reached this server, and may include writes that were never acknowledged. See docs/recover/majority.md.
//
// If committed is not nil, ReadForRecovery calls it at the point where the state machine has applied the entries that
// are certainly committed, and no others yet. The state machine and committed are called in the caller's goroutine.
//
// ReadForRecovery returns an error if a server is still using the directory, and an error that wraps [ErrNoLog] if
// the directory holds no member's log. It salvages what it can from a damaged log, and reports the damage in
// [RecoveredData.Damage]. It rejects a directory that was written through package service, because a service wraps the
// commands of its state machine. For such a directory, see [Recover].
func ReadForRecovery(directory string, machine statemachine.Machine, committed func()) (*RecoveredData, error) {
	return (&Config{Directory: directory}).ReadForRecovery(machine, committed)
}

// ReadForRecovery is like the function [ReadForRecovery], and reads the directory [Config.Directory].
func (c *Config) ReadForRecovery(machine statemachine.Machine, committed func()) (*RecoveredData, error) {
	hosted := hosting.Describe(machine)
	if err := hosted.CheckForRecovery(); err != nil {
		return nil, fmt.Errorf("server: %w", err)
	}
	if committed == nil {
		committed = func() {}
	}
	return recovery{env: environment.Of(c), before: hosted.RecoverBefore}.read(c.Directory, hosted, committed)
}

// A recovery reads the data directory of a stopped server after its cluster has permanently lost its quorum.
//
// A running server can rely on its peers, so it applies only committed entries, and refuses to start with damage that
// it can't repair. A recovery has no peers, and the directory may hold the last copy of the data. So a recovery follows
// other rules:
//
//   - It never writes to the directory. Damage is only hidden from the log's reader, so a recovery can be repeated.
//   - It applies uncommitted entries too, because the lost servers may have committed and acknowledged them.
//   - It never skips an entry, so the result is always the state after some prefix of the log.
//   - If it can save any data, it reports what it can't vouch for in [RecoveredData], instead of failing.
//
// The indexes in [RecoveredData] divide the log as follows:
//
//	           Snapshot               Committed              Applied            Last
//	--------------+-----------------------+---------------------+-----------------+
//	  is loaded   |  certainly committed  |  perhaps committed  |  not applied    |
//	              |  and applied          |  and applied        |  (usually none) |
//
// If the log is damaged, the recovery uses the part before the damage, or else the newest intact snapshot alone if that
// may hold more.
type recovery struct {
	env      environment.Environment
	before   raft.Index // This entry and all later entries are left out, unless it is 0.
	backup   io.Writer  // If it is not nil, it receives a backup of the recovered data.
	contents backupfile.Contents
}

// read loads the directory at a path into a state machine, and writes the backup if the recovery has a writer.
func (r recovery) read(path string, hosted *hosting.Descriptor, committed func()) (*RecoveredData, error) {
	directory := datadir.At(r.env, path)
	files, err := datadir.ReadLog(r.env, path)
	if err != nil {
		return nil, fmt.Errorf("server: %s can't be read: %w", directory, err)
	}
	defer files.Close()                 //nolint:errcheck // nothing was written
	recorded := history.Read(directory) // Without a history file, there are merely fewer warnings.
	s, to := &RecoveredData{Warning: recordedWarning(directory, recorded)}, applier.NewState(hosted)
	if err := checkKind(hosted.Kind, directory); err != nil {
		return nil, err
	}
	lacksInitialState := false
	log, err := s.open(files)
	switch _, damaged := errors.AsType[*wal.DamageError](err); {
	case damaged:
		newest, err := loadNewest(files, to)
		if err != nil {
			return nil, fmt.Errorf("server: %w", err)
		}
		if newest == (wal.File{}) {
			return nil, fmt.Errorf("server: nothing in %s can be saved: %w, and there is no undamaged snapshot", directory, s.Damage)
		}
		if r.before != 0 {
			return nil, fmt.Errorf("server: entry %d can't be left out, because only a snapshot can be read: %w", r.before, s.Damage)
		}
		committed()
		size, _ := files.Size(newest) // The file has just been read successfully.
		snapshot := io.NewSectionReader(snapshotFile{files, newest}, 0, int64(size))
		if err := r.writeBackup(s, to.MachineVersion, snapshot, size, nil); err != nil {
			return nil, err
		}
	case err != nil:
		return nil, err
	default:
		var stored raft.Stored
		log.Stored(&stored)
		if _, err := checkUnmarkedLog(hosted, directory, log, &stored); err != nil {
			return nil, err
		}
		if recorded.Identity == stored.Identity && s.Damage == nil && recorded.Committed <= stored.Last {
			s.Committed = recorded.Committed
		}
		if err := s.readLog(log, to, r.before, committed); err != nil {
			return nil, fmt.Errorf("server: %s: %w", directory, err)
		}
		snapshot := applier.ReadSnapshot(log, &stored.Snapshot)
		if err := r.writeBackup(s, to.MachineVersion, snapshot, stored.Snapshot.Size, log); err != nil {
			return nil, err
		}
		if recorded.Identity.Cluster == s.Identity.Cluster {
			s.Warning = cmp.Or(s.Warning, warningOfEnd(recorded, s.Last))
		}
		lacksInitialState = stored.Snapshot.Index == 0 && hosted.Kind != hosting.Store
	}
	if marked, _ := directory.Read(datadir.Removed); s.Warning == nil && string(marked) == fmt.Sprint(s.Identity) {
		s.Warning = errors.New("its server was removed from the cluster, or replaced")
	}
	if s.Warning == nil && lacksInitialState {
		s.Warning = errNoSnapshot
	}
	if to.ClusterVersion > protocol.NewestFeatureLevel {
		return nil, fmt.Errorf("server: feature level %d is enabled in %s, and this program supports up "+
			"to %d: use a newer one",
			to.ClusterVersion, directory, protocol.NewestFeatureLevel)
	}
	return s, nil
}

// warningOfEnd returns a warning if a log that ends at the index last is known to lack committed entries, or nil.
func warningOfEnd(recorded *history.Contents, last raft.Index) error {
	if err := recorded.CheckEnd(last); err != nil {
		return err
	}
	if known := recorded.CommittedAtPeers(); known > last {
		return fmt.Errorf("it had fallen behind: other servers had committed entries up to %d, and its last is %d", known, last)
	}
	return nil
}

// errNoSnapshot is the warning about a log of 0.14.0 or earlier, which does not contain the state that it assumes.
var errNoSnapshot = errors.New("it has no snapshot, so any data that the state machine held before its first command is missing")

// recordedWarning returns a warning if the directory records that peers have found it to be an old copy, or to have
// different data. Otherwise it returns nil.
func recordedWarning(directory *datadir.Directory, recorded *history.Contents) error {
	if recorded.Refused {
		return fmt.Errorf("it is an old copy: %s", recorded.Refusal)
	}
	if frame, _ := directory.Read(datadir.Mismatch); divergence.DecodeFrame(frame) != nil {
		return errors.New("its data differed from that of a majority")
	}
	if recorded.Disputed != 0 {
		return fmt.Errorf("its data differed from another server's at index %d, and no majority has confirmed it", recorded.Disputed)
	}
	return nil
}

// open opens the log, and hides its first damaged part and everything after that part. It returns a [*wal.DamageError]
// if nothing usable is left, or if a newer snapshot may hold more than the remaining log.
func (s *RecoveredData) open(files *osfile.Reader) (*wal.Log, error) {
	tried := map[wal.DamageError]bool{}
	for {
		log, report, err := wal.Open(wal.Options{}, files, files)
		damage, is := errors.AsType[*wal.DamageError](err)
		if is && s.Damage == nil {
			s.Damage = fmt.Errorf("%v at offset %d: expected %s, found %s", damage.File, damage.Offset, damage.Expected, damage.Found)
		}
		if is && damage.File.Kind == wal.SegmentFile && !tried[*damage] {
			tried[*damage] = true
			files.Cut(damage.File, damage.Offset)
			if damage.Offset == 0 && damage.File.Number > 1 {
				// The segment is hidden completely. If it stayed as an empty file after a missing segment, it would
				// hide all earlier segments.
				files.Cut(wal.File{Kind: wal.SegmentFile, Number: damage.File.Number - 1}, math.MaxUint64)
			}
			continue
		}
		if err == nil && s.Damage != nil && slices.Contains(report.Removed, newestSnapshot(files)) && !logHasMore(log, files, report.Removed) {
			return nil, &wal.DamageError{}
		}
		if err == nil {
			s.TornBytes = report.TornBytes
		}
		if err == nil && s.Damage == nil {
			s.Warning = cmp.Or(s.Warning, checkNotShortened(files))
		}
		return log, err
	}
}

// newestSnapshot returns the file of the snapshot that was begun last, or the zero File.
func newestSnapshot(files *osfile.Reader) (newest wal.File) {
	found, _ := files.List() // The directory has been listed successfully before.
	for _, file := range found {
		if file.Kind == wal.SnapshotFile && file.Number >= newest.Number {
			newest = file
		}
	}
	return newest
}

// loadNewest loads the newest undamaged snapshot, and returns its file, or the zero File if there is no such snapshot.
// Any finished snapshot is safe to use, because snapshots contain only committed entries.
func loadNewest(files *osfile.Reader, to *applier.State) (wal.File, error) {
	found, _ := files.List() // The directory has been listed successfully before.
	slices.SortFunc(found, func(a, b wal.File) int { return cmp.Compare(b.Number, a.Number) })
	for _, file := range found {
		size, err := files.Size(file)
		if file.Kind != wal.SnapshotFile || err != nil {
			continue
		}
		if err := to.PrepareRecovery(true); err != nil {
			return wal.File{}, err
		}
		if to.Load(io.NewSectionReader(snapshotFile{files, file}, 0, int64(size))) == statemachine.Intact {
			return file, to.PrepareRecovery(true)
		}
	}
	return wal.File{}, nil
}

// A snapshotFile makes a snapshot's file readable as an [io.ReaderAt].
type snapshotFile struct {
	files *osfile.Reader
	file  wal.File
}

// ReadAt implements [io.ReaderAt].
func (f snapshotFile) ReadAt(into []byte, offset int64) (int, error) {
	return f.files.ReadAt(f.file, into, uint64(offset))
}

// readLog loads the log's snapshot, applies the later entries, and fills in the indexes. It stops at the end of the
// log, at the first damaged entry, or before the entry at the index before, unless that index is 0. It calls committed
// between the entries that are certainly committed and the rest.
func (s *RecoveredData) readLog(log *wal.Log, to *applier.State, before raft.Index, committed func()) error {
	var stored raft.Stored
	log.Stored(&stored)
	if stored.Identity == (raft.Identity{}) {
		return ErrNoLog
	}
	s.Identity, s.Term = stored.Identity, stored.HardState.Term
	committedUpTo, newest := certainlyCommitted(log, &stored)
	s.Snapshot, s.Last, s.Committed = stored.Snapshot.Index, stored.Last, max(s.Committed, committedUpTo)
	last := min(s.Last, before-1) // If before is 0, the subtraction wraps around to the highest index.
	to.Applied = s.Snapshot
	if last < s.Snapshot {
		return fmt.Errorf("entry %d can't be left out, because the snapshot has all up to %d", before, s.Snapshot)
	}
	if s.Warning == nil && newest.Find(stored.Identity.Self)&(newest.Voters|newest.Learners) == 0 {
		s.Warning = errors.New("its server was removed from the cluster, or had not caught up after joining")
	}
	s.LastTerm = stored.BaseTerm
	if term, _, _, holds := log.Header(stored.Last); holds {
		s.LastTerm = term
	}
	err := to.PrepareRecovery(stored.Snapshot.Size > 0)
	if err == nil && stored.Snapshot.Size > 0 {
		if err = to.LoadSnapshot(log, &stored.Snapshot); err == nil {
			err = to.PrepareRecovery(true)
		}
	}
	s.Applied, s.AppliedTerm = stored.Snapshot.Index, stored.Snapshot.Term
	if err != nil {
		return err
	}
	if err := s.applyUpTo(min(last, s.Committed), log, to); err != nil {
		return err
	}
	committed()
	if s.Applied < s.Committed {
		return nil
	}
	return s.applyUpTo(last, log, to)
}

// applyUpTo applies the entries up to last, and stops early at a damaged entry. If the state machine has a database, it
// then commits the database's transaction.
func (s *RecoveredData) applyUpTo(last raft.Index, log *wal.Log, to *applier.State) error {
	var entries [raft.MaxBatch]raft.Entry
	for s.Applied < last {
		count := log.Entries(s.Applied+1, last, chunkBytes, entries[:])
		if count == 0 {
			break
		}
		for i := range entries[:count] {
			if err := to.Recover(&entries[i]); err != nil {
				return err
			}
		}
		s.Applied, s.AppliedTerm = entries[count-1].Index, entries[count-1].Term
	}
	return to.CommitRecovered()
}

// certainlyCommitted returns the index of the last entry that is certainly committed, and the newest configuration. The
// index is at least the commit index that the server has stored. It is also at least the index of the second newest
// configuration, because a configuration is proposed only once the previous configuration is committed. A server that
// has been the only voter since its snapshot has committed its whole log.
func certainlyCommitted(log *wal.Log, stored *raft.Stored) (raft.Index, raft.Configuration) {
	newest, index := stored.Snapshot.Configuration, stored.Snapshot.ConfigurationIndex
	previous, onlyVoter := index, isOnlyVoter(&newest, stored.Identity.Self)
	for i := stored.Snapshot.Index + 1; i <= stored.Last; i++ {
		var c raft.Configuration
		if log.Configuration(i, &c) {
			previous, index, newest = index, i, c
			onlyVoter = onlyVoter && isOnlyVoter(&c, stored.Identity.Self)
		}
	}
	if onlyVoter {
		return stored.Last, newest
	}
	return min(stored.Last, max(stored.Snapshot.Index, stored.Base, stored.HardState.Commit, previous)), newest
}

// isOnlyVoter reports whether a server is the only voter of a configuration that is not joint.
func isOnlyVoter(c *raft.Configuration, self raft.Member) bool {
	return c.Outgoing == 0 && c.Voters != 0 && c.Voters == c.Find(self)
}
