package statemachine

import (
	"bufio"
	"cmp"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
)

// WriteState writes s to a stream as a snapshot. If s implements [io.WriterTo], WriteState calls that method, which
// avoids a copy of the whole snapshot in memory. Otherwise it saves s into a temporary buffer, and fails if Save
// returns a different length than SnapshotBytes. It also returns any error from writing.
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

// A StreamLoader is a [Machine] that can load a snapshot from a stream, so that the whole snapshot never has to be in
// memory. Servers call LoadFrom instead of Load. A [Streaming] state machine does not need this optional interface.
type StreamLoader interface {
	Machine
	// LoadFrom replaces the whole state with the snapshot in from, which contains nothing else. It returns [Intact] or
	// the reason for rejecting the snapshot. Unlike Load, it may leave the state partly changed when it fails, because
	// the state machine is not used again after that.
	//
	// LoadFrom must read the stream to its end, except for a final newline, or the snapshot is rejected as [Truncated].
	// Some decoders, such as gob over gzip, occasionally leave the last bytes unread, so discard the rest with
	// [io.Copy].
	LoadFrom(from io.Reader) Damage
}

// LoadState replaces the state of m with the snapshot in from, which must contain nothing else. It calls LoadFrom if m
// is a [StreamLoader], also inside a [Declared]. Otherwise it reads the whole stream into memory and calls Load.
//
// LoadState returns the result of that method. It returns [Truncated] if its own reading of the stream fails, or if
// LoadFrom leaves more than a final newline unread. Don't use a StreamLoader again after a failure.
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

// loadAll calls load, and checks that load has read the whole stream. A final newline may remain, because a JSON
// decoder reads that newline only if it happens to fit into the decoder's buffer.
func loadAll(load func(io.Reader) Damage, from io.Reader) Damage {
	if damage := load(from); damage != Intact {
		return damage
	}
	if rest, err := io.ReadAll(io.LimitReader(from, 2)); err != nil || len(rest) > 0 && string(rest) != "\n" {
		return Truncated
	}
	return Intact
}

// UnknownLength is the length to pass to [Format.Write] if the length of the body is not known in advance. The body
// then extends to the checksum at the end of the stream. Only [Format.Read] can read such a frame.
const UnknownLength = 1<<64 - 1

// Write writes a framed snapshot to a stream, and returns the number of bytes written. It calls write once, which must
// write exactly body bytes, unless body is [UnknownLength].
//
// Write fails if the stream or write fails, or if the body has a different length. Surplus bytes never reach the
// stream. They could otherwise take the place of the checksum, and the log would be compacted for a snapshot that can't
// be loaded.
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
	// The function write may have ignored an error.
	if err := limited.check(); err != nil {
		return out.written, err
	}
	n, err := to.Write(binary.LittleEndian.AppendUint32(nil, out.checksum))
	return out.written + int64(n), err
}

// A limitedWriter rejects a write that would exceed its limit, and every write after a failed write.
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

// check returns the stream's error, or an error if the number of bytes offered differs from a known limit.
func (w *limitedWriter) check() error {
	if w.err == nil && w.offered != w.limit && w.limit != UnknownLength {
		return fmt.Errorf("statemachine: the body of a snapshot was to have %d bytes, and has %d", w.limit, w.offered)
	}
	return w.err
}

// Read reads a framed snapshot from a stream, which must contain nothing else. It checks the header, and then calls
// load with the snapshot's format version and its body. The function load must read the whole body, except for a final
// newline.
//
// Read returns [Intact] if both load and the frame's checks succeed. Otherwise it returns the result of load, or
// [Truncated], [WrongFormat], [UnknownVersion] or [WrongChecksum]. A failure of the stream counts as Truncated.
//
// If load fails and the frame has a known length, Read returns the result of load, even if the cause is a corrupt or
// truncated stream. With [UnknownLength], Truncated or WrongChecksum takes precedence if load has read as far as the
// stream's end or failure, and has found that damage there.
//
// The checksum is at the end of the stream, so load may see corrupt bytes. Don't rely on what load has decoded until
// Read has returned Intact.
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

// A checksumStream computes the checksum of the bytes that are written or read through it.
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

// An openBody reads a body of [UnknownLength]. It holds back the last bytes that it has seen, because they may be the
// checksum, and returns [io.EOF] only if the checksum is correct.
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
