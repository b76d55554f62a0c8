package guard_test

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"io"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/grpc/metadata"

	"github.com/driftless-raft/driftless/api"
	"github.com/driftless-raft/driftless/internal/certificate"
	"github.com/driftless-raft/driftless/internal/clientconn"
	"github.com/driftless-raft/driftless/internal/harness/memcluster"
	"github.com/driftless-raft/driftless/internal/harness/memhosts"
	"github.com/driftless-raft/driftless/internal/protocol"
	"github.com/driftless-raft/driftless/raft"
	"github.com/driftless-raft/driftless/service"
	"github.com/driftless-raft/driftless/service/internal/expect"
	"github.com/driftless-raft/driftless/service/internal/fixtures"
)

const twoApplications = "shop write shop/\nbank write bank/\nbank read shop/public/\n"

// A guardedCluster has three servers with TLS, and one file of rules.
type guardedCluster struct {
	*fixtures.Cluster
	authority *certificate.Authority
	folder    string
}

// withRules runs a test with some rules, or without a file if they are empty.
func withRules(t *testing.T, rules string, test func(*guardedCluster)) {
	t.Helper()
	g := &guardedCluster{folder: t.TempDir()}
	fixtures.WithServices(t, 3, func(id raft.ID, c *service.Config) {
		fixtures.ShortLog(id, c)
		if c.TLS, c.Operators = g.settings("server", memhosts.Host(id)), []string{"server", "admin"}; rules != "" {
			c.Access = rulesPath
		}
	}, func(c *fixtures.Cluster) {
		authority, err := certificate.NewAuthority("test")
		expect.Success(c, err)
		g.Cluster, g.authority = c, authority
		g.saveRules(rules)
		c.Start()
		c.Bootstrap(memcluster.ID)
		time.Sleep(time.Second)
		test(g)
	})
}

const rulesPath = "/memfs/access.txt"

func (g *guardedCluster) saveRules(rules string) {
	for id := raft.ID(1); id <= 3; id++ {
		g.WriteFile(id, rulesPath, []byte(rules))
	}
}

// save writes a real file, because a client reads its context from the system's disk.
func (g *guardedCluster) save(name string, content []byte) string {
	path := filepath.Join(g.folder, name)
	expect.Success(g, errors.Join(os.MkdirAll(filepath.Dir(path), 0o700), os.WriteFile(path, content, 0o600)))
	return path
}

// change waits for as long as the manual says that new rules take.
func (g *guardedCluster) change(rules string) {
	g.saveRules(rules)
	time.Sleep(2*time.Second + time.Millisecond)
}

// clientLifetime is that of a certificate without hosts.
const clientLifetime = 15 * time.Second

func (g *guardedCluster) issue(name string, hosts ...string) []byte {
	issued, err := g.authority.IssueFor(clientLifetime+time.Duration(len(hosts))*time.Hour, nil, name, hosts...)
	expect.Success(g, err)
	return issued
}

func (g *guardedCluster) settings(name string, hosts ...string) *tls.Config {
	issued, trusted := g.issue(name, hosts...), x509.NewCertPool()
	trusted.AppendCertsFromPEM(g.authority.PEM())
	own, err := tls.X509KeyPair(issued, issued)
	expect.Success(g, err)
	return &tls.Config{
		Certificates: []tls.Certificate{own}, RootCAs: trusted, ClientCAs: trusted, ClientAuth: tls.RequireAndVerifyClientCert,
	}
}

func (g *guardedCluster) dialAs(name string, id raft.ID) *grpc.ClientConn {
	return g.Dial(id, grpc.WithTransportCredentials(clientconn.Credentials(g.settings(name))))
}

func (g *guardedCluster) forLeader() context.Context {
	return metadata.AppendToOutgoingContext(g.Ctx, protocol.ForMetadata, protocol.ForLeader)
}

// curl sends a method, a path and perhaps a body. It returns the status and all of the response.
func (g *guardedCluster) curl(name string, id raft.ID, line string) string {
	words := strings.SplitN(line+" ", " ", 3)
	request, err := http.NewRequestWithContext(g.Ctx, words[0], "https://"+memhosts.Address(id)+words[1], strings.NewReader(words[2]))
	expect.Success(g, err)
	response, err := g.HTTP(g.settings(name)).Do(request)
	if err != nil {
		return err.Error()
	}
	defer response.Body.Close()
	body, _ := io.ReadAll(response.Body)
	return fmt.Sprintf("%d %s", response.StatusCode, body)
}

// watch begins a watch, and returns where its error arrives.
func (g *guardedCluster) watch(name string, id raft.ID, prefix string) <-chan error {
	stream, err := api.NewKeyValueClient(g.dialAs(name, id)).Watch(g.forLeader(), &api.WatchRequest{Prefix: prefix})
	expect.Success(g, err)
	return untilError(g, stream.Recv)
}

// untilError expects one message, and receives the others in the background.
func untilError[M any](g *guardedCluster, receive func() (M, error)) <-chan error {
	expect.Success(g, expect.ErrOf(receive()))
	return fixtures.InBackground(func() (err error) {
		for err == nil {
			_, err = receive()
		}
		return err
	})
}

// expectEnded checks that something has ended by now, with a text in its error.
func (g *guardedCluster) expectEnded(what string, ended <-chan error, want string) {
	g.Helper()
	got := "no end"
	if synctest.Wait(); len(ended) > 0 {
		got = expect.ReasonAndText(<-ended)
	}
	if !strings.Contains(got, want) {
		g.Errorf("%s: got %s, want %s", what, got, want)
	}
}
