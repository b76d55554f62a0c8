package cli

import (
	"io"
	"os"
	"strconv"
	"unicode"
	"unicode/utf8"

	"github.com/driftless-raft/driftless/internal/progress"
)

// AsText returns a writer that escapes the control characters that a terminal would interpret, such as \x1b, except for
// tabs and line breaks. All messages and results pass through such a writer, because any error can contain a file name.
// Each write must consist of whole characters.
func AsText(to io.Writer) io.Writer { return textWriter{to: to} }

type textWriter struct {
	to      io.Writer
	display *progress.Display // display is nil unless the writer shares a terminal with a progress line.
}

// Write implements [io.Writer].
func (w textWriter) Write(text []byte) (int, error) {
	defer w.display.Hide()()
	_, err := w.to.Write(escape(text, isControl, func(to []byte, character string) []byte {
		quoted := strconv.QuoteToASCII(character)
		return append(to, quoted[1:len(quoted)-1]...)
	}))
	if err != nil {
		return 0, err
	}
	return len(text), nil
}

// ErrFile returns standard error without [AsText]: for a line of progress, a log, or another program.
func (s Streams) ErrFile() *os.File { return fileOf(s.Err) }

// OutFile returns standard output as a file, for another program.
func (s Streams) OutFile() *os.File { return fileOf(s.Out) }

func isControl(r rune) bool {
	return unicode.IsControl(r) && r != '\n' && r != '\t' || r > unicode.MaxASCII && unicode.Is(unicode.Bidi_Control, r)
}

// escape replaces the characters that needsEscape selects, and all bytes that are not valid UTF-8, with what spell
// appends for them.
func escape(text []byte, needsEscape func(rune) bool, spell func(to []byte, character string) []byte) []byte {
	var escaped []byte
	copied := 0
	for at := 0; at < len(text); {
		r, size := utf8.DecodeRune(text[at:])
		if r == utf8.RuneError && size == 1 || needsEscape(r) {
			escaped, copied = spell(append(escaped, text[copied:at]...), string(text[at:at+size])), at+size
		}
		at += size
	}
	if copied == 0 {
		return text
	}
	return append(escaped, text[copied:]...)
}
