package simulate

import (
	"archive/tar"
	"bytes"
	"cmp"
	"fmt"
	"io"
	"maps"
	"path"
	"path/filepath"
	"slices"
	"time"

	"github.com/driftless-raft/driftless/internal/datadir"
	"github.com/driftless-raft/driftless/internal/ops/incidents"
	"github.com/driftless-raft/driftless/internal/recording"
	"github.com/driftless-raft/driftless/internal/trace"
)

// A source is one server's flight recorder.
type source struct {
	folder    string
	summaries []recording.File
	read      func(journal uint64) []byte // read returns a journal's contents, or nothing if the journal is gone.
	journals  map[uint64][]byte           // journals caches the journals that were read.
}

func (r *Recordings) sources(since time.Time) (all []*source) {
	for _, d := range r.directories {
		read := func(number uint64) []byte { return recording.Journal(d, number).Content }
		all = append(all, &source{folder: d.String(), summaries: recording.Summaries(d, since), read: read})
	}
	return all
}

// recorders are the flight recorders of a cluster's servers.
type recorders struct {
	history *incidents.History
	sources []*source
	byRun   map[uint32]*source
}

func recordersOf(sources []*source) *recorders {
	r := &recorders{sources: sources, byRun: map[uint32]*source{}}
	var files []recording.File
	for _, s := range sources {
		files, s.journals = append(files, s.summaries...), map[uint64][]byte{}
		for _, file := range s.summaries {
			for first := range recording.Decode(file.Content) { // A file has one run.
				r.byRun[first.Run] = s
				break
			}
		}
	}
	r.history = incidents.Read(files)
	return r
}

func journalName(number uint64) string {
	return recording.Series{Prefix: datadir.JournalPrefix}.Name(number)
}

func (r *recorders) pathOf(j incidents.Journal) string {
	return filepath.Join(cmp.Or(r.byRun[j.Run], &source{}).folder, journalName(j.Number))
}

// merge replays the journals between two times and emits their first steps, as far as the journals still exist.
func (r *recorders) merge(from, to time.Time, steps uint64, emit func(*trace.Event)) (inputs uint64, _ error) {
	var names []string
	contents, zeros := map[string][]byte{}, map[string]time.Time{}
	for _, j := range r.history.Journals(from, to) {
		s, name := r.byRun[j.Run], r.pathOf(j)
		if s == nil {
			continue
		}
		if _, tried := s.journals[j.Number]; !tried {
			s.journals[j.Number] = s.read(j.Number)
		}
		if len(s.journals[j.Number]) > 0 {
			names, contents[name], zeros[name] = append(names, name), s.journals[j.Number], j.Zero
		}
	}
	open := func(name string) (io.ReadCloser, error) { return io.NopCloser(bytes.NewReader(contents[name])), nil }
	return trace.Excerpt{Zero: zeros, From: from, To: to, Steps: steps, Open: open}.Merge(names, emit)
}

// save writes an archive of all that was read.
func (r *recorders) save(to io.Writer) error {
	archive := tar.NewWriter(to)
	for i, s := range r.sources {
		files := slices.Clone(s.summaries)
		for _, number := range slices.Sorted(maps.Keys(s.journals)) {
			files = append(files, recording.File{Name: journalName(number), Content: s.journals[number]})
		}
		for _, file := range files {
			name := fmt.Sprintf("recorder-%d/%s", i+1, path.Base(file.Name))
			if err := archive.WriteHeader(&tar.Header{Name: name, Mode: 0o644, Size: int64(len(file.Content))}); err != nil {
				return err
			}
			if _, err := archive.Write(file.Content); err != nil {
				return err
			}
		}
	}
	return archive.Close()
}
