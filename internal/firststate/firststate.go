// Package firststate compares the data that machines hold before their first command. It does no I/O.
//
// Only the saved bytes are known, and equal states need not be saved alike: a map has no order, and a database's file
// may hold the time at which it was opened. So a [Verdict] has a middle.
package firststate

import (
	"bytes"
	"crypto/sha256"
	"encoding/binary"
	"errors"
	"fmt"
	"hash"
	"io"
)

// A Fingerprint sums up a first state. The zero value stands for one that is not known.
type Fingerprint struct {
	Version uint32 // of the machine. Another one may save the same state otherwise
	Bytes   uint64
	Filled  uint64 // those that are not zero
	Sum     [16]byte
	Digest  uint64 // the machine's own, or 0
	Varies  bool   // Two saves of the state had different lengths.
	Fails   bool   // The machine can't save its state, and nothing else is known.
}

// Measure has a state saved twice, and returns its fingerprint.
func Measure(version uint32, ownDigest uint64, save func(io.Writer) error) (Fingerprint, error) {
	first, second := summer{Hash: sha256.New()}, summer{Hash: sha256.New()}
	for _, to := range []*summer{&first, &second} {
		if err := save(to); err != nil {
			return Fingerprint{Fails: true}, err
		}
	}
	return Fingerprint{
		Version: version, Bytes: first.bytes, Filled: first.filled, Sum: [16]byte(first.Sum(nil)), Digest: ownDigest,
		Varies: first.bytes != second.bytes,
	}, nil
}

// IsOf reads a saved state to its end, and reports whether it has exactly the bytes that were measured.
func (f Fingerprint) IsOf(saved io.Reader) bool {
	read := summer{Hash: sha256.New()}
	_, err := io.Copy(&read, saved)
	return err == nil && f.Version != 0 && [16]byte(read.Sum(nil)) == f.Sum
}

type summer struct {
	hash.Hash
	bytes, filled uint64
}

// Write implements [io.Writer].
func (s *summer) Write(data []byte) (int, error) {
	s.bytes += uint64(len(data))
	s.filled += uint64(len(data) - bytes.Count(data, []byte{0}))
	return s.Hash.Write(data)
}

// A Verdict says how two first states compare.
type Verdict int

// The verdicts.
const (
	Unknown   Verdict = iota // one is not known, or they are of different versions
	Same                     // they are saved alike
	Doubtful                 // they are saved differently, and may be equal all the same
	Different                // one would be lost if the other replaced it
)

const (
	// A file of pages has free space, so its length says little. Opening it changes fewer than counterBytes.
	pageBytes    = 512
	counterBytes = 256
)

// Compare returns the verdict about two first states.
func Compare(a, b Fingerprint) Verdict {
	least, most := min(a.Filled, b.Filled), max(a.Filled, b.Filled)
	arePaged := a.Bytes%pageBytes == 0 && b.Bytes%pageBytes == 0 && least > 0
	switch {
	case a.Version == 0 || a.Version != b.Version:
		return Unknown
	case a.Digest != b.Digest:
		return Different
	case a.Sum == b.Sum:
		return Same
	case a.Varies || b.Varies:
		return differentIf(most/2 > least)
	case arePaged:
		return differentIf(most-least > counterBytes)
	}
	return differentIf(a.Bytes != b.Bytes)
}

func differentIf(isCertain bool) Verdict {
	if isCertain {
		return Different
	}
	return Doubtful
}

// ErrDifferent is part of the error of [Difference].
var ErrDifferent = errors.New("begin with different data")

// Difference returns the error for two servers whose first states are [Different].
func Difference(one string, a Fingerprint, other string, b Fingerprint) error {
	return fmt.Errorf("the state machines of %s and %s %w (about %d and %d bytes): "+
		"give all first members the same, and start them again", one, other, ErrDifferent, a.Filled, b.Filled)
}

// Encode returns the fingerprint as servers send it, or nothing for one that is not known.
func (f Fingerprint) Encode() []byte {
	if f == (Fingerprint{}) {
		return nil
	}
	encoded, _ := binary.Append(nil, binary.LittleEndian, &f) // Its size is fixed.
	return encoded
}

// Decode reads a fingerprint from the start of some bytes. One that is cut short is not known.
func Decode(from []byte) (f Fingerprint) {
	if _, err := binary.Decode(from, binary.LittleEndian, &f); err != nil {
		return Fingerprint{}
	}
	return f
}
