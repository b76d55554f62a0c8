package world

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"math/rand/v2"
	"net"
	"syscall"
	"time"

	sdktrace "go.opentelemetry.io/otel/sdk/trace"
	"go.opentelemetry.io/otel/trace"

	"github.com/driftless-raft/driftless/internal/environment"
	"github.com/driftless-raft/driftless/raft"
	"github.com/driftless-raft/driftless/server"
	"github.com/driftless-raft/driftless/service"
	"github.com/driftless-raft/driftless/storage/wal"
	"github.com/driftless-raft/driftless/tools/stacksim/internal/plan"
)

// SegmentBytes is the size of each segment file of the log. It is small, but a segment still holds the longest command.
const SegmentBytes = 2 << 20

// OperatorName is the name in the certificates of the operator and the servers.
const OperatorName = "operator"

// newConfig builds the service's configuration from the plan and the current state of the machine.
func (p *Process) newConfig() *service.Config {
	m, w := p.machine, p.machine.world
	cluster := &w.Plan.Cluster
	config := &service.Config{
		Address: m.Address(), QuotaBytes: cluster.QuotaBytes, Events: cluster.WatchHistory,
		Tracing: w.Tracing(), TraceRate: 5, Origins: []string{"https://example.com"},
		Server: server.Config{
			Directory: Directory, Address: m.PeerAddress(), Logger: p.logger(), JournalBytes: -1,
			LeaseReads:   cluster.Leases && (!cluster.UnequalLeases || rand.N(2) == 0),
			TrustVMClock: true, ElectionTimeout: cluster.ElectionTimeout,
			SnapshotEvery: cluster.SnapshotEvery, Version: "simulated",
			Storage: wal.Options{SegmentBytes: SegmentBytes, Entries: cluster.LogEntries, Bytes: cluster.LogBytes},
		},
	}
	if m.ID == cluster.LongHistoryServer {
		config.Events *= 100
	}
	if m.GetsPeerAddresses && !cluster.AutoJoin {
		config.Server.Peers = map[raft.ID]string{}
		for _, peer := range w.Members() {
			config.Server.Peers[raft.ID(peer.ID)] = peer.PeerAddress()
		}
	}
	if cluster.Journal {
		config.Server.JournalBytes = 128 << 10
	}
	if w.Plan.Diagnose {
		config.Server.JournalBytes = 0
	}
	if cluster.AutoJoin && !m.isForeign {
		config.Members, config.Server.Address, config.Restore = w.Addresses(), "", m.Restore
	}
	if cluster.Invites {
		config.Server.JoinAs = raft.ID(m.ID)
	}
	if cluster.TLS {
		config.Server.TLS = m.tls.Clone()
	}
	if m.tls != nil {
		config.TLS, config.Operators = m.tls.Clone(), []string{OperatorName}
		config.Server.Plaintext = !cluster.TLS // Access rules bring TLS for the clients alone.
	}
	var files environment.FileSystem = m.Disk.Mount()
	if m.settings != nil {
		config.Access, files = rulesPath, rulesFileSystem{files, m.settings}
		config.Server.Dial = p.dial // With a transport of its own, a service accepts rules without TLS between peers.
	}
	if cluster.Machine != plan.Store {
		p.StateMachine = m.newStateMachine(cluster.Machine)
		config.Machine, config.ResponseBytes = p.StateMachine.Machine, cluster.ResponseBytes
	}
	if cluster.ConcurrentQueries {
		config.Query = func(ctx context.Context, query []byte) []byte {
			p.StateMachine.custom.concurrentQueries++
			defer func() { p.StateMachine.custom.concurrentQueries-- }()
			p.StateMachine.custom.enter("Query")
			panicIfAsked(string(query))
			return p.StateMachine.QueryConcurrently(ctx, query)
		}
	}
	if m.Misconfigure != nil {
		m.Misconfigure(config)
	}
	environment.Set(&config.Server, environment.Environment{
		FileSystem: files, Clock: p.Clock, Dialer: p.dial,
		Listener: func(address string) (net.Listener, error) { return p.network.Listen(address), nil },
	})
	return config
}

func (p *Process) dial(ctx context.Context, address string) (net.Conn, error) {
	if time.Now().Before(p.machine.RefusedUntil) {
		return nil, syscall.ECONNREFUSED
	}
	return p.machine.world.Dialer(p.network)(ctx, address)
}

// TLS returns a mutual TLS configuration with a new certificate, for a client or a server. It returns nil if the plan has no CA.
func (w *World) TLS(name string, hosts ...string) *tls.Config {
	if w.authority == nil {
		return nil
	}
	issued, trusted := Must(w.authority.Issue(name, hosts...)), x509.NewCertPool()
	trusted.AppendCertsFromPEM(w.authority.PEM())
	return &tls.Config{
		Certificates: []tls.Certificate{Must(tls.X509KeyPair(issued, issued))},
		RootCAs:      trusted, ClientCAs: trusted, ClientAuth: tls.RequireAndVerifyClientCert,
		CurvePreferences: []tls.CurveID{tls.CurveP256}, // P-256 takes less CPU time than the default key exchange.
	}
}

// Tracing returns a provider that samples all spans and exports none, or nil if the plan has no tracing.
func (w *World) Tracing() trace.TracerProvider {
	if !w.Plan.Cluster.Tracing {
		return nil
	}
	return sdktrace.NewTracerProvider()
}
