package server

import (
	"errors"
	"fmt"
	"io/fs"
	"slices"
	"time"

	"github.com/driftless-raft/driftless/internal/datadir"
	"github.com/driftless-raft/driftless/raft"
	"github.com/driftless-raft/driftless/storage/wal"
)

const (
	// generationInterval is the shortest time between two generations of the directory. Copies that were taken before a
	// generation began can be told from the present state.
	generationInterval = 10 * time.Second
	// reportInterval is the shortest time between two reports to peers of what is durable here. They remember it, but do
	// not store it at once.
	reportInterval = time.Second
)

// ErrDirectoryRemoved says that a server's data directory was removed or emptied while it ran, so that nothing it writes will be
// there after a restart.
var ErrDirectoryRemoved = errors.New("the data directory of this server was removed")

// A historySchedule says when the data directory's generation (its version number: see package oldcopy) was last
// advanced, and when the durable index was last reported.
type historySchedule struct {
	advancedFor logEnd // the log when the generation began
	advancedAt  time.Time
	reported    raft.Index // the durable index that peers were last told
	reportedAt  time.Time
}

// A logEnd tells whether a log has changed.
type logEnd struct {
	term      raft.Term
	last      raft.Index
	committed bool // the last entry: the history must name it, even if nothing more is written
}

func (m *mainLoop) logEnd() logEnd {
	n := m.driver.Node()
	return logEnd{n.Term(), n.Last(), m.durableCommit() == n.Last()}
}

// A historyWritten is the result of writing a new generation.
type historyWritten struct{ err error }

// durableCommit returns the last committed entry that is durable here.
func (m *mainLoop) durableCommit() raft.Index {
	n := m.driver.Node()
	return min(n.Durable(), n.Commit())
}

// updateHistory starts the next generation, and tells peers what is durable here, if anything has changed and it is time.
func (m *mainLoop) updateHistory() {
	raiseTo(&m.history.committed, uint64(m.durableCommit()))
	if m.durableCommit() > m.historySchedule.reported && m.now.Sub(m.historySchedule.reportedAt) >= reportInterval {
		m.historySchedule.reported, m.historySchedule.reportedAt = m.durableCommit(), m.now
		m.sendPeerInfo()
	}
	now := m.logEnd()
	if now == m.historySchedule.advancedFor || m.now.Sub(m.historySchedule.advancedAt) < generationInterval {
		return
	}
	m.historySchedule.advancedFor, m.historySchedule.advancedAt = now, m.now
	m.background.tasks.Go(func() { // the disk may be slow
		err := checkNotEmptied(m.directory)
		if err == nil {
			err = m.history.advance()
		}
		if err == nil && lacksSegments(m.directory) { // to stop would lose them for good, perhaps on all servers
			m.config.Logger.Error("the files of the log were removed", "directory", m.config.Directory)
		}
		_ = m.background.events.push(event{history: &historyWritten{err}}) // it fails only when the server ends
	})
}

// checkNotEmptied returns an error if a directory is there without its log. A path that leads nowhere proves nothing: the
// directory may have been renamed, or the program may have changed its working directory.
func checkNotEmptied(directory *datadir.Directory) error {
	_, err := directory.Stat(wal.File{Kind: wal.IdentityFile}.String())
	if _, unreachable := directory.Stat(""); unreachable == nil && errors.Is(err, fs.ErrNotExist) {
		return err
	}
	return nil
}

// lacksSegments reports whether a directory can be listed, and has no segment of a log.
func lacksSegments(directory *datadir.Directory) bool {
	entries, err := directory.List()
	return err == nil && !slices.ContainsFunc(entries, func(entry fs.DirEntry) bool {
		file, is := wal.ParseFile(entry.Name())
		return is && file.Kind == wal.SegmentFile
	})
}

// handleHistoryWritten takes in the result of updateHistory.
func (m *mainLoop) handleHistoryWritten(r *historyWritten) {
	switch {
	case r.err == nil:
		m.sendPeerInfo()
	case errors.Is(r.err, fs.ErrNotExist): // the log continues in files that have no names
		m.oldCopyCheck.removed = fmt.Errorf("server: %w: %w", ErrDirectoryRemoved, r.err)
	default: // try again even if nothing more is written, or the file would never name the last entries
		m.historySchedule.advancedFor = logEnd{}
	}
}

// timeUntilHistoryUpdate returns how long updateHistory has nothing to do.
func (m *mainLoop) timeUntilHistoryUpdate() time.Duration {
	wait := time.Hour
	if m.durableCommit() > m.historySchedule.reported {
		wait = max(0, reportInterval-time.Since(m.historySchedule.reportedAt))
	}
	if m.historySchedule.advancedFor != m.logEnd() {
		wait = min(wait, max(0, generationInterval-time.Since(m.historySchedule.advancedAt)))
	}
	return wait
}
