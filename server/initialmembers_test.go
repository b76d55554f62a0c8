package server

import (
	"bytes"
	"fmt"
	"log/slog"
	"strings"
	"sync"
	"testing"

	"github.com/driftless-raft/driftless/internal/datadir"
	"github.com/driftless-raft/driftless/internal/environment"
	"github.com/driftless-raft/driftless/server/internal/peers"
)

// initialMembersIn returns a new directory, and a function that reads it and says what was logged.
func initialMembersIn(t *testing.T) (*datadir.Directory, func() (*initialMembers, string)) {
	t.Helper()
	config := inMemory(new(Config))
	directory, err := datadir.Open(environment.Of(config), config.Directory)
	mustSucceed(t, err)
	t.Cleanup(func() { directory.Close() })
	return directory, func() (*initialMembers, string) {
		f, logged := new(initialMembers), new(bytes.Buffer)
		f.open(directory, &Config{Directory: config.Directory, Logger: slog.New(slog.NewTextHandler(logged, nil))})
		return f, logged.String()
	}
}

func TestAddressesOfInitialMembersAreReadAgainAfterARestart(t *testing.T) {
	_, open := initialMembersIn(t)
	f, first := open()
	var callers sync.WaitGroup
	var failed [2]error
	callers.Go(func() { failed[0] = f.add(2, peers.Addresses{Peer: "peer2", Client: "client2"}) })
	callers.Go(func() { failed[1] = f.add(3, peers.Addresses{Peer: "peer3"}) })
	callers.Go(func() { f.addressesOf(2) })
	callers.Wait()
	f, second := open()
	mustSucceed(t, failed[:]...)
	got := [...]peers.Addresses{f.addressesOf(2), f.addressesOf(3), f.addressesOf(4)}
	want := [...]peers.Addresses{{Peer: "peer2", Client: "client2"}, {Peer: "peer3"}, {}}
	if got != want || first+second != "" {
		t.Errorf("got %+v and the log %q, want %+v and no log", got, first+second, want)
	}
	_ = f.directory.Close()
	if err := f.add(4, peers.Addresses{}); !strings.HasPrefix(fmt.Sprint(err), "the address of server 4 can't be stored: ") {
		t.Errorf("with a closed directory: %v", err)
	}
}

func TestADamagedFileOfInitialMembersIsReplaced(t *testing.T) {
	directory, open := initialMembersIn(t)
	for text, reported := range map[string]bool{`{"2":`: true, "null": false} {
		if err := directory.Write(datadir.Founders, []byte(text)); err != nil {
			t.Fatal(err)
		}
		f, logged := open()
		const warning = `level=WARN msg="the initial members' addresses can't be read" file=founders.json error=`
		if strings.Contains(logged, warning) != reported {
			t.Errorf("%s: the log is %q", text, logged)
		}
		if err := f.add(2, peers.Addresses{Peer: "peer2"}); err != nil {
			t.Errorf("%s: %v", text, err)
		}
	}
}
