package server

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"reflect"
	"slices"
	"strings"
	"testing"

	"github.com/driftless-raft/driftless/raft"
	"github.com/driftless-raft/driftless/server/internal/peers"
	"github.com/driftless-raft/driftless/statemachine"
)

func TestOnlyWellFormedAddressCommandsAreDecoded(t *testing.T) {
	longest := strings.Repeat("x", peers.MaxAddressBytes)
	for _, a := range []peers.Addresses{{}, {Peer: "peer", Client: ""}, {Peer: "peer", Client: "client"}, {Peer: longest, Client: longest}} {
		if id, decoded, valid := decodeAddressCommand(encodeAddressCommand(3, a)); id != 3 || decoded != a || !valid {
			t.Errorf("%.20q is decoded as %.20q of server %d: %t", a, decoded, id, valid)
		}
	}
	command := encodeAddressCommand(3, peers.Addresses{Peer: "peer", Client: ""})
	for _, bad := range [][]byte{
		nil, command[:6], command[:len(command)-1], encodedCommand(string(command[1:])), encodeAddressCommand(3, peers.Addresses{Peer: longest, Client: longest + "x"}),
	} {
		if _, a, valid := decodeAddressCommand(bad); valid {
			t.Errorf("%.20x is decoded as %.20q", bad, a)
		}
	}
}

func TestMalformedCommandsAndOtherEntriesChangeNoState(t *testing.T) {
	version := encodeClusterVersionCommand(2)
	r := newReplicatedState(new(letterMachine))
	before := snapshotOf(r)
	for i, e := range []raft.Entry{
		{}, {Data: []byte{99}}, {Data: []byte{addressCommand}}, {Data: version[:4]}, {Data: append(version, 0)}, {Kind: raft.NoOp, Data: encodedCommand("a")},
	} {
		e.Index = raft.Index(i + 1)
		if response := r.apply(&e); response != nil || r.applied != e.Index || !bytes.Equal(snapshotOf(r), before) {
			t.Errorf("%+v has the response %q, and leaves %+v", e, response, r)
		}
	}
	if decoded, valid := decodeClusterVersionCommand(encodedCommand("four")); valid {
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
		r := newReplicatedState(&letterMachine{text: "a"})
		r.clusterVersion = c.from
		for _, version := range c.commands {
			r.apply(&raft.Entry{Data: encodeClusterVersionCommand(version)})
		}
		response := r.apply(&raft.Entry{Data: encodedCommand("b")})
		if r.clusterVersion != c.want || (r.digest.Commands != 0) != c.hasDigest || (r.digest.State == 2) != c.hasDigest || string(response) != "ab" {
			t.Errorf("%+v: release %d, digest %+v, response %q", c, r.clusterVersion, r.digest, response)
		}
	}
}

// stateWithAddresses has applied a cluster version, the addresses of servers 2 and 3, and the letter a.
func stateWithAddresses(version uint32) *replicatedState {
	r := newReplicatedState(new(letterMachine))
	for _, command := range [][]byte{
		encodeClusterVersionCommand(version), encodeAddressCommand(2, peers.Addresses{Peer: "p2", Client: "c2"}), encodeAddressCommand(3, peers.Addresses{Peer: "p3", Client: "c3"}), encodedCommand("a"),
	} {
		r.apply(&raft.Entry{Data: command})
	}
	return r
}

func TestEntriesAndSnapshotsReportOnlyAddressesThatChange(t *testing.T) {
	r := newReplicatedState(new(letterMachine))
	var reported []string
	r.onAddress = func(index raft.Index, id raft.ID, a peers.Addresses) {
		reported = append(reported, fmt.Sprint(int64(index), id, a))
	}
	for index := range raft.Index(2) {
		r.apply(&raft.Entry{Index: index + 1, Data: encodeAddressCommand(2, peers.Addresses{Peer: "p2", Client: "c2"})})
	}
	r.load(bytes.NewReader(snapshotOf(stateWithAddresses(1))))
	if want := []string{"1 2 {p2 c2}", "-1 3 {p3 c3}"}; !slices.Equal(reported, want) {
		t.Errorf("reported %q, want %q", reported, want)
	}
}

func TestALoadedSnapshotIsTheStateThatWasSaved(t *testing.T) {
	for _, version := range []uint32{1, digestClusterVersion} {
		saved, loaded := stateWithAddresses(version), newReplicatedState(new(letterMachine))
		damage := loaded.load(bytes.NewReader(snapshotOf(saved)))
		if !saved.hasDigest {
			loaded.digest.State = 0 // it is not used
		}
		if damage != statemachine.Intact || !reflect.DeepEqual(loaded, saved) { //nolint:govet // Neither has an error.
			t.Errorf("%+v is loaded as %+v: %v", saved, loaded, damage)
		}
	}
}

func TestASnapshotWithIncompleteMetadataOrARefusedStateIsDamaged(t *testing.T) {
	body, _ := stateFormat.Open(snapshotOf(stateWithAddresses(streamClusterVersion)))
	load := func(body []byte) statemachine.Damage {
		frame := make([]byte, statemachine.FrameBytes+len(body))
		copy(stateFormat.Frame(frame, len(body)), body)
		stateFormat.Seal(frame, len(body))
		return newReplicatedState(new(letterMachine)).load(bytes.NewReader(frame))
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
	write := stateWithAddresses(digestClusterVersion).freeze().Write
	for failing := range nthWriteFails(4) {
		to := failing
		if err := write(&to); !errors.Is(err, io.ErrShortWrite) {
			t.Errorf("write %d has failed, and the result is %v", failing, err)
		}
	}
}
