package backups

import (
	"bufio"
	"encoding/binary"
	"fmt"
	"io"

	"github.com/driftless-raft/driftless/statemachine"
	"github.com/driftless-raft/driftless/statemachine/kv"
)

// format is that of the store's snapshots, which package kv describes. That package reads them only as a whole, which would
// double the leader's memory.
var format = statemachine.Format{Name: [4]byte{'k', 'v', 's', 't'}, Version: 1}

// itemOverheadBytes is added to the size of each item, so that a part of many short items is limited, too.
const itemOverheadBytes = 64

// splitBackup passes the items of a backup to a function, in stores of about partBytes. It refuses all that [kv.Store.Load]
// refuses, though perhaps only after some parts.
func splitBackup(from io.Reader, partBytes int, use func(kv.View) error) error {
	var failed error
	damage := format.Read(from, func(_ uint32, body io.Reader) statemachine.Damage {
		items := itemReader{from: bufio.NewReaderSize(body, 64<<10)}
		if damage := items.readHead(); damage != statemachine.Intact {
			return damage
		}
		for items.left > 0 {
			part, damage := items.readPart(partBytes)
			if damage != statemachine.Intact {
				return damage
			}
			if failed = use(part); failed != nil {
				return statemachine.Truncated
			}
		}
		if _, err := items.from.Peek(1); err == nil {
			return statemachine.Truncated
		}
		return statemachine.Intact
	})
	if failed == nil && damage != statemachine.Intact {
		return fmt.Errorf("the backup is damaged: %v", damage)
	}
	return failed
}

// An itemReader reads the body of a backup.
type itemReader struct {
	from     *bufio.Reader
	revision uint64 // of the store
	left     uint64 // items
	lastKey  string
}

func (r *itemReader) readHead() statemachine.Damage {
	var head [16]byte
	if _, err := io.ReadFull(r.from, head[:]); err != nil {
		return statemachine.Truncated
	}
	r.revision, r.left = binary.LittleEndian.Uint64(head[:]), binary.LittleEndian.Uint64(head[8:])
	return statemachine.Intact
}

func (r *itemReader) readPart(partBytes int) (kv.View, statemachine.Damage) {
	part := kv.New(1)
	for size := 0; size < partBytes && r.left > 0; r.left-- {
		var head [14]byte
		if _, err := io.ReadFull(r.from, head[:]); err != nil {
			return kv.View{}, statemachine.Truncated
		}
		revision, keyBytes, valueBytes := binary.LittleEndian.Uint64(head[:]), int(binary.LittleEndian.Uint16(head[8:])), binary.LittleEndian.Uint32(head[10:])
		if revision == 0 || revision > r.revision || valueBytes > kv.ValueBytesMax {
			return kv.View{}, statemachine.Contradictory
		}
		item := make([]byte, keyBytes+int(valueBytes))
		if _, err := io.ReadFull(r.from, item); err != nil {
			return kv.View{}, statemachine.Truncated
		}
		key := string(item[:keyBytes])
		command, err := kv.Put(key, item[keyBytes:])
		if err != nil || key <= r.lastKey {
			return kv.View{}, statemachine.Contradictory
		}
		part.Apply(0, command)
		r.lastKey, size = key, size+len(item)+itemOverheadBytes
	}
	return part.View(), statemachine.Intact
}
