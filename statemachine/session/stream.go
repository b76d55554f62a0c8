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

// LoadStream is Load of what a stream holds, read piece by piece if the wrapped machine is a
// [statemachine.StreamLoader]. A machine that returns damage is not used any more.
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

// readTable reads the body without the wrapped machine's part. Lengths may be damaged: what is not there takes no
// memory.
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

// CapacityOf is for how many sessions the machine had memory that has saved a snapshot, by the first
// [CapacityBytes] of it.
func CapacityOf(snapshot []byte) uint32 {
	if len(snapshot) < CapacityBytes {
		return 0
	}
	return binary.LittleEndian.Uint32(snapshot[CapacityBytes-4:])
}

// CapacityBytes is how much of a snapshot [CapacityOf] needs.
const CapacityBytes = 20
