package trace

import (
	"bytes"
	"errors"
	"flag"
	"fmt"
	"os"
	"path/filepath"
	"reflect"
	"slices"
	"strings"
	"testing"

	"github.com/driftless-raft/driftless/internal/harness/checks/released"
	"github.com/driftless-raft/driftless/raft"
)

// releasedJournals are what the flight recorders of three servers of a release have
// written. A change of the core that makes them come out otherwise makes all recordings
// useless that users have: it should be worth that.
func releasedJournals(t *testing.T, release string) []string {
	t.Helper()
	if raft.MaxMembers < 16 {
		t.Skip("it takes the capacities of servers: go test without -tags driftless_board")
	}
	names, err := filepath.Glob(filepath.Join(released.Unpack(t, release+"/journals"), "node*", "*"))
	if err != nil || len(names) < 3 {
		t.Fatalf("%q, %v", names, err)
	}
	return names
}

func TestJournalsOfEarlierReleasesAreReplayed(t *testing.T) {
	cores := map[string]string{
		"0.6.0": "4fea409e36fa47b4", "0.7.0": "e4ef5496f6ad3c9e", "0.8.0": "88c34c9801544434", "0.9.0": "65bb14f593fa5952",
		"0.10.0": "65bb14f593fa5952", "0.11.0": "19cf77aecf94bec0", "0.12.0": "19cf77aecf94bec0", "0.13.0": "19cf77aecf94bec0",
		"0.14.0": "19cf77aecf94bec0", "0.15.0": "19cf77aecf94bec0",
	}
	released.ForEach(t, func(t *testing.T, release string) {
		inputs := uint64(0)
		for _, name := range releasedJournals(t, release) {
			file, err := os.ReadFile(name)
			if err != nil {
				t.Fatal(err)
			}
			replayed, err := ReplayJournal(bytes.NewReader(file), nil)
			if inputs += replayed.Inputs; err != nil || replayed.Unlike > 0 || replayed.Core != cores[release] {
				t.Errorf("%s: %v", name, err)
			}
		}
		if inputs < 100 {
			t.Errorf("they have %d inputs", inputs)
		}
	})
}

func TestReleasedJournalsKeepTheirHints(t *testing.T) {
	hints := 0
	for _, name := range releasedJournals(t, "0.9.0") {
		file, err := os.ReadFile(name)
		if err == nil {
			_, err = ReplayJournal(bytes.NewReader(file), func(_ *Replayed, in *raft.Input, _ *raft.Effects) bool {
				if in.Kind == raft.PeerLost && in.Peer.ID != 0 {
					hints++
				}
				return true
			})
		}
		if err != nil {
			t.Fatalf("%s: %v", name, err)
		}
	}
	if hints < 2 {
		t.Errorf("got %d hints, want one from each follower of the killed leader", hints)
	}
}

// merged merges journals, and returns all events.
func merged(t *testing.T, names []string) []string {
	t.Helper()
	var events []string
	inputs, err := Merge(names, func(e *Event) { events = append(events, fmt.Sprintf("%d %s %v", e.At, e, e.Message)) })
	if err != nil || inputs < 100 {
		t.Fatalf("%d inputs, %v", inputs, err)
	}
	return events
}

func TestJournalsOfSeveralReleasesAreOneTrace(t *testing.T) {
	names := releasedJournals(t, "0.6.0")
	old := merged(t, names)
	if !slices.ContainsFunc(old, func(e string) bool { return strings.Contains(e, "leader term 2") }) {
		t.Errorf("no server takes over in %d events", len(old))
	}
	for i, name := range names[1:] {
		names[i+1] = recordedAnew(t, name)
		if mixed := merged(t, names); !reflect.DeepEqual(mixed, old) {
			t.Errorf("with %s as today's program records it there are %d events, and with the old one %d", filepath.Base(name), len(mixed), len(old))
		}
	}
}

// recordedAnew is a journal of the same steps in today's format.
func recordedAnew(t *testing.T, name string) string {
	t.Helper()
	file, err := os.ReadFile(name)
	if err != nil {
		t.Fatal(err)
	}
	var anew bytes.Buffer
	j := NewJournal(&anew, "test")
	p := &replayer{watch: func(p *Replayed, in *raft.Input, out *raft.Effects) bool {
		j.Stepped(&p.Node, p.At, in, out)
		return true
	}}
	if p.r, err = newBlockReader(bytes.NewReader(file), journalMagic); err == nil {
		err = p.r.header(journalVersion, p.parseHeaderField)
	}
	for begun, started := uint64(0), uint64(0); !p.ended && err == nil; {
		err = p.block()
		switch {
		case p.Segments == begun:
		case p.Starts > started:
			j.Begin(&p.Node)
		default:
			j.Continue(&p.Node)
		}
		begun, started = p.Segments, p.Starts
	}
	if err = errors.Join(err, j.Close()); err != nil {
		t.Fatal(err)
	}
	name += "-anew"
	if err := os.WriteFile(name, anew.Bytes(), 0o600); err != nil {
		t.Fatal(err)
	}
	return name
}

func TestJournalsOfBoardsOfEarlierReleasesAreReplayed(t *testing.T) {
	released.ForEach(t, func(t *testing.T, release string) {
		names, err := filepath.Glob(filepath.Join(released.Unpack(t, release+"/board-journals"), "*"))
		if err != nil || len(names) != 3 {
			t.Fatalf("%q, %v", names, err)
		}
		inputs, err := Merge(names, func(*Event) {})
		var difference *DifferenceError
		switch {
		case inputs < 100:
			t.Errorf("%d inputs are replayed, %v", inputs, err)
		case raft.MaxMembers == 7 && err != nil:
			t.Error(err)
		case raft.MaxMembers > 7 && (!errors.As(err, &difference) || !strings.Contains(difference.Why, "-tags driftless_board")):
			t.Errorf("a server's core has more places for messages under way than a board's, but the error does not say so: %v", err)
		}
	})
}

var update = flag.Bool("update", false, "write the samples anew")

// The sample holds the steps of a journal of version 1, so both must give the same events.
func TestAJournalOfVersion2IsReplayed(t *testing.T) {
	const sample = "testdata/version2.journal"
	names := releasedJournals(t, "0.6.0")
	if *update {
		file, err := os.ReadFile(recordedAnew(t, names[0]))
		if err = errors.Join(err, os.MkdirAll("testdata", 0o755), os.WriteFile(sample, file, 0o644)); err != nil {
			t.Fatal(err)
		}
	}
	if now, before := merged(t, append([]string{sample}, names[1:]...)), merged(t, names); !reflect.DeepEqual(now, before) {
		t.Errorf("it has %d events, and had %d", len(now), len(before))
	}
}
