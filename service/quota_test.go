package service

import (
	"fmt"
	"net/http"
	"strings"
	"testing"

	"github.com/driftless-raft/driftless/internal/protocol"
)

func TestBeyondTheQuotaTheStoreCanShrinkButNotGrow(t *testing.T) {
	t.Parallel()
	directory, value := t.TempDir(), strings.Repeat("v", 1000)
	s := startAlone(t, directory, Config{QuotaBytes: -1}, nil)
	for i := range 5 {
		serveHTTP(t, s, http.MethodPut, fmt.Sprint("/v1/keys/", i), value)
	}
	if err := s.Close(t.Context()); err != nil {
		t.Fatal(err)
	}
	s = startAlone(t, directory, Config{QuotaBytes: 4500}, nil)
	for _, step := range []struct {
		method, key, value string
		status             int
	}{
		{http.MethodPut, "new", "", http.StatusInsufficientStorage},
		{http.MethodPut, "new?revision=0", "", http.StatusInsufficientStorage},
		{http.MethodPut, "0", value + "v", http.StatusInsufficientStorage},
		{http.MethodPut, "0", value, http.StatusOK},
		{http.MethodGet, "0", "", http.StatusOK},
		{http.MethodDelete, "0", "", http.StatusOK},
		{http.MethodPut, "new", value, http.StatusInsufficientStorage},
		{http.MethodPut, "new", "short", http.StatusOK},
	} {
		status, body := serveHTTP(t, s, step.method, "/v1/keys/"+step.key, step.value)
		if status != step.status || status != http.StatusOK && !strings.Contains(body, protocol.QuotaExceeded) {
			t.Errorf("%s %s with %d bytes: %d %s", step.method, step.key, len(step.value), status, body)
		}
	}
	if status, err := s.cluster.Status(t.Context(), nil); err != nil || status.GetQuotaBytes() != 4500 || status.GetStoredBytes() < 4000 || status.GetStoredBytes() > 4500 {
		t.Errorf("%v, %v", status, err)
	}
}

func TestTheDefaultQuotaFollowsTheMemory(t *testing.T) {
	t.Parallel()
	if quota := quotaOf(0); quota < 1<<20 || quota > 1<<45 {
		t.Errorf("the quota is %d bytes", quota)
	}
}
