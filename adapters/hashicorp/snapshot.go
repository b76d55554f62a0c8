package hashicorp

import (
	"bytes"
	"encoding/binary"
	"io"
	"math"
	"time"

	"github.com/driftless-raft/driftless/adapters/internal/fsmcall"
	"github.com/driftless-raft/driftless/statemachine"
)

// offsetBytes is the length of the little-endian [Config.IndexOffset] that precedes the bytes from Persist in a
// snapshot's body.
const offsetBytes = 8

// format frames the offset and the bytes from Persist, so that no other kind of snapshot reaches the FSM's Restore
// method.
var format = statemachine.Format{Name: [4]byte{'h', 'f', 's', 'm'}, Version: 1}

// A snapshot holds the bytes that Persist wrote, or the error that prevented it. It implements [statemachine.State].
type snapshot struct {
	machine *machine
	body    []byte
	err     error
}

// Source returns the state machine that was frozen, so that [statemachine.Freeze] accepts the snapshot without
// comparing sizes.
func (s *snapshot) Source() statemachine.Machine { return s.machine }

// Freeze implements [statemachine.Freezer]. It calls Persist at once, because the caller needs the snapshot's length
// before its bytes.
func (m *machine) Freeze() statemachine.State {
	taken, err := m.takeSnapshot()
	if err != nil {
		return &snapshot{machine: m, err: err}
	}
	body, err := fsmcall.Persist(taken, time.Now())
	if err != nil {
		return &snapshot{machine: m, err: m.logged("FSMSnapshot.Persist", err)}
	}
	m.lastBytes = len(body)
	return &snapshot{machine: m, body: body}
}

// SnapshotBytes implements [statemachine.Machine]. It returns the size of the last snapshot, because a server may call
// it whenever it measures its disk, so it must be cheap.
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

// WriteTo implements [io.WriterTo], so that the server needs no second copy of the snapshot in memory.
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
	// A first pass verifies the checksum, so that corrupt bytes never reach the FSM.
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
	// The limit is never reached, and only serves to count the bytes.
	body := &io.LimitedReader{R: from, N: math.MaxInt}
	if err := m.config.FSM.Restore(io.NopCloser(body)); err != nil {
		m.config.Logger.Error("FSM.Restore failed", "error", err)
		return statemachine.Contradictory
	}
	// A decoder may stop before the end of the body, but the checksum covers the whole body.
	if _, err := io.Copy(io.Discard, body); err != nil {
		return statemachine.Truncated
	}
	m.lastBytes = int(math.MaxInt - body.N)
	return statemachine.Intact
}
