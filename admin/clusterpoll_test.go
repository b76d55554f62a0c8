package admin_test

import (
	"crypto/tls"
	"crypto/x509"
	"fmt"
	"net/http"
	"slices"
	"strings"
	"testing"

	"github.com/driftless-raft/driftless/admin"
	"github.com/driftless-raft/driftless/api"
	"github.com/driftless-raft/driftless/internal/certificate"
	"github.com/driftless-raft/driftless/internal/harness/slow"
	"github.com/driftless-raft/driftless/raft"
	"github.com/driftless-raft/driftless/service"
	"github.com/driftless-raft/driftless/service/servicetest"
)

// mutualTLS returns settings for both sides, which require certificates.
func mutualTLS(t *testing.T) *tls.Config {
	t.Helper()
	authority, err := certificate.NewAuthority("test")
	if err != nil {
		t.Fatal(err)
	}
	text, err := authority.Issue("server", "127.0.0.1")
	if err != nil {
		t.Fatal(err)
	}
	pair, err := tls.X509KeyPair(text, text)
	if err != nil {
		t.Fatal(err)
	}
	pool := x509.NewCertPool()
	pool.AppendCertsFromPEM(authority.PEM())
	return &tls.Config{Certificates: []tls.Certificate{pair}, RootCAs: pool, ClientCAs: pool, ClientAuth: tls.RequireAndVerifyClientCert}
}

// say waits until the consoles of servers have a summary.
func (c *cluster) say(summary string, ids ...raft.ID) {
	c.Helper()
	for _, id := range ids {
		c.Until(fmt.Sprintf("server %d says %q", id, summary), func() bool { return strings.HasSuffix(c.console(id).Verdict.Summary, summary) })
	}
}

func TestEveryConsoleShowsTheWholeClusterOverTLS(t *testing.T) {
	slow.Test(t)
	t.Parallel()
	const quota = 1 << 20
	c := &cluster{admins: map[raft.ID]*admin.Admin{}}
	c.Cluster = servicetest.StartCluster(t, mutualTLS(t), func(_ raft.ID, config *service.Config) { config.QuotaBytes = quota })
	for id, s := range c.Services {
		c.admins[id] = startAdmin(t, &admin.Config{Server: s.Server(), StatusAt: s.StatusAt})
	}
	c.say("leads a cluster of 3. Writes survive the failure of 1 voter.", 1, 2, 3)

	leader := c.Leader()
	follower, dead := leader%3+1, (leader+1)%3+1
	store := api.NewKeyValueClient(c.Dial(leader))
	c.Until("a follower shows the cluster's rate and the use of the quota", func() bool {
		_, _ = store.Put(t.Context(), &api.PutRequest{Key: "key", Value: make([]byte, 1000)}) // it is repeated
		view := c.console(follower)
		return view.History[len(view.History)-1].Rate > 1 && view.Verdict.Stored > 1000 && view.Verdict.Quota == quota
	})
	_, exposed := c.request(follower, http.MethodGet, "/metrics", "")
	for _, want := range []string{"\ndriftless_quota_bytes 1.048576e+06\n", fmt.Sprintf("\ndriftless_stored_bytes %d\n", c.console(follower).Verdict.Stored)} {
		if !strings.Contains(exposed, want) {
			t.Errorf("a follower does not expose %q", want)
		}
	}

	c.Kill(dead)
	c.say(fmt.Sprintf("Server %d does not answer. One more failure stops all writes.", dead), leader, follower)
	c.Kill(leader)
	c.say("No majority: no writes. Only 1 of 3 voters answers.", follower)
	if history := c.console(follower).History; !slices.ContainsFunc(history, func(p consolePeriod) bool { return strings.HasPrefix(p.Summary, "No majority") }) {
		t.Errorf("the history is %+v", history)
	}
}
