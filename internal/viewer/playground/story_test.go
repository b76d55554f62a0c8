package main

import (
	"bytes"
	"encoding/json"
	"fmt"
	"testing"

	"github.com/driftless-raft/driftless/internal/trace"
	"github.com/driftless-raft/driftless/sim"
)

// A playedStory is a story that was played to its end.
type playedStory struct {
	game *game
	ends string   // how
	emit []string // what has happened, and what the story has said of it
}

// playStory plays a story.
func playStory(t *testing.T, name string) *playedStory {
	t.Helper()
	s, err := storyNamed(name)
	if err != nil {
		t.Fatal(err)
	}
	all := &playedStory{game: &game{}, ends: "is running"}
	r := request{Begin: &setup{Seed: s.Seed, Servers: s.Servers, Spares: s.Spares, Story: name}}
	for all.ends == "is running" {
		for line := range bytes.Lines(all.game.answer(&r)) {
			all.take(t, line)
		}
		if f := all.game.session.Failure(); f != nil {
			all.ends = "breaks " + f.Rule
		}
		r = request{Until: all.game.due()}
	}
	return all
}

// take takes in a line.
func (all *playedStory) take(t *testing.T, line []byte) {
	t.Helper()
	var r annotation
	var e trace.Event
	if err := json.Unmarshal(line, &r); err != nil {
		t.Fatalf("%v in %s", err, line)
	}
	switch r.Kind {
	case "now":
		all.ends = r.Story
	case "error":
		all.ends = r.Text
	case "caption":
		all.emit = append(all.emit, fmt.Sprintf("%8.3f s  -- %s", float64(r.At)/1e9, r.Text))
	case "timer", "flight", "move", "":
	default:
		if err := json.Unmarshal(line, &e); err != nil {
			t.Fatalf("%v in %s", err, line)
		}
		if e.Kind == trace.Verdict {
			all.emit = append(all.emit, "breaks "+e.Rule+": "+e.Text)
		} else if e.Story != "" {
			all.emit = append(all.emit, fmt.Sprintf("%8.3f s  %s", float64(e.At)/1e9, e.Story))
		}
	}
}

func TestEveryStoryComesToItsEndAndReplaysToTheSameHash(t *testing.T) {
	for _, s := range allStories() {
		t.Run(s.Name, func(t *testing.T) {
			all := playStory(t, s.Name)
			for _, line := range all.emit {
				t.Log(line)
			}
			if all.ends != "is over" {
				t.Errorf("it %s", all.ends)
			}
			tape := all.game.session.Tape()
			replayed, err := sim.Replay(tape, sim.ReplayOptions{})
			if err != nil {
				t.Fatal(err)
			}
			if replayed.Hash != tape.Hash || replayed.Failure != nil {
				t.Errorf("hash %016x, replayed %016x, %v", tape.Hash, replayed.Hash, replayed.Failure)
			}
		})
	}
}
