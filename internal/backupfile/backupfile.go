// Package backupfile reads and writes backups. A restored cluster stores one, byte for byte, as its first snapshot.
//
// A backup of the store is a snapshot of package kv. Any other is a frame of package statemachine, whose body begins
// with a [Header], little endian. What follows depends on its [Contents].
package backupfile

import (
	"bufio"
	"bytes"
	"cmp"
	"encoding/binary"
	"errors"
	"fmt"
	"hash/crc32"
	"io"
	"time"

	"github.com/driftless-raft/driftless/raft"
	"github.com/driftless-raft/driftless/statemachine"
	"github.com/driftless-raft/driftless/statemachine/kv"
)

var format = statemachine.Format{Name: [4]byte{'d', 'l', 'b', 'k'}, Version: 1}

// NameBytes is how many of the first bytes tell the kind of a file.
const NameBytes = 4

// IsOfStore reports whether bytes begin like a backup of the store.
func IsOfStore(start []byte) bool { return bytes.HasPrefix(start, []byte("kvst")) }

// IsOfProgram reports whether bytes begin like a backup of a program's own machine.
func IsOfProgram(start []byte) bool { return bytes.HasPrefix(start, format.Name[:]) }

// Contents say what follows a header.
type Contents uint32

// A log is what a recovery writes, which has no machine to apply it to: the length of a server's snapshot (8 bytes),
// the snapshot, and for each later command its index (8 bytes), its length (4 bytes) and its bytes.
const (
	State        Contents = iota // the machine's own snapshot
	LogOfServer                  // of a machine that uses package server directly
	LogOfService                 // of a machine in package service
)

// A Header says where a backup comes from.
type Header struct {
	Contents       Contents
	MachineVersion uint32 // that was in force
	Cluster        uint64
	Index          uint64 // of the last entry that it includes
}

// Write writes a backup.
func Write(to io.Writer, h Header, contents func(io.Writer) error) error {
	_, err := format.Write(to, statemachine.UnknownLength, func(to io.Writer) error {
		if err := binary.Write(to, binary.LittleEndian, h); err != nil {
			return err
		}
		return contents(to)
	})
	return err
}

// Read reads what Write has written.
func Read(from io.Reader, contents func(Header, io.Reader) statemachine.Damage) statemachine.Damage {
	return format.Read(from, func(_ uint32, body io.Reader) statemachine.Damage {
		var h Header
		if binary.Read(body, binary.LittleEndian, &h) != nil {
			return statemachine.Truncated
		}
		if h.Contents > LogOfService {
			return statemachine.Contradictory
		}
		return contents(h, body)
	})
}

// A Summary describes an intact backup. For the store, only Index of the header is set, and is the revision.
type Summary struct {
	Header
	OfStore        bool
	Keys, Expiring uint64
	Bytes          uint64
	checksum       uint32
}

// ID tells the backup from others.
func (s *Summary) ID() string { return fmt.Sprintf("%d-%d-%08x", s.Index, s.Bytes, s.checksum) }

// FirstIndex returns where a cluster that is restored at some time begins to count entries and revisions. The lost one
// may have counted on after the backup, and so may an earlier restore, but not by more than one in a microsecond.
func (s *Summary) FirstIndex(now time.Time) raft.Index {
	return raft.Index(max(s.Index+1, uint64(max(now.UnixMicro(), LeastFirstIndex))))
}

// LeastFirstIndex is more than a cluster reaches that was never restored.
const LeastFirstIndex = 1 << 44

// A DamageError says that bytes are no intact backup. It continues a sentence that begins with their name.
type DamageError struct {
	damage  statemachine.Damage
	version uint32
}

func (e *DamageError) Error() string {
	if e.damage == statemachine.UnknownVersion {
		return fmt.Sprintf("has backup format version %d, which this binary does not support: restore it with the "+
			"binary that wrote it, or a newer one", e.version)
	}
	return fmt.Sprintf("is not a backup: %v", e.damage)
}

// Check reads a whole backup in little memory. It returns a [DamageError], or the error of the reader or the function.
// That may be nil, and gets the store's items as from [kv.Scan].
func Check(backup io.Reader, each func(kv.Item, time.Duration) error) (*Summary, error) {
	in := &summingReader{from: backup}
	buffered, s := bufio.NewReaderSize(in, 256<<10), &in.summary
	start, _ := buffered.Peek(statemachine.FrameBytes) // A shorter file is reported as damaged.
	damaged := &DamageError{version: statemachine.VersionOf(start)}
	var stopped error
	s.OfStore = !IsOfProgram(start)
	if s.OfStore {
		s.Index, damaged.damage = kv.Scan(buffered, func(item kv.Item, ttl time.Duration) bool {
			s.Keys++
			if ttl != 0 {
				s.Expiring++
			}
			if each != nil {
				stopped = each(item, ttl)
			}
			return stopped == nil
		})
	} else {
		damaged.damage = Read(buffered, func(h Header, contents io.Reader) statemachine.Damage {
			s.Header = h
			_, _ = io.Copy(io.Discard, contents) // Read reports what is left.
			return statemachine.Intact
		})
	}
	if err := cmp.Or(in.err, stopped); err != nil {
		return nil, err
	}
	if damaged.damage != statemachine.Intact {
		return nil, damaged
	}
	return s, nil
}

// A summingReader also tells a file that can't be read from a damaged one.
type summingReader struct {
	from    io.Reader
	summary Summary
	err     error
}

// Read implements [io.Reader].
func (r *summingReader) Read(into []byte) (int, error) {
	if r.err != nil {
		return 0, r.err
	}
	n, err := r.from.Read(into)
	if !errors.Is(err, io.EOF) {
		r.err = err
	}
	r.summary.Bytes += uint64(n)
	// With the polynomial of the frame's own checksum, all frames would have the same.
	r.summary.checksum = crc32.Update(r.summary.checksum, crc32.IEEETable, into[:n])
	return n, err
}
