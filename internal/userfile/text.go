// Package userfile reads the small files that people write and copy by hand: settings, contexts and certificates. It
// also writes the files that operators keep, atomically.
//
// It accepts files as editors and shells save them. Every error names the file that is at fault, and a large file that
// was named by mistake is refused without being read to its end.
package userfile

import (
	"fmt"
	"io"
	"os"

	"golang.org/x/text/encoding/unicode"
	"golang.org/x/text/transform"
)

// textBytesMax is the size of the largest accepted file. It is fifty times the size of a bundle of all public CAs.
const textBytesMax = 16 << 20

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

// readSmall returns the bytes of a file, unless it is too large.
func readSmall(path string) ([]byte, error) {
	file, err := os.Open(path)
	if err != nil {
		return nil, err
	}
	defer file.Close() //nolint:errcheck // it was only read
	return readSmallFrom(file, path)
}

func readSmallFrom(file io.Reader, path string) ([]byte, error) {
	text, err := io.ReadAll(io.LimitReader(file, textBytesMax+1))
	if len(text) > textBytesMax {
		return nil, fmt.Errorf("%s has more than %d MiB: it must be the wrong file", path, textBytesMax>>20)
	}
	return text, err
}
