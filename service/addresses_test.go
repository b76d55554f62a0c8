package service_test

import (
	"net"
	"net/http"
	"testing"

	"github.com/driftless-raft/driftless/internal/harness/slow"
	"github.com/driftless-raft/driftless/raft"
	"github.com/driftless-raft/driftless/service"
	"github.com/driftless-raft/driftless/service/servicetest"
)

func TestAPlaintextLoopbackPortServesNoForeignHost(t *testing.T) {
	t.Parallel()
	c := servicetest.StartCluster(t, nil, func(_ raft.ID, config *service.Config) { config.Hosts = []string{"proxy.example"} })
	at := c.Services[c.Leader()].Address()
	for host, status := range map[string]int{at: 200, "localhost": 200, "proxy.example": 200, "site.example": 403} {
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
	if status, answer := curlWith(t, http.DefaultClient, http.MethodPut, "http://"+at+"/v1/keys/key", "value"); status != http.StatusOK || at[0] != '[' {
		t.Errorf("at %s: %d %s", at, status, answer)
	}
}
