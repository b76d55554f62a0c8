package server

import (
	"bytes"
	"fmt"
	"log/slog"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"testing"

	"github.com/driftless-raft/driftless/internal/datadir"
	"github.com/driftless-raft/driftless/server/internal/peers"
)

// initialMembersIn returns a new directory's path, and a function that reads the directory and says what was logged.
func initialMembersIn(t *testing.T) (string, func() (*initialMembers, string)) {
	t.Helper()
	directory, path := openEmptyDirectory(t)
	return path, func() (*initialMembers, string) {
		f, logged := new(initialMembers), new(bytes.Buffer)
		f.open(directory, &Config{Directory: path, Logger: slog.New(slog.NewTextHandler(logged, nil))})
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
	path, open := initialMembersIn(t)
	for text, reported := range map[string]bool{`{"2":`: true, "null": false} {
		if err := os.WriteFile(filepath.Join(path, datadir.Founders), []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
		f, logged := open()
		if strings.Contains(logged, `level=WARN msg="the founders' addresses can't be read" file=founders.json error=`) != reported {
			t.Errorf("%s: the log is %q", text, logged)
		}
		if err := f.add(2, peers.Addresses{Peer: "peer2"}); err != nil {
			t.Errorf("%s: %v", text, err)
		}
	}
}
