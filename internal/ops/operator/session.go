package operator

import (
	"context"
	"crypto/tls"
	"fmt"
	"net"
	"strconv"
	"strings"

	"github.com/driftless-raft/driftless/client"
	"github.com/driftless-raft/driftless/internal/environment"
	"github.com/driftless-raft/driftless/internal/ops/formation"
	"github.com/driftless-raft/driftless/internal/progress/meter"
)

// A Target says which cluster an operator means, and how to reach it.
type Target struct {
	Name    string   // Name is the name of the target's context, for messages.
	Servers []string // client addresses
	Cluster uint64   // Cluster is the only cluster ID to accept, or 0 for the cluster of most servers.
	TLS     *tls.Config
	Proxy   string // see [client.Config.Proxy]

	Environment environment.Environment // the operator's own files and network
}

// NewClient returns a client of the cluster.
func (t Target) NewClient() (*client.Client, error) {
	config := &client.Config{Servers: t.Servers, TLS: t.TLS, Proxy: t.Proxy, Cluster: t.Cluster}
	environment.Set(config, t.Environment)
	return client.New(config)
}

// A Session runs one procedure. For a procedure that creates a cluster, the target's servers are the new members, and
// the target's cluster ID is 0. Only Target and Client must be set.
type Session struct {
	Target Target
	Client *client.Client // of the target

	// Previous is the cluster that the operator has used so far. No new cluster is created on one of its members.
	Previous *Target
	// Steps limits the time of each step of a procedure whose total depends on the amount of data.
	Steps *StepTimeout
	// Warn receives messages that the operator should see although the procedure continues.
	Warn func(text string)
	// Progress is told how far a procedure is. It may be called from another goroutine.
	Progress func(meter.Step)
	// Created is called as soon as all servers of a new cluster are bootstrapped.
	Created func(ctx context.Context, cluster uint64)
}

// Open returns a session with a client of its own, which Close ends.
func Open(target Target) (*Session, error) {
	c, err := target.NewClient()
	if err != nil {
		return nil, err
	}
	return &Session{Target: target, Client: c}, nil
}

// Close closes the session's client. No procedure may be running.
func (s *Session) Close() { _ = s.Client.Close() }

func (s *Session) warnf(format string, arguments ...any) {
	if s.Warn != nil {
		s.Warn(fmt.Sprintf(format, arguments...))
	}
}

func (s *Session) report(step meter.Step) {
	if s.Progress != nil {
		s.Progress(step)
	}
}

// A Server is a server's ID and client address.
type Server formation.Server

// UnmarshalText reads ID=HOST:PORT.
func (p *Server) UnmarshalText(text []byte) error {
	id, address, is := strings.Cut(string(text), "=")
	number, err := strconv.ParseUint(id, 10, 32)
	if !is || err != nil || number == 0 || !IsAddress(address) {
		return fmt.Errorf("%q must be a server's ID and its client address, as in 4=10.0.0.4:7400", text)
	}
	p.ID, p.Address = uint32(number), address
	return nil
}

// IsAddress reports whether a text is a host and a port.
func IsAddress(text string) bool {
	_, port, err := net.SplitHostPort(text)
	if err == nil {
		_, err = net.LookupPort("tcp", port)
	}
	return err == nil && port != ""
}
