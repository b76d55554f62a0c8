// Package userfile reads the small files that people write and copy by hand: settings, contexts and certificates.
//
// It accepts them as editors and shells save them. Every error names the file that is at fault, and a large file that
// was named by mistake is refused without being read to its end.
package userfile

import (
	"bufio"
	"bytes"
	"fmt"
	"io"
	"os"

	"golang.org/x/text/encoding/unicode"
	"golang.org/x/text/transform"
)

const (
	// textBytesMax is the size of the largest accepted file. It is fifty times the size of a bundle of all public CAs.
	textBytesMax = 16 << 20
	// headBytes is how much of a file is inspected to decide whether it is binary. A shorter file is left to its
	// parser, which can give a better error.
	headBytes = 64 << 10
)

// ReadText returns the text of a file in UTF-8, without a byte order mark. The file may be in UTF-16 if it has that mark.
func ReadText(path string) ([]byte, error) { return decode(readSmall(path)) }

// ReadTextFrom is ReadText for a file that is open.
func ReadTextFrom(file io.Reader, path string) ([]byte, error) {
	return decode(readSmallFrom(file, path))
}

func decode(raw []byte, err error) ([]byte, error) {
	if err != nil {
		return nil, err
	}
	text, _, err := transform.Bytes(unicode.BOMOverride(transform.Nop), raw)
	return text, err
}

// readSmall returns the bytes of a file, unless it is too large, or large and binary.
func readSmall(path string) ([]byte, error) {
	file, err := os.Open(path)
	if err != nil {
		return nil, err
	}
	defer file.Close() //nolint:errcheck // it was only read
	return readSmallFrom(file, path)
}

func readSmallFrom(file io.Reader, path string) ([]byte, error) {
	buffered := bufio.NewReaderSize(file, headBytes)
	// Text has no three zero bytes in a row, even in UTF-16.
	if head, err := buffered.Peek(headBytes); err == nil && bytes.Contains(head, []byte{0, 0, 0}) {
		return nil, fmt.Errorf("%s is not a text file", path)
	}
	text, err := io.ReadAll(io.LimitReader(buffered, textBytesMax+1))
	if len(text) > textBytesMax {
		return nil, fmt.Errorf("%s has more than %d MiB: it must be the wrong file", path, textBytesMax>>20)
	}
	return text, err
}
