package server

import (
	"errors"
	"os"
	"testing"

	"github.com/driftless-raft/driftless/internal/datadir"
	"github.com/driftless-raft/driftless/internal/environment"
	"github.com/driftless-raft/driftless/server/internal/peers"
)

func TestAnAddressThatCannotBeStoredIsNotUsed(t *testing.T) {
	path := t.TempDir()
	directory, err := datadir.Open(environment.Environment{}, path)
	if err != nil {
		t.Fatal(err)
	}
	members, first := initialMembers{directory: directory}, peers.Addresses{Peer: "first:1", Client: "first:2"}
	if err := errors.Join(members.add(2, first), directory.Close(), os.RemoveAll(path)); err != nil {
		t.Fatal(err)
	}
	if err := members.add(2, peers.Addresses{Peer: "second:1", Client: "second:2"}); err == nil || members.addressesOf(2) != first {
		t.Errorf("the address is %v after the result %v", members.addressesOf(2), err)
	}
}
