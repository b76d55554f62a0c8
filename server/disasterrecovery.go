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
	"github.com/driftless-raft/driftless/internal/environment"
	"github.com/driftless-raft/driftless/internal/hosting"
	"github.com/driftless-raft/driftless/internal/protocol"
	"github.com/driftless-raft/driftless/raft"
	"github.com/driftless-raft/driftless/server/internal/applier"
	"github.com/driftless-raft/driftless/server/internal/divergence"
	"github.com/driftless-raft/driftless/server/internal/history"
	"github.com/driftless-raft/driftless/statemachine"
	"github.com/driftless-raft/driftless/storage/wal"
	"github.com/driftless-raft/driftless/storage/wal/osfile"
)

// RecoveredData describes what a stopped server has left in its directory.
type RecoveredData struct {
	Identity raft.Identity // of the server
	Term     raft.Term
	// Snapshot is the last entry that the snapshot contains, and Last the last one of the log.
	Snapshot, Last raft.Index
	LastTerm       raft.Term // of the entry at Last. The most complete log is the one with the highest LastTerm, and then Last
	// Committed is the last entry that is certainly committed. Later ones may be committed and
	// acknowledged or not: only a majority of the servers could tell.
	Committed raft.Index
	// Applied is the last entry that the machine has applied: Last, unless the next one is damaged.
	Applied     raft.Index
	AppliedTerm raft.Term // of that entry
	// Damage is why a part of the log can't be read, or nil. The machine then has what was written before the
	// damage. If the newest snapshot may have more, the machine has that, and all of the above is zero.
	Damage error
	// TornBytes is how much follows the last entry and can't be read: a write that a crash has interrupted, or damage.
	TornBytes uint64
	// Warning is why the directory is known to be outdated, incomplete or wrong, or nil.
	Warning error
}

// ErrNoStore says that a directory has no log of a cluster's member.
var ErrNoStore = errors.New("the directory has no log of a cluster member")

// ReadForRecovery applies to a machine, which must be in its first state, everything that the directory of a stopped server
// holds, whether it was committed or not. It does not change the directory. It is the last resort when a majority of the
// servers is lost for good. The function, unless nil, is called when the machine has applied what is certainly committed, and nothing
// else yet.
//
// It refuses a directory of package service, which wraps the commands of its machine: see [Recover].
func ReadForRecovery(directory string, machine statemachine.Machine, committed func()) (*RecoveredData, error) {
	return (&Config{Directory: directory}).ReadForRecovery(machine, committed)
}

// ReadForRecovery is the function [ReadForRecovery] for this configuration's directory.
func (c *Config) ReadForRecovery(machine statemachine.Machine, committed func()) (*RecoveredData, error) {
	hosted := hosting.Describe(machine)
	if err := hosted.CheckForRecovery(); err != nil {
		return nil, fmt.Errorf("server: %w", err)
	}
	return recovery{env: environment.Of(c)}.read(c.Directory, hosted, committed)
}

// A recovery reads directories in an environment.
type recovery struct {
	env      environment.Environment
	before   raft.Index // the first entry to leave out, or 0
	backup   io.Writer  // or nil
	contents backupfile.Contents
}

func (r recovery) read(path string, hosted *hosting.Descriptor, committed func()) (*RecoveredData, error) {
	directory := datadir.At(r.env, path)
	files, err := datadir.ReadLog(r.env, path)
	if err != nil {
		return nil, fmt.Errorf("server: %s can't be read: %w", directory, err)
	}
	defer files.Close() //nolint:errcheck // nothing was written
	if committed == nil {
		committed = func() {}
	}
	recorded := history.Read(directory) // without it there is less to warn of
	s, to := &RecoveredData{Warning: recordedWarning(directory, recorded)}, applier.NewState(hosted)
	if err := checkKind(hosted.Kind, directory); err != nil {
		return nil, err
	}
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
		size, _ := files.Size(newest) // It has just been read.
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
		if s.Warning == nil && recorded.Identity.Cluster == s.Identity.Cluster {
			s.Warning = recorded.CheckEnd(s.Last)
		}
		if known := recorded.CommittedAtPeers(); s.Warning == nil && recorded.Identity.Cluster == s.Identity.Cluster && known > s.Last {
			s.Warning = fmt.Errorf("it had fallen behind: other servers had committed entries up to %d, and its last is %d", known, s.Last)
		}
	}
	if marked, _ := directory.Read(datadir.Removed); s.Warning == nil && string(marked) == fmt.Sprint(s.Identity) {
		s.Warning = errors.New("its server was removed from the cluster, or replaced")
	}
	if to.ClusterVersion > protocol.NewestFeatureLevel {
		return nil, fmt.Errorf("server: feature level %d is enabled in %s, and this program supports up "+
			"to %d: use a newer one",
			to.ClusterVersion, directory, protocol.NewestFeatureLevel)
	}
	return s, nil
}

// recordedWarning returns what other servers have found against a directory.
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

// open opens the log, without the parts that are damaged and later. It returns a *wal.DamageError if nothing is left, or
// a newer snapshot may have more.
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
				// Left as an empty file after a missing one, it would hide all earlier segments.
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
	found, _ := files.List() // listing has succeeded before
	for _, file := range found {
		if file.Kind == wal.SnapshotFile && file.Number >= newest.Number {
			newest = file
		}
	}
	return newest
}

// loadNewest loads the newest undamaged snapshot, and returns its file or the zero File. All finished snapshots are of committed entries.
func loadNewest(files *osfile.Reader, to *applier.State) (wal.File, error) {
	found, _ := files.List() // listing has succeeded before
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

// A snapshotFile is a file as an [io.ReaderAt].
type snapshotFile struct {
	files *osfile.Reader
	file  wal.File
}

// ReadAt implements [io.ReaderAt].
func (f snapshotFile) ReadAt(into []byte, offset int64) (int, error) {
	return f.files.ReadAt(f.file, into, uint64(offset))
}

// readLog applies the log up to its end, or to the first damaged entry, or to the given one unless that is 0.
func (s *RecoveredData) readLog(log *wal.Log, to *applier.State, before raft.Index, committed func()) error {
	var stored raft.Stored
	log.Stored(&stored)
	if stored.Identity == (raft.Identity{}) {
		return ErrNoStore
	}
	s.Identity, s.Term = stored.Identity, stored.HardState.Term
	committedUpTo, newest := certainlyCommitted(log, &stored)
	s.Snapshot, s.Last, s.Committed = stored.Snapshot.Index, stored.Last, max(s.Committed, committedUpTo)
	last := min(s.Last, before-1) // 0 becomes the highest index.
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

// applyUpTo applies entries until one is damaged, and commits them.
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

// certainlyCommitted returns the last entry that is certainly committed. That is as far as the server has noted it, and
// at least the configuration before the newest, since a configuration is proposed only when the previous one is
// committed. A server that is the only voter has committed all that it has. It also returns the newest configuration.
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

// isOnlyVoter reports whether a server is the only voter.
func isOnlyVoter(c *raft.Configuration, self raft.Member) bool {
	return c.Outgoing == 0 && c.Voters != 0 && c.Voters == c.Find(self)
}
