package main

import (
	"embed"
	"errors"
	"fmt"
	"maps"
	"path"
	"slices"
	"strconv"
	"strings"

	"github.com/driftless-raft/driftless/internal/trace"
)

// A story is a script that plays a session, with one instruction per line:
//
//	say TEXT             the page pauses, and shows this caption
//	until TEXT           time passes until that happens, in the words of trace.Describer
//	otherwise TEXT       the last caption, if a bug keeps the event of the line above from happening
//	wait 300             so many milliseconds pass
//	others {name}        calls all servers but one {a}, {b}, and so on
//	MOVE [WHAT]...       one of the moves in sim/internal/simulation/interactive.go
//	# TEXT               a comment
//
// A {name} is a variable, bound to a number by its first match.
//
// The lines before the first empty line are header fields. The last line is a caption.
//
// A caption stands beside the picture of its own moment, so it comes after the moves and events that it describes.
//
// To add a story, put a file into the directory stories. "go test ./internal/viewer/playground -v" plays and prints all
// stories, and fails if an awaited event does not occur. Each caption also needs a condition in
// internal/viewer/test/testdata/captions.js.
type story struct {
	Name    string `json:"name"`
	Title   string `json:"title"`
	About   string `json:"about"`
	Seed    uint64 `json:"seed"`
	Servers int    `json:"servers"`
	Spares  int    `json:"spares"`
	Bug     string `json:"bug,omitempty"` // the bug of tools/bugs that it demonstrates

	lines   []string
	names   map[string]string
	at      uint64   // when its next step runs, in nanoseconds of true time
	awaited string   // the pattern being waited for; at is then the deadline
	recent  []string // event descriptions since the last match or move
	fault   error
}

//go:embed stories/*.txt
var stories embed.FS

// untilTimeout limits an until instruction, in nanoseconds of true time.
const untilTimeout = 8_000 * millisecond

// captionLength is the time from a caption to the next instruction, in nanoseconds of true time. The page draws all that
// has happened up to a time, so without this gap it would show the next move, or the next caption, too early.
const captionLength = 1000

// allStories lists the stories, by their names.
func allStories() []*story {
	files, err := stories.ReadDir("stories")
	if err != nil {
		panic(err) // it is embedded above
	}
	var list []*story
	for _, file := range files {
		s, err := storyNamed(strings.TrimSuffix(file.Name(), ".txt"))
		if err != nil {
			panic(err) // likewise, and tests have read it
		}
		list = append(list, s)
	}
	return list
}

// storyNamed finds a story.
func storyNamed(name string) (*story, error) {
	text, err := stories.ReadFile(path.Join("stories", path.Base(name)+".txt"))
	if err != nil {
		return nil, fmt.Errorf("there is no story called %q", name)
	}
	head, body, _ := strings.Cut(string(text), "\n\n")
	s := &story{Name: name, Seed: 1, Servers: 5, names: map[string]string{}}
	for line := range strings.Lines(head) {
		field, value, _ := strings.Cut(strings.TrimSpace(line), " ")
		if err := s.set(field, value); err != nil {
			return nil, fmt.Errorf("%s.txt: %s: %w", name, field, err)
		}
	}
	for line := range strings.Lines(body) {
		line = strings.TrimSpace(line)
		if line != "" && line[0] != '#' {
			s.lines = append(s.lines, line)
		}
	}
	return s, nil
}

// set sets a header field.
func (s *story) set(field, value string) (err error) {
	switch field {
	case "title":
		s.Title = value
	case "about":
		s.About = value
	case "bug":
		s.Bug = value
	case "seed":
		s.Seed, err = strconv.ParseUint(value, 10, 64)
	case "servers":
		s.Servers, err = strconv.Atoi(value)
	case "spares":
		s.Spares, err = strconv.Atoi(value)
	default:
		err = errors.New("there is no such field")
	}
	return err
}

// state returns the story's progress, for the page.
func (s *story) state() string {
	switch {
	case s == nil:
		return ""
	case s.fault != nil:
		return s.fault.Error()
	case s.at == never:
		return "is over"
	}
	return "is running"
}

// expand replaces bound variables by their values.
func (s *story) expand(text string) string {
	for name, number := range s.names {
		text = strings.ReplaceAll(text, "{"+name+"}", number)
	}
	return text
}

// observe resumes the story if an event matches the awaited pattern.
func (s *story) observe(e *trace.Event) {
	said := e.Story
	if e.Kind == trace.Verdict {
		said = "that breaks " + e.Rule
	}
	if s.awaited != "" && s.match(said) {
		s.awaited, s.at = "", e.At
	} else if said != "" {
		s.recent = append(s.recent, said)
	}
}

// await waits for a pattern, unless a recent event already matches it.
func (s *story) await(text string) {
	s.awaited = text
	if i := slices.IndexFunc(s.recent, s.match); i >= 0 {
		s.awaited, s.recent = "", s.recent[i+1:]
		return
	}
	s.at, s.recent = s.at+untilTimeout, nil
}

// match reports whether a text contains the awaited pattern, and binds its
// variables.
func (s *story) match(text string) bool {
	parts := strings.FieldsFunc(s.expand(s.awaited), func(r rune) bool { return r == '{' || r == '}' })
	for from := strings.Index(text, parts[0]); from >= 0; {
		names, rest := map[string]string{}, text[from+len(parts[0]):]
		found := true
		for i := 1; i < len(parts) && found; i += 2 { // a variable and the literal text after it
			end := 0
			for end < len(rest) && rest[end] >= '0' && rest[end] <= '9' {
				end++
			}
			names[parts[i]], rest = rest[:end], rest[end:]
			found = end > 0
			if i+1 < len(parts) && found {
				rest, found = strings.CutPrefix(rest, parts[i+1])
			}
		}
		if found && (rest == "" || rest[0] < '0' || rest[0] > '9') {
			maps.Copy(s.names, names)
			return true
		}
		next := strings.Index(text[from+1:], parts[0])
		if next < 0 {
			return false
		}
		from += 1 + next
	}
	return false
}

// step runs the next instruction.
func (s *story) step(g *game) {
	verb, rest, _ := strings.Cut(s.lines[0], " ")
	s.lines = s.lines[1:]
	switch {
	case s.awaited == "":
		s.fault = s.execute(g, verb, rest)
	case verb == "otherwise":
		s.say(g, rest)
		s.lines = nil
	default:
		s.fault = fmt.Errorf("timed out waiting until %s", s.expand(s.awaited))
	}
	if s.fault != nil {
		s.say(g, "The cluster has not done what the story expects next.")
		s.lines = nil
	}
	if len(s.lines) == 0 {
		s.at, s.awaited = never, ""
	}
}

// say emits a caption.
func (s *story) say(g *game, text string) {
	g.emit(annotation{Kind: "caption", At: s.at, Text: s.expand(text)})
	s.at += captionLength
}

// execute runs one instruction.
func (s *story) execute(g *game, verb, rest string) error {
	switch verb {
	case "say":
		s.say(g, rest)
	case "until":
		s.await(rest)
	case "otherwise": // The awaited event has happened.
	case "wait":
		milliseconds, err := strconv.ParseUint(rest, 10, 32)
		s.at, s.recent = s.at+milliseconds*millisecond, nil
		return err
	case "others":
		s.bindOthers(s.expand(rest), g.servers)
	default:
		choices, err := choicesOf(strings.Fields(s.expand(rest)), verb)
		if err != nil {
			return err
		}
		s.recent = nil
		return g.makeMove(&move{At: s.at, Name: verb, Choices: choices})
	}
	return nil
}

// bindOthers binds {a}, {b}, … to all servers but one.
func (s *story) bindOthers(but string, servers int) {
	name := 'a'
	for i := 1; i <= servers; i++ {
		if number := strconv.Itoa(i); number != but {
			s.names[string(name)] = number
			name++
		}
	}
}

// countsFromZero lists the moves whose first argument is not a server. Stories
// number servers from 1, and tapes from 0.
var countsFromZero = []string{"clients", "members"}

// choicesOf parses a move's arguments.
func choicesOf(words []string, verb string) ([]uint64, error) {
	choices := []uint64{} // never null, for JavaScript
	for i, word := range words {
		n, err := strconv.ParseUint(word, 10, 64)
		if err != nil {
			return nil, fmt.Errorf("%s %s: %q is not a number", verb, strings.Join(words, " "), word)
		}
		if !slices.Contains(countsFromZero, verb) && (i == 0 || verb == "cut" || verb == "join") {
			n--
		}
		choices = append(choices, n)
	}
	return choices, nil
}
