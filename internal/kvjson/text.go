package kvjson

import (
	"bytes"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"strconv"
	"unicode/utf16"
	"unicode/utf8"

	"golang.org/x/text/transform"
)

// escapeBytes is the length of an escape such as \u00e4.
const escapeBytes = 6

// checkEscapes returns an error if valid JSON has an escape for half of a surrogate pair. Python writes such an escape
// for each byte of a file name that is not UTF-8, and JavaScript for a string that was cut within a character.
func checkEscapes(text []byte) error {
	for {
		at := bytes.IndexByte(text, '\\')
		if at < 0 {
			return nil
		}
		text = text[at:]
		switch unit := escapedUnit(text); {
		case !utf16.IsSurrogate(unit):
			text = text[len(`\\`):]
		case utf16.DecodeRune(unit, escapedUnit(text[escapeBytes:])) == utf8.RuneError:
			return fmt.Errorf(`%s is half of a character: keys must be UTF-8, and other values belong in "base64"`,
				text[:escapeBytes])
		default:
			text = text[2*escapeBytes:]
		}
	}
}

// escapedUnit returns the number in the escape with which a part of valid JSON begins, or 0.
func escapedUnit(text []byte) rune {
	if !bytes.HasPrefix(text, []byte(`\u`)) {
		return 0
	}
	unit, _ := strconv.ParseUint(string(text[len(`\u`):escapeBytes]), 16, 16)
	return rune(unit)
}

var errInvalidUTF16 = errors.New("the text is not valid UTF-16")

// A textDecoder removes a byte order mark, and converts UTF-16 to UTF-8. It refuses what the decoders of
// golang.org/x/text would replace by U+FFFD.
type textDecoder struct {
	transform.NopResetter
	begun       bool
	order       binary.ByteOrder // nil for UTF-8
	beyondASCII bool             // beyondASCII says that the text is UTF-16, and has a non-ASCII character.
}

// reader returns the decoded text. Once it has returned an error, it always does.
func (d *textDecoder) reader(from io.Reader) io.Reader { return transform.NewReader(from, d) }

// Transform implements [transform.Transformer].
func (d *textDecoder) Transform(to, from []byte, atEnd bool) (written, read int, err error) {
	switch {
	case d.begun:
	case len(from) < len(byteOrderMark) && !atEnd:
		return 0, 0, transform.ErrShortSrc
	case bytes.HasPrefix(from, byteOrderMark):
		read = len(byteOrderMark)
	case bytes.HasPrefix(from, []byte{0xff, 0xfe}):
		d.order, read = binary.LittleEndian, 2
	case bytes.HasPrefix(from, []byte{0xfe, 0xff}):
		d.order, read = binary.BigEndian, 2
	}
	d.begun = true
	if d.order == nil {
		written, _, err = transform.Nop.Transform(to, from[read:], atEnd)
		return written, read + written, err
	}
	for read < len(from) {
		r, size := d.decode(from[read:])
		switch {
		case size == 0 && !atEnd:
			return written, read, transform.ErrShortSrc
		case size == 0 || utf16.IsSurrogate(r):
			return written, read, errInvalidUTF16
		case utf8.RuneLen(r) > len(to)-written:
			return written, read, transform.ErrShortDst
		}
		d.beyondASCII = d.beyondASCII || r >= utf8.RuneSelf
		written, read = written+utf8.EncodeRune(to[written:], r), read+size
	}
	return written, read, nil
}

// decode returns the first character of UTF-16, or a surrogate that has no partner. The size is 0 if bytes are missing.
func (d *textDecoder) decode(from []byte) (r rune, size int) {
	if len(from) < 2 {
		return 0, 0
	}
	r = rune(d.order.Uint16(from))
	if !utf16.IsSurrogate(r) {
		return r, 2
	}
	if len(from) < 4 {
		return 0, 0
	}
	if pair := utf16.DecodeRune(r, rune(d.order.Uint16(from[2:]))); pair != utf8.RuneError {
		return pair, 4
	}
	return r, 2
}
