package httpapi

import (
	"bytes"
	"encoding/json"
	"io"
	"unicode/utf8"

	"github.com/driftless-raft/driftless/api"
	"github.com/driftless-raft/driftless/internal/kvjson"
)

// Package json builds a whole document in memory before it writes any of it, and that memory stays in use until a slow
// client has read the document. One write of a megabyte would thus cost more than a megabyte for each watcher. So the
// gateway encodes one item at a time, and a long value piece by piece, straight from the store's memory.

// pieceBytes is how many bytes of a value are encoded at a time, and how many bytes of JSON are collected for one write.
// It is a multiple of 3, so that only the last piece of a value has padding in base64.
const pieceBytes = 12 << 10

// splitItem returns the JSON form of an item. If the value is wanted and is longer than a piece, splitItem leaves it out
// of that form, and returns it separately for [itemWriter.add].
func splitItem(from *api.Item, withValue bool) (item kvjson.Item, longValue []byte) {
	if withValue && len(from.GetValue()) > pieceBytes {
		return kvjson.ItemOf(from, false), from.GetValue()
	}
	return kvjson.ItemOf(from, withValue), nil
}

// An itemWriter writes the same JSON as package json does, and holds only about a piece of it in memory. After its first
// error, it writes nothing more, and flush returns that error.
type itemWriter struct {
	to  io.Writer
	err error
	// pending is the JSON that has not been written yet. The encoder appends to it.
	pending bytes.Buffer
	encoder *json.Encoder
}

func newItemWriter(to io.Writer) *itemWriter {
	w := &itemWriter{to: to}
	w.encoder = json.NewEncoder(&w.pending)
	return w
}

// add adds the JSON of a document, without a line break. If longValue is not nil, the document must be or embed the item
// that [splitItem] has returned with it.
func (w *itemWriter) add(document any, longValue []byte) {
	w.flushIfFull()
	if longValue == nil {
		w.encode(document)
		return
	}
	// The value belongs between the key and the revision. The text that is searched for can't occur within the key,
	// where each quote follows a backslash.
	rest := w.addUpTo(document, `,"revision":`)
	if utf8.Valid(longValue) {
		w.addText(longValue)
	} else {
		w.addBase64(longValue)
	}
	w.addLiteral(rest)
}

// addPage adds the JSON of a page, whose own list of items must be empty, with the given items in that list.
func (w *itemWriter) addPage(empty page, items []*api.Item, withValues bool) {
	rest := w.addUpTo(empty, "]")
	for i, item := range items {
		if i > 0 {
			w.addLiteral(",")
		}
		w.add(splitItem(item, withValues))
	}
	w.addLiteral(rest)
}

// addUpTo adds the JSON of a document up to the first occurrence of a text, and returns the rest, which begins with that
// text.
func (w *itemWriter) addUpTo(document any, text string) (rest string) {
	_, after, _ := bytes.Cut(w.encode(document), []byte(text))
	rest = text + string(after)
	w.dropLast(len(rest))
	return rest
}

// addLiteral adds text that is JSON already, such as a comma.
func (w *itemWriter) addLiteral(text string) { w.pending.WriteString(text) }

// A textPiece is a part of a value that package json encodes as a string, without first copying it into a string.
type textPiece []byte

// MarshalText implements [encoding.TextMarshaler].
func (p textPiece) MarshalText() ([]byte, error) { return p, nil }

// addText adds the field for a value that is valid UTF-8.
func (w *itemWriter) addText(value []byte) {
	w.addLiteral(`,"value":"`)
	for len(value) > 0 && w.err == nil {
		end := min(len(value), pieceBytes)
		for end < len(value) && !utf8.RuneStart(value[end]) {
			end--
		}
		w.addUnquoted(textPiece(value[:end]))
		value = value[end:]
	}
	w.addLiteral(`"`)
}

// addBase64 adds the field for any other value.
func (w *itemWriter) addBase64(value []byte) {
	w.addLiteral(`,"base64":"`)
	for len(value) > 0 && w.err == nil {
		end := min(len(value), pieceBytes)
		w.addUnquoted(value[:end])
		value = value[end:]
	}
	w.addLiteral(`"`)
}

// addUnquoted adds the JSON string for a piece of a value, without the quotes around it.
func (w *itemWriter) addUnquoted(piece any) {
	quoted := w.encode(piece)
	copy(quoted, quoted[1:])
	w.dropLast(len(`""`))
	w.flushIfFull()
}

// encode adds the JSON of a document, and returns those bytes of pending.
func (w *itemWriter) encode(document any) []byte {
	start := w.pending.Len()
	// Encoding can't fail, because the documents consist of strings, numbers and booleans, and a buffer takes them all.
	_ = w.encoder.Encode(document)
	w.dropLast(len("\n"))
	return w.pending.Bytes()[start:]
}

func (w *itemWriter) dropLast(count int) { w.pending.Truncate(w.pending.Len() - count) }

func (w *itemWriter) flushIfFull() {
	if w.pending.Len() >= pieceBytes {
		_ = w.flush() // The last call of flush returns the error again.
	}
}

// flush writes all pending JSON, and returns the first error of any write.
func (w *itemWriter) flush() error {
	if w.err == nil && w.pending.Len() > 0 {
		_, w.err = w.to.Write(w.pending.Bytes())
	}
	w.pending.Reset()
	return w.err
}
