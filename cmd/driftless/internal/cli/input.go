package cli

import (
	"bytes"
	"io"
	"math"
	"os"
)

// An Input is a file or standard input, which can be read several times.
type Input struct {
	content io.ReaderAt
	// Close must be called in the end.
	Close func()
}

// Reader returns a reader from the start.
func (i *Input) Reader() io.Reader { return io.NewSectionReader(i.content, 0, math.MaxInt64) }

// OpenInput opens a file, or standard input for "-", and has a function check all of it. A pipe is copied meanwhile: to
// a temporary file or, if there is no place for one, to memory.
func (s Streams) OpenInput(name string, check func(io.Reader) error) (*Input, error) {
	if name == "-" {
		return spool(s.In, check)
	}
	file, err := os.Open(name)
	if err != nil {
		return nil, err
	}
	input := &Input{content: file, Close: func() { _ = file.Close() }}
	if info, err := file.Stat(); err != nil || !info.Mode().IsRegular() {
		defer input.Close()
		return spool(file, check)
	}
	return input.unless(check(input.Reader()))
}

func (i *Input) unless(err error) (*Input, error) {
	if err != nil {
		i.Close()
		return nil, err
	}
	return i, nil
}

func spool(from io.Reader, check func(io.Reader) error) (*Input, error) {
	file, err := os.CreateTemp("", "driftless-")
	if err != nil {
		var all bytes.Buffer
		err := check(io.TeeReader(from, &all))
		return &Input{content: bytes.NewReader(all.Bytes()), Close: func() {}}, err
	}
	_ = os.Remove(file.Name()) // So it is gone even if this process is killed. Windows removes only a closed file.
	input := &Input{content: file, Close: func() { _, _ = file.Close(), os.Remove(file.Name()) }}
	return input.unless(check(io.TeeReader(from, file)))
}
