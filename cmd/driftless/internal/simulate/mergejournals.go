package simulate

import (
	"archive/tar"
	"bufio"
	"cmp"
	"errors"
	"fmt"
	"io"
	"os"
	"path"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/driftless-raft/driftless/cmd/driftless/internal/cli"
	"github.com/driftless-raft/driftless/internal/datadir"
	"github.com/driftless-raft/driftless/internal/environment"
	"github.com/driftless-raft/driftless/internal/recording"
	"github.com/driftless-raft/driftless/internal/trace"
	"github.com/driftless-raft/driftless/raft"
	"github.com/driftless-raft/driftless/server"
)

// Recordings are the journals and data directories that a command's arguments name or contain.
type Recordings struct {
	journals    []string
	directories []*datadir.Directory
	several     bool // the journals must be merged
}

// RecordingsGiven finds the recordings in the named files and directories. It unpacks archives into the directory into.
func RecordingsGiven(files []string, into string) (*Recordings, error) {
	defer os.Remove(into) //nolint:errcheck // if it is empty: the reader of our output may end this process at any time
	r := &Recordings{several: len(files) > 1}
	for i, name := range files {
		info, err := os.Stat(name)
		if err != nil {
			return nil, err
		}
		folders := []string{name}
		if !info.IsDir() {
			folders, err = unpack(name, filepath.Join(into, strconv.Itoa(i)))
			if err != nil {
				return nil, err
			}
		}
		if folders == nil {
			r.journals = append(r.journals, name)
		} else if !r.addFolders(folders) {
			return nil, fmt.Errorf("there is no journal in %s", name)
		}
	}
	return r, nil
}

func (r *Recordings) addFolders(folders []string) (hasAny bool) {
	for _, folder := range folders {
		directory, found := datadir.At(environment.Environment{}, folder), withoutDoomed(server.Journals(folder))
		r.several, r.journals, r.directories = true, append(r.journals, found...), append(r.directories, directory)
		hasAny = hasAny || len(found)+len(recording.Series{Directory: directory, Prefix: datadir.SummaryPrefix}.Numbers()) > 0
	}
	return hasAny
}

// withoutDoomed leaves out the oldest journals of a full flight recorder that is still being written, since the server
// will delete them next.
func withoutDoomed(journals []string) []string {
	const doomed = 16
	if len(journals) > 8*doomed && filepath.Base(journals[0]) != journalName(1) {
		_, isCopy := os.Stat(filepath.Join(filepath.Dir(journals[0]), "lock"))
		if newest, err := os.Stat(journals[len(journals)-1]); err == nil && isCopy == nil && time.Since(newest.ModTime()) < 3*time.Second {
			return journals[doomed:]
		}
	}
	return journals
}

// excerpt returns an excerpt that covers all journals, with their wall-clock times as far as the summaries give them.
func (r *Recordings) excerpt() trace.Excerpt {
	all, zeros := recordersOf(r.sources(time.Time{})), map[string]time.Time{}
	from, to, _ := all.history.Period()
	for _, j := range all.history.Journals(from, to) {
		zeros[all.pathOf(j)] = j.Zero
	}
	return trace.Excerpt{Zero: zeros}
}

// unpack extracts an archive of flight recorders, and returns one folder for each recorder. It returns no folders if
// the file is not an archive.
func unpack(name, into string) (folders []string, _ error) {
	file, err := os.Open(name)
	if err != nil {
		return nil, err
	}
	defer func() { _ = file.Close() }() // it was only read
	var inArchive []string
	for archive := tar.NewReader(file); ; {
		header, err := archive.Next()
		switch {
		case folders == nil && err != nil, errors.Is(err, io.EOF):
			return folders, nil
		case err != nil:
			return nil, fmt.Errorf("the archive is damaged: %w", err)
		case header.Typeflag != tar.TypeReg:
			continue
		}
		if !slices.Contains(inArchive, path.Dir(header.Name)) {
			inArchive = append(inArchive, path.Dir(header.Name))
			folders = append(folders, filepath.Join(into, strconv.Itoa(len(folders))))
		}
		folder := folders[slices.Index(inArchive, path.Dir(header.Name))]
		if err := os.MkdirAll(folder, 0o700); err != nil {
			return nil, err
		}
		content := func(to io.Writer) error { _, err := io.CopyN(to, archive, header.Size); return err }
		if err := cli.WriteFile(filepath.Join(folder, filepath.Base(header.Name)), content); err != nil {
			return nil, err
		}
	}
}

// merge replays the journals of several servers together.
func (c *ReplayCommand) merge(s cli.Streams, given *Recordings) error {
	journals := given.journals
	out := bufio.NewWriter(s.Out)
	r := &ReplayResult{Format: string(trace.JournalFormat), Core: coreFingerprints(journals), Equal: true}
	servers := map[uint32]int{} // servers maps a server's ID to its index in r.Servers.
	last := uint64(0)           // the number of the last event shown
	var outputs outputFiles
	defer outputs.abandon()
	emit := c.eventWriter(trace.Heading{Core: raft.Fingerprint, Tool: cli.Version()}, out, &outputs)
	inputs, err := given.excerpt().Merge(journals, func(e *trace.Event) {
		if c.time > 0 && e.At > c.time || c.event > 0 && e.Step > c.event {
			r.Halted = true
			return
		}
		if _, known := servers[e.Server]; !known {
			servers[e.Server] = len(r.Servers)
			r.Servers = append(r.Servers, replayedServer{Server: raft.ID(e.Server)})
		}
		o := &r.Servers[servers[e.Server]]
		o.Up = e.Kind != trace.Crash
		if e.State != nil {
			o.State = e.State
		}
		last, r.Seconds = e.Step, float64(e.At)/1e9
		if emit != nil {
			emit(e)
		}
	})
	var difference *trace.DifferenceError
	switch {
	case errors.As(err, &difference):
		r.Equal, r.What = false, err.Error()
	case err != nil:
		return errors.Join(cli.Flush(out), c.refuse(s, err))
	}
	if err := outputs.close(); err != nil {
		return err
	}
	r.Events, r.Files = inputs, outputs.names
	if r.Halted {
		r.Events = last
	}
	if err := r.checkSpecification(journals); err != nil {
		return errors.Join(cli.Flush(out), c.refuse(s, err))
	}
	slices.SortFunc(r.Servers, func(a, b replayedServer) int { return cmp.Compare(a.Server, b.Server) })
	if err := cli.ShowAndFlush(out, c.JSON, r); err != nil {
		return err
	}
	if !r.Equal || r.Rule != "" {
		return cli.ExitError(cli.ExitFailed)
	}
	return nil
}

// coreFingerprints lists the cores that recorded the journals, separated by commas. It skips unreadable files: the replay
// reports them.
func coreFingerprints(journals []string) string {
	var cores []string
	for _, name := range journals {
		file, err := os.Open(name)
		if err != nil {
			continue
		}
		p, _ := trace.ReplayJournal(file, func(*trace.Replayed, *raft.Input, *raft.Effects) bool { return false })
		_ = file.Close() // it was only read
		if p.Core != "" && !slices.Contains(cores, p.Core) {
			cores = append(cores, p.Core)
		}
	}
	return strings.Join(cores, ", ")
}
