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
	file  *os.File // file holds the start of the input. It is nil if no temporary file could be created.
	bytes int64    // bytes is how much of the input to read from file.
	rest  net.Buffers
	// Close releases the file. The caller must call it when it has finished reading.
	Close func()
}

// Reader returns a reader from the start.
func (i *Input) Reader() io.Reader {
	return io.MultiReader(io.NewSectionReader(i.file, 0, i.bytes), new(slices.Clone(i.rest)))
}

// OpenInput opens a file, or standard input for "-", and calls check, which must read all of the input. A pipe can be
// read only once, so it is copied during the check: to a temporary file or, if there is no room for that file, to
// memory.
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
		// An unlinked file vanishes even if this process is killed. Windows removes only a closed file.
		_ = os.Remove(file.Name())
		input.file, input.Close = file, func() { _, _ = file.Close(), os.Remove(file.Name()) }
	}
	return input.unless(check(io.TeeReader(from, spooler{input})))
}

type spooler struct{ *Input }

// Write implements [io.Writer].
func (s spooler) Write(piece []byte) (int, error) {
	stored := 0
	if s.rest == nil {
		stored, _ = s.file.Write(piece) // If the file is missing or the disk is full, the rest is kept in memory.
	}
	s.bytes += int64(stored)
	if stored < len(piece) {
		s.rest = append(s.rest, bytes.Clone(piece[stored:]))
	}
	return len(piece), nil
}
