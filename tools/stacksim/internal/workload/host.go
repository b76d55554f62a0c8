package workload

import (
	"cmp"
	"context"
	"crypto/tls"
	"errors"
	"math/rand/v2"
	"net"
	"net/http"
	"slices"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/grpc/backoff"
	"google.golang.org/grpc/credentials/insecure"
	"google.golang.org/grpc/keepalive"

	"github.com/driftless-raft/driftless/client"
	"github.com/driftless-raft/driftless/internal/clientconn"
	"github.com/driftless-raft/driftless/internal/environment"
	"github.com/driftless-raft/driftless/internal/harness/memnet"
	"github.com/driftless-raft/driftless/tools/stacksim/internal/plan"
	"github.com/driftless-raft/driftless/tools/stacksim/internal/seeded"
	"github.com/driftless-raft/driftless/tools/stacksim/internal/world"
)

// A host is a client's machine, with the connections that its callers share.
type host struct {
	*Workload
	address  string
	network  *memnet.Process
	dial     memnet.Dialer
	byteTime time.Duration // byteTime is the time per byte on the Go clients' connections, or 0 for no limit.
	tls      *tls.Config
	client   *lastingClient
	replaced []*lastingClient            // They stay open, because calls may still use them.
	grpc     map[string]*grpc.ClientConn // The keys are server addresses.
	http     *http.Client

	rareKeysSent *int // rareKeysSent counts how often rareKey was sent. It is nil except in writeRarely's copy of a host.
}

func (wl *Workload) newHost(address string, settings *tls.Config) *host {
	wl.process.Enter() // The connections' goroutines must start inside the clients' simulated process.
	defer seeded.Leave()
	network := wl.world.Connect(address)
	h := &host{
		Workload: wl, address: address, network: network, dial: wl.world.Dialer(network), tls: settings,
		grpc: map[string]*grpc.ClientConn{},
	}
	h.client = h.newLastingClient()
	h.http = &http.Client{Transport: &http.Transport{
		TLSClientConfig: h.tls.Clone(), TLSHandshakeTimeout: 5 * time.Second,
		DialContext: func(ctx context.Context, _, to string) (net.Conn, error) { return h.dial(ctx, to) },
	}}
	return h
}

// entryAddresses returns the addresses with which this seed's clients are configured.
func (wl *Workload) entryAddresses() []string { return wl.world.Endpoints(wl.world.Plan.Entry) }

// connection returns the host's plain gRPC connection to an address, and creates the connection on first use.
func (h *host) connection(address string) *grpc.ClientConn {
	if h.grpc[address] != nil {
		return h.grpc[address]
	}
	steady := backoff.Config{BaseDelay: time.Second, Multiplier: 1, MaxDelay: time.Second}
	security := insecure.NewCredentials()
	if h.tls != nil {
		security = clientconn.Credentials(h.tls)
	}
	made := world.Must(grpc.NewClient("passthrough:///"+address,
		grpc.WithContextDialer(h.dial), grpc.WithTransportCredentials(security),
		grpc.WithStaticStreamWindowSize(1<<20), // A static window avoids gRPC's bandwidth-probing ping after each response.
		grpc.WithConnectParams(grpc.ConnectParams{Backoff: steady, MinConnectTimeout: time.Second}),
		grpc.WithKeepaliveParams(keepalive.ClientParameters{Time: 10 * time.Second, Timeout: time.Second}),
	))
	h.grpc[address] = cmp.Or(h.grpc[address], made)
	if h.grpc[address] != made { // Another caller has created a connection in the meantime.
		_ = made.Close()
	}
	return h.grpc[address]
}

func (h *host) newClient(servers []string, cluster uint64) *client.Client {
	config := &client.Config{
		Servers: servers, Cluster: cluster, TLS: h.tls, Proxy: clientconn.NoProxy,
		Tracing: h.world.Tracing(), TraceRate: 5,
	}
	dial := h.world.BudgetedDialer(h.world.ClientDialer(h.dial, servers))
	environment.Set(config, environment.Environment{Dialer: narrowed(counting(dial, h.rareKeysSent), h.byteTime)})
	return world.Must(client.New(config))
}

// close closes the host's clients. It ignores errors, because package world checks that no connection stays open.
func (h *host) close() {
	for _, c := range append(h.replaced, h.client) {
		_ = c.Close()
	}
	for _, connection := range h.grpc {
		_ = connection.Close()
	}
	h.http.CloseIdleConnections()
}

// anyServer returns the address of [Workload.anyMember].
func (wl *Workload) anyServer() string { return wl.anyMember().Address() }

// anyMember returns a random member. While World.Quiet is set, it prefers the members that are running.
func (wl *Workload) anyMember() *world.Machine {
	members := wl.world.Members()
	running := slices.DeleteFunc(slices.Clone(members), func(m *world.Machine) bool { return m.Process == nil })
	if wl.world.Quiet && len(running) > 0 {
		members = running
	}
	return seeded.OneOf(members...)
}

var errClusterUnknown = errors.New("not sent, since the cluster's number is not known yet")

// clusterFor returns the cluster ID to send with a request, or 0 to send none. Any cluster serves a request without an ID, so the
// ID is required if the request depends on a revision, or if another cluster may take over a member's address.
func (wl *Workload) clusterFor(r *request) (uint64, error) {
	wl.lastCluster = cmp.Or(wl.world.Cluster, wl.lastCluster)
	switch {
	case !r.isConditional() && !wl.world.Plan.Has(plan.ForeignServer) && (wl.lastCluster == 0 || rand.N(2) == 0):
		return 0, nil
	case wl.lastCluster == 0:
		return 0, errClusterUnknown
	}
	r.PinnedToCluster = true
	return wl.lastCluster, nil
}
