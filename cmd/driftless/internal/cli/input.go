package cli

import (
	"bytes"
	"io"
	"math"
	"net"
	"os"
	"slices"
)

// An Input is a file or standard input, which can be read several times.
type Input struct {
	file  *os.File // or nil
	bytes int64    // in the file
	rest  net.Buffers
	// Close must be called in the end.
	Close func()
}

// Reader returns a reader from the start.
func (i *Input) Reader() io.Reader {
	return io.MultiReader(io.NewSectionReader(i.file, 0, i.bytes), new(slices.Clone(i.rest)))
}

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
	input := &Input{file: file, bytes: math.MaxInt64, Close: func() { _ = file.Close() }}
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
	input := &Input{Close: func() {}}
	if file, err := os.CreateTemp("", "driftless-"); err == nil {
		_ = os.Remove(file.Name()) // So it is gone even if this process is killed. Windows removes only a closed file.
		input.file, input.Close = file, func() { _, _ = file.Close(), os.Remove(file.Name()) }
	}
	return input.unless(check(io.TeeReader(from, spooler{input})))
}

type spooler struct{ *Input }

// Write implements [io.Writer].
func (s spooler) Write(piece []byte) (int, error) {
	stored := 0
	if s.rest == nil {
		stored, _ = s.file.Write(piece) // Memory takes what a missing or full file does not.
	}
	s.bytes += int64(stored)
	if stored < len(piece) {
		s.rest = append(s.rest, bytes.Clone(piece[stored:]))
	}
	return len(piece), nil
}
