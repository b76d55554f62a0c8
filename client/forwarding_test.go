package client_test

import (
	"cmp"
	"context"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"net"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/driftless-raft/driftless/api"
	"github.com/driftless-raft/driftless/client"
	"github.com/driftless-raft/driftless/internal/certificate"
	"github.com/driftless-raft/driftless/internal/harness/memcluster"
	"github.com/driftless-raft/driftless/internal/harness/memhosts"
	"github.com/driftless-raft/driftless/internal/harness/slow"
	"github.com/driftless-raft/driftless/raft"
	"github.com/driftless-raft/driftless/service"
)

// A remoteCluster advertises addresses that only its own servers can reach, as pods do. Clients outside reach the
// servers at other addresses, as with `kubectl port-forward`.
type remoteCluster struct {
	*cluster
	outside *tls.Config
	inside  atomic.Bool                // clients reach the advertised addresses, too
	reads   map[raft.ID]*atomic.Uint64 // reads from clients' connections, by server
}

var errOutside = errors.New("no such host outside of the cluster")

// A countingListener counts the reads from its connections.
type countingListener struct {
	net.Listener
	reads *atomic.Uint64
}

// Accept implements [net.Listener].
func (l countingListener) Accept() (net.Conn, error) {
	c, err := l.Listener.Accept()
	return countingConnection{c, l.reads}, err
}

type countingConnection struct {
	net.Conn
	reads *atomic.Uint64
}

// Read implements [net.Conn].
func (c countingConnection) Read(into []byte) (int, error) {
	n, err := c.Conn.Read(into)
	c.reads.Add(1)
	return n, err
}

func withRemote(t *testing.T, test func(*testing.T, *remoteCluster)) {
	t.Helper()
	r := &remoteCluster{reads: map[raft.ID]*atomic.Uint64{}}
	settings := sync.OnceValue(func() *tls.Config { // the certificate must be issued in virtual time
		return tlsFor(t, "localhost", memhosts.Host(1), memhosts.Host(2), memhosts.Host(3))
	})
	withCluster(t, func(id raft.ID, config *service.Config) {
		r.reads[id] = new(atomic.Uint64)
		config.TLS, config.Listener = settings(), countingListener{config.Listener, r.reads[id]}
	}, func(t *testing.T, c *cluster) {
		r.cluster, r.outside = c, settings().Clone()
		r.outside.VerifyConnection = func(s tls.ConnectionState) error {
			if s.ServerName != "localhost" && !r.inside.Load() {
				return errOutside
			}
			return nil
		}
		test(t, r)
	})
}

// tlsFor returns settings for both sides, with a certificate for hosts.
func tlsFor(t *testing.T, hosts ...string) *tls.Config {
	t.Helper()
	authority, err := certificate.NewAuthority("test")
	if err != nil {
		t.Fatal(err)
	}
	issued, err := authority.Issue("test", hosts...)
	if err != nil {
		t.Fatal(err)
	}
	own, err := tls.X509KeyPair(issued, issued)
	if err != nil {
		t.Fatal(err)
	}
	trusted := x509.NewCertPool()
	trusted.AppendCertsFromPEM(authority.PEM())
	return &tls.Config{
		MinVersion: tls.VersionTLS13, Certificates: []tls.Certificate{own},
		RootCAs: trusted, ClientCAs: trusted, ClientAuth: tls.RequireAndVerifyClientCert,
		NextProtos: []string{"h2", "http/1.1"}, // net/http adds them to the settings that it is given
	}
}

// through returns a client outside that can reach some of the servers.
func (r *remoteCluster) through(servers ...raft.ID) *client.Client {
	r.Helper()
	config, forwarded := r.ClientConfig(servers...), map[string]string{}
	for i, id := range servers {
		config.Servers[i] = fmt.Sprint("localhost:", 7400+int(id))
		forwarded[config.Servers[i]] = memhosts.Address(id)
	}
	dial := r.Network.Dialer(memcluster.ClientHost)
	config.TLS = r.outside
	config.Dial = func(ctx context.Context, address string) (net.Conn, error) {
		return dial(ctx, cmp.Or(forwarded[address], address))
	}
	return newCheckedClient(r.T, config)
}

// bypasses reports whether a client can put a key without a server.
func (r *remoteCluster) bypasses(c *client.Client, by raft.ID) bool {
	r.Helper()
	before := r.reads[by].Load()
	if _, err := c.Put(r.Context(), "key", nil); err != nil {
		r.Fatal(err)
	}
	return r.reads[by].Load() == before
}

func TestAClientOfOneReachableServerReachesTheLeader(t *testing.T) {
	t.Parallel()
	withRemote(t, func(t *testing.T, r *remoteCluster) {
		ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
		defer cancel()
		r.Leader()
		for id := range r.Services {
			c := r.through(id)
			if _, err := c.Put(ctx, "key", []byte("value")); err != nil {
				t.Errorf("through server %d: %v", id, err)
			}
			if item, found, err := c.Get(ctx, "key", client.Lease); err != nil || !found || string(item.Value) != "value" {
				t.Errorf("through server %d: %v, %v, %v", id, item, found, err)
			}
			err := c.Cluster(ctx, func(leader api.ClusterClient) error {
				_, err := leader.Promote(ctx, &api.PromoteRequest{Id: uint32(id)})
				return err
			})
			if err != nil {
				t.Errorf("through server %d: %v", id, err)
			}
		}
	})
}

func TestAClientThatReachesTheLeaderNeedsNoForwarding(t *testing.T) {
	t.Parallel()
	withRemote(t, func(t *testing.T, r *remoteCluster) {
		leader, follower := r.Leader(), r.Follower()
		all := r.through(leader, follower, 1+2+3-leader-follower) // the first is tried last
		r.Until("a client that reaches all servers bypasses the follower", func() bool { return r.bypasses(all, follower) })

		one := r.through(follower)
		for range 2 { // the first request finds the leader
			if r.bypasses(one, follower) {
				t.Fatal("the client bypassed the only server that it reaches")
			}
		}
		r.inside.Store(true)
		r.Until("a client that now reaches the leader bypasses the follower", func() bool { return r.bypasses(one, follower) })
	})
}

func TestARequestToAMemberEndsWhenTheClientIsClosed(t *testing.T) {
	t.Parallel()
	c, err := client.New(&client.Config{Servers: []string{"127.0.0.1:1"}})
	if err != nil {
		t.Fatal(err)
	}
	member, err := c.Member("127.0.0.1:1")
	if err != nil {
		t.Fatal(err)
	}
	if err := c.Close(); err != nil {
		t.Fatal(err)
	}
	ctx, cancel := context.WithTimeout(t.Context(), 5*time.Second)
	defer cancel()
	if _, err := api.NewClusterClient(member).Status(ctx, &api.StatusRequest{}); err == nil || ctx.Err() != nil {
		t.Errorf("%v, %v", err, ctx.Err())
	}
}

func TestForwardedChangesAreAppliedOnceWhileTheLeaderChanges(t *testing.T) {
	slow.Test(t)
	t.Parallel()
	withRemote(t, func(t *testing.T, r *remoteCluster) {
		c := r.through(r.Follower())
		const callers, puts = 8, 50
		var tasks sync.WaitGroup
		for caller := range callers {
			tasks.Go(func() {
				for range puts {
					if _, err := c.Put(t.Context(), fmt.Sprint(caller), nil); err != nil {
						t.Error(err)
					}
				}
			})
		}
		for to := range r.Services {
			err := c.Cluster(t.Context(), func(leader api.ClusterClient) error {
				_, err := leader.Transfer(t.Context(), &api.TransferRequest{To: uint32(to)})
				return err
			})
			if err != nil {
				t.Error(err)
			}
		}
		tasks.Wait()
		if page, err := c.Range(t.Context(), client.Range{}); err != nil || page.Revision != callers*puts {
			t.Errorf("%d puts have made %d changes, %v", callers*puts, page.Revision, err)
		}
	})
}

func TestAClientWithForwardedRequestsFindsTheNextLeaderAfterTheOldOneWasRemoved(t *testing.T) {
	t.Parallel()
	withRemote(t, func(t *testing.T, r *remoteCluster) {
		old, other := r.Leader(), r.Follower()
		c := r.through(other)
		if _, err := c.Put(t.Context(), "key", nil); err != nil {
			t.Fatal(err)
		}
		r.Kill(old)
		r.Until("the failed leader is no longer a member", func() bool {
			_, err := r.Services[r.Leader()].Cluster().Remove(t.Context(), &api.RemoveRequest{Id: uint32(old)})
			now, unknown := r.Services[other].Server().Status(t.Context())
			return err == nil && unknown == nil && len(now.Members) == 2
		})
		if _, found, err := c.Get(t.Context(), "key", client.Linearizable); err != nil || !found {
			t.Errorf("%v, %v", found, err)
		}
	})
}
