package main

import (
	"bytes"
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"slices"

	"github.com/driftless-raft/driftless/internal/trace"
	"github.com/driftless-raft/driftless/raft"
	"github.com/driftless-raft/driftless/sim"
)

// A request is a call from the page. Its parts run in order: begin a session,
// make a move, advance time.
type request struct {
	Begin *setup `json:"begin,omitempty"`
	Move  *move  `json:"move,omitempty"`
	Until uint64 `json:"until,omitempty"` // true time, in nanoseconds, up to which events happen
	Event uint64 `json:"event,omitempty"` // or the number of the last one to happen
	Tape  bool   `json:"tape,omitempty"`  // answer with the tape, and nothing else
	// Stories: answer with the stories that there are, and nothing else.
	Stories bool `json:"stories,omitempty"`
}

// A setup fully determines a session.
type setup struct {
	Seed    uint64 `json:"seed"`
	Servers int    `json:"servers"` // initial members
	Spares  int    `json:"spares"`  // servers outside the initial configuration
	Story   string `json:"story"`   // the story to play, or empty
	Moves   []move `json:"moves"`   // made up to Event
	Event   uint64 `json:"event"`
}

// A move is a simulator move with its arguments.
type move struct {
	Event   uint64   `json:"event"` // after which it comes
	At      uint64   `json:"at"`    // true time, in nanoseconds
	Name    string   `json:"name"`
	Choices []uint64 `json:"choices"`
}

// An annotation is a playground-only event in the trace.
type annotation struct {
	Kind string `json:"kind"`
	At   uint64 `json:"at"`
	Step uint64 `json:"step"`

	// "timer": a server campaigns at that time if it hears from no leader; 0: it won't.
	Server int    `json:"server,omitempty"`
	Until  uint64 `json:"until,omitempty"`
	// "flight": a message arrives at these times; at none if it was lost on its way.
	ID      uint64   `json:"id,omitempty"`
	Arrives []uint64 `json:"arrives,omitempty"`
	// "caption": the story's text. "move": a move by the story or the player.
	Text string `json:"text,omitempty"`
	Move *move  `json:"move,omitempty"`
	// "now": the last line of an answer.
	Due   uint64 `json:"due,omitempty"`   // when the next event happens
	Hash  string `json:"hash,omitempty"`  // of all up to here
	Story string `json:"story,omitempty"` // "is running", "is over", or an error
	Full  bool   `json:"full,omitempty"`  // the session has reached eventsMax
	// "stories": all there are.
	Stories []*story `json:"stories,omitempty"`
	// "error": the request is invalid; Text says why.
}

// A game is a session and the state last reported to the page.
type game struct {
	session   *sim.InteractiveRun
	out       bytes.Buffer
	lines     *trace.Lines
	describer trace.Describer
	story     *story // or nil
	servers   int
	moved     bool // arrival times may have changed since the last report
	timers    []uint64
	flights   []sim.InFlightMessage
}

func errorLine(err error) []byte { return jsonLine(annotation{Kind: "error", Text: err.Error()}) }

// jsonLine encodes an annotation as a line of JSON.
func jsonLine(r annotation) []byte {
	line, err := json.Marshal(r)
	if err != nil {
		panic(err) // all of its fields can be marshalled
	}
	return append(line, '\n')
}

// answer executes a request and returns the reply.
func (g *game) answer(r *request) []byte {
	if r.Stories {
		return jsonLine(annotation{Kind: "stories", Stories: allStories()})
	}
	g.out.Reset()
	if err := g.execute(r); err != nil {
		return errorLine(err)
	}
	if !r.Tape {
		g.emit(annotation{Kind: "now", Due: g.due(), Hash: fmt.Sprintf("%016x", g.session.Result().Hash), Story: g.story.state(), Full: g.full()})
	}
	return g.out.Bytes()
}

func (g *game) execute(r *request) error {
	if r.Begin != nil {
		if err := g.begin(r.Begin); err != nil {
			return err
		}
	}
	if g.session == nil {
		return errors.New("no session has been started")
	}
	if r.Tape {
		return g.session.Tape().Write(&g.out)
	}
	if r.Move != nil {
		g.story = nil // the user takes over
		if err := g.makeMove(r.Move); err != nil {
			return err
		}
	}
	g.advance(r.Until, r.Event)
	return nil
}

// eventsMax limits a session's length. Opening a session replays it, which
// takes a minute at this length, and the page keeps all events.
const eventsMax = 300_000

// full reports whether the session has reached eventsMax.
func (g *game) full() bool { return g.session.Events() >= eventsMax }

// advance runs the session up to a time, and at least up to an event number.
func (g *game) advance(until, event uint64) {
	for g.session.Failure() == nil && !g.full() && (g.due() <= until || g.session.Events() < event) {
		if g.story != nil && g.story.at <= g.session.Due() {
			g.story.step(g)
			continue
		}
		g.session.Wait()
		g.reportChanges()
	}
}

// begin starts a session and replays its moves. On error the previous session
// stays active.
func (g *game) begin(b *setup) error {
	if b.Servers < 1 || b.Servers > 7 || b.Spares < 0 || b.Spares > 3 {
		return fmt.Errorf("there can be 1 to 7 servers and up to 3 more, not %d and %d", b.Servers, b.Spares)
	}
	events := b.Event
	for i := range b.Moves {
		events = max(events, b.Moves[i].Event)
	}
	if events > eventsMax {
		return fmt.Errorf("a session can begin with %d events, not with %d", eventsMax, events)
	}
	var script *story
	if b.Story != "" {
		var err error
		script, err = storyNamed(b.Story)
		if err != nil {
			return err
		}
	}
	before := *g
	*g = game{story: script, servers: b.Servers + b.Spares, timers: make([]uint64, b.Servers+b.Spares)}
	err := g.replay(b)
	if err != nil {
		*g = before
	}
	return err
}

// replay runs a new session through the setup's moves, up to its event.
func (g *game) replay(b *setup) error {
	options := options(b)
	heading := trace.Heading{Core: raft.Fingerprint, Seed: b.Seed, Servers: g.servers, Options: options.String()}
	g.lines = trace.NewLines(&g.out, heading)
	g.session = sim.Play(b.Seed, options, g.observe)
	g.reportChanges()
	for i := range b.Moves {
		g.advance(0, b.Moves[i].Event)
		if err := g.makeMove(&b.Moves[i]); err != nil {
			return err
		}
	}
	g.advance(0, b.Event)
	return nil
}

// observe receives every event of the simulator.
func (g *game) observe(e *trace.Event) {
	g.describer.Describe(e)
	g.lines.WriteEvent(e)
	g.moved = g.moved || e.Kind == trace.Send
	if g.story != nil {
		g.story.observe(e)
	}
}

// makeMove executes and reports a move.
func (g *game) makeMove(m *move) error {
	if g.session.Failure() != nil {
		return errors.New("a rule is broken, and nothing happens any more: go back to before that")
	}
	if g.full() {
		return fmt.Errorf("a session ends after %d events: go back, or begin a new one", eventsMax)
	}
	m.Event = g.session.Events()
	if err := g.session.Do(m.At, m.Name, m.Choices...); err != nil {
		return err
	}
	g.moved = true
	g.emit(annotation{Kind: "move", Move: m})
	g.reportChanges()
	return nil
}

// reportChanges reports changed election timers and messages in flight.
func (g *game) reportChanges() {
	for i, before := range g.timers {
		if now := g.session.ElectionDeadline(i + 1); now != before {
			g.timers[i] = now
			g.emit(annotation{Kind: "timer", Server: i + 1, Until: now})
		}
	}
	if g.moved {
		g.moved = false
		g.reportMessagesInFlight()
	}
}

// reportMessagesInFlight reports new or changed arrival times.
func (g *game) reportMessagesInFlight() {
	before := g.flights
	now := g.session.InFlight(nil)
	slices.SortFunc(now, func(a, b sim.InFlightMessage) int {
		return cmp.Or(cmp.Compare(a.Number, b.Number), cmp.Compare(a.Arrives, b.Arrives))
	})
	g.flights = now
	for len(before) > 0 || len(now) > 0 {
		number := ^uint64(0)
		for _, list := range [...][]sim.InFlightMessage{before, now} {
			if len(list) > 0 {
				number = min(number, list[0].Number)
			}
		}
		var was, is []uint64
		was, before = arrivals(before, number, g.session.Now())
		is, now = arrivals(now, number, 0)
		if !slices.Equal(was, is) {
			g.emit(annotation{Kind: "flight", ID: number, Arrives: is})
		}
	}
}

// arrivals removes a message's flights from the front of a list, and returns
// their arrival times later than after.
func arrivals(list []sim.InFlightMessage, number, after uint64) (at []uint64, rest []sim.InFlightMessage) {
	for len(list) > 0 && list[0].Number == number {
		if list[0].Arrives > after {
			at = append(at, list[0].Arrives)
		}
		list = list[1:]
	}
	return at, list
}

// emit appends an annotation to the answer.
func (g *game) emit(r annotation) {
	if err := g.lines.Close(); err != nil { // flushes the earlier events
		panic(err)
	}
	r.At, r.Step = max(r.At, g.session.Now()), g.session.Events()
	g.out.Write(jsonLine(r))
}

// due is when something happens next; never, if a rule is broken.
func (g *game) due() uint64 {
	switch {
	case g.session.Failure() != nil:
		return never
	case g.story != nil:
		return min(g.session.Due(), g.story.at)
	}
	return g.session.Due()
}
