package main

import (
	"strings"
	"testing"

	"github.com/driftless-raft/driftless/internal/harness/slow"
)

func TestAnInvalidRequestGetsAnErrorAndChangesNothing(t *testing.T) {
	var g game
	g.answer(&request{Begin: &setup{Seed: 1, Servers: 3}})
	session := g.session
	for _, r := range []request{
		{Begin: &setup{Servers: 0}},
		{Begin: &setup{Servers: 3, Spares: 9}},
		{Begin: &setup{Servers: 3, Story: "../main.go"}},
		{Begin: &setup{Servers: 3, Event: 1 << 60}},
		{Begin: &setup{Servers: 3, Moves: []move{{Event: 1 << 60, Name: "heal"}}}},
		{Begin: &setup{Servers: 3, Moves: []move{{Event: 7, Name: "sing"}}}},
		{Move: &move{Name: "sing"}},
		{Move: &move{Name: "wait"}},
	} {
		if said := string(g.answer(&r)); !strings.HasPrefix(said, `{"kind":"error"`) || g.session != session {
			t.Errorf("%+v is answered %s", r, said)
		}
	}
	if said := string(new(game).answer(&request{Until: 1})); !strings.Contains(said, "no session has been started") {
		t.Errorf("before anything has begun: %s", said)
	}
}

func TestASessionEndsWhereItCouldNotBeOpenedAgain(t *testing.T) {
	slow.Test(t)
	if testing.Short() {
		t.Skip("it plays for more than an hour of the cluster's time")
	}
	var g game
	g.answer(&request{Begin: &setup{Seed: 1, Servers: 3}})
	said := string(g.answer(&request{Until: never - 1}))
	if events := g.session.Events(); events != eventsMax || !strings.HasSuffix(said, "\"full\":true}\n") {
		t.Errorf("it has %d events, and ends with %s", events, said[max(0, len(said)-200):])
	}
	if said := string(g.answer(&request{Move: &move{Name: "heal"}})); !strings.Contains(said, "begin a new one") {
		t.Errorf("a move after that is answered %s", said)
	}
}

func TestAServerThatLosesPowerInAWriteComesBackWithoutIt(t *testing.T) {
	torn := 0
	for seed := range uint64(20) {
		var g game
		g.answer(&request{Begin: &setup{Seed: seed, Servers: 3}, Until: 3000 * millisecond})
		g.answer(&request{Move: &move{At: 3000 * millisecond, Name: "tear", Choices: []uint64{0}}})
		said := string(g.answer(&request{Until: 9000 * millisecond}))
		if strings.Contains(said, "server 1 has half a write") {
			torn++
		}
		if f := g.session.Failure(); f != nil || !strings.Contains(said, "server 1 starts again") {
			t.Errorf("seed %d: %v, or server 1 does not come back", seed, f)
		}
	}
	if torn < 15 { // the others were going to write nothing but their term and vote
		t.Errorf("%d of 20 writes were torn", torn)
	}
}

func TestWhateverIsChosenIsAMove(t *testing.T) {
	var g game
	g.answer(&request{Begin: &setup{Seed: 1, Servers: 3}})
	for _, name := range []string{"crash", "delay", "lose", "members", "read", "write", "transfer", "skew", "cut"} {
		if said := string(g.answer(&request{Move: &move{Name: name, Choices: []uint64{1<<64 - 1, 1 << 63, 77, 78, 79}}})); strings.Contains(said, `"error"`) {
			t.Errorf("%s: %s", name, said)
		}
	}
}
