package applier

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"reflect"
	"slices"
	"strings"
	"testing"

	"github.com/driftless-raft/driftless/internal/protocol"
	"github.com/driftless-raft/driftless/raft"
	"github.com/driftless-raft/driftless/server/internal/fixtures"
	"github.com/driftless-raft/driftless/server/internal/peers"
	"github.com/driftless-raft/driftless/statemachine"
)

func TestOnlyWellFormedAddressCommandsAreDecoded(t *testing.T) {
	longest := strings.Repeat("x", peers.MaxAddressBytes)
	for _, a := range []peers.Addresses{{}, {Peer: "peer", Client: ""}, {Peer: "peer", Client: "client"}, {Peer: longest, Client: longest}} {
		if id, decoded, valid := DecodeAddress(EncodeAddress(3, a)); id != 3 || decoded != a || !valid {
			t.Errorf("%.20q is decoded as %.20q of server %d: %t", a, decoded, id, valid)
		}
	}
	command := EncodeAddress(3, peers.Addresses{Peer: "peer", Client: ""})
	for _, bad := range [][]byte{
		nil, command[:6], command[:len(command)-1], encodedCommand(string(command[1:])), EncodeAddress(3, peers.Addresses{Peer: longest, Client: longest + "x"}),
	} {
		if _, a, valid := DecodeAddress(bad); valid {
			t.Errorf("%.20x is decoded as %.20q", bad, a)
		}
	}
}

func TestMalformedCommandsAndOtherEntriesChangeNoState(t *testing.T) {
	version := EncodeClusterVersion(2)
	r := NewState(new(fixtures.Letters))
	before := fixtures.SnapshotOf(r)
	for i, e := range []raft.Entry{
		{}, {Data: []byte{99}}, {Data: []byte{addressCommand}}, {Data: version[:4]}, {Data: append(version, 0)}, {Kind: raft.NoOp, Data: encodedCommand("a")},
	} {
		e.Index = raft.Index(i + 1)
		if response := r.Apply(&e); response != nil || r.Applied != e.Index || !bytes.Equal(fixtures.SnapshotOf(r), before) {
			t.Errorf("%+v has the response %q, and leaves %+v", e, response, r)
		}
	}
	if decoded, valid := DecodeClusterVersion(encodedCommand("four")); valid {
		t.Errorf("a program's command is taken for release %d", decoded)
	}
}

func TestTheClusterVersionOnlyRisesAndDigestsBeginWhenItReachesTheirs(t *testing.T) {
	for _, c := range []struct {
		from      uint32 // 2: of a snapshot without a digest, from which none can be continued
		commands  []uint32
		want      uint32
		hasDigest bool
	}{
		{1, []uint32{0, 1}, 1, false},
		{1, []uint32{2}, 2, true},
		{1, []uint32{3, 2}, 3, true},
		{2, []uint32{2}, 2, false},
		{2, []uint32{3}, 3, true},
	} {
		r := NewState(&fixtures.Letters{Text: "a"})
		r.ClusterVersion = c.from
		for _, version := range c.commands {
			r.Apply(&raft.Entry{Data: EncodeClusterVersion(version)})
		}
		response := r.Apply(&raft.Entry{Data: encodedCommand("b")})
		if r.ClusterVersion != c.want || (r.Digest.Commands != 0) != c.hasDigest || (r.Digest.State == 2) != c.hasDigest || string(response) != "ab" {
			t.Errorf("%+v: release %d, digest %+v, response %q", c, r.ClusterVersion, r.Digest, response)
		}
	}
}

// stateWithAddresses has applied a feature level, the addresses of servers 2 and 3, and the letter a.
func stateWithAddresses(version uint32) *State {
	r := NewState(new(fixtures.Letters))
	for _, command := range [][]byte{
		EncodeClusterVersion(version), EncodeAddress(2, peers.Addresses{Peer: "p2", Client: "c2"}), EncodeAddress(3, peers.Addresses{Peer: "p3", Client: "c3"}), encodedCommand("a"),
	} {
		r.Apply(&raft.Entry{Data: command})
	}
	return r
}

func TestEntriesAndSnapshotsReportOnlyAddressesThatChange(t *testing.T) {
	r := NewState(new(fixtures.Letters))
	var reported []string
	r.onAddress = func(index raft.Index, id raft.ID, a peers.Addresses) {
		reported = append(reported, fmt.Sprint(int64(index), id, a))
	}
	for index := range raft.Index(2) {
		r.Apply(&raft.Entry{Index: index + 1, Data: EncodeAddress(2, peers.Addresses{Peer: "p2", Client: "c2"})})
	}
	r.Load(bytes.NewReader(fixtures.SnapshotOf(stateWithAddresses(1))))
	if want := []string{"1 2 {p2 c2}", "-1 3 {p3 c3}"}; !slices.Equal(reported, want) {
		t.Errorf("reported %q, want %q", reported, want)
	}
}

func TestALoadedSnapshotIsTheStateThatWasSaved(t *testing.T) {
	for _, version := range []uint32{1, protocol.DigestsFeatureLevel} {
		saved, loaded := stateWithAddresses(version), NewState(new(fixtures.Letters))
		damage := loaded.Load(bytes.NewReader(fixtures.SnapshotOf(saved)))
		if !saved.HasDigest {
			loaded.Digest.State = 0 // it is not used
		}
		saved.Digest.Executed = 0 // It belongs to the process.
		if damage != statemachine.Intact || !reflect.DeepEqual(loaded.Metadata, saved.Metadata) ||
			!reflect.DeepEqual(loaded.hosted.Machine, saved.hosted.Machine) {
			t.Errorf("%+v is loaded as %+v: %v", saved, loaded, damage)
		}
	}
}

func TestASnapshotWithIncompleteMetadataOrARefusedStateIsDamaged(t *testing.T) {
	body, _ := stateFormat.Open(fixtures.SnapshotOf(stateWithAddresses(protocol.StreamsFeatureLevel)))
	load := func(body []byte) statemachine.Damage {
		frame := make([]byte, statemachine.FrameBytes+len(body))
		copy(stateFormat.Frame(frame, len(body)), body)
		stateFormat.Seal(frame, len(body))
		return NewState(new(fixtures.Letters)).Load(bytes.NewReader(frame))
	}
	for length := range len(body) - len("a") {
		if damage := load(body[:length]); damage != statemachine.Truncated {
			t.Errorf("%d bytes of %d are %v", length, len(body), damage)
		}
	}
	if damage := load(append(body, '?')); damage != statemachine.WrongFormat {
		t.Errorf("a state that the program refuses is %v", damage)
	}
}

// An nthWriteFails fails the write that finds it at 0.
type nthWriteFails int

func (n *nthWriteFails) Write(p []byte) (int, error) {
	if *n--; *n == -1 {
		return 0, io.ErrShortWrite
	}
	return len(p), nil
}

func TestEachFailedWriteOfASnapshotIsReturned(t *testing.T) {
	write := stateWithAddresses(protocol.DigestsFeatureLevel).Freeze().Write
	for failing := range nthWriteFails(4) {
		to := failing
		if err := write(&to); !errors.Is(err, io.ErrShortWrite) {
			t.Errorf("write %d has failed, and the result is %v", failing, err)
		}
	}
}

func encodedCommand(text string) []byte { return append([]byte{ProgramCommand}, text...) }
