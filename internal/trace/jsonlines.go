package trace

import (
	"bufio"
	"encoding/json"
	"errors"
	"fmt"
	"io"
)

// linesFormat and linesVersion appear in the first line of a trace.
const (
	linesFormat  = "driftless-trace"
	linesVersion = 1
	lineMax      = 1 << 20 // bytes
	serversMax   = 1000    // readers of a trace reserve memory for them
)

// A Heading is the first line of a trace.
type Heading struct {
	Format  string `json:"format"`
	Version int    `json:"version"`
	Core    string `json:"core"` // the core's fingerprint
	Tool    string `json:"tool"`
	Seed    uint64 `json:"seed,omitempty"`
	Options string `json:"options,omitempty"`
	Servers int    `json:"servers"`
	// For the viewer, which may show several recordings.
	Title  string `json:"title,omitempty"`  // what it is
	Hash   string `json:"hash,omitempty"`   // of everything that happened, in hexadecimal
	Replay string `json:"replay,omitempty"` // the command that runs it again
}

// A Lines writes a trace file in the JSON Lines format: a [Heading], and then one [Event] per line. It remembers the
// first error, which [Lines.Close] returns.
type Lines struct {
	out  *bufio.Writer
	json *json.Encoder
	err  error
}

// NewLines begins a trace. Format and Version of the heading are filled in.
func NewLines(out io.Writer, h Heading) *Lines {
	l := &Lines{out: bufio.NewWriter(out)}
	l.json = json.NewEncoder(l.out)
	l.json.SetEscapeHTML(false)
	h.Format, h.Version = linesFormat, linesVersion
	l.err = l.json.Encode(h)
	return l
}

// WriteEvent writes an event.
func (l *Lines) WriteEvent(e *Event) {
	if l.err == nil {
		l.err = l.json.Encode(e)
	}
}

// Close writes all buffered data and returns the first error.
func (l *Lines) Close() error {
	if err := l.out.Flush(); l.err == nil {
		l.err = err
	}
	return l.err
}

// ReadLines passes each event of a trace to yield, until that returns false. Invalid input causes
// an [*Error].
func ReadLines(in io.Reader, yield func(*Event) bool) (Heading, error) {
	r := lineReader{in: bufio.NewReaderSize(in, 64<<10)}
	var h Heading
	switch err := r.next(&h); {
	case errors.Is(err, io.EOF):
		return h, &Error{Problem: Truncated, Detail: "it is empty"}
	case err != nil:
		return h, err
	case h.Format != linesFormat:
		return h, &Error{Problem: WrongFormat}
	case h.Version > linesVersion:
		return h, &Error{Problem: Newer, Detail: newerFormatText(h.Version, linesVersion, h.Tool)}
	case h.Servers < 0 || h.Servers > serversMax:
		return h, &Error{Problem: Malformed, Detail: fmt.Sprintf("a cluster of %d servers", h.Servers)}
	}
	for {
		var e Event
		switch err := r.next(&e); {
		case errors.Is(err, io.EOF):
			return h, nil
		case err != nil:
			return h, err
		}
		if !e.hasRequiredFields() {
			return h, &Error{Problem: Malformed, Offset: r.offset, Detail: fmt.Sprintf("an event of kind %q lacks a required field", e.Kind)}
		}
		if !yield(&e) {
			return h, nil
		}
	}
}

// hasRequiredFields reports whether an event has what its kind needs.
func (e *Event) hasRequiredFields() bool {
	switch e.Kind {
	case Start, Apply:
		return e.State != nil
	case Send:
		return e.Message != nil
	case Write, Durable:
		return e.Write != nil
	case Invoke, Answer:
		return e.Client != nil
	case Crash, Step, Fault, Verdict, Checked, Counterfactual, Regression:
		return true
	}
	return false
}

// A lineReader reads lines of JSON.
type lineReader struct {
	in     *bufio.Reader
	offset int64
}

// next reads a line. At the end of the trace the error is io.EOF.
func (r *lineReader) next(into any) error {
	var line []byte
	for {
		part, err := r.in.ReadSlice('\n')
		line = append(line, part...)
		switch {
		case len(line) > lineMax:
			return &Error{Problem: Malformed, Offset: r.offset, Detail: "a line is too long"}
		case errors.Is(err, bufio.ErrBufferFull):
			continue
		case errors.Is(err, io.EOF) && len(line) == 0:
			return io.EOF
		case errors.Is(err, io.EOF):
			return &Error{Problem: Truncated, Offset: r.offset, Detail: "in the middle of a line"}
		case err != nil:
			return err
		}
		break
	}
	if err := json.Unmarshal(line, into); err != nil {
		return &Error{Problem: Malformed, Offset: r.offset, Detail: err.Error()}
	}
	r.offset += int64(len(line))
	return nil
}

// A Format is one of the formats of this package.
type Format string

// The formats.
const (
	TapeFormat    Format = "tape"
	JournalFormat Format = "journal"
	TraceFormat   Format = "trace"
)

// Recognize detects a file's format from its first bytes, without consuming them.
func Recognize(in *bufio.Reader) (Format, error) {
	head, err := in.Peek(magicBytes)
	switch {
	case err != nil && !errors.Is(err, io.EOF):
		return "", err
	case string(head) == tapeMagic:
		return TapeFormat, nil
	case string(head) == journalMagic:
		return JournalFormat, nil
	case len(head) > 0 && head[0] == '{':
		return TraceFormat, nil
	}
	return "", &Error{Problem: WrongFormat}
}
