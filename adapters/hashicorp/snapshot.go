package hashicorp

import (
	"bytes"
	"encoding/binary"
	"io"
	"math"

	"github.com/driftless-raft/driftless/adapters/internal/fsmcall"
	"github.com/driftless-raft/driftless/statemachine"
)

// offsetBytes is the length of [Config.IndexOffset], little endian, in front of what Persist wrote.
const offsetBytes = 8

// format frames both, so that other bytes don't reach Restore.
var format = statemachine.Format{Name: [4]byte{'h', 'f', 's', 'm'}, Version: 1}

// A snapshot is what Persist wrote, or why it did not. It implements [statemachine.State].
type snapshot struct {
	machine *machine
	body    []byte
	err     error
}

// Source returns the machine, for [statemachine.Freeze].
func (s *snapshot) Source() statemachine.Machine { return s.machine }

// Freeze implements [statemachine.Freezer]. It persists at once, since the server needs a
// snapshot's length before its bytes.
func (m *machine) Freeze() statemachine.State {
	taken, err := m.takeSnapshot()
	if err != nil {
		return &snapshot{machine: m, err: err}
	}
	body, err := fsmcall.Persist(taken)
	if err != nil {
		return &snapshot{machine: m, err: m.logged("FSMSnapshot.Persist", err)}
	}
	m.lastBytes = len(body)
	return &snapshot{machine: m, body: body}
}

// SnapshotBytes implements [statemachine.Machine]. It must be cheap, since a server calls it
// whenever it measures its disk.
func (m *machine) SnapshotBytes() int { return statemachine.FrameBytes + offsetBytes + m.lastBytes }

// Save implements [statemachine.Machine].
func (m *machine) Save(into []byte) int { return m.Freeze().Save(into) }

// SnapshotBytes implements [statemachine.State].
func (s *snapshot) SnapshotBytes() int { return statemachine.FrameBytes + offsetBytes + len(s.body) }

// Save implements [statemachine.State].
func (s *snapshot) Save(into []byte) int {
	if s.err != nil || len(into) < s.SnapshotBytes() {
		return 0
	}
	body := format.Frame(into, offsetBytes+len(s.body))
	binary.LittleEndian.PutUint64(body, s.machine.config.IndexOffset)
	copy(body[offsetBytes:], s.body)
	return format.Seal(into, len(body))
}

// WriteTo implements [io.WriterTo], which saves the server a second copy.
func (s *snapshot) WriteTo(to io.Writer) (int64, error) {
	if s.err != nil {
		return 0, s.err
	}
	return format.Write(to, uint64(offsetBytes+len(s.body)), func(to io.Writer) error {
		if err := binary.Write(to, binary.LittleEndian, s.machine.config.IndexOffset); err != nil {
			return err
		}
		_, err := to.Write(s.body)
		return err
	})
}

// Load implements [statemachine.Machine].
func (m *machine) Load(from []byte) statemachine.Damage {
	// The first pass keeps damaged bytes from the FSM.
	if damage := format.Read(bytes.NewReader(from), func(_ uint32, body io.Reader) statemachine.Damage {
		_, _ = io.Copy(io.Discard, body) // Read notices what is missing.
		return statemachine.Intact
	}); damage != statemachine.Intact {
		return damage
	}
	return m.LoadFrom(bytes.NewReader(from))
}

// LoadFrom implements [statemachine.StreamLoader].
func (m *machine) LoadFrom(from io.Reader) statemachine.Damage {
	return format.Read(from, func(_ uint32, body io.Reader) statemachine.Damage { return m.restore(body) })
}

func (m *machine) restore(from io.Reader) statemachine.Damage {
	var offset uint64
	if binary.Read(from, binary.LittleEndian, &offset) != nil {
		return statemachine.Truncated
	}
	if offset != m.config.IndexOffset {
		m.config.Logger.Error("the snapshot has another IndexOffset: start with that one", "snapshot", offset, "config", m.config.IndexOffset)
		return statemachine.WrongFormat
	}
	body := &io.LimitedReader{R: from, N: math.MaxInt} // to count the bytes
	if err := m.config.FSM.Restore(io.NopCloser(body)); err != nil {
		m.config.Logger.Error("FSM.Restore failed", "error", err)
		return statemachine.Contradictory
	}
	// A decoder may stop before the end, and the checksum covers all.
	if _, err := io.Copy(io.Discard, body); err != nil {
		return statemachine.Truncated
	}
	m.lastBytes = int(math.MaxInt - body.N)
	return statemachine.Intact
}
