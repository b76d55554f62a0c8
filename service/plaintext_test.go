package service_test

import (
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/driftless-raft/driftless/internal/environment"
	"github.com/driftless-raft/driftless/internal/harness/memhosts"
	"github.com/driftless-raft/driftless/internal/harness/memnet"
	"github.com/driftless-raft/driftless/internal/harness/virtualtime"
	"github.com/driftless-raft/driftless/server"
	"github.com/driftless-raft/driftless/service"
	"github.com/driftless-raft/driftless/storage/wal"
)

func TestPlaintextOnEitherReachablePortIsRefusedBeforeTheDirectoryExists(t *testing.T) {
	const address = "192.0.2.1:7400"
	secured := selfSigned(t)
	for want, config := range map[string]*service.Config{
		"Config.TLS is nil, but other machines can reach 192.0.2.1:7400":        {Address: address, Server: server.Config{TLS: secured}},
		"Config.TLS is nil, but other machines can reach 192.0.2.2:7400":        {Listener: memnet.New().Listen("192.0.2.2:7400")},
		"Config.Server.TLS is nil, but other machines can reach :7300":          {Server: server.Config{Address: ":7300"}},
		"Config.Server.TLS is nil, but other machines can reach 192.0.2.1:7300": {Address: address, Members: []string{address}, TLS: secured},
	} {
		config.Server.Directory = filepath.Join(t.TempDir(), "data")
		want += ": call LoadTLS, or set Server.Plaintext"
		if _, err := service.New(config); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("got %v, want %q", err, want)
		}
		if _, err := os.Stat(config.Server.Directory); !errors.Is(err, fs.ErrNotExist) {
			t.Errorf("%s: got %v for the directory, want it not to exist", want, err)
		}
	}
}

func TestPlaintextAllowsBothPortsOnReachableAddresses(t *testing.T) {
	network := memnet.New()
	s, err := service.New(&service.Config{Listener: network.Listen("192.0.2.1:7400"), Server: server.Config{
		Directory: t.TempDir(), Listener: network.Listen("192.0.2.1:7300"), Plaintext: true, Storage: wal.Options{SegmentBytes: 2 << 20},
	}})
	if err == nil {
		err = s.Close(t.Context())
	}
	if err != nil {
		t.Errorf("got %v, want a service", err)
	}
}

// The application names only its client port. The service opens the peer port by itself, on the same host.
func TestAServiceWithTLSOpensNoPlaintextPeerPortUnlessItIsToldTo(t *testing.T) {
	secured := selfSigned(t)
	for name, row := range map[string]struct {
		config      service.Config
		wantRefusal bool
	}{
		"TLS for clients only":     {service.Config{TLS: secured}, true},
		"TLS on both ports":        {service.Config{TLS: secured, Server: server.Config{TLS: secured}}, false},
		"TLS, and Plaintext":       {service.Config{TLS: secured, Server: server.Config{Plaintext: true}}, false},
		"a simulation without TLS": {service.Config{}, false},
	} {
		virtualtime.Test(t, func(t *testing.T) {
			config := &row.config
			config.Address, config.Members = memhosts.Address(1), []string{memhosts.Address(1), memhosts.Address(2)}
			config.Server.Directory, config.Server.Storage = "/data", wal.Options{SegmentBytes: 2 << 20}
			environment.Set(&config.Server, memhosts.New().Environment(1))
			s, err := service.New(config)
			if err == nil {
				err = s.Close(t.Context())
			}
			if (err != nil) != row.wantRefusal || err != nil && !strings.Contains(err.Error(), "Config.Server.TLS is nil") {
				t.Errorf("%s: got %v, want a refusal: %t", name, err, row.wantRefusal)
			}
		})
	}
}
