package simulate

import (
	"archive/tar"
	"bufio"
	"cmp"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"

	"github.com/driftless-raft/driftless/cmd/driftless/internal/cli"
	"github.com/driftless-raft/driftless/raft"
	"github.com/driftless-raft/driftless/server"
	"github.com/driftless-raft/driftless/trace"
)

// JournalsGiven lists the journals in the given files and directories, and reports whether they must be merged. It
// unpacks archives from the admin port into a directory.
func JournalsGiven(files []string, into string) (journals []string, several bool, err error) {
	defer os.Remove(into) //nolint:errcheck // if it is empty: the reader of our output may end this process at any time
	several = len(files) > 1
	for i, name := range files {
		info, err := os.Stat(name)
		if err != nil {
			return nil, several, err
		}
		if !info.IsDir() {
			unpacked := filepath.Join(into, strconv.Itoa(i))
			if saved, err := unpack(name, unpacked); err != nil {
				return nil, several, err
			} else if !saved {
				journals = append(journals, name)
				continue
			}
			name = unpacked
		}
		several = true
		found := server.Journals(name)
		if len(found) == 0 {
			return nil, several, fmt.Errorf("there is no journal in %s", files[i])
		}
		journals = append(journals, found...)
	}
	return journals, several, nil
}

// unpack extracts a flight recorder's archive into a directory. It returns false if the file is not an archive.
func unpack(name, into string) (bool, error) {
	file, err := os.Open(name)
	if err != nil {
		return false, err
	}
	defer func() { _ = file.Close() }() // it was only read
	archive := tar.NewReader(file)
	for first := true; ; first = false {
		header, err := archive.Next()
		switch {
		case first && err != nil:
			return false, nil // not an archive
		case errors.Is(err, io.EOF):
			return true, nil
		case err != nil:
			return true, fmt.Errorf("the archive is damaged: %w", err)
		}
		if err := os.MkdirAll(into, 0o700); err != nil {
			return true, err
		}
		content := func(to io.Writer) error { _, err := io.CopyN(to, archive, header.Size); return err }
		if err := cli.WriteFile(filepath.Join(into, filepath.Base(header.Name)), content); err != nil {
			return true, err
		}
	}
}

// merge replays the journals of several servers together.
func (c *ReplayCommand) merge(s cli.Streams, journals []string) error {
	out := bufio.NewWriter(s.Out)
	r := &ReplayResult{Format: string(trace.JournalFormat), Core: coreFingerprints(journals), Equal: true}
	servers := map[uint32]int{} // in r.Servers
	last := uint64(0)           // the number of the last event shown
	var outputs outputFiles
	defer outputs.abandon()
	emit := c.eventWriter(trace.Heading{Core: raft.Fingerprint, Tool: cli.Version()}, out, &outputs)
	inputs, err := trace.Merge(journals, func(e *trace.Event) {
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
	if r.Events, r.Files = inputs, outputs.names; r.Halted {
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
