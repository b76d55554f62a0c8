package server_test

import (
	"errors"
	"io/fs"
	"net"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/driftless-raft/driftless/internal/harness/memnet"
	"github.com/driftless-raft/driftless/server"
	"github.com/driftless-raft/driftless/statemachine/kv"
	"github.com/driftless-raft/driftless/storage/wal"
)

// A relabelledListener is a listener in memory that claims the given address.
type relabelledListener struct {
	net.Listener
	address net.Addr
}

func (l relabelledListener) Addr() net.Addr { return l.address }

func listenerAt(address net.Addr) net.Listener {
	return relabelledListener{memnet.New().Listen("peer:1"), address}
}

var reachableAddress = &net.TCPAddr{IP: net.IPv4(192, 0, 2, 1), Port: 7300}

func TestPlaintextOnAReachableAddressIsRefusedBeforeTheDirectoryExists(t *testing.T) {
	for address, config := range map[string]*server.Config{
		"192.0.2.2:7300": {Address: "192.0.2.2:7300"},
		":7300":          {Address: ":7300", Advertise: "127.0.0.1:7300"},
		"[::]:7300":      {Address: "[::]:7300", Advertise: "127.0.0.1:7300"},
		"192.0.2.1:7300": {Address: "127.0.0.1:0", Listener: listenerAt(reachableAddress)},
	} {
		config.Directory = filepath.Join(t.TempDir(), "data")
		_, err := server.New(config, kv.New(1))
		want := "other machines can reach " + address + ": call LoadTLS, or set Plaintext, as a rolling upgrade without TLS must"
		if refusal, is := errors.AsType[*server.ConfigError](err); !is || !strings.HasSuffix(refusal.Error(), want) {
			t.Errorf("got %v, want a ConfigError that ends with %q", err, want)
		}
		if _, err := os.Stat(config.Directory); !errors.Is(err, fs.ErrNotExist) {
			t.Errorf("%s: got %v for the directory, want it not to exist", address, err)
		}
	}
}

func TestAServerStartsIfItsPortIsUnreachableSecuredOrMeantToBePlaintext(t *testing.T) {
	for name, config := range map[string]*server.Config{
		"the default address": {},
		"localhost":           {Address: "localhost:0"},
		"an ignored Address":  {Address: "192.0.2.1:7300", Listener: listenerAt(&net.TCPAddr{IP: net.IPv6loopback, Port: 7300})},
		"a Unix socket":       {Listener: listenerAt(&net.UnixAddr{Net: "unix", Name: "peer:1"})},
		"TLS":                 {Listener: listenerAt(reachableAddress), TLS: newAuthority(t).settings()},
		"Plaintext":           {Listener: listenerAt(reachableAddress), Plaintext: true},
	} {
		config.Directory, config.Storage = t.TempDir(), wal.Options{SegmentBytes: 2 << 20}
		s, err := server.New(config, kv.New(1))
		if err == nil {
			err = s.Close(t.Context())
		}
		if err != nil {
			t.Errorf("%s: got %v, want a server", name, err)
		}
	}
}
