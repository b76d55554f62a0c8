package admin

import (
	"archive/tar"
	"fmt"
	"io"
	"net/http"
	"os"
	"path/filepath"
	"time"

	"github.com/driftless-raft/driftless/internal/datadir"
	"github.com/driftless-raft/driftless/internal/environment"
	"github.com/driftless-raft/driftless/internal/recording"
	"github.com/driftless-raft/driftless/internal/trace"
	"github.com/driftless-raft/driftless/raft"
	"github.com/driftless-raft/driftless/server"
)

// flightRecorder responds with a tar archive of all journals, and on request of its other files.
func (a *Admin) flightRecorder(w http.ResponseWriter, r *http.Request) {
	files := server.Journals(a.config.Directory)
	if len(files) == 0 {
		respond(w, http.StatusNotFound, "this server's flight recorder is off\n")
		return
	}
	w.Header().Set("Content-Type", "application/x-tar")
	w.Header().Set("Content-Disposition", fmt.Sprintf(`attachment; filename="flight-recorder-%s.tar"`, time.Now().UTC().Format("20060102-150405")))
	directory := datadir.At(environment.Environment{}, a.config.Directory)
	for _, prefix := range []string{datadir.IncidentPrefix, datadir.SummaryPrefix} {
		series := recording.Series{Directory: directory, Prefix: prefix}
		for _, number := range series.Numbers() {
			if r.URL.Query().Has("summaries") {
				files = append(files, directory.Path(series.Name(number)))
			}
		}
	}
	archive := tar.NewWriter(w)
	for _, path := range files {
		if err := addToArchive(archive, path); err != nil {
			a.config.Logger.Warn("a download of the flight recorder is incomplete", "error", err)
			panic(http.ErrAbortHandler) // the download must fail: tar accepts an archive that ends after any file
		}
	}
	_ = archive.Close() // it fails only if the client is gone
}

// addToArchive adds a file at its present size: the newest one still grows.
func addToArchive(archive *tar.Writer, path string) error {
	file, err := os.Open(path)
	if os.IsNotExist(err) {
		return nil // the oldest file is deleted when a new one starts
	}
	if err != nil {
		return err
	}
	defer file.Close() //nolint:errcheck // it was only read
	info, err := file.Stat()
	if err != nil {
		return err
	}
	if err := archive.WriteHeader(&tar.Header{Name: filepath.Base(path), Mode: 0o600, Size: info.Size(), ModTime: info.ModTime()}); err != nil {
		return err
	}
	_, err = io.CopyN(archive, file, info.Size())
	return err
}

// recordingEventsMax limits the number of events, so that the page opens quickly.
const recordingEventsMax = 5000

// recording responds with the flight recorder's newest events as a trace. To be quick, it replays only the newest two
// files.
func (a *Admin) recording(w http.ResponseWriter, _ *http.Request) {
	files := server.Journals(a.config.Directory)
	if len(files) == 0 {
		respond(w, http.StatusNotFound, "this server's flight recorder is off\n")
		return
	}
	a.replaying.Lock() // one at a time: it takes a processor for a while
	defer a.replaying.Unlock()
	newest := &traceTail{limit: recordingEventsMax}
	if _, err := trace.Merge(files[max(0, len(files)-2):], newest.add); err != nil {
		respond(w, http.StatusInternalServerError, "the flight recorder can't be replayed: "+err.Error()+"\n")
		return
	}
	w.Header().Set("Content-Type", "application/x-ndjson")
	w.Header().Set("Cache-Control", "no-store")
	lines := trace.NewLines(w, trace.Heading{Core: raft.Fingerprint, Tool: a.config.Version, Title: "The latest steps"})
	for _, e := range newest.events() {
		lines.WriteEvent(e)
	}
	_ = lines.Close() // it fails only if the client is gone
}

// A traceTail keeps the newest events of one server's trace, and the server's state before them.
type traceTail struct {
	limit     int
	describer trace.Describer
	kept      []*trace.Event
	state     *trace.State
}

func (t *traceTail) add(e *trace.Event) {
	if e.Kind == trace.Crash {
		return // only the journal ends there, not the server
	}
	t.describer.Describe(e)
	t.kept = append(t.kept, e)
	if len(t.kept) == 2*t.limit {
		t.forget(t.limit)
	}
}

// forget drops the oldest events.
func (t *traceTail) forget(count int) {
	for _, e := range t.kept[:count] {
		if e.State != nil {
			t.state = e.State
		}
	}
	t.kept = append(t.kept[:0:0], t.kept[count:]...)
}

// events returns the newest events, after a start event with the server's state at that time.
func (t *traceTail) events() []*trace.Event {
	t.forget(max(0, len(t.kept)-t.limit))
	if t.state == nil || len(t.kept) == 0 {
		return t.kept
	}
	first := t.kept[0]
	return append([]*trace.Event{{At: first.At, Step: first.Step, Server: first.Server, Kind: trace.Start, State: t.state}}, t.kept...)
}
