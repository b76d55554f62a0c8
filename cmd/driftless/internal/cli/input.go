package cli

import (
	"fmt"
	"io"
	"math"
	"os"
)

// An Input is a file or standard input, which can be read several times.
type Input struct {
	file *os.File
	// Close releases the file. The caller must call it when it has finished reading.
	Close func()
}

// Reader returns a reader from the start.
func (i *Input) Reader() io.Reader { return io.NewSectionReader(i.file, 0, math.MaxInt64) }

// OpenInput opens a file, or standard input for "-", and calls check, which must read all of the input. A pipe can be
// read only once, so it is copied to a temporary file during the check.
func (s Streams) OpenInput(name string, check func(io.Reader) error) (*Input, error) {
	if name == "-" {
		return spool(s.In, check)
	}
	file, err := os.Open(name)
	if err != nil {
		return nil, err
	}
	input := &Input{file: file, Close: func() { _ = file.Close() }}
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
		return nil, fmt.Errorf("piped input needs a temporary file: name a file instead, or set TMPDIR to a writable directory: %w", err)
	}
	// An unlinked file vanishes even if this process is killed. Windows removes only a closed file.
	_ = os.Remove(file.Name())
	input := &Input{file: file, Close: func() { _, _ = file.Close(), os.Remove(file.Name()) }}
	return input.unless(check(io.TeeReader(from, file)))
}
