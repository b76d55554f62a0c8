// Package firststate compares the data that machines hold before their first command. It does no I/O.
//
// Only the saved bytes are known, and equal states need not be saved alike: a map has no order, and a database's file
// may hold the time at which it was opened. So a [Verdict] has a middle.
package firststate

import (
	"encoding/binary"
	"fmt"
	"io"

	"github.com/driftless-raft/driftless/internal/digest"
)

// A Fingerprint sums up a first state. The zero value stands for one that is not known.
type Fingerprint struct {
	Version uint32 // of the machine. Another one may save the same state otherwise
	Bytes   uint64
	Sum     uint64 // of the bytes, in any order
	Digest  uint64 // the machine's own, or 0
	Varies  bool   // two saves of the state had different sums
}

// Measure has a state saved twice, and returns its fingerprint.
func Measure(version uint32, ownDigest uint64, save func(io.Writer) error) (Fingerprint, error) {
	var first, second byteCounts
	for _, to := range []*byteCounts{&first, &second} {
		if err := save(to); err != nil {
			return Fingerprint{}, err
		}
	}
	f := Fingerprint{Version: version, Digest: ownDigest, Varies: first != second}
	for _, count := range first {
		f.Bytes, f.Sum = f.Bytes+count, digest.Mix(f.Sum, count)
	}
	return f, nil
}

// byteCounts say how often each byte was written.
type byteCounts [256]uint64

// Write implements [io.Writer].
func (c *byteCounts) Write(data []byte) (int, error) {
	for _, b := range data {
		c[b]++
	}
	return len(data), nil
}

// A Verdict says how two first states compare.
type Verdict int

// The verdicts.
const (
	Unknown   Verdict = iota // one is not known, or they are of different versions
	Same                     // as far as their sums tell
	Doubtful                 // they are saved differently, and may be equal all the same
	Different                // one would be lost if the other replaced it
)

// emptyBytesMax is more than any empty machine saves.
const emptyBytesMax = 1 << 20

// Compare returns the verdict about two first states.
func Compare(a, b Fingerprint) Verdict {
	switch {
	case a.Version == 0 || a.Version != b.Version:
		return Unknown
	case a.Digest != b.Digest, max(a.Bytes, b.Bytes)/2 > min(a.Bytes, b.Bytes):
		return Different
	case a.Bytes == b.Bytes && a.Sum == b.Sum:
		return Same
	case a.Varies || b.Varies:
		return Doubtful
	case a.Bytes != b.Bytes, a.Bytes > emptyBytesMax:
		return Different
	}
	return Doubtful
}

// Difference returns the error for two servers whose first states are [Different].
func Difference(one string, a Fingerprint, other string, b Fingerprint) error {
	return fmt.Errorf("the state machines of %s and %s begin with different data (%d and %d bytes): "+
		"give all first members the same, and start them again", one, other, a.Bytes, b.Bytes)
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
