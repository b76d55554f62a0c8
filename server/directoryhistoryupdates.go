package server

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"time"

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

// A generationSchedule says when the data directory's generation (see package oldcopy) was last advanced, and when
// the durable index was last reported.
type generationSchedule struct {
	advancedFor logEnd // the log when the generation began
	advancedAt  time.Time
	reported    raft.Index // the durable index that peers were last told
	reportedAt  time.Time
}

// A logEnd tells whether a log has changed.
type logEnd struct {
	term raft.Term
	last raft.Index
}

// A generationWritten is the result of writing a new generation.
type generationWritten struct{ err error }

// durableCommit returns the last committed entry that is durable here.
func (m *mainLoop) durableCommit() raft.Index {
	n := m.driver.Node()
	return min(n.Durable(), n.Commit())
}

// advanceGeneration starts the next generation, and tells peers what is durable here, if anything has changed and it is time.
func (m *mainLoop) advanceGeneration() {
	n := m.driver.Node()
	if m.durableCommit() > m.generation.reported && m.now.Sub(m.generation.reportedAt) >= reportInterval {
		m.generation.reported, m.generation.reportedAt = m.durableCommit(), m.now
		m.sendPeerInfo()
	}
	now := logEnd{n.Term(), n.Last()}
	if now == m.generation.advancedFor || m.now.Sub(m.generation.advancedAt) < generationInterval {
		return
	}
	m.generation.advancedFor, m.generation.advancedAt = now, m.now
	m.background.tasks.Go(func() { // the disk may be slow
		err := checkNotEmptied(m.config.Directory)
		if err == nil {
			err = m.history.advance()
		}
		if err == nil && lacksSegments(m.config.Directory) { // to stop would lose them for good, perhaps on all servers
			m.config.Logger.Error("the files of the log were removed", "directory", m.config.Directory)
		}
		_ = m.background.events.push(event{generation: &generationWritten{err}}) // it fails only when the server ends
	})
}

// checkNotEmptied returns an error if a directory is there without its log. A path that leads nowhere proves nothing: the
// directory may have been renamed, or the program may have changed its working directory.
func checkNotEmptied(directory string) error {
	_, err := os.Stat(filepath.Join(directory, wal.File{Kind: wal.IdentityFile}.String()))
	if _, unreachable := os.Stat(directory); unreachable == nil && errors.Is(err, fs.ErrNotExist) {
		return err
	}
	return nil
}

// lacksSegments reports whether a directory can be listed, and has no segment of a log.
func lacksSegments(directory string) bool {
	entries, err := os.ReadDir(directory)
	return err == nil && !slices.ContainsFunc(entries, func(entry fs.DirEntry) bool {
		file, is := wal.ParseFile(entry.Name())
		return is && file.Kind == wal.SegmentFile
	})
}

// generationAdvanced takes in the result of advanceGeneration.
func (m *mainLoop) generationAdvanced(r *generationWritten) {
	switch {
	case r.err == nil:
		m.sendPeerInfo()
	case errors.Is(r.err, fs.ErrNotExist): // the log continues in files that have no names
		m.oldCopyCheck.removed = fmt.Errorf("server: %w: %w", ErrDirectoryRemoved, r.err)
	}
}

// generationPause returns how long advanceGeneration has nothing to do.
func (m *mainLoop) generationPause() time.Duration {
	pause, n := time.Hour, m.driver.Node()
	if m.durableCommit() > m.generation.reported {
		pause = max(0, reportInterval-time.Since(m.generation.reportedAt))
	}
	if m.generation.advancedFor != (logEnd{n.Term(), n.Last()}) {
		pause = min(pause, max(0, generationInterval-time.Since(m.generation.advancedAt)))
	}
	return pause
}
