package firststate

import (
	"cmp"
	"encoding/binary"
	"errors"
	"fmt"
)

const (
	// FoundingIndex is the index of the snapshot in which the founder of a custom state machine's cluster saves its state.
	// Only a later entry proves that a quorum holds that state.
	FoundingIndex = 1
	// FoundingTerm is the term of that snapshot, and of a restored backup. So the first leader has a later term.
	FoundingTerm = 1
)

// ErrUnsaved is part of the error if no cluster is created because a state machine can't take a snapshot.
var ErrUnsaved = errors.New("can't be saved")

// A Report is what an empty server says about its state machine in its status, so that a wrong founder is found before
// any server has become a member.
type Report struct {
	Fingerprint

	// Failure says why the state can't be saved, or is empty. A state that can't be saved may hold any amount of data.
	Failure string
	// KnowsFounders is false for a server of 0.14.0, which creates a cluster of several members in another way.
	KnowsFounders bool
}

// A reportHead begins an encoded Report, and is all that 0.14.0 sends and reads. One byte and the failure follow it.
type reportHead struct {
	IsMeasured    uint32
	Bytes, Filled uint64
	Sum           [16]byte
	Digest        uint64
	_, Fails      bool
	Kind          uint8
}

// Encode returns the report as a server sends it.
func (r *Report) Encode() []byte {
	const database = 2 // For this kind, 0.14.0 tolerates the same differences as CheckFounder.
	head := reportHead{Bytes: r.Bytes, Filled: r.Filled, Sum: r.Sum, Digest: r.Digest, Fails: r.Failure != "", Kind: database}
	if !head.Fails {
		head.IsMeasured = 1
	}
	encoded, _ := binary.Append(nil, binary.LittleEndian, &head) // Its size is fixed.
	return append(append(encoded, 1), r.Failure...)
}

// DecodeReport decodes a report. Too few bytes give the zero value.
func DecodeReport(from []byte) Report {
	var head reportHead
	length, _ := binary.Decode(from, binary.LittleEndian, &head)
	r := Report{Fingerprint: Fingerprint{Size{head.Bytes, head.Filled, head.Digest}, head.Sum}}
	r.KnowsFounders = length > 0 && len(from) > length
	if head.Fails {
		r.Failure = cmp.Or(string(from[min(length+1, len(from)):]), "see its log")
	}
	return r
}

// CheckSaved returns an error if the named server can't save its state.
func (r *Report) CheckSaved(server string) error {
	if r.Failure == "" {
		return nil
	}
	return fmt.Errorf("the state of %s %w (%q): fix that, and restart the server", server, ErrUnsaved, r.Failure)
}
