package admin_test

import (
	"context"
	"io"
	"log/slog"
	"net/http"
	"strings"
	"testing"

	"go.opentelemetry.io/otel/trace"

	"github.com/driftless-raft/driftless/admin"
	"github.com/driftless-raft/driftless/client"
	"github.com/driftless-raft/driftless/raft"
	"github.com/driftless-raft/driftless/service"
	"github.com/driftless-raft/driftless/service/servicetest"
)

// sampleAll is a sampling rate that traces every request.
const sampleAll = 1e9

// A cluster is three services, each with an admin port, and a client.
type cluster struct {
	*servicetest.Cluster
	*client.Client
	admins map[raft.ID]*admin.Admin
	level  slog.LevelVar // of all logs
}

// startCluster starts a cluster. There is a tracer provider for each server, and the client's at 0. The rate is the client's
// sampling rate.
//
// A test calls it before t.Parallel, so that all clusters wait for their first election at the same time.
func startCluster(t testing.TB, tracing map[raft.ID]trace.TracerProvider, rate float64) *cluster {
	t.Helper()
	c := &cluster{admins: map[raft.ID]*admin.Admin{}}
	c.Cluster = servicetest.StartCluster(t, nil, func(id raft.ID, config *service.Config) {
		config.Tracing = tracing[id]
		config.Server.Logger = slog.New(slog.NewTextHandler(t.Output(), &slog.HandlerOptions{Level: &c.level})).With("server", id)
	})
	asking := &client.Config{Tracing: tracing[0], TraceRate: rate}
	for id, s := range c.Services {
		a := startAdmin(t, &admin.Config{
			Server: s.Server(), Version: "a test's", Level: &c.level, StatusAt: s.StatusAt, Hosts: []string{"proxy.example"},
		})
		c.admins[id], asking.Servers = a, append(asking.Servers, s.Address())
	}
	var err error
	if c.Client, err = client.New(asking); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = c.Close() })
	return c
}

// startAdmin starts an admin port, which ends with the test.
func startAdmin(t testing.TB, config *admin.Config) *admin.Admin {
	t.Helper()
	a, err := admin.New(config)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		if err := a.Close(context.Background()); err != nil {
			t.Error(err)
		}
	})
	return a
}

// request sends a request to a server's admin port.
func (c *cluster) request(id raft.ID, method, path, body string) (int, string) {
	c.Helper()
	request, err := http.NewRequestWithContext(c.Context(), method, "http://"+c.admins[id].Address()+path, strings.NewReader(body))
	if err != nil {
		c.Fatal(err)
	}
	return c.do(request)
}

func (c *cluster) do(request *http.Request) (int, string) {
	c.Helper()
	response, err := http.DefaultClient.Do(request)
	if err != nil {
		c.Fatal(err)
	}
	defer response.Body.Close()
	answer, err := io.ReadAll(response.Body)
	if err != nil {
		c.Fatal(err)
	}
	return response.StatusCode, string(answer)
}

// openMetrics are a server's metrics in the format that can name traces.
func (c *cluster) openMetrics(id raft.ID) string {
	c.Helper()
	request, err := http.NewRequestWithContext(c.Context(), http.MethodGet, "http://"+c.admins[id].Address()+"/metrics", nil)
	if err != nil {
		c.Fatal(err)
	}
	request.Header.Set("Accept", "application/openmetrics-text; version=1.0.0")
	_, exposed := c.do(request)
	return exposed
}
