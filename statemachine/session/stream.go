package session

import (
	"bytes"
	"encoding/binary"
	"io"

	"github.com/driftless-raft/driftless/statemachine"
)

// WriteTo implements [io.WriterTo].
func (f *frozenTable) WriteTo(to io.Writer) (int64, error) {
	table := make([]byte, f.table.tableBytes())
	f.table.putTable(table)
	body := len(table) + f.wrapped.SnapshotBytes()
	return format.Write(to, uint64(body), func(to io.Writer) error {
		if _, err := to.Write(table); err != nil {
			return err
		}
		return statemachine.WriteState(f.wrapped, to)
	})
}

// LoadStream is like [Machine.Load], but reads the snapshot from a stream, which must contain nothing else. If the
// wrapped state machine is a [statemachine.StreamLoader], its state is loaded piece by piece.
//
// The checksum is verified last, so the state may already have changed when LoadStream fails. Don't use m again after a
// failure.
func (m *Machine) LoadStream(from io.Reader) statemachine.Damage {
	return format.Read(from, func(_ uint32, body io.Reader) statemachine.Damage {
		table, err := readTable(body)
		if err != nil {
			return statemachine.Truncated
		}
		if _, damage := m.checkTable(table); damage != statemachine.Intact {
			return damage
		}
		if damage := statemachine.LoadState(m.wrapped, body); damage != statemachine.Intact {
			return damage
		}
		m.loadTable(table)
		return statemachine.Intact
	})
}

// readTable reads the encoded table from the start of a snapshot's body. The lengths in the table may be corrupt, so
// the buffer grows only as bytes actually arrive.
func readTable(from io.Reader) ([]byte, error) {
	var table bytes.Buffer
	if _, err := io.CopyN(&table, from, tableBytes); err != nil {
		return nil, err
	}
	for range binary.LittleEndian.Uint32(table.Bytes()[8:]) {
		if _, err := io.CopyN(&table, from, slotBytes); err != nil {
			return nil, err
		}
		length := binary.LittleEndian.Uint32(table.Bytes()[table.Len()-4:])
		if _, err := io.CopyN(&table, from, int64(length)); err != nil {
			return nil, err
		}
	}
	return table.Bytes(), nil
}

// CapacityOf returns the capacity, in sessions, of the [Machine] that saved a snapshot. Use it to size [Memory.Slots]
// before you load the snapshot. It reads only the first [CapacityBytes] bytes and does not verify them. It returns 0 if
// snapshot is shorter than that.
func CapacityOf(snapshot []byte) uint32 {
	if len(snapshot) < CapacityBytes {
		return 0
	}
	return binary.LittleEndian.Uint32(snapshot[CapacityBytes-4:])
}

// CapacityBytes is the number of bytes at the start of a snapshot that [CapacityOf] needs.
const CapacityBytes = 20
