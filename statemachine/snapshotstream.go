package statemachine

import (
	"bufio"
	"cmp"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
)

// WriteState writes a saved state to a stream. A state that is an [io.WriterTo] does so piece by piece, so that
// there is never a whole copy of it in memory. It is an error if Save writes another length than SnapshotBytes says.
func WriteState(s State, to io.Writer) error {
	if streams, can := s.(io.WriterTo); can {
		_, err := streams.WriteTo(to)
		return err
	}
	saved := make([]byte, s.SnapshotBytes())
	if count := s.Save(saved); count != len(saved) {
		return fmt.Errorf("statemachine: SnapshotBytes says %d, and Save wrote %d", len(saved), count)
	}
	_, err := to.Write(saved)
	return err
}

// A StreamLoader is a machine that can load a snapshot piece by piece, so that there is never a whole copy of it in
// memory.
type StreamLoader interface {
	Machine
	// LoadFrom replaces the state by a saved one, which is all that the stream holds. It must read all of it, except
	// a final newline. A decoder, as of gob over gzip, leaves the end of a few snapshots unread, and these would be refused:
	// discard the rest with [io.Copy]. A machine that returns damage is not used any more. It is called instead of Load.
	LoadFrom(from io.Reader) Damage
}

// LoadState has a machine load the snapshot that a stream holds: piece by piece if it is a [StreamLoader].
func LoadState(m Machine, from io.Reader) Damage {
	if streams, can := undeclared(m).(StreamLoader); can {
		return loadAll(streams.LoadFrom, from)
	}
	saved, err := io.ReadAll(from)
	if err != nil {
		return Truncated
	}
	return m.Load(saved)
}

// loadAll accepts a final newline that is left unread: a decoder of JSON reads it only if it falls into its buffer.
func loadAll(load func(io.Reader) Damage, from io.Reader) Damage {
	if damage := load(from); damage != Intact {
		return damage
	}
	if rest, err := io.ReadAll(io.LimitReader(from, 2)); err != nil || len(rest) > 0 && string(rest) != "\n" {
		return Truncated
	}
	return Intact
}

// UnknownLength is the length of a body that reaches up to the checksum at the end of its stream. Only [Format.Read]
// reads such a frame, since release 0.8.0.
const UnknownLength = 1<<64 - 1

// Write writes a frame around a body of the given length, which write writes. It returns how many bytes were written.
// A body of another length is an error. Surplus bytes are not written: they could take the place of the checksum, and a
// log would be cut for a snapshot that can't be loaded.
func (f *Format) Write(to io.Writer, body uint64, write func(io.Writer) error) (int64, error) {
	out := &checksumStream{Writer: to}
	var head [headerBytes]byte
	f.PutHeader(head[:], body)
	if _, err := out.Write(head[:]); err != nil {
		return out.written, err
	}
	limited := &limitedWriter{to: out, limit: body}
	if err := write(limited); err != nil {
		return out.written, err
	}
	if err := limited.check(); err != nil { // write may have dropped an error
		return out.written, err
	}
	n, err := to.Write(binary.LittleEndian.AppendUint32(nil, out.checksum))
	return out.written + int64(n), err
}

// A limitedWriter refuses a write that exceeds its limit, and all writes after one that has failed.
type limitedWriter struct {
	to             io.Writer
	limit, offered uint64
	err            error
}

// Write implements [io.Writer].
func (w *limitedWriter) Write(b []byte) (n int, err error) {
	w.offered += uint64(len(b))
	if w.offered > w.limit || w.err != nil {
		return 0, w.check()
	}
	n, w.err = w.to.Write(b)
	return n, w.err
}

// check returns an error unless exactly the limit was written.
func (w *limitedWriter) check() error {
	if w.err == nil && w.offered != w.limit && w.limit != UnknownLength {
		return fmt.Errorf("statemachine: the body of a snapshot was to have %d bytes, and has %d", w.limit, w.offered)
	}
	return w.err
}

// Read reads a frame, which is all that a stream holds, and has load read all of the body, except a final newline.
// The checksum is compared after that: what load returns as intact may not be.
func (f *Format) Read(from io.Reader, load func(version uint32, body io.Reader) Damage) Damage {
	in := &checksumStream{Reader: from}
	var head [headerBytes]byte
	if _, err := io.ReadFull(in, head[:]); err != nil {
		return Truncated
	}
	version := binary.LittleEndian.Uint32(head[4:])
	switch {
	case [4]byte(head[:]) != f.Name:
		return WrongFormat
	case version > f.Version:
		return UnknownVersion
	case binary.LittleEndian.Uint64(head[8:]) == UnknownLength:
		body := &openBody{from: bufio.NewReaderSize(from, 64<<10), checksum: in.checksum}
		damage := loadAll(func(body io.Reader) Damage { return load(version, body) }, body)
		return cmp.Or(body.damage, damage)
	case binary.LittleEndian.Uint64(head[8:]) >= 1<<63:
		return Truncated
	}
	body := &io.LimitedReader{R: in, N: int64(binary.LittleEndian.Uint64(head[8:]))}
	if damage := loadAll(func(body io.Reader) Damage { return load(version, body) }, body); damage != Intact {
		return damage
	}
	var end [trailerBytes + 1]byte
	switch n, err := io.ReadFull(from, end[:]); {
	case body.N > 0 || n != trailerBytes || err != io.ErrUnexpectedEOF:
		return Truncated
	case binary.LittleEndian.Uint32(end[:]) != in.checksum:
		return WrongChecksum
	}
	return Intact
}

// A checksumStream keeps the checksum of what was written or read.
type checksumStream struct {
	io.Writer
	io.Reader
	checksum uint32
	written  int64
}

// Write implements [io.Writer].
func (s *checksumStream) Write(b []byte) (int, error) {
	n, err := s.Writer.Write(b)
	s.written += int64(n)
	s.checksum = Checksum(s.checksum, b[:n])
	return n, err
}

// Read implements [io.Reader].
func (s *checksumStream) Read(b []byte) (int, error) {
	n, err := s.Reader.Read(b)
	s.checksum = Checksum(s.checksum, b[:n])
	return n, err
}

// An openBody reads a body of [UnknownLength]. It ends with [io.EOF] only if the checksum is right.
type openBody struct {
	from     *bufio.Reader
	checksum uint32
	damage   Damage
}

// Read implements [io.Reader].
func (b *openBody) Read(into []byte) (int, error) {
	ahead, err := b.from.Peek(max(trailerBytes+1, b.from.Buffered()))
	switch {
	case b.damage != Intact:
	case len(ahead) > trailerBytes:
		n := copy(into, ahead[:len(ahead)-trailerBytes])
		b.checksum = Checksum(b.checksum, into[:n])
		return b.from.Discard(n)
	case !errors.Is(err, io.EOF) || len(ahead) < trailerBytes:
		b.damage = Truncated
	case binary.LittleEndian.Uint32(ahead) != b.checksum:
		b.damage = WrongChecksum
	default:
		return 0, io.EOF
	}
	return 0, errors.New(b.damage.String())
}
