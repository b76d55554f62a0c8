package service

import (
	"context"
	"net/http"
	"testing"
	"time"

	"github.com/driftless-raft/driftless/api"
	"github.com/driftless-raft/driftless/server"
	"github.com/driftless-raft/driftless/storage/wal"
)

func TestARequestRightAfterABootstrapWaitsForTheFirstElection(t *testing.T) {
	t.Parallel()
	s, err := New(&Config{Server: server.Config{Directory: t.TempDir(), Storage: wal.Options{SegmentBytes: 1 << 22}}})
	if err != nil {
		t.Fatal(err)
	}
	defer s.Close(context.Background())
	s.gateway.started = time.Now().Add(-time.Hour)
	if _, err := s.cluster.Bootstrap(t.Context(), &api.BootstrapRequest{Cluster: 1, Id: 1, Members: []*api.Member{{Id: 1, Incarnation: 1}}}); err != nil {
		t.Fatal(err)
	}
	if status, body := serveHTTP(t, s, http.MethodPut, "/v1/keys/key", ""); status != http.StatusOK {
		t.Errorf("%d %s", status, body)
	}
}
