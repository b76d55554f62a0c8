package service_test

import (
	"net"
	"net/http"
	"testing"

	"github.com/driftless-raft/driftless/api"
	"github.com/driftless-raft/driftless/internal/harness/slow"
	"github.com/driftless-raft/driftless/raft"
	"github.com/driftless-raft/driftless/service"
	"github.com/driftless-raft/driftless/service/servicetest"
)

// electSoon is for a single server in real time, which can't lose its leadership however busy the machine is.
func electSoon(_ raft.ID, config *service.Config) { config.Server.ElectionTimeout = 0 }

func TestAPlaintextPortServesNoForeignHost(t *testing.T) {
	t.Parallel()
	c := servicetest.Open(t, map[raft.ID]string{1: t.TempDir()}, nil, func(id raft.ID, config *service.Config) {
		electSoon(id, config)
		config.Address, config.Server.ClientAddress, config.Hosts = ":0", "store.example:7400", []string{"proxy.example"}
		config.Server.Plaintext = true
	})
	alone := &api.BootstrapRequest{Cluster: 7, Id: 1, Members: []*api.Member{{Id: 1, Incarnation: 1}}}
	if _, err := c.Services[1].Cluster().Bootstrap(t.Context(), alone); err != nil {
		t.Fatal(err)
	}
	_, port, _ := net.SplitHostPort(c.Services[c.Leader()].Address())
	at := "127.0.0.1:" + port
	for host, status := range map[string]int{at: 200, "localhost": 200, "store.example": 200, "proxy.example": 200, "site.example": 403} {
		request, err := http.NewRequestWithContext(t.Context(), http.MethodPut, "http://"+at+"/v1/keys/key", nil)
		if err != nil {
			t.Fatal(err)
		}
		request.Host = host
		response, err := http.DefaultClient.Do(request)
		if err != nil {
			t.Fatal(err)
		}
		if _ = response.Body.Close(); response.StatusCode != status {
			t.Errorf("%s: %s", host, response.Status)
		}
	}
}

func TestRequestsAreForwardedOverIPv6(t *testing.T) {
	slow.Test(t)
	t.Parallel()
	probe, err := net.Listen("tcp", "[::1]:0")
	if err != nil {
		t.Skip("this machine has no IPv6:", err)
	}
	_ = probe.Close()
	c := servicetest.StartCluster(t, nil, func(_ raft.ID, config *service.Config) { config.Address = "[::1]:0" })
	c.Leader()
	at := c.Services[c.Follower()].Address()
	status, answer := curlWith(t, http.DefaultClient, http.MethodPut, "http://"+at+"/v1/keys/key", "value")
	if status != http.StatusOK || at[0] != '[' {
		t.Errorf("at %s: %d %s", at, status, answer)
	}
}
