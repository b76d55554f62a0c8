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
	"github.com/driftless-raft/driftless/raft"
	"github.com/driftless-raft/driftless/trace"
)

// A flightRecorder writes every input of the core to journal files, of which the newest are kept.
// `driftless replay` gives the inputs to a core again. The recorder never blocks the server: if the disk is too slow, it
// drops what does not fit and starts another file.
type flightRecorder struct {
	directory *datadir.Directory
	maxBytes  int64 // of all files together
	version   string
	logger    *slog.Logger

	node     *raft.Node
	journal  *trace.Journal
	output   *journalWriter
	writers  sync.WaitGroup // the goroutines of journalWriters
	problems *problems.List
	lowSpace atomic.Bool // the log needs the space of earlier files
	number   uint64
	kept     uint64    // the newest file that is marked for an incident
	retryAt  time.Time // no other file before, after a failure
	flushed  time.Time
}

const (
	// These are shares of maxBytes. The newest journals get all that the others don't use.
	summaryShare  = 16
	incidentShare = 4
	lowSpaceShare = 64 // stays on a full disk, to show how that came about

	journalRetry    = time.Second
	journalFlush    = time.Second // the longest time until a record is in its file
	maxQueuedBlocks = 64
)

// fileBytes is small, so that the files around many incidents can be kept.
func (r *flightRecorder) fileBytes() int64 { return max(r.maxBytes/256, min(r.maxBytes/8, 256<<10)) }

func (r *flightRecorder) series(prefix string) recording.Series {
	return recording.Series{Directory: r.directory, Prefix: prefix}
}

// keepForIncident has the present file and the one before outlive the others.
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

// start starts the first file, when the node starts.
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
	r.rotate((*trace.Journal).Continue) // with the node as it is after this step
}

// flush writes out buffered records, at most once every journalFlush.
func (r *flightRecorder) flush() {
	if r.output == nil {
		return
	}
	if now := time.Now(); now.Sub(r.flushed) >= journalFlush {
		r.flushed = now
		if err := r.journal.Flush(); err != nil {
			r.output.close()
			r.output, r.retryAt = nil, now.Add(journalRetry)
		}
	}
}

// rotate ends the present file, and starts another one with the node's present state. begin says whether the node has
// just started.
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

// write writes a journalWriter to its file, and marks the journalWriter as failed if it can't.
func (r *flightRecorder) write(s *journalWriter, number uint64) {
	err := r.save(s, number)
	if err == nil {
		return
	}
	s.failed.Store(true)
	if r.size(number) == 0 {
		_ = r.directory.Remove(r.name(number)) // empty files would replace others
	}
	r.problems.Set(problems.NoRecording, "", withoutPath(err))
}

// withoutPath leaves out the name of a journal, which is another one at each try.
func withoutPath(err error) error {
	if failed, is := errors.AsType[*fs.PathError](err); is {
		return failed.Err
	}
	return err
}

// save writes blocks to a file of its own until the journalWriter is closed.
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

// create creates a file, and removes old ones.
func (r *flightRecorder) create(number uint64) (io.WriteCloser, error) {
	r.trim(number)
	return r.directory.Create(r.name(number))
}

// setLowSpace removes all but the latest files for the log, until there is space again.
func (r *flightRecorder) setLowSpace(low bool) {
	if r.lowSpace.Swap(low) != low && low {
		present := r.number
		r.writers.Go(func() { r.trim(present) })
	}
}

// trim removes files before the given one that are too old or too many.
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
			r.logger.Warn("an old journal remains", "error", err)
		}
	}
	incidents.Trim(number, incidentRoom)
}

// size returns a file's size, or 0 if there is none.
func (r *flightRecorder) size(number uint64) int64 {
	return r.series(datadir.JournalPrefix).Size(number)
}

// end ends the present file. Its last blocks may be written later.
func (r *flightRecorder) end() {
	if r.output != nil {
		_ = r.journal.Close() // a journal may lack its end
		r.output.close()
		r.output = nil
	}
}

func (r *flightRecorder) name(number uint64) string {
	return r.series(datadir.JournalPrefix).Name(number)
}

// files returns the numbers of the existing files, the oldest first.
func (r *flightRecorder) files() []uint64 { return r.series(datadir.JournalPrefix).Numbers() }

// Journals returns the files of the flight recorder in a server's directory, the oldest first. The newest lacks about
// the last second. Empty files, which a crash can leave, are omitted.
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

// A journalWriter passes blocks to a goroutine that creates a journal file and writes them.
type journalWriter struct {
	blocks   chan []byte
	failed   atomic.Bool // the file could not be created or written
	written  int64
	maxBytes int64
}

// Write implements [io.Writer]. It never blocks.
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

// close has the goroutine end once it has written all blocks.
func (s *journalWriter) close() { close(s.blocks) }
