package server

import (
	"errors"
	"io"
	"io/fs"
	"log/slog"
	"math"
	"sync"
	"sync/atomic"
	"time"

	"github.com/driftless-raft/driftless/internal/datadir"
	"github.com/driftless-raft/driftless/internal/environment"
	"github.com/driftless-raft/driftless/internal/problems"
	"github.com/driftless-raft/driftless/internal/recording"
	"github.com/driftless-raft/driftless/internal/trace"
	"github.com/driftless-raft/driftless/raft"
)

// A flightRecorder writes every input of the core to journal files, so that an incident can be examined afterwards. The
// core is deterministic, so `driftless replay` reproduces its behaviour by giving the same inputs to a new core.
//
// The recorder is on by default, so it must never harm the server that it observes:
//
//   - It blocks the main loop only when the server starts or stops, because other goroutines write the files. If the
//     disk is too slow or fails, the recorder drops what does not fit, and starts another file later.
//   - Each file begins with the state of the core, so a file can be replayed even if earlier files are gone.
//   - All files together take about maxBytes at most, and much less while the log needs the space.
//
// The oldest journals are removed first, but the journals around an incident are kept for longer:
//
//	journal-7                  is removed when newer journals need its space
//	journal-8 + incident-8     the empty second file marks the journal, which is then renamed instead
//	incident-8                 is removed when newer incidents need its space
type flightRecorder struct {
	directory *datadir.Directory
	maxBytes  int64 // This limits all files together, including the summaries.
	version   string
	logger    *slog.Logger

	node     *raft.Node
	journal  *trace.Journal
	output   *journalWriter // It is nil while no file is being written.
	writers  sync.WaitGroup // These goroutines write, mark and remove files.
	problems *problems.List
	lowSpace atomic.Bool // The log needs the space that older files take.
	number   uint64      // This is the number of the current file.
	kept     uint64      // This is the number of the newest file that is marked for an incident.
	retryAt  time.Time   // After a failure, no new file is started before this time.
	flushed  time.Time
}

const (
	// Each share is a divisor of maxBytes. The newest journals get all the space that summaries and incidents don't
	// use.
	summaryShare  = 16
	incidentShare = 4
	lowSpaceShare = 64 // This share stays on a full disk, to show how the disk became full.

	journalRetry    = time.Second
	journalFlush    = time.Second // A record is buffered for about this long before it is written.
	maxQueuedBlocks = 64
)

// fileBytes returns the size at which a journal file ends. Files are small, so that the files around many incidents can
// be kept.
func (r *flightRecorder) fileBytes() int64 { return max(r.maxBytes/256, min(r.maxBytes/8, 256<<10)) }

func (r *flightRecorder) series(prefix string) recording.Series {
	return recording.Series{Directory: r.directory, Prefix: prefix}
}

// keepForIncident marks the current journal and the journal before it, so that they outlive the other journals.
func (r *flightRecorder) keepForIncident() {
	for number := max(r.kept+1, r.number-1); number <= r.number; number++ {
		r.writers.Go(func() {
			if name := r.series(datadir.IncidentPrefix).Name(number); !r.exists(name) {
				if mark, err := r.directory.Create(name); err == nil {
					_ = mark.Close()
				}
			}
		})
	}
	r.kept = r.number
}

func (r *flightRecorder) exists(name string) bool {
	_, err := r.directory.Stat(name)
	return err == nil
}

// start begins the first journal of a node that has just started. Its number follows those of the existing journals.
func (r *flightRecorder) start(n *raft.Node) {
	r.node = n
	if files := r.files(); len(files) > 0 {
		r.number = files[len(files)-1]
	}
	r.rotate((*trace.Journal).Begin)
}

// Stepped implements [raft.Observer].
func (r *flightRecorder) Stepped(now raft.Instant, in *raft.Input, out *raft.Effects) {
	if r.output != nil {
		r.journal.Stepped(r.node, now, in, out)
		if !r.output.full() {
			return
		}
	}
	r.rotate((*trace.Journal).Continue) // The new file begins with the node's state after this step.
}

// flush passes the buffered records to the file, at most once per journalFlush. If that fails, it gives up the file.
func (r *flightRecorder) flush(now time.Time) {
	if r.output == nil || now.Sub(r.flushed) < journalFlush {
		return
	}
	r.flushed = now
	if err := r.journal.Flush(); err != nil {
		r.output.close()
		r.output, r.retryAt = nil, now.Add(journalRetry)
	}
}

// rotate ends the current file and starts a new file, unless a recent failure makes it wait. The function begin writes
// the node's current state into the new file, and records whether the node has just started.
func (r *flightRecorder) rotate(begin func(*trace.Journal, *raft.Node)) {
	r.end()
	if time.Now().Before(r.retryAt) {
		return
	}
	r.number++
	r.output = &journalWriter{blocks: make(chan []byte, maxQueuedBlocks), maxBytes: r.fileBytes()}
	s, number := r.output, r.number
	r.writers.Go(func() { r.write(s, number) })
	r.journal = trace.NewJournal(r.output, r.version)
	begin(r.journal, r.node)
}

// write runs in its own goroutine, and saves the blocks of a journalWriter. If that fails, it marks the journalWriter
// as failed and reports a problem.
func (r *flightRecorder) write(s *journalWriter, number uint64) {
	err := r.save(s, number)
	if err == nil {
		return
	}
	s.failed.Store(true)
	if r.size(number) == 0 {
		_ = r.directory.Remove(r.name(number)) // Empty files would push out files with useful contents.
	}
	r.problems.Set(problems.NoRecording, "", withoutPath(err))
}

// withoutPath removes the journal's name from an error. Each attempt uses a new name, which would make the same problem
// look like a new problem.
func withoutPath(err error) error {
	if failed, is := errors.AsType[*fs.PathError](err); is {
		return failed.Err
	}
	return err
}

// save creates the journal file with the given number, and writes blocks to it until the journalWriter is closed.
func (r *flightRecorder) save(s *journalWriter, number uint64) error {
	file, err := r.create(number)
	if err != nil {
		return err
	}
	defer file.Close() //nolint:errcheck // a journal may lack its end
	for block := range s.blocks {
		if _, err := file.Write(block); err != nil {
			return err
		}
		r.problems.Clear(problems.NoRecording, "")
	}
	return nil
}

// create removes old files to make room, and then creates the journal file with the given number.
func (r *flightRecorder) create(number uint64) (io.WriteCloser, error) {
	r.trim(number)
	return r.directory.Create(r.name(number))
}

// setLowSpace records whether the log needs the recorder's space. While it does, only the latest files are kept.
func (r *flightRecorder) setLowSpace(low bool) {
	if r.lowSpace.Swap(low) != low && low {
		present := r.number
		r.writers.Go(func() { r.trim(present) })
	}
}

// trim removes the oldest files before the given number, until the rest fit into their share of the space. A journal
// that is marked for an incident is renamed instead, and then counts towards the share of the incidents.
func (r *flightRecorder) trim(number uint64) {
	incidents, room, incidentRoom := r.series(datadir.IncidentPrefix), r.maxBytes-r.fileBytes(), r.maxBytes/incidentShare
	_, ofSummaries := r.series(datadir.SummaryPrefix).Fit(math.MaxUint64, r.maxBytes)
	_, ofIncidents := incidents.Fit(number, incidentRoom)
	room -= ofSummaries + ofIncidents
	if r.lowSpace.Load() {
		room, incidentRoom = r.maxBytes/lowSpaceShare, r.maxBytes/lowSpaceShare
	}
	excess, _ := r.series(datadir.JournalPrefix).Fit(number, room)
	for _, old := range excess {
		if kept := incidents.Name(old); r.exists(kept) && r.directory.Rename(r.name(old), kept) == nil {
			continue
		}
		if err := r.directory.Remove(r.name(old)); err != nil {
			r.logger.Warn("an old file of the flight recorder can't be deleted", "error", err)
		}
	}
	incidents.Trim(number, incidentRoom)
}

// size returns the size of a journal file, or 0 if the file does not exist.
func (r *flightRecorder) size(number uint64) int64 {
	return r.series(datadir.JournalPrefix).Size(number)
}

// end ends the current file. It does not wait for the file's last blocks to be written.
func (r *flightRecorder) end() {
	if r.output != nil {
		_ = r.journal.Close() // Readers tolerate a journal that lacks its end.
		r.output.close()
		r.output = nil
	}
}

func (r *flightRecorder) name(number uint64) string {
	return r.series(datadir.JournalPrefix).Name(number)
}

// files returns the numbers of the existing journal files, the oldest first.
func (r *flightRecorder) files() []uint64 { return r.series(datadir.JournalPrefix).Numbers() }

// Journals returns the paths of the flight recorder's journals in a server's data directory, the oldest first. A
// journal records the inputs of the server's Raft core: see [Config.JournalBytes]. Read the journals with
// [trace.Merge].
//
// The server may be running, in which case the newest journal lacks about the last second. Journals omits empty files,
// which a crash can leave behind, and the older journals that are kept for incidents. It returns nil if the directory
// has no journals or can't be read.
func Journals(directory string) []string {
	r := flightRecorder{directory: datadir.At(environment.Environment{}, directory)}
	var paths []string
	for _, number := range r.files() {
		if r.size(number) > 0 {
			paths = append(paths, r.directory.Path(r.name(number)))
		}
	}
	return paths
}

var errJournalWrite = errors.New("the disk is too slow for the journal, or full")

// A journalWriter passes the blocks of one journal from the main loop to the goroutine that writes the journal's file.
type journalWriter struct {
	blocks   chan []byte
	failed   atomic.Bool // The file could not be created or written.
	written  int64
	maxBytes int64
}

// Write implements [io.Writer]. It never blocks, and returns an error instead if the queue is full.
func (s *journalWriter) Write(p []byte) (int, error) {
	if s.failed.Load() {
		return 0, errJournalWrite
	}
	select {
	case s.blocks <- append([]byte(nil), p...):
		s.written += int64(len(p))
		return len(p), nil
	default:
		return 0, errJournalWrite
	}
}

func (s *journalWriter) full() bool { return s.written >= s.maxBytes }

// close lets the writing goroutine end once it has written all queued blocks.
func (s *journalWriter) close() { close(s.blocks) }
