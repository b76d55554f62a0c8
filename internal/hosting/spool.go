package hosting

import (
	"io"

	"github.com/driftless-raft/driftless/statemachine"
)

// A Spool stores what a function writes, and then passes those bytes and their number to another function.
type Spool func(write func(io.Writer) error, read func(from io.Reader, bytes uint64) error) error

// FreezeSpooled returns the state of a streaming machine in a frame that begins with its length, as versions 1 and 2
// of a snapshot need it. Unlike with [FreezeMeasured], the state does not pass through memory.
func (d *Descriptor) FreezeSpooled(spool Spool, format *statemachine.Format, head []byte) Frozen {
	program, spooled := d.Program.Freeze(), new(spooledState)
	var whole statemachine.State = spooled
	if d.FreezeAround != nil {
		whole = d.FreezeAround(spooled)
	}
	write := func(to io.Writer) error { return statemachine.WriteState(whole, to) }
	return Frozen{Bytes: statemachine.UnknownLength, Release: program.Release, Write: func(to io.Writer) error {
		return spool(program.Write, func(from io.Reader, bytes uint64) error {
			spooled.from, spooled.bytes = from, bytes
			return Frozen{Bytes: uint64(whole.SnapshotBytes()), Write: write}.Framed(format, head).Write(to)
		})
	}}
}

// A spooledState can be measured and saved once it has been spooled.
type spooledState struct {
	from  io.Reader
	bytes uint64
}

// SnapshotBytes implements [statemachine.State].
func (s *spooledState) SnapshotBytes() int { return int(s.bytes) }

// Save implements [statemachine.State].
func (s *spooledState) Save(into []byte) int {
	count, _ := io.ReadFull(s.from, into) // The caller compares the count.
	return count
}

// WriteTo implements [io.WriterTo].
func (s *spooledState) WriteTo(to io.Writer) (int64, error) { return io.Copy(to, s.from) }
